package org.keelfs.config;

import com.fasterxml.jackson.core.JacksonException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.cfg.JsonNodeFeature;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import java.io.IOException;
import java.lang.reflect.RecordComponent;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads the configuration of one process. A YAML file of flat settings becomes a record whose
 * components carry {@link Setting}. The component {@code leaseTermMs} is the key {@code
 * lease-term-ms} in the file and {@code KEELFS_LEASE_TERM_MS} in the environment. The environment
 * wins over the file, and the file over the default. Components are String, int, long, boolean or
 * Path.
 */
public final class ConfigFile {
    /** Keeps numbers as they are written: the racks 1.1 and 1.10 are two. */
    private static final YAMLMapper YAML =
            YAMLMapper.builder()
                    .enable(DeserializationFeature.USE_BIG_DECIMAL_FOR_FLOATS)
                    .disable(JsonNodeFeature.STRIP_TRAILING_BIGDECIMAL_ZEROES)
                    .build();

    private ConfigFile() {}

    /** Reads a file. Throws {@link ConfigException}. */
    public static <T extends Record> T load(Path file, Class<T> type) {
        return load(file, type, System.getenv());
    }

    /** The same with a given environment. */
    public static <T extends Record> T load(Path file, Class<T> type, Map<String, String> env) {
        return conclude(type, read(file), env, file.toString());
    }

    /**
     * Makes the record from settings that are already read, by their keys in the file.
     *
     * @param origin of the settings, for messages
     */
    public static <T extends Record> T conclude(
            Class<T> type, Map<String, String> given, Map<String, String> env, String origin) {
        RecordComponent[] components = type.getRecordComponents();
        Map<String, String> left = new LinkedHashMap<>(given);
        Object[] values = new Object[components.length];
        Class<?>[] types = new Class<?>[components.length];
        for (int i = 0; i < components.length; i++) {
            RecordComponent component = components[i];
            types[i] = component.getType();
            String key = key(component.getName());
            String fromFile = left.remove(key);
            String fromEnvironment = env.get(environmentName(key));
            String text = fromEnvironment != null ? fromEnvironment : fromFile;
            if (text == null || text.isEmpty()) {
                text = setting(component).value();
            }
            if (text.equals(Setting.REQUIRED)) {
                throw new ConfigException(origin + ": setting '" + key + "' is missing");
            }
            values[i] = convert(component, text, key, origin);
        }
        if (!left.isEmpty()) {
            throw new ConfigException(
                    origin + ": unknown setting '" + left.keySet().iterator().next() + "'");
        }
        return construct(type, types, values, origin);
    }

    /** The documented defaults as a commented YAML file. */
    public static String describe(Class<? extends Record> type) {
        var out = new StringBuilder();
        for (RecordComponent component : type.getRecordComponents()) {
            Setting setting = setting(component);
            out.append("# ").append(setting.doc());
            if (isNumber(component)) {
                out.append(" (").append(range(setting)).append(')');
            }
            out.append('\n');
            boolean required = setting.value().equals(Setting.REQUIRED);
            out.append(required ? "# (required) " : "# ").append(key(component.getName()));
            out.append(": ").append(required ? "" : setting.value()).append("\n\n");
        }
        return out.toString();
    }

    /** The settings in a file, by key, without defaults. Throws {@link ConfigException}. */
    public static Map<String, String> read(Path file) {
        JsonNode root;
        try {
            root = YAML.readTree(Files.readString(file));
        } catch (NoSuchFileException e) {
            throw new ConfigException(file + ": no such configuration file");
        } catch (JacksonException e) {
            String problem = e.getOriginalMessage().lines().findFirst().orElse("");
            throw new ConfigException(file + ": not YAML: " + problem);
        } catch (IOException e) {
            throw new ConfigException(file + ": cannot be read: " + e.getMessage());
        }
        Map<String, String> settings = new LinkedHashMap<>();
        if (root == null || root.isMissingNode() || root.isNull()) {
            return settings;
        }
        if (!root.isObject()) {
            throw new ConfigException(file + ": expected 'setting: value' lines");
        }
        for (Map.Entry<String, JsonNode> field : root.properties()) {
            if (!field.getValue().isValueNode()) {
                throw new ConfigException(
                        file + ": setting '" + field.getKey() + "' must be a single value");
            }
            // A line may have no value: `config describe` prints an empty text like this.
            JsonNode value = field.getValue();
            settings.put(field.getKey(), value.isNull() ? "" : value.asText());
        }
        return settings;
    }

    private static Object convert(
            RecordComponent component, String text, String key, String origin) {
        Class<?> type = component.getType();
        try {
            if (type == String.class) {
                return text;
            } else if (isNumber(component)) {
                long number = inRange(text, key, setting(component), origin);
                return type == int.class ? (Object) Math.toIntExact(number) : (Object) number;
            } else if (type == boolean.class) {
                if (!text.equals("true") && !text.equals("false")) {
                    throw new IllegalArgumentException("neither true nor false");
                }
                return text.equals("true");
            } else if (type == Path.class) {
                return Path.of(text);
            }
        } catch (IllegalArgumentException e) {
            throw new ConfigException(origin + ": setting '" + key + "': bad value '" + text + "'");
        }
        throw new IllegalStateException("no settings of " + type);
    }

    private static boolean isNumber(RecordComponent component) {
        return component.getType() == int.class || component.getType() == long.class;
    }

    private static long inRange(String text, String key, Setting setting, String origin) {
        long number = Long.parseLong(text);
        if (number < setting.min() || number > setting.max()) {
            throw new ConfigException(
                    "%s: setting '%s' must be %s, not %s"
                            .formatted(origin, key, range(setting), text));
        }
        return number;
    }

    private static String range(Setting setting) {
        return setting.min() + " to " + setting.max();
    }

    private static <T extends Record> T construct(
            Class<T> type, Class<?>[] types, Object[] values, String origin) {
        try {
            var constructor = type.getDeclaredConstructor(types);
            constructor.setAccessible(true);
            return constructor.newInstance(values);
        } catch (java.lang.reflect.InvocationTargetException e) {
            throw new ConfigException(origin + ": " + message(e.getCause()));
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    private static String message(@Nullable Throwable cause) {
        return cause == null ? "unusable" : String.valueOf(cause.getMessage());
    }

    private static Setting setting(RecordComponent component) {
        Setting setting = component.getAnnotation(Setting.class);
        if (setting == null) {
            throw new IllegalStateException(component + " has no @Setting");
        }
        return setting;
    }

    private static String key(String componentName) {
        return componentName.replaceAll("([A-Z])", "-$1").toLowerCase(Locale.ROOT);
    }

    /** Whether the record has a setting with this key. */
    public static boolean hasSetting(Class<? extends Record> type, String key) {
        return Stream.of(type.getRecordComponents()).anyMatch(c -> key(c.getName()).equals(key));
    }

    /** The variable of the environment that sets this key. */
    public static String environmentName(String key) {
        return "KEELFS_" + key.replace('-', '_').toUpperCase(Locale.ROOT);
    }
}
