package org.keelfs.client.meta;

import java.util.TreeSet;
import org.keelfs.base.Invariant;

/** Numbers the commands of a session, and knows which are unanswered. Guarded by itself. */
public final class CommandNumbers {
    /** The first number of each unanswered batch. */
    private final TreeSet<Long> unanswered = new TreeSet<>();

    private long next = 1;

    /** Numbers {@code count} commands and returns the first number. */
    public synchronized long begin(int count) {
        Invariant.check(count > 0, "an empty batch would share its number with the next one");
        long first = next;
        next += count;
        unanswered.add(first);
        return first;
    }

    /** The batch is answered or given up. It will not be sent again. */
    public synchronized void end(long first) {
        unanswered.remove(first);
    }

    /** The highest number up to which no command will be sent again. */
    synchronized long acknowledged() {
        return (unanswered.isEmpty() ? next : unanswered.first()) - 1;
    }
}
