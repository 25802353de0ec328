package org.keelfs.client.disk;

import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * What {@code keelfs cache} asks of a mount for a range of a file. It travels as the name of an
 * extended attribute of that file.
 *
 * @param isPrivileged whether the caller is root or the owner of the mount
 */
public record CacheRequest(Verb verb, long offset, int length, boolean isPrivileged) {
    /** The attribute of any file or directory that holds the {@link CacheStatus}, as JSON. */
    public static final String STATUS = "system.keelfs.cache";

    /**
     * Prefix of the attributes that empty one of {@link #PARTS} of the cache when they are read.
     */
    public static final String DROP_PART = STATUS + ".empty.";

    public static final int PARTS = CacheDirectory.BUCKETS;

    /** The problem after which a request may be repeated. */
    public static final String SILENT = "the disk does not respond";

    public static final int LENGTH_MAX = 64 << 20;

    private static final Pattern NAME =
            Pattern.compile(
                    Pattern.quote(STATUS)
                            + "\\.(status|warm|pin|drop)\\.([0-9]{1,18})\\.([0-9]{1,8})");

    /** What to do. */
    public enum Verb {
        STATUS,
        WARM,
        /** Warms, and keeps from eviction. */
        PIN,
        DROP;

        /** Whether missing sectors are fetched. */
        public boolean fetches() {
            return this == WARM || this == PIN;
        }
    }

    /**
     * The reply, as JSON.
     *
     * @param next the offset from which the file may have more data
     * @param problem why the cache cannot do it, or an empty string
     */
    public record Reply(CacheCount count, long next, String problem) {}

    /** Returns null for another name. */
    public static @Nullable CacheRequest parse(String name, boolean isPrivileged) {
        Matcher fields = NAME.matcher(name);
        return fields.matches()
                ? new CacheRequest(
                        Verb.valueOf(fields.group(1).toUpperCase(Locale.ROOT)),
                        Long.parseLong(fields.group(2)),
                        Math.min(LENGTH_MAX, Integer.parseInt(fields.group(3))),
                        isPrivileged)
                : null;
    }

    /** Returns the number that follows {@link #DROP_PART}, or null for another name. */
    public static @Nullable Integer partOf(String name) {
        return name.matches(Pattern.quote(DROP_PART) + "[0-9]{1,3}")
                ? Integer.parseInt(name.substring(DROP_PART.length())) % PARTS
                : null;
    }

    /** The name of the attribute. */
    public static String name(Verb verb, long offset, int length) {
        return STATUS + "." + verb.name().toLowerCase(Locale.ROOT) + "." + offset + "." + length;
    }
}
