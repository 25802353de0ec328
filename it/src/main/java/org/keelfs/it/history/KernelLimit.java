package org.keelfs.it.history;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Anomalous results that the kernel may return even though the mount is correct
 * (docs/decisions/0024 and 0090). Each rule selects the calls that it covers, and replaces such a
 * call by a weaker one that is still checked. No rule covers a call that modifies anything.
 */
enum KernelLimit {
    /** The kernel raises its size after an append, while a reader still has the old page. */
    ZEROS_BESIDE_APPEND(false) {
        @Override
        @Nullable RecordedCall weaken(RecordedCall call, List<RecordedCall> calls) {
            int zeros = zerosAtEnd(call);
            return zeros > 0 && zeros <= ownBeside(call, calls, APPENDS).count()
                    ? withoutZeros(call)
                    : null;
        }
    },

    /** The kernel ignores the size in a GETATTR reply while it truncates the file. */
    OLD_SIZE_BESIDE_TRUNCATION(true) {
        @Override
        @Nullable RecordedCall weaken(RecordedCall call, List<RecordedCall> calls) {
            boolean covered = usesKernelSize(call) || SIZES.contains(call.what());
            return covered && isBesideOwnTruncation(call, calls) ? withOldSize(call, calls) : null;
        }
    },

    /**
     * The kernel uses a directory entry that it received just before another mount changed that
     * entry.
     */
    OLD_NAME(true) {
        @Override
        @Nullable RecordedCall weaken(RecordedCall call, List<RecordedCall> calls) {
            if (!call.what().equals("lookup") || call.errno() != 0) {
                return null;
            }
            RecordedCall earlier = call.begunAt(call.begunNs() - LAST_EXPIRY_NS);
            boolean changed =
                    calls.stream()
                            .filter(other -> other.mount() != call.mount())
                            .filter(other -> NAME_REMOVALS.contains(other.what()))
                            .filter(other -> other.errno() == 0 || other.isOpen())
                            .filter(other -> other.arguments().containsAll(call.arguments()))
                            .anyMatch(earlier::overlaps);
            return changed ? earlier : null;
        }
    };

    /** Kind of call: a size that {@link #fitsOldSize} checks. */
    static final String OLD_SIZE = "old-size";

    /** Kind of call: a read that shows the first records of a list, perhaps not all. */
    static final String SHORT_READ = "short-read";

    /** The mount expires a name for the last time this long after the recall (KernelNames). */
    private static final long LAST_EXPIRY_NS = 1_250_000_000;

    /** The value of a record that contains only zeros (historian.c). */
    private static final String ZEROS = "0";

    private static final String EXTEND = "extend";
    private static final Set<String> SIZES = Set.of("size", "bytes");
    private static final Set<String> APPENDS = Set.of("append", "grow");
    private static final Set<String> TRUNCATIONS = Set.of("empty", "resize");
    private static final Set<String> NAME_REMOVALS =
            Set.of("rename", "noreplace", "exchange", "unlink");

    private final boolean rare;

    KernelLimit(boolean rare) {
        this.rare = rare;
    }

    /**
     * Whether a broken mount returns such results too, only more often. If so, a history may use
     * the rule only a few times.
     */
    boolean isRare() {
        return rare;
    }

    /**
     * The weaker form of an answered call, or null when this rule does not cover the call.
     *
     * @param calls all calls on the same object
     */
    abstract @Nullable RecordedCall weaken(RecordedCall call, List<RecordedCall> calls);

    /** Only these reads may go through the page cache. Handles for appending are direct. */
    private static boolean isCachedRead(RecordedCall call) {
        return call.object().startsWith("l")
                && call.what().equals("read")
                && call.arguments().contains("opened");
    }

    private static boolean usesKernelSize(RecordedCall call) {
        return isCachedRead(call) || call.arguments().contains("sought");
    }

    private static Stream<RecordedCall> own(
            RecordedCall call, List<RecordedCall> calls, Set<String> kinds) {
        return calls.stream().filter(c -> c.mount() == call.mount() && kinds.contains(c.what()));
    }

    private static Stream<RecordedCall> ownBeside(
            RecordedCall call, List<RecordedCall> calls, Set<String> kinds) {
        return own(call, calls, kinds).filter(call::overlaps);
    }

    private static boolean isBesideOwnTruncation(RecordedCall call, List<RecordedCall> calls) {
        return ownBeside(call, calls, TRUNCATIONS).findAny().isPresent();
    }

    private static int zerosAtEnd(RecordedCall call) {
        if (!isCachedRead(call)) {
            return 0;
        }
        List<String> records = List.of(call.answer().split(","));
        return (int) records.reversed().stream().takeWhile(ZEROS::equals).count();
    }

    private static RecordedCall withoutZeros(RecordedCall call) {
        List<String> records = List.of(call.answer().split(","));
        String rest = String.join(",", records.subList(0, records.size() - zerosAtEnd(call)));
        return call.seenAs(call.what(), call.arguments(), rest);
    }

    /**
     * Weakens a call so that it may see an old size. The kernel never discards the reply to a
     * truncation, so its cached size is one that the file has had since this mount's last
     * truncation, or the end of a write. The kernel adds this mount's appends to that size.
     */
    private static RecordedCall withOldSize(RecordedCall call, List<RecordedCall> calls) {
        if (isCachedRead(call)) {
            return call.seenAs(SHORT_READ, List.of(), call.answer());
        }
        RecordedCall since =
                call.begunAt(
                        own(call, calls, TRUNCATIONS)
                                .filter(cut -> !cut.isOpen() && cut.endedNs() < call.begunNs())
                                .mapToLong(RecordedCall::begunNs)
                                .max()
                                .orElse(0));
        long appended =
                ownBeside(since, calls, APPENDS)
                        .mapToLong(c -> c.what().equals("grow") ? c.number(0) : ListModel.BYTES)
                        .sum();
        var arguments = new ArrayList<>(List.of(Long.toString(appended)));
        ownBeside(since, calls, Set.of(EXTEND))
                .forEach(write -> arguments.add(write.arguments().getFirst()));
        return since.seenAs(OLD_SIZE, arguments, call.answer());
    }

    /**
     * Whether a call of the kind {@link #OLD_SIZE} fits a size of the file, in bytes. Its arguments
     * are the bytes that its mount has appended, and then the ends of the mount's writes.
     */
    static boolean fitsOldSize(RecordedCall call, long size) {
        long answer = Long.parseLong(call.answer());
        return Stream.concat(Stream.of(size), call.arguments().stream().skip(1).map(Long::valueOf))
                .anyMatch(known -> answer >= known && answer - known <= call.number(0));
    }
}
