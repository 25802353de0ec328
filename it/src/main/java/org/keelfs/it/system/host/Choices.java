package org.keelfs.it.system.host;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The settings of a run, drawn from its seed. Each seed disables most features, so that the
 * remaining ones interact often (Groce et al., "Swarm Testing", ISSTA 2012).
 *
 * <p>A setting depends only on the seed and on its name. Adding or overriding one setting therefore
 * leaves the others unchanged.
 */
public final class Choices {
    /** The user has overridden a setting that does not exist, or has given it a wrong value. */
    public static final class BadSetting extends RuntimeException {
        private static final long serialVersionUID = 1L;

        public BadSetting(String message) {
            super(message);
        }
    }

    private final long seed;
    private final Map<String, String> overrides;
    private final Map<String, String> chosen = new LinkedHashMap<>();
    private final int level;
    private final boolean narrow;

    /**
     * @param overrides values that replace those of the seed, by the names of their settings
     */
    public Choices(long seed, Map<String, String> overrides) {
        this.seed = seed;
        this.overrides = overrides;
        this.level = number("level", 0, 1, 1, 2, 2);
        this.narrow = flag("narrow", 50);
    }

    /**
     * The fault level: 0 means no faults, 1 means only faults that must not lose anything, and 2
     * means that mounts fail too.
     */
    public int level() {
        return level;
    }

    /**
     * Whether many programs make only a few kinds of call on a few files, which finds deadlocks
     * fastest.
     */
    public boolean isNarrow() {
        return narrow;
    }

    /** Returns the random numbers for one purpose. */
    public SplittableRandom random(String purpose) {
        return new SplittableRandom(new SplittableRandom(seed).nextLong() ^ purpose.hashCode());
    }

    /**
     * Chooses one of the values. A value that is listed twice is twice as likely. An override may
     * be any number between the lowest and the highest value.
     */
    public int number(String name, int... values) {
        return within(
                name,
                IntStream.of(values).min().orElseThrow(),
                IntStream.of(values).max().orElseThrow(),
                values);
    }

    /** Like {@link #number}, but an override may be any number from {@code min} to {@code max}. */
    public int within(String name, int min, int max, int... values) {
        int value = values[random(name).nextInt(values.length)];
        if (overrides.get(name) instanceof String text) {
            value = text.matches("\\d{1,9}") ? Integer.parseInt(text) : -1;
            if (value < min || value > max) {
                throw new BadSetting("%s must be a number from %d to %d".formatted(name, min, max));
            }
        }
        chosen.put(name, Integer.toString(value));
        return value;
    }

    /** Chooses true in this percentage of the seeds. An override is 0 or 1. */
    public boolean flag(String name, int percent) {
        return within(name, 0, 1, random(name + "?").nextInt(100) < percent ? 1 : 0) == 1;
    }

    /**
     * Chooses each candidate with this probability. An override is a list with commas, or NONE, and
     * may name any constant of the type.
     */
    public <E extends Enum<E>> List<E> subset(
            String name, Class<E> type, List<E> candidates, int percent) {
        List<E> some = new ArrayList<>();
        if (overrides.get(name) instanceof String text) {
            for (String word : text.equals("NONE") ? new String[0] : text.split(",", -1)) {
                some.add(constant(name, type, word));
            }
        } else {
            candidates.stream()
                    .filter(each -> random(name + each).nextInt(100) < percent)
                    .forEach(some::add);
        }
        chosen.put(name, some.isEmpty() ? "NONE" : join(some.stream(), ","));
        return some;
    }

    /** The overrides whose names begin with the prefix, without it. */
    public Map<String, String> withPrefix(String prefix) {
        var found = new TreeMap<String, String>();
        overrides.forEach(
                (name, value) -> {
                    if (name.startsWith(prefix)) {
                        found.put(name.substring(prefix.length()), value);
                        chosen.put(name, value);
                    }
                });
        return found;
    }

    /**
     * Removes the values that do not fit this run from a setting's list.
     *
     * @param needs the settings with which they would fit, for the user
     * @throws BadSetting if the user has asked for one of them
     */
    public <E> void exclude(String name, List<E> values, Predicate<E> unfit, String needs) {
        if (isOverridden(name) && values.stream().anyMatch(unfit)) {
            String asked = join(values.stream().filter(unfit).distinct(), ",");
            throw new BadSetting("%s=%s needs %s".formatted(name, asked, needs));
        }
        values.removeIf(unfit);
    }

    /** Whether the user has given this setting. */
    public boolean isOverridden(String name) {
        return overrides.containsKey(name);
    }

    private static <E extends Enum<E>> E constant(String setting, Class<E> type, String word) {
        try {
            return Enum.valueOf(type, word);
        } catch (IllegalArgumentException _) {
            String known = join(Stream.of(type.getEnumConstants()), ", ");
            throw new BadSetting(
                    "%s has no '%s', but only NONE, %s".formatted(setting, word, known));
        }
    }

    private static String join(Stream<?> values, String separator) {
        return values.map(String::valueOf).collect(Collectors.joining(separator));
    }

    /** Throws {@link BadSetting} if an override names a setting that this run does not have. */
    public void requireAllOverridesUsed() {
        for (String name : overrides.keySet()) {
            if (!chosen.containsKey(name)) {
                String known = join(chosen.keySet().stream(), ", ");
                throw new BadSetting(
                        "there is no setting '%s', but only %s".formatted(name, known));
            }
        }
    }

    /** All settings, as NAME=VALUE. */
    @Override
    public String toString() {
        return join(chosen.entrySet().stream(), " ");
    }
}
