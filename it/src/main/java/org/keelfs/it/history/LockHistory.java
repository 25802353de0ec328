package org.keelfs.it.history;

import java.util.ArrayList;
import java.util.List;

/**
 * Prepares the lock calls on a file for {@link LockModel}. Each call takes effect between its start
 * and its end. Synthetic calls represent the losses of mounts, and effects that no result has
 * revealed.
 *
 * <p>A killed mount loses its locks with its session, at the latest when its successor opens one. A
 * paused mount may have lost its locks without knowing it (docs/decisions/0010). A call that spans
 * such a loss may acquire its lock unnoticed in the old session. The new session then grants or
 * refuses the lock again.
 */
final class LockHistory {
    /* A restart of the server loses grants whose answers were not sent. This is not modelled. If
     * another program saw such a grant, the check would report an error. */

    /** Kind: a call that may have happened. The arguments are the call's kind and arguments. */
    static final String MAYBE = "maybe";

    /** Kind: a lock that its program was not told of. */
    static final String GHOST = "ghost";

    /** Kind: a waiting conversion released the old lock. */
    static final String DROP = "drop";

    /** Kind: the mount loses its locks. */
    static final String KILLED = "killed";

    /** Kind: the mount may lose its locks. */
    static final String PAUSED = "paused";

    /**
     * A close may take effect this late. The kernel reports it late, and the mount or the server
     * may be away for several faults of some seconds each.
     */
    private static final long RELEASE_NS = 20_000_000_000L;

    private final List<Loss> losses;

    /**
     * @param losses of mounts, in the order of time
     */
    LockHistory(List<Loss> losses) {
        this.losses = List.copyOf(losses);
    }

    /** Whether the calls on this object are about locks. */
    static boolean isOfLocks(String object) {
        return object.startsWith("k") || object.startsWith("f");
    }

    /** Returns the losses caused by a kill. Results from a killed mount's caches are not valid. */
    List<Loss> kills() {
        return losses.stream().filter(Loss::killed).toList();
    }

    /**
     * The calls for the model.
     *
     * @param calls on one file and kind of locks; their life counts kills
     */
    List<RecordedCall> calls(String object, List<RecordedCall> calls) {
        var all = new ArrayList<RecordedCall>();
        for (RecordedCall call : calls) {
            if (call.what().equals("close")) {
                all.add(closed(call));
            } else if (!call.isOpen()) {
                all.add(call);
                addUnseen(call, all);
            } else if (!call.isObserver()) {
                all.add(call.maybe(MAYBE, RecordedCall.NEVER, lossesBeforeNextKill(call)));
                addDrop(call, RecordedCall.NEVER, all);
            }
        }
        for (int i = 0; i < losses.size(); i++) {
            all.add(loss(object, i));
        }
        return all;
    }

    /** Treats a close as successful, because it releases the handle whatever it returned. */
    private static RecordedCall closed(RecordedCall call) {
        long ended =
                call.endedNs() == RecordedCall.NEVER
                        ? RecordedCall.NEVER
                        : call.endedNs() + RELEASE_NS;
        return new RecordedCall(
                call.mount(),
                call.worker(),
                call.what(),
                call.object(),
                call.arguments(),
                call.begunNs(),
                ended,
                0,
                "",
                call.life());
    }

    /** Adds the possible effects of a call that its answer does not show. */
    private void addUnseen(RecordedCall call, List<RecordedCall> all) {
        addDrop(call, call.endedNs(), all);
        if (!call.what().equals("convert") && !call.what().equals("lock")) {
            return;
        }
        for (int i = 0; i < losses.size(); i++) {
            Loss loss = losses.get(i);
            boolean spans =
                    !loss.killed()
                            && loss.mount() == call.mount()
                            && call.begunNs() < loss.endedNs()
                            && call.endedNs() > loss.begunNs();
            if (spans) {
                all.add(call.maybe(GHOST, call.endedNs(), lossesBefore(i)));
            }
        }
    }

    private static void addDrop(RecordedCall call, long untilNs, List<RecordedCall> all) {
        boolean converts = call.what().equals("convert") && call.errno() != LockModel.EAGAIN;
        if (converts && (call.isOpen() || call.arguments().contains("wait"))) {
            all.add(call.maybe(DROP, untilNs, Integer.MAX_VALUE));
        }
    }

    /** How many losses its mount has had before this one. */
    private int lossesBefore(int index) {
        int mount = losses.get(index).mount();
        return (int) losses.subList(0, index).stream().filter(l -> l.mount() == mount).count();
    }

    private int lossesBeforeNextKill(RecordedCall call) {
        int kills = 0;
        for (int i = 0; i < losses.size(); i++) {
            Loss loss = losses.get(i);
            if (loss.mount() == call.mount() && loss.killed()) {
                if (kills == call.life()) {
                    return lossesBefore(i);
                }
                kills++;
            }
        }
        return Integer.MAX_VALUE;
    }

    private RecordedCall loss(String object, int index) {
        Loss loss = losses.get(index);
        return new RecordedCall(
                loss.mount(),
                0,
                loss.killed() ? KILLED : PAUSED,
                object,
                List.of(),
                loss.begunNs(),
                loss.endedNs(),
                0,
                "",
                lossesBefore(index));
    }
}
