package org.keelfs.client.meta;

import java.util.TreeSet;
import org.keelfs.base.Invariant;

/**
 * Assigns sequence numbers to the commands of a session and tracks which are awaiting a reply, so
 * that the server can be told which commands will never be sent again. Guarded by this object's
 * monitor.
 */
public final class CommandNumbers {
    /** The first sequence number of each batch that is awaiting a reply. */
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

    /** Records that a batch has its reply or was abandoned, and will not be sent again. */
    public synchronized void end(long first) {
        unanswered.remove(first);
    }

    /** Returns the number of the next command, or 0 while a batch is awaiting its reply. */
    synchronized long nextIfIdle() {
        return unanswered.isEmpty() ? next : 0;
    }

    /** Continues the numbering of the previous process of this session. */
    synchronized void continueAt(long number) {
        next = number;
    }

    /** The highest number up to which no command will be sent again. */
    synchronized long acknowledged() {
        return (unanswered.isEmpty() ? next : unanswered.first()) - 1;
    }
}
