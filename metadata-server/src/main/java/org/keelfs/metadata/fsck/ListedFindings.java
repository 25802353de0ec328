package org.keelfs.metadata.fsck;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/**
 * A bounded list of a check's findings, with a count of those that did not fit. Only listed
 * findings are repaired, so repairable ones are preferred, which ensures that each run makes
 * progress.
 */
final class ListedFindings<T> {
    /** Maximum number of listed findings, which take a few megabytes. */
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
