package org.keelfs.it.history;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Checks the calls on one object for linearizability, but tolerates the results that a {@link
 * KernelLimit} explains. The kernel can return stale results even when the mount is correct, so
 * such calls are replaced by weaker ones. Rare limits may be used only a few times, because a
 * broken mount produces such results too, only more often.
 */
final class ExcusingChecker {
    /**
     * Rare limits may explain {@code EXCUSES_MIN} calls, and one more for so many calls. The
     * decisions measured 1 in 8,878 and 1 in 19,000 for a right mount, and 1 in 90 for a broken
     * one.
     */
    private static final int CALLS_PER_EXCUSE = 1_000;

    private static final int EXCUSES_MIN = 2;

    private final List<RecordedCall> calls;
    private final Function<List<RecordedCall>, @Nullable String> checker;

    /**
     * @param problem a description of the violation, or null if there is none
     * @param excused one line for each call that only a limitation of the kernel explains
     */
    record Verdict(@Nullable String problem, List<String> excused) {}

    private record Excuse(int index, KernelLimit limit, RecordedCall weaker) {}

    /**
     * @param checker returns a description of the violation, or null if the calls are linearizable
     */
    ExcusingChecker(
            List<RecordedCall> calls, Function<List<RecordedCall>, @Nullable String> checker) {
        this.calls = calls;
        this.checker = checker;
    }

    Verdict check() {
        var needed = new ArrayList<>(excuses(false));
        if (problem(needed, List.of()) == null) {
            return verdict(null, needed);
        }
        List<Excuse> left = new ArrayList<>(excuses(true));
        left.removeIf(rare -> needed.stream().anyMatch(other -> other.index == rare.index));
        String problem = problem(needed, left);
        if (problem != null) {
            return verdict(problem, needed);
        }
        int allowed = EXCUSES_MIN + calls.size() / CALLS_PER_EXCUSE;
        for (int used = 0; used < allowed; used++) {
            int last = lastNeeded(needed, left);
            needed.add(left.get(last));
            left = left.subList(0, last);
            problem = problem(needed, List.of());
            if (problem == null) {
                return verdict(null, needed);
            }
        }
        String often = "stale more often than the kernel explains (%d of %d calls), and else %s";
        return verdict(often.formatted(allowed, calls.size(), problem), needed);
    }

    /** Bisects. The calls are known to fit with all of {@code left}, and not to fit with none. */
    private int lastNeeded(List<Excuse> needed, List<Excuse> left) {
        int tooFew = 0;
        int enough = left.size();
        while (enough - tooFew > 1) {
            int count = (tooFew + enough) / 2;
            if (problem(needed, left.subList(0, count)) == null) {
                enough = count;
            } else {
                tooFew = count;
            }
        }
        return enough - 1;
    }

    /** For each call the first rule that covers it. */
    private List<Excuse> excuses(boolean rare) {
        var excuses = new ArrayList<Excuse>();
        for (int i = 0; i < calls.size(); i++) {
            RecordedCall call = calls.get(i);
            for (KernelLimit limit : KernelLimit.values()) {
                boolean applies = limit.isRare() == rare && !call.isOpen() && call.errno() == 0;
                RecordedCall weaker = applies ? limit.weaken(call, calls) : null;
                if (weaker != null) {
                    excuses.add(new Excuse(i, limit, weaker));
                    break;
                }
            }
        }
        return excuses;
    }

    private @Nullable String problem(List<Excuse> needed, List<Excuse> more) {
        var weakened = new ArrayList<>(calls);
        needed.forEach(excuse -> weakened.set(excuse.index, excuse.weaker));
        more.forEach(excuse -> weakened.set(excuse.index, excuse.weaker));
        return checker.apply(weakened);
    }

    private Verdict verdict(@Nullable String problem, List<Excuse> needed) {
        return new Verdict(
                problem, needed.stream().map(e -> e.limit + ": " + calls.get(e.index)).toList());
    }
}
