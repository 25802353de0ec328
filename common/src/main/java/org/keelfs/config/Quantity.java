package org.keelfs.config;

import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses and formats times and sizes as commands and settings accept them: a number and a unit.
 * Immutable.
 */
public enum Quantity {
    /** In milliseconds. */
    TIME(
            "time",
            "500ms, 90s, 30m, 2h or 1d",
            List.of(
                    new Unit("ms", 1),
                    new Unit("s", 1_000),
                    new Unit("m", 60_000),
                    new Unit("h", 3_600_000),
                    new Unit("d", 86_400_000))),

    /**
     * In bytes. The units are powers of 1,024, in any case. {@code Mi} and {@code MiB} are {@code
     * M}. The number may have a fraction, as in {@code 1.5G}.
     */
    SIZE(
            "size",
            "512B, 64K, 200M, 1.5G or 10Gi",
            List.of(
                    new Unit("B", 1),
                    new Unit("K", 1L << 10),
                    new Unit("M", 1L << 20),
                    new Unit("G", 1L << 30),
                    new Unit("T", 1L << 40)));

    private record Unit(String symbol, long factor) {}

    private static final Pattern NUMBER_AND_UNIT =
            Pattern.compile("([0-9]+(?:\\.[0-9]+)?)([A-Za-z]+)");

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
        if (this == TIME && text.matches("[0-9]+[.,][0-9]+[a-zA-Z]+")) {
            throw new IllegalArgumentException(
                    "'%s' is not a whole number: use a smaller unit".formatted(text));
        }
        String size = text.toUpperCase(Locale.ROOT).replaceFirst("(?<=[KMGT])IB?$", "");
        Matcher match = NUMBER_AND_UNIT.matcher(this == SIZE ? size : text);
        if (match.matches()) {
            for (Unit unit : units) {
                if (unit.symbol.equals(match.group(2))) {
                    try {
                        return multiply(new BigDecimal(match.group(1)), unit);
                    } catch (ArithmeticException e) {
                        throw new IllegalArgumentException("'" + text + "' is too large", e);
                    }
                }
            }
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
                        .filter(each -> value % each.factor == 0)
                        .findFirst()
                        .orElseThrow();
        return value / unit.factor + unit.symbol;
    }
}
