package org.keelfs.it.history;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Checks the calls of several programs through several mounts, object by object. */
public final class HistoryCheck {
    /** Length of a record in a list (historian.c). */
    private static final int RECORD_BYTES = 16;

    /** The value of a record that contains only zeros. */
    private static final String ZEROS = "-1";

    /** All registers of the file. A sync of the file concerns them all. */
    private static final String ALL_REGISTERS = "r*";

    private final List<CallLog> logs;
    private final List<Loss> losses;
    private final int mounts;
    private final boolean faulty;

    /**
     * @param losses of mounts, in order of time
     * @param mounts how many there are
     * @param faulty whether calls may fail because a process was killed or paused
     */
    public HistoryCheck(List<CallLog> logs, List<Loss> losses, int mounts, boolean faulty) {
        this.logs = logs;
        this.losses = losses.stream().map(loss -> withNarrowedLosses(loss, logs)).toList();
        this.mounts = mounts;
        this.faulty = faulty;
    }

    /**
     * A killed mount has lost its data at the latest when the first program holds the next mount.
     */
    private static Loss withNarrowedLosses(Loss loss, List<CallLog> logs) {
        if (!loss.killed()) {
            return loss;
        }
        long held =
                logs.stream()
                        .filter(log -> log.mount() == loss.mount())
                        .mapToLong(log -> log.heldAgainNs(loss))
                        .min()
                        .orElse(RecordedCall.NEVER);
        return Loss.ofKill(loss.mount(), loss.begunNs(), Math.min(held, loss.endedNs()));
    }

    /** One picture for each object with a problem. Empty when all is well. */
    public List<String> problems() {
        var problems = new ArrayList<String>();
        var objects = new TreeMap<String, List<RecordedCall>>();
        var syncs = new ArrayList<RecordedCall>();
        var locks = new TreeMap<String, List<RecordedCall>>();
        var locksOf = new LockHistory(losses);
        for (CallLog log : logs) {
            for (RecordedCall call : log.calls(losses)) {
                if (isUnexpected(call)) {
                    problems.add("unexpected answer: " + call);
                }
                if (call.object().equals(ALL_REGISTERS)) {
                    syncs.add(call);
                } else if (!LockHistory.isOfLocks(call.object())) {
                    objects.computeIfAbsent(call.object(), _ -> new ArrayList<>()).add(call);
                }
            }
            log.calls(locksOf.kills()).stream()
                    .filter(call -> LockHistory.isOfLocks(call.object()))
                    .forEach(
                            call ->
                                    locks.computeIfAbsent(call.object(), _ -> new ArrayList<>())
                                            .add(call));
        }
        locks.forEach((name, calls) -> addProblem(problems, name, locksOf.calls(name, calls)));
        for (Map.Entry<String, List<RecordedCall>> object : objects.entrySet()) {
            String name = object.getKey();
            List<RecordedCall> calls = object.getValue();
            if (name.startsWith("r")) {
                syncs.forEach(sync -> calls.add(sync.about(name)));
            }
            losses.forEach(loss -> calls.add(lossOf(loss, name)));
            addProblem(problems, name, calls);
        }
        return problems;
    }

    private void addProblem(List<String> problems, String object, List<RecordedCall> calls) {
        String problem = check(object, calls);
        if (problem != null) {
            problems.add("object " + object + " is " + problem);
        }
    }

    private static RecordedCall lossOf(Loss loss, String object) {
        return new RecordedCall(
                loss.mount(),
                0,
                RecordedCall.LOSS,
                object,
                List.of(),
                loss.begunNs(),
                loss.endedNs(),
                0,
                "",
                0);
    }

    /**
     * Expected errors are missing or existing names, and refused locks. Other errors need a fault.
     */
    private boolean isUnexpected(RecordedCall call) {
        if (call.endedNs() == RecordedCall.NEVER || call.errno() == 0) {
            return false;
        }
        boolean mayFail =
                LockHistory.isOfLocks(call.object())
                        ? call.errno() == LockModel.EAGAIN
                        : call.object().equals("n");
        return call.isOpen() ? !faulty : !mayFail;
    }

    /**
     * Leaves out reads that saw zeros during a truncation on the same mount. The kernel uses the
     * old size until the truncation is answered, and fills a short READ with zeros (fs/fuse/file.c,
     * fuse_short_read; docs/decisions/0024).
     */
    static List<RecordedCall> withoutTornReads(List<RecordedCall> calls) {
        List<RecordedCall> cuts =
                calls.stream().filter(call -> call.what().equals("empty")).toList();
        return calls.stream()
                .filter(
                        call ->
                                !sawZeros(call)
                                        || cuts.stream().noneMatch(cut -> beside(call, cut)))
                .toList();
    }

    private static boolean sawZeros(RecordedCall call) {
        return call.what().equals("read") && List.of(call.answer().split(",")).contains(ZEROS);
    }

    private static boolean beside(RecordedCall call, RecordedCall other) {
        return call.mount() == other.mount()
                && call.begunNs() < other.endedNs()
                && other.begunNs() < call.endedNs();
    }

    private @Nullable String check(String object, List<RecordedCall> calls) {
        return switch (object.charAt(0)) {
            case 'l' -> {
                List<RecordedCall> whole = withoutTornReads(calls);
                yield ObjectChecker.check(ListModel.of(RECORD_BYTES, whole), whole, mounts);
            }
            case 's' -> ObjectChecker.check(new SizeModel(), calls, mounts);
            case 'k', 'f' -> ObjectChecker.check(new LockModel(mounts), calls, mounts);
            case 'n' -> ObjectChecker.check(new NamesModel(), calls, mounts);
            default -> ObjectChecker.check(new RegisterModel(0L), calls, mounts);
        };
    }
}
