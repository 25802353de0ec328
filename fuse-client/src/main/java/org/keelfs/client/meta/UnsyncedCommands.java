package org.keelfs.client.meta;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import org.keelfs.base.Invariant;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;

/**
 * Numbers the commands of a session and keeps each answered command until the server reports it as
 * synced. After a restart the kept commands are sent again in log order (DESIGN, "An fsync"). A
 * position belongs to one process of the server: a log that lost its end continues with other
 * commands at the same positions. Guarded by itself.
 */
final class UnsyncedCommands {
    /** A request with the log position of its answer. */
    private record Answered(SubmitRequest request, long position) {}

    private final TreeMap<Long, Long> outstanding = new TreeMap<>();
    private long nextSequence = 1;

    /** The server process of the {@link #answered} requests. */
    private long incarnation;

    private final List<Answered> answered = new ArrayList<>();

    /**
     * Requests answered by earlier processes and not known to be synced, in the order of their
     * logs.
     */
    private List<SubmitRequest> lost = List.of();

    private long position;

    UnsyncedCommands(long incarnation) {
        this.incarnation = incarnation;
    }

    /** Numbers {@code count} commands and returns the first number. */
    synchronized long begin(int count) {
        Invariant.check(count > 0, "an empty batch would share its number with the next one");
        long first = nextSequence;
        nextSequence += count;
        outstanding.put(first, first + count - 1);
        return first;
    }

    /** The highest number up to which every command is answered. */
    synchronized long acknowledged() {
        return outstanding.isEmpty() ? nextSequence - 1 : outstanding.firstKey() - 1;
    }

    /**
     * Returns false when the server has restarted since the request was sent. It is unknown whether
     * the new process has the commands, so they must be sent to it.
     */
    synchronized boolean onAnswered(SubmitRequest request, long atPosition) {
        if (request.getServerIncarnation() != incarnation) {
            return false;
        }
        outstanding.remove(request.getFirstSequence());
        answered.add(new Answered(request, atPosition));
        position = Math.max(position, atPosition);
        return true;
    }

    /** A request will never be answered. Its outcome was reported as unknown. */
    synchronized void onGivenUp(long firstSequence) {
        outstanding.remove(firstSequence);
    }

    /** A server process has synced its log up to this position. */
    synchronized void onSynced(long atIncarnation, long synced) {
        if (atIncarnation == incarnation) {
            answered.removeIf(a -> a.position <= synced);
        }
    }

    /**
     * The server has restarted.
     *
     * @return requests to send before anything else, in this order; they are kept until {@link
     *     #onSentAgain}, in case the server restarts once more
     */
    synchronized List<SubmitRequest> onRestarted(long newIncarnation) {
        if (newIncarnation != incarnation) {
            List<SubmitRequest> all = new ArrayList<>(lost);
            Set<Long> sequences = new HashSet<>();
            lost.forEach(request -> sequences.add(request.getFirstSequence()));
            answered.stream()
                    .sorted(Comparator.comparingLong(Answered::position))
                    .map(Answered::request)
                    .filter(request -> sequences.add(request.getFirstSequence()))
                    .forEach(all::add);
            lost = List.copyOf(all);
            answered.clear();
            position = 0;
            incarnation = newIncarnation;
        }
        return lost;
    }

    /** This server process has answered all requests that were sent again. */
    synchronized void onSentAgain(long atIncarnation) {
        if (atIncarnation == incarnation) {
            lost = List.of();
        }
    }

    /** Whether every answered command is known to be synced. */
    synchronized boolean isEmpty() {
        return answered.isEmpty() && lost.isEmpty();
    }

    /** Position of the last answered command in the log of this server process. */
    synchronized long position() {
        return position;
    }
}
