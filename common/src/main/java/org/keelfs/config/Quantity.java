package org.keelfs.config;

import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses and formats times and sizes as commands and settings accept them: a number and a unit.
 * Immutable.
 */
public enum Quantity {
    /** In milliseconds. Several parts add up, as in {@code 1h30m}. */
    TIME(
            "time",
            "500ms, 90s, 30m, 2h or 1d",
            List.of(
                    new Unit("ms", 1, "ms"),
                    new Unit("s", 1_000, "s|secs?|seconds?"),
                    new Unit("m", 60_000, "m|mins?|minutes?"),
                    new Unit("h", 3_600_000, "h|hrs?|hours?"),
                    new Unit("d", 86_400_000, "d|days?"),
                    new Unit("", 604_800_000, "w|weeks?"))),

    /**
     * In bytes. The units are powers of 1,024, in any case. {@code MB}, {@code Mi} and {@code MiB}
     * are {@code M}. The number may have a fraction, as in {@code 1.5G}.
     */
    SIZE(
            "size",
            "512B, 64K, 200M, 1.5G or 10Gi",
            List.of(
                    new Unit("B", 1, "(?i)B|bytes?"),
                    new Unit("K", 1L << 10, "(?i)Ki?B?"),
                    new Unit("M", 1L << 20, "(?i)Mi?B?"),
                    new Unit("G", 1L << 30, "(?i)Gi?B?"),
                    new Unit("T", 1L << 40, "(?i)Ti?B?"),
                    new Unit("", 1L << 50, "(?i)Pi?B?")));

    /**
     * @param symbol what {@link #format} writes, or empty if it does not use this unit
     * @param spellings a regular expression for what {@link #parse} accepts
     */
    private record Unit(String symbol, long factor, String spellings) {}

    private static final Pattern NUMBER_AND_UNIT =
            Pattern.compile("\\G\\h*([0-9]+(?:\\.[0-9]+)?)\\h*([A-Za-z]+)\\h*");

    private static final long MIB = 1L << 20;

    private final String noun;
    private final String examples;

    @SuppressWarnings("ImmutableEnumChecker") // List.of is immutable.
    private final List<Unit> units;

    Quantity(String noun, String examples, List<Unit> units) {
        this.noun = noun;
        this.examples = examples;
        this.units = units;
    }

    /**
     * Reads a text such as {@code 2h} or {@code 1.5G}, and returns milliseconds or bytes.
     *
     * @throws IllegalArgumentException with a message for the user
     */
    public long parse(String text) {
        if (this == TIME && text.matches(".*[0-9][.,][0-9]+\\h*[a-zA-Z].*")) {
            throw new IllegalArgumentException(
                    "'%s' is not a whole number: use a smaller unit".formatted(text));
        }
        if (this == SIZE && text.matches(".*[0-9]\\h*[KMGTP]b\\h*")) {
            throw new IllegalArgumentException(
                    "'%s' may mean bits: write bytes with a capital B".formatted(text));
        }
        Matcher part = NUMBER_AND_UNIT.matcher(text);
        List<Unit> allowed = units;
        long sum = 0;
        while (part.find()) {
            Unit unit =
                    allowed.stream()
                            .filter(each -> part.group(2).matches(each.spellings))
                            .findFirst()
                            .orElse(null);
            if (unit == null) {
                break;
            }
            try {
                sum = Math.addExact(sum, multiply(new BigDecimal(part.group(1)), unit));
            } catch (ArithmeticException e) {
                throw new IllegalArgumentException("'" + text + "' is too large", e);
            }
            if (part.end() == text.length()) {
                return sum;
            }
            // The parts of a time must descend, because the m of 1m15d is meant as a month.
            allowed = units.subList(0, this == TIME ? units.indexOf(unit) : 0);
        }
        throw new IllegalArgumentException(
                "'%s' is not a %s with a unit, such as %s".formatted(text, noun, examples));
    }

    /**
     * Rounds a fraction of G or T up to whole MiB, so that {@code 1.2G} also suits block devices
     * and the settings that count in MiB. Other fractions are rounded up to whole bytes.
     */
    private static long multiply(BigDecimal number, Unit unit) {
        long step = unit.factor % (1L << 30) == 0 ? MIB : 1;
        BigDecimal steps = number.multiply(BigDecimal.valueOf(unit.factor / step));
        return Math.multiplyExact(steps.setScale(0, RoundingMode.CEILING).longValueExact(), step);
    }

    /** Writes milliseconds or bytes in the largest unit that keeps the number whole. */
    public String format(long value) {
        if (value == 0) {
            return this == TIME ? "0s" : "0M";
        }
        Unit unit =
                units.reversed().stream()
                        .filter(each -> !each.symbol.isEmpty() && value % each.factor == 0)
                        .findFirst()
                        .orElseThrow();
        return value / unit.factor + unit.symbol;
    }
}
