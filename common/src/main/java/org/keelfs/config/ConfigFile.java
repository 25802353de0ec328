package org.keelfs.config;

import com.fasterxml.jackson.core.JacksonException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.cfg.JsonNodeFeature;
import com.fasterxml.jackson.databind.node.TextNode;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import java.io.IOException;
import java.lang.reflect.RecordComponent;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Printable;

/**
 * Reads the configuration of one process. A YAML file of flat settings becomes a record whose
 * components carry {@link Setting}. The component {@code metadataHost} is the key {@code
 * metadata-host} in the file and {@code KEELFS_METADATA_HOST} in the environment. Options of the
 * command line win over the environment, the environment over the file, and the file over the
 * default. Components are String, int, long, boolean or Path.
 *
 * <p>A component whose name ends in a unit is a time or a size. Its key has no unit, and its value
 * has one: {@code leaseTermMs} is {@code lease-term: 30s}.
 */
public final class ConfigFile {
    /** Keeps numbers as they are written: the racks 1.1 and 1.10 are two. */
    private static final YAMLMapper YAML =
            YAMLMapper.builder()
                    .enable(DeserializationFeature.USE_BIG_DECIMAL_FOR_FLOATS)
                    .disable(JsonNodeFeature.STRIP_TRAILING_BIGDECIMAL_ZEROES)
                    .build();

    private static final String COMMAND_LINE = "command line";

    /** A value with the name under which it was given, and the origin for messages. */
    private record Given(String origin, String name, String text) {
        ConfigException refused(String problem) {
            return new ConfigException(Printable.of(origin + ": setting '" + name + "'" + problem));
        }
    }

    /**
     * A file, the environment or the command line. {@code naming} turns a key into a name there.
     */
    private record Source(String origin, Map<String, String> values, UnaryOperator<String> naming) {
        @Nullable Given find(SettingKey setting) {
            String name = naming.apply(setting.key());
            String text = values.get(name);
            return text == null ? null : new Given(origin, name, text);
        }
    }

    private ConfigFile() {}

    /** Reads a file. Throws {@link ConfigException}. */
    public static <T extends Record> T load(Path file, Class<T> type) {
        return load(file, type, System.getenv());
    }

    /** Reads a file, using the given environment instead of that of the process. */
    public static <T extends Record> T load(Path file, Class<T> type, Map<String, String> env) {
        return conclude(type, read(file), env, file.toString());
    }

    /**
     * Reads a file, and applies the environment and the command-line options. The options are keyed
     * like the settings in the file.
     *
     * @param file null if there is no configuration file
     */
    public static <T extends Record> T load(
            @Nullable Path file,
            Class<T> type,
            Map<String, String> env,
            Map<String, String> options) {
        return file == null
                ? conclude(type, Map.of(), env, options, COMMAND_LINE)
                : conclude(type, read(file), env, options, file.toString());
    }

    /**
     * Makes the record from settings that are already read, by their keys in the file.
     *
     * @param origin of the settings, for messages
     */
    public static <T extends Record> T conclude(
            Class<T> type, Map<String, String> given, Map<String, String> env, String origin) {
        return conclude(type, given, env, Map.of(), origin);
    }

    private static <T extends Record> T conclude(
            Class<T> type,
            Map<String, String> file,
            Map<String, String> env,
            Map<String, String> options,
            String origin) {
        List<Source> weakestFirst =
                List.of(
                        new Source(origin, file, key -> key),
                        new Source("environment", env, ConfigFile::environmentName),
                        new Source(COMMAND_LINE, options, key -> key));
        RecordComponent[] components = type.getRecordComponents();
        var unknown = new LinkedHashSet<>(file.keySet());
        Object[] values = new Object[components.length];
        Class<?>[] types = new Class<?>[components.length];
        for (int i = 0; i < components.length; i++) {
            RecordComponent component = components[i];
            types[i] = component.getType();
            var key = SettingKey.of(component);
            unknown.remove(key.key());
            Given given = null;
            for (Source source : weakestFirst) {
                Given found = source.find(key);
                given = found == null ? given : found;
            }
            if (given == null || given.text.isEmpty()) {
                given = new Given(origin, key.key(), setting(component).value());
            }
            if (given.text.equals(Setting.REQUIRED)) {
                throw given.refused(" is missing");
            }
            values[i] = convert(component, given, key.unit());
        }
        if (!unknown.isEmpty()) {
            throw new ConfigException(origin + ": unknown setting '" + unknown.getFirst() + "'");
        }
        return construct(type, types, values, origin);
    }

    /** The documented defaults as a commented YAML file. */
    public static String describe(Class<? extends Record> type) {
        var out = new StringBuilder();
        for (RecordComponent component : type.getRecordComponents()) {
            Setting setting = setting(component);
            var key = SettingKey.of(component);
            out.append("# ").append(setting.doc());
            if (isNumber(component)) {
                out.append(" (").append(range(setting, key.unit())).append(')');
            }
            out.append('\n');
            boolean required = setting.value().equals(Setting.REQUIRED);
            out.append(required ? "# (required) " : "# ").append(key.key());
            out.append(": ").append(required ? "" : setting.value()).append("\n\n");
        }
        return out.toString();
    }

    /** The settings that differ from their defaults, as YAML. Paths are left out. */
    public static String portable(Record config) {
        var out = new StringBuilder();
        for (RecordComponent component : config.getClass().getRecordComponents()) {
            var key = SettingKey.of(component);
            if (component.getType() != Path.class
                    && text(config, component) instanceof String text
                    && !text.equals(setting(component).value())) {
                // YAML has the strings of JSON.
                out.append(key.key()).append(": ");
                out.append(component.getType() == String.class ? new TextNode(text) : text)
                        .append('\n');
            }
        }
        return out.toString();
    }

    /** All settings by their keys, as {@link #conclude} takes them. Paths are made absolute. */
    public static Map<String, String> values(Record config) {
        var values = new TreeMap<String, String>();
        for (RecordComponent component : config.getClass().getRecordComponents()) {
            if (text(config, component) instanceof String text) {
                values.put(SettingKey.of(component).key(), text);
            }
        }
        return values;
    }

    /** The value of a setting as a file has it, or null if it is still to be derived. */
    private static @Nullable String text(Record config, RecordComponent component) {
        Object value;
        try {
            value = component.getAccessor().invoke(config);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
        SettingKey.Suffix unit = SettingKey.of(component).unit();
        return switch (value) {
            case Path path -> path.toAbsolutePath().toString();
            case Number number
                    when number.longValue() == 0
                            && setting(component).value().equals(Setting.AUTO) ->
                    null;
            case Number number when unit != null -> unit.format(number.longValue());
            default -> String.valueOf(value);
        };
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
            RecordComponent component, Given given, SettingKey.@Nullable Suffix unit) {
        String text = given.text;
        Class<?> type = component.getType();
        try {
            if (type == String.class) {
                return chosen(given, List.of(setting(component).oneOf()));
            } else if (isNumber(component)) {
                long number = inRange(given, unit, setting(component));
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
            throw given.refused(
                    ": " + (unit == null ? "bad value '" + text + "'" : e.getMessage()));
        }
        throw new IllegalStateException("no settings of " + type);
    }

    private static String chosen(Given given, List<String> choices) {
        if (choices.isEmpty()) {
            return given.text;
        }
        // YAML reads a bare on as true, and a bare off as false.
        String word = Map.of("true", "on", "false", "off").getOrDefault(given.text, given.text);
        if (!choices.contains(word)) {
            throw given.refused(
                    " must be one of " + String.join(", ", choices) + ", not " + given.text);
        }
        return word;
    }

    private static boolean isNumber(RecordComponent component) {
        return component.getType() == int.class || component.getType() == long.class;
    }

    private static long inRange(Given given, SettingKey.@Nullable Suffix unit, Setting setting) {
        if (given.text.equals(Setting.AUTO) && setting.value().equals(Setting.AUTO)) {
            return 0;
        }

        long number = unit == null ? Long.parseLong(given.text) : unit.parse(given.text);
        if (number < setting.min() || number > setting.max()) {
            throw given.refused(" must be " + range(setting, unit) + ", not " + given.text);
        }
        return number;
    }

    private static String range(Setting setting, SettingKey.@Nullable Suffix unit) {
        return unit == null
                ? setting.min() + " to " + setting.max()
                : unit.format(setting.min()) + " to " + unit.format(setting.max());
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

    /** Whether the record has a setting with this key. */
    public static boolean hasSetting(Class<? extends Record> type, String key) {
        return Stream.of(type.getRecordComponents())
                .anyMatch(c -> SettingKey.of(c).key().equals(key));
    }

    /** Returns the name of the environment variable that sets this key. */
    public static String environmentName(String key) {
        return "KEELFS_" + key.replace('-', '_').toUpperCase(Locale.ROOT);
    }
}
