package org.keelfs.config;

import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Times and sizes as commands and settings take them: a whole number and a unit. Immutable. */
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

    /** In bytes. The units are powers of 1,024, in any case. {@code MiB} is {@code M}. */
    SIZE(
            "size",
            "512B, 64K, 200M, 1G or 2T",
            List.of(
                    new Unit("B", 1),
                    new Unit("K", 1L << 10),
                    new Unit("M", 1L << 20),
                    new Unit("G", 1L << 30),
                    new Unit("T", 1L << 40)));

    private record Unit(String symbol, long factor) {}

    private static final Pattern NUMBER_AND_UNIT = Pattern.compile("([0-9]+)([A-Za-z]+)");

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
     * Reads a text such as {@code 2h} or {@code 200M}, and returns milliseconds or bytes.
     *
     * @throws IllegalArgumentException with a message for the user
     */
    public long parse(String text) {
        String size = text.toUpperCase(Locale.ROOT).replaceFirst("(?<=[KMGT])IB$", "");
        Matcher match = NUMBER_AND_UNIT.matcher(this == SIZE ? size : text);
        if (match.matches()) {
            for (Unit unit : units) {
                if (unit.symbol.equals(match.group(2))) {
                    try {
                        return Math.multiplyExact(Long.parseLong(match.group(1)), unit.factor);
                    } catch (NumberFormatException | ArithmeticException e) {
                        throw new IllegalArgumentException("'" + text + "' is too large", e);
                    }
                }
            }
        }
        if (text.matches("[0-9]+[.,][0-9]+[a-zA-Z]+")) {
            throw new IllegalArgumentException(
                    "'%s' is not a whole number: use a smaller unit".formatted(text));
        }
        throw new IllegalArgumentException(
                "'%s' is not a %s with a unit, such as %s".formatted(text, noun, examples));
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
