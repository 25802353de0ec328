package org.keelfs.it.history;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Checks that the calls which several programs made through several mounts are linearizable. It
 * groups the calls by object, adds the possible data losses of killed or paused mounts, and checks
 * each object against its own model.
 */
public final class HistoryCheck {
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

    /**
     * The result of the check.
     *
     * @param problems one description for each object with a violation; empty if there is none
     * @param excused one line for each result that only a documented limitation of the kernel
     *     explains
     */
    public record Findings(List<String> problems, List<String> excused) {}

    /** Checks all objects. */
    public Findings findings() {
        var found = new Findings(new ArrayList<>(), new ArrayList<>());
        var objects = new TreeMap<String, List<RecordedCall>>();
        var syncs = new ArrayList<RecordedCall>();
        var locks = new TreeMap<String, List<RecordedCall>>();
        var locksOf = new LockHistory(losses);
        for (CallLog log : logs) {
            Stream.concat(log.calls(losses).stream(), log.failedCloses().stream())
                    .filter(this::isUnexpected)
                    .forEach(call -> found.problems.add("unexpected answer: " + call));
            for (RecordedCall call : log.calls(losses)) {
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
        locks.forEach((name, calls) -> check(found, name, locksOf.calls(name, calls)));
        for (Map.Entry<String, List<RecordedCall>> object : objects.entrySet()) {
            String name = object.getKey();
            List<RecordedCall> calls = object.getValue();
            if (name.startsWith("r")) {
                syncs.forEach(sync -> calls.add(sync.about(name)));
            }
            losses.forEach(loss -> calls.add(lossOf(loss, name)));
            check(found, name, calls);
        }
        return found;
    }

    private void check(Findings found, String object, List<RecordedCall> calls) {
        var verdict = verdict(object, calls, mounts);
        found.excused.addAll(verdict.excused());
        if (verdict.problem() != null) {
            found.problems.add("object " + object + " is " + verdict.problem());
        }
    }

    private static RecordedCall lossOf(Loss loss, String object) {
        return new RecordedCall(
                loss.mount(),
                0,
                RecordedCall.LOSS,
                object,
                loss.killed() ? List.of() : List.of(Long.toString(loss.newLifeNs())),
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

    /** Checks the calls on one object. The first letter of its name says what it is. */
    static ExcusingChecker.Verdict verdict(String object, List<RecordedCall> calls, int mounts) {
        ObjectModel<?> model =
                switch (object.charAt(0)) {
                    case 'l' -> ListModel.of(calls);
                    case 's' -> new SizeModel();
                    case 'k', 'f' -> new LockModel(mounts);
                    case 'n' -> new NamesModel();
                    default -> new RegisterModel(0L);
                };
        return new ExcusingChecker(calls, some -> ObjectChecker.check(model, some, mounts)).check();
    }
}
