package ottla;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Base64;
import java.util.Map;

/** Keys, values and values of headers as the control API carries them: null, or an object with one of text, json and base64. */
final class Data {
    private Data() {
    }

    static Map<String, String> of(Object value, Jackson jackson) {
        return switch (value) {
            case null -> null;
            case byte[] bytes -> Map.of("base64", Base64.getEncoder().encodeToString(bytes));
            case CharSequence text -> Map.of("text", text.toString());
            default -> {
                // A single UUID, time or enum is stored without quotes, as Kafka's UUIDSerializer does.
                String json = Json.write(value, jackson);
                yield json.startsWith("\"") ? Map.of("text", (String) Json.read(json)) : Map.of("json", json);
            }
        };
    }

    static <T> T value(Object data, Class<T> type, Jackson jackson) {
        byte[] bytes = bytes(data);
        if (bytes == null || type == byte[].class) {
            return type.cast(bytes);
        }
        String text = new String(bytes, UTF_8);
        if (type == String.class) {
            return type.cast(text);
        }
        boolean isJson = text.strip().matches("(?s)[\"{\\[].*|true|false|null|-?\\d+(\\.\\d+)?([eE][-+]?\\d+)?");
        return jackson.read(isJson ? text : Json.write(text), type);
    }

    static Object value(Object data) {
        if (!(data instanceof Map<?, ?> fields)) {
            return null;
        }
        if (fields.get("json") instanceof String json) {
            return Json.read(json);
        }
        return fields.containsKey("text") ? fields.get("text") : bytes(data);
    }

    static byte[] bytes(Object data) {
        if (!(data instanceof Map<?, ?> fields)) {
            return null;
        }
        String content = (String) fields.values().iterator().next();
        return fields.containsKey("base64") ? Base64.getDecoder().decode(content) : content.getBytes(UTF_8);
    }
}
