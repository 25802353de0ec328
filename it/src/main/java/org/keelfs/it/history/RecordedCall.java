package org.keelfs.it.history;

import java.util.List;
import java.util.Set;

/**
 * One system call of a test program, with its result.
 *
 * @param mount of the call, counted from 1
 * @param worker the program
 * @param what kind of call
 * @param object of the call
 * @param arguments of the call
 * @param begunNs CLOCK_MONOTONIC before the call, nanoseconds
 * @param endedNs CLOCK_MONOTONIC after the call, or {@link #NEVER} if it did not return
 * @param errno of the result, 0 for success
 * @param answer the result of a successful call
 * @param life how often the mount had lost unsynced data when the call began
 */
public record RecordedCall(
        int mount,
        int worker,
        String what,
        String object,
        List<String> arguments,
        long begunNs,
        long endedNs,
        int errno,
        String answer,
        int life) {
    /** End time of a call that never returned. */
    public static final long NEVER = Long.MAX_VALUE;

    /**
     * Kind: the mount loses a suffix of its unsynced changes. A pause has the time of its end as
     * the argument.
     */
    public static final String LOSS = "loss";

    /** Kind: earlier changes of this mount are on stable storage. */
    public static final String SYNC = "sync";

    /** Kind: close(2) has failed after a call that succeeded. */
    static final String CLOSE = "close";

    private static final Set<String> OBSERVERS =
            Set.of(
                    "read",
                    "bytes",
                    "size",
                    "lookup",
                    "list",
                    "test",
                    SYNC,
                    CLOSE,
                    KernelLimit.OLD_SIZE,
                    KernelLimit.SHORT_READ);

    /** EINTR, EIO, ECONNABORTED, ENOTCONN, ETIMEDOUT: the call may have happened. */
    private static final Set<Integer> OPEN_ERRORS = Set.of(4, 5, 103, 107, 110);

    /** Whether the call changes nothing. */
    public boolean isObserver() {
        return OBSERVERS.contains(what);
    }

    /** Whether it is unknown if the call happened. */
    public boolean isOpen() {
        return endedNs == NEVER || OPEN_ERRORS.contains(errno);
    }

    boolean isLoss() {
        return what.equals(LOSS);
    }

    /** Whether the two calls overlap in time. */
    boolean overlaps(RecordedCall other) {
        return begunNs < other.endedNs && other.begunNs < endedNs;
    }

    RecordedCall begunAt(long ns) {
        return new RecordedCall(
                mount, worker, what, object, arguments, ns, endedNs, errno, answer, life);
    }

    RecordedCall seenAs(String kind, List<String> with, String said) {
        return new RecordedCall(
                mount, worker, kind, object, with, begunNs, endedNs, errno, said, life);
    }

    /** Returns a copy of this call that never returned. */
    RecordedCall unanswered() {
        return new RecordedCall(
                mount, worker, what, object, arguments, begunNs, NEVER, 0, "", life);
    }

    RecordedCall inLife(int newLife) {
        return new RecordedCall(
                mount, worker, what, object, arguments, begunNs, endedNs, errno, answer, newLife);
    }

    RecordedCall about(String otherObject) {
        return new RecordedCall(
                mount, worker, what, otherObject, arguments, begunNs, endedNs, errno, answer, life);
    }

    /**
     * A possible unseen effect of this call. Its first argument is the kind of this call.
     *
     * @param lossesMax the effect is impossible after more losses of the mount
     */
    RecordedCall maybe(String kind, long untilNs, int lossesMax) {
        var with = new java.util.ArrayList<String>();
        with.add(what);
        with.addAll(arguments);
        return new RecordedCall(
                mount, worker, kind, object, List.copyOf(with), begunNs, untilNs, 0, "", lossesMax);
    }

    /** The call from which {@link #maybe} made this effect. */
    RecordedCall cause() {
        return new RecordedCall(
                mount,
                worker,
                arguments.getFirst(),
                object,
                arguments.subList(1, arguments.size()),
                begunNs,
                endedNs,
                errno,
                answer,
                life);
    }

    /** An argument that is a number. */
    long number(int index) {
        return Long.parseLong(arguments.get(index));
    }

    @Override
    public String toString() {
        String said = isOpen() ? "? (errno " + errno + ")" : errno != 0 ? "errno " + errno : answer;
        return "%d.%06d - %s mount %d worker %d %s %s %s -> %s"
                .formatted(
                        begunNs / 1_000_000_000,
                        begunNs / 1000 % 1_000_000,
                        endedNs == NEVER
                                ? "never"
                                : "%d.%06d"
                                        .formatted(
                                                endedNs / 1_000_000_000,
                                                endedNs / 1000 % 1_000_000),
                        mount,
                        worker,
                        what,
                        object,
                        String.join(" ", arguments),
                        said);
    }
}
