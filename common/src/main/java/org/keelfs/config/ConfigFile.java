package org.keelfs.config;

import com.fasterxml.jackson.databind.node.TextNode;
import java.lang.reflect.RecordComponent;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Printable;

/**
 * Reads the configuration of one process. A YAML file of flat settings becomes a record whose
 * components carry {@link Setting}. The component {@code metadataHost} is the key {@code
 * metadata-host} in the file and {@code KEELFS_METADATA_HOST} in the environment. Options of the
 * command line win over the environment, the environment over the file, and the file over the
 * default. An empty value counts as none. Components are String, int, long, boolean or Path.
 *
 * <p>A component whose name ends in a unit is a time or a size. Its key has no unit, and its value
 * has one: {@code leaseTermMs} is {@code lease-term: 30s}.
 */
public final class ConfigFile {
    /** The spellings of a switch, in any case. */
    private static final Map<String, Boolean> SWITCH =
            Map.of(
                    "true", true, "yes", true, "on", true, "false", false, "no", false, "off",
                    false);

    private static final String COMMAND_LINE = "command line";

    /** A value with the name under which it was given, and the origin for messages. */
    private record Given(String origin, String name, String text) {
        ConfigException refused(String problem) {
            return new ConfigException(Printable.of(origin + ": setting '" + name + "'" + problem));
        }
    }

    private ConfigFile() {}

    /** Reads a file. Throws {@link ConfigException}. */
    public static <T extends Record> T load(Path file, Class<T> type) {
        return load(file, type, System.getenv());
    }

    /** Reads a file, using the given environment instead of that of the process. */
    public static <T extends Record> T load(Path file, Class<T> type, Map<String, String> env) {
        return load(file, type, env, Map.of());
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
        if (file == null) {
            return conclude(type, Map.of(), env, options, COMMAND_LINE);
        }
        var given = new LinkedHashMap<String, Given>();
        SettingsYaml.read(file)
                .forEach(
                        (key, value) ->
                                given.put(
                                        key,
                                        new Given(
                                                file + ": line " + value.line(),
                                                key,
                                                value.text())));
        return conclude(type, given, env, options, file.toString());
    }

    /**
     * Makes the record from settings that are already read, by their keys in the file.
     *
     * @param origin of the settings, for messages
     */
    public static <T extends Record> T conclude(
            Class<T> type, Map<String, String> given, Map<String, String> env, String origin) {
        var settings = new LinkedHashMap<String, Given>();
        given.forEach((key, text) -> settings.put(key, new Given(origin, key, text)));
        return conclude(type, settings, env, Map.of(), origin);
    }

    private static <T extends Record> T conclude(
            Class<T> type,
            Map<String, Given> file,
            Map<String, String> env,
            Map<String, String> options,
            String origin) {
        for (Given given : file.values()) {
            if (!hasSetting(type, given.name)) {
                throw new ConfigException(
                        Printable.of(given.origin + ": unknown setting '" + given.name + "'"));
            }
        }
        RecordComponent[] components = type.getRecordComponents();
        Object[] values = new Object[components.length];
        Class<?>[] types = new Class<?>[components.length];
        for (int i = 0; i < components.length; i++) {
            RecordComponent component = components[i];
            types[i] = component.getType();
            var key = SettingKey.of(component);
            String name = key.key();
            String variable = environmentName(name);
            Given given =
                    Stream.of(
                                    new Given(COMMAND_LINE, name, options.getOrDefault(name, "")),
                                    new Given(
                                            "environment",
                                            variable,
                                            env.getOrDefault(variable, "")),
                                    file.getOrDefault(name, new Given(origin, name, "")))
                            .filter(each -> !each.text.isEmpty())
                            .findFirst()
                            .orElse(new Given(origin, name, setting(component).value()));
            if (given.text.equals(Setting.REQUIRED)) {
                throw given.refused(" is missing");
            }
            values[i] = convert(component, given, key.unit());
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
        Map<String, String> settings = new LinkedHashMap<>();
        SettingsYaml.read(file).forEach((key, value) -> settings.put(key, value.text()));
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
                Boolean on = SWITCH.get(text.toLowerCase(Locale.ROOT));
                if (on == null) {
                    throw given.refused(": '" + text + "' is neither true nor false");
                }
                return on;
            } else if (type == Path.class) {
                return Path.of(text);
            }
        } catch (NumberFormatException _) {
            throw given.refused(": '" + text + "' is not a whole decimal number");
        } catch (IllegalArgumentException e) {
            throw given.refused(": " + e.getMessage());
        }
        throw new IllegalStateException("no settings of " + type);
    }

    private static String chosen(Given given, List<String> choices) {
        if (choices.isEmpty()) {
            return given.text;
        }
        String word = given.text.toLowerCase(Locale.ROOT);
        if (SWITCH.get(word) instanceof Boolean on) {
            word = on ? "on" : "off";
        }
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
