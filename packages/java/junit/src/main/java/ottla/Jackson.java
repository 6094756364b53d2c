package ottla;

import java.lang.reflect.InvocationTargetException;
import java.util.List;
import java.util.Map;

/**
 * Writes and reads the application's classes with the application's Jackson, 2 or 3. Ottla brings none, so it calls by reflection.
 *
 * @param mapper  an {@code ObjectMapper}, or null for one that is made from the class path of each value's class
 */
record Jackson(Object mapper) {
    static final Jackson OF_CLASS_PATH = new Jackson(null);

    private static final List<String> PACKAGES = List.of("tools.jackson.databind.", "com.fasterxml.jackson.databind.");
    /** Jackson 3 has moved some features to another class. */
    private static final List<String> FEATURE_CLASSES = List.of("SerializationFeature", "DeserializationFeature", "cfg.DateTimeFeature");
    /** Times are ISO 8601 and keep their zone, so that a value that was sent equals the one that comes back. */
    private static final Map<String, Boolean> FEATURES = Map.of("WRITE_DATES_AS_TIMESTAMPS", false, "WRITE_DURATIONS_AS_TIMESTAMPS", false,
            "WRITE_DATES_WITH_ZONE_ID", true, "ADJUST_DATES_TO_CONTEXT_TIME_ZONE", false, "FAIL_ON_UNKNOWN_PROPERTIES", false);
    private static final ClassValue<Object> MAPPERS = new ClassValue<>() {
        @Override
        protected Object computeValue(Class<?> type) {
            return newMapper(type);
        }
    };

    String write(Object value) {
        try {
            Object chosen = mapperFor(value.getClass());
            return (String) publicClassOf(chosen).getMethod("writeValueAsString", Object.class).invoke(chosen, value);
        } catch (ReflectiveOperationException e) {
            throw new IllegalArgumentException("Jackson cannot write a " + value.getClass().getName() + ": " + causeOf(e), causeOf(e));
        }
    }

    /** Throws AssertionError if the JSON is no value of this class. */
    @SuppressWarnings("unchecked") // Class.cast refuses primitive classes.
    <T> T read(String json, Class<T> type) {
        try {
            Object chosen = mapperFor(type);
            return (T) publicClassOf(chosen).getMethod("readValue", String.class, Class.class).invoke(chosen, json, type);
        } catch (ReflectiveOperationException e) {
            String shown = json.substring(0, Math.min(json.length(), 200));
            throw new AssertionError("The value " + shown + " is no " + type.getName() + ": " + causeOf(e), causeOf(e));
        }
    }

    static Class<?> publicClassOf(Object mapper) {
        for (Class<?> type = mapper.getClass(); type != null; type = type.getSuperclass()) {
            if (type.getSimpleName().equals("ObjectMapper")) {
                return type;
            }
        }
        throw new IllegalArgumentException("Expected an ObjectMapper of Jackson, but got a " + mapper.getClass().getName() + ".");
    }

    private Object mapperFor(Class<?> type) {
        return mapper == null ? MAPPERS.get(type) : mapper;
    }

    private static Object newMapper(Class<?> type) {
        ClassLoader loader = type.getModule().isNamed() ? Jackson.class.getClassLoader() : type.getClassLoader();
        String prefix = PACKAGES.stream().filter(each -> find(each + "json.JsonMapper", loader) != null).findFirst()
                .orElseThrow(() -> new IllegalArgumentException("A " + type.getName() + " needs Jackson 2.10 or later on the class path. "
                        + "Or serialize it as your application does, and pass the String or byte[]."));
        try {
            Object builder = find(prefix + "json.JsonMapper", loader).getMethod("builder").invoke(null);
            builder.getClass().getMethod("findAndAddModules").invoke(builder);
            for (String name : FEATURE_CLASSES) {
                Class<?> features = find(prefix + name, loader);
                if (features != null) {
                    configure(builder, features, name.startsWith("cfg.") ? find(prefix + "cfg.DatatypeFeature", loader) : features);
                }
            }
            return builder.getClass().getMethod("build").invoke(builder);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("Jackson cannot be set up. Pass your own ObjectMapper to TestKafka.withMapper.", causeOf(e));
        }
    }

    private static void configure(Object builder, Class<?> features, Class<?> parameter) throws ReflectiveOperationException {
        for (Object feature : features.getEnumConstants()) {
            Boolean state = FEATURES.get(feature.toString());
            if (state != null) {
                builder.getClass().getMethod("configure", parameter, boolean.class).invoke(builder, feature, state);
            }
        }
    }

    private static Class<?> find(String name, ClassLoader loader) {
        try {
            return Class.forName(name, false, loader);
        } catch (ClassNotFoundException e) {
            return null;
        }
    }

    private static Throwable causeOf(ReflectiveOperationException e) {
        return e instanceof InvocationTargetException ? e.getCause() : e;
    }
}
