package org.keelfs.metadata.fsck;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/**
 * The findings of a check that are listed, and the number of the others. Only listed findings are
 * repaired. So those that can be repaired are preferred, and each run of the check makes progress.
 */
final class ListedFindings<T> {
    /** Findings that are listed: some megabytes. */
    static final int LISTED_MAX = 10_000;

    private final Predicate<T> repairable;
    private final List<T> listed = new ArrayList<>();

    /** All findings in front of this index can be repaired. */
    private int kept;

    private long others;

    ListedFindings(Predicate<T> repairable) {
        this.repairable = repairable;
    }

    void add(T finding) {
        if (listed.size() < LISTED_MAX) {
            listed.add(finding);
            return;
        }
        others++;
        while (kept < LISTED_MAX && repairable.test(listed.get(kept))) {
            kept++;
        }
        if (kept < LISTED_MAX && repairable.test(finding)) {
            listed.set(kept, finding);
        }
    }

    List<T> listed() {
        return listed;
    }

    long others() {
        return others;
    }
}
