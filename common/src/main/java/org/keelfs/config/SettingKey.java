package org.keelfs.config;

import java.lang.reflect.RecordComponent;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The name and unit of one setting, derived from its record component. Immutable.
 *
 * @param key the documented key, such as {@code heal-after}
 * @param unit the unit of the component, or null if the setting is neither a time nor a size
 */
record SettingKey(String key, @Nullable Suffix unit) {
    /** A unit at the end of a component's name. */
    enum Suffix {
        MS("-ms", Quantity.TIME, 1),
        DAYS("-days", Quantity.TIME, 86_400_000),
        BYTES("-bytes", Quantity.SIZE, 1),
        KB("-kb", Quantity.SIZE, 1 << 10),
        MIB("-mib", Quantity.SIZE, 1 << 20),
        MIB_PER_SECOND("-mib-per-second", Quantity.SIZE, 1 << 20);

        private final String text;
        private final Quantity quantity;
        private final long factor;

        Suffix(String text, Quantity quantity, long factor) {
            this.text = text;
            this.quantity = quantity;
            this.factor = factor;
        }

        /** Converts a text such as {@code 2h} to this unit. Throws IllegalArgumentException. */
        long parse(String value) {
            long amount = quantity.parse(value);
            if (amount % factor != 0) {
                throw new IllegalArgumentException(
                        "'%s' is not a multiple of %s".formatted(value, format(1)));
            }
            return amount / factor;
        }

        /** The reverse of {@link #parse}. */
        String format(long number) {
            return quantity.format(number * factor);
        }
    }

    static SettingKey of(RecordComponent component) {
        String name = component.getName().replaceAll("([A-Z])", "-$1").toLowerCase(Locale.ROOT);
        for (Suffix unit : Suffix.values()) {
            if (name.endsWith(unit.text)) {
                return new SettingKey(name.substring(0, name.length() - unit.text.length()), unit);
            }
        }
        return new SettingKey(name, null);
    }
}
