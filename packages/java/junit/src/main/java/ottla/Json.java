package ottla;

import java.math.BigInteger;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Writes and reads JSON, so that Ottla brings no library whose version could clash with the application's.
 * The reader gets only JSON that the control API has written or checked.
 */
final class Json {
    private final String text;
    private int position;

    private Json(String text) {
        this.text = text;
    }

    /** Makes an object of names and values in turn. Values may be null. */
    static Map<String, Object> object(Object... namesAndValues) {
        Map<String, Object> object = new LinkedHashMap<>();
        for (int i = 0; i < namesAndValues.length; i += 2) {
            object.put((String) namesAndValues[i], namesAndValues[i + 1]);
        }
        return object;
    }

    static String write(Object value) {
        return write(value, Jackson.OF_CLASS_PATH);
    }

    /** Jackson writes only the parts that are no map, collection, string, number or boolean. */
    static String write(Object value, Jackson jackson) {
        return switch (value) {
            case null -> "null";
            case CharSequence string -> quote(string);
            case Map<?, ?> map -> map.entrySet().stream()
                    .map(entry -> quote(String.valueOf(entry.getKey())) + ":" + write(entry.getValue(), jackson))
                    .collect(Collectors.joining(",", "{", "}"));
            case Collection<?> items -> items.stream().map(item -> write(item, jackson)).collect(Collectors.joining(",", "[", "]"));
            case Number number when !Double.isFinite(number.doubleValue()) ->
                throw new IllegalArgumentException("JSON has only finite numbers, but got " + number + ".");
            case Boolean _, Number _ -> value.toString();
            default -> jackson.write(value);
        };
    }

    /** Escapes all other characters. The JVM passes variables to a process in the encoding of its locale. */
    static String ascii(String json) {
        return json.chars().mapToObj(c -> c < 0x80 ? Character.toString(c) : String.format("\\u%04x", c)).collect(Collectors.joining());
    }

    /** Returns a Map, List, String, Boolean, Double, null, or the smallest of Integer, Long and BigInteger that fits. */
    static Object read(String text) {
        return new Json(text).value();
    }

    private static String quote(CharSequence string) {
        StringBuilder quoted = new StringBuilder("\"");
        string.chars().forEach(c -> {
            if (c < ' ') {
                quoted.append(String.format("\\u%04x", c));
            } else {
                quoted.append(c == '"' || c == '\\' ? "\\" : "").append((char) c);
            }
        });
        return quoted.append('"').toString();
    }

    private Object value() {
        if (skip('{')) {
            Map<Object, Object> object = new LinkedHashMap<>();
            while (!skip('}')) {
                Object name = value();
                skip(':');
                object.put(name, value());
                skip(',');
            }
            return object;
        }
        if (skip('[')) {
            List<Object> list = new ArrayList<>();
            while (!skip(']')) {
                list.add(value());
                skip(',');
            }
            return list;
        }
        return skip('"') ? string() : literal();
    }

    private String string() {
        StringBuilder string = new StringBuilder();
        for (char c = text.charAt(position++); c != '"'; c = text.charAt(position++)) {
            string.append(c == '\\' ? escaped() : c);
        }
        return string.toString();
    }

    private char escaped() {
        char c = text.charAt(position++);
        if (c != 'u') {
            return "\"\\/\b\f\n\r\t".charAt("\"\\/bfnrt".indexOf(c));
        }
        position += 4;
        return (char) Integer.parseInt(text, position - 4, position, 16);
    }

    private Object literal() {
        int start = position;
        while (position < text.length() && ",]} \t\r\n".indexOf(text.charAt(position)) < 0) {
            position++;
        }
        String word = text.substring(start, position);
        return switch (word) {
            case "null" -> null;
            case "true", "false" -> Boolean.valueOf(word);
            default -> number(word);
        };
    }

    private static Object number(String word) {
        if (word.chars().anyMatch(c -> ".eE".indexOf(c) >= 0)) {
            return Double.valueOf(word);
        }
        BigInteger whole = new BigInteger(word);
        if (whole.bitLength() < Integer.SIZE) {
            return whole.intValue();
        }
        return whole.bitLength() < Long.SIZE ? whole.longValue() : whole;
    }

    /** Passes over white space, and then over the expected character if it follows. */
    private boolean skip(char expected) {
        while (text.charAt(position) <= ' ') {
            position++;
        }
        boolean follows = text.charAt(position) == expected;
        position += follows ? 1 : 0;
        return follows;
    }
}
