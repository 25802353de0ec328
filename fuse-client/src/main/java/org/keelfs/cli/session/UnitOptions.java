package org.keelfs.cli.session;

import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.time.format.DateTimeParseException;
import java.time.format.ResolverStyle;
import java.time.temporal.ChronoField;
import java.util.Locale;
import org.keelfs.base.FsException;
import org.keelfs.config.Quantity;
import org.keelfs.model.DiskClass;
import org.keelfs.model.ErasureCode;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/**
 * Converters for options that take a time or a size, with the same unit suffixes as configuration
 * settings.
 */
public final class UnitOptions {
    private UnitOptions() {}

    /** A time such as {@code 30m}. */
    public static final class Time implements ITypeConverter<Duration> {
        @Override
        public Duration convert(String text) {
            return Duration.ofMillis(parse(Quantity.TIME, text, "3650d"));
        }
    }

    /**
     * A moment in the past, in milliseconds since 1970: an age such as {@code 2h}, or an ISO date
     * with an optional time and offset. Without an offset it is in UTC, like the times that
     * commands print.
     */
    public static final class Since implements ITypeConverter<Long> {
        private static final DateTimeFormatter DATE =
                new DateTimeFormatterBuilder()
                        .append(DateTimeFormatter.ISO_LOCAL_DATE)
                        .appendPattern("[['T'][ ]HH:mm[:ss")
                        .appendFraction(ChronoField.NANO_OF_SECOND, 0, 9, true)
                        .appendPattern("][xxx][X]]")
                        .parseDefaulting(ChronoField.HOUR_OF_DAY, 0)
                        .parseDefaulting(ChronoField.OFFSET_SECONDS, 0)
                        .toFormatter(Locale.ROOT)
                        .withResolverStyle(ResolverStyle.STRICT);

        @Override
        public Long convert(String text) {
            Instant now = Instant.now();
            if (!text.matches("[0-9]+[-/.][0-9]+[-/.].*")) {
                return now.minus(new Time().convert(text)).toEpochMilli();
            }
            try {
                Instant since = OffsetDateTime.parse(text, DATE).toInstant();
                if (since.isAfter(now)) {
                    throw new TypeConversionException(since + " is in the future");
                }
                return Math.max(0, since.toEpochMilli());
            } catch (DateTimeParseException _) {
                throw new TypeConversionException(
                        "'%s' is not a date such as 2026-03-31 or 2026-03-31T14:00+02:00"
                                .formatted(text));
            }
        }
    }

    /** Bytes per second, such as {@code 200M}. */
    public static final class Rate implements ITypeConverter<Long> {
        @Override
        public Long convert(String text) {
            return parse(Quantity.SIZE, text, "1T");
        }
    }

    /** An age such as {@code 7d}, in milliseconds. It may be zero. */
    public static final class Age implements ITypeConverter<Long> {
        @Override
        public Long convert(String text) {
            return parseOrZero(Quantity.TIME, text, "3650d");
        }
    }

    /** The size of a part of a chunk, in bytes. It may be zero. */
    public static final class PartSize implements ITypeConverter<Long> {
        @Override
        public Long convert(String text) {
            return parseOrZero(Quantity.SIZE, text, "64M");
        }
    }

    /** The size of a block device or a quota, in bytes. */
    public static final class DeviceSize implements ITypeConverter<Long> {
        @Override
        public Long convert(String text) {
            return parse(Quantity.SIZE, text, "1024T");
        }
    }

    /** A size such as {@code 1G}, in whole MiB. */
    public static final class Mebibytes implements ITypeConverter<Integer> {
        @Override
        public Integer convert(String text) {
            return whole(parse(Quantity.SIZE, text, "1024T"), 1 << 20, text, "1M");
        }
    }

    /** A time such as {@code 1h}, in whole minutes. */
    public static final class Minutes implements ITypeConverter<Integer> {
        @Override
        public Integer convert(String text) {
            return whole(parse(Quantity.TIME, text, "3650d"), 60_000, text, "1m");
        }
    }

    private static int whole(long value, int unit, String text, String unitText) {
        if (value % unit != 0) {
            throw new TypeConversionException(
                    "'%s' is not a multiple of %s".formatted(text, unitText));
        }
        return Math.toIntExact(value / unit);
    }

    private static long parse(Quantity quantity, String text, String max) {
        long value = parseOrZero(quantity, text, max);
        if (value == 0) {
            throw new TypeConversionException("'%s' must be above 0".formatted(text));
        }
        return value;
    }

    /** The upper bound keeps the server's sums and conversions to nanoseconds from overflowing. */
    private static long parseOrZero(Quantity quantity, String text, String max) {
        try {
            long value = text.equals("0") ? 0 : quantity.parse(text);
            if (value > quantity.parse(max)) {
                throw new TypeConversionException("'%s' must be at most %s".formatted(text, max));
            }
            return value;
        } catch (IllegalArgumentException e) {
            throw new TypeConversionException(e.getMessage());
        }
    }

    /** Reads the value of {@code --parity}. */
    public static final class CodeConverter implements ITypeConverter<ErasureCode> {
        @Override
        public ErasureCode convert(String text) {
            try {
                return ErasureCode.parse(text);
            } catch (FsException e) {
                throw new TypeConversionException(e.getMessage());
            }
        }
    }

    /** Parses a disk class. An empty text is refused, because it may be an unset variable. */
    public static final class ClassConverter implements ITypeConverter<DiskClass> {
        @Override
        public DiskClass convert(String text) {
            try {
                return DiskClass.parse(text.isEmpty() ? " " : text);
            } catch (FsException e) {
                throw new TypeConversionException(e.getMessage());
            }
        }
    }
}
