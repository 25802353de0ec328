package org.keelfs.client.disk;

import java.util.HexFormat;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/** Names the cache file of a replicated chunk, or of an erasure-coded chunk (pack). */
public record CacheKey(boolean isPack, long id) {
    /** Returns null for a name that {@link #fileName} does not produce. */
    static @Nullable CacheKey parse(String name) {
        return name.length() == 17
                        && (name.startsWith("c") || name.startsWith("p"))
                        && name.chars().skip(1).allMatch(HexFormat::isHexDigit)
                ? new CacheKey(name.startsWith("p"), HexFormat.fromHexDigitsToLong(name, 1, 17))
                : null;
    }

    String fileName() {
        return (isPack ? "p" : "c") + HexFormat.of().toHexDigits(id);
    }

    /** A number below the bound that looks random, and is the same for the same salt. */
    int hash(long salt, int bound) {
        return new SplittableRandom(id + (salt << 48)).nextInt(bound);
    }
}
