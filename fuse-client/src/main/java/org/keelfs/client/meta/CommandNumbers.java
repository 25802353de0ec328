package org.keelfs.client.meta;

import java.util.TreeSet;
import org.keelfs.base.Invariant;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.MountRecord.Cell;

/**
 * Assigns sequence numbers to the commands of a session and tracks which are awaiting a reply, so
 * that the server can be told which commands will never be sent again. Guarded by this object's
 * monitor.
 */
public final class CommandNumbers {
    /** The first sequence number of each batch that is awaiting a reply. */
    private final TreeSet<Long> unanswered = new TreeSet<>();

    private final long session;
    private final Cell recorded;
    private long next = 1;

    CommandNumbers(long session, MountRecord record) {
        this.session = session;
        this.recorded = record.cell();
    }

    /** The session whose commands these are. */
    public long session() {
        return session;
    }

    /** Numbers {@code count} commands and returns the first number. */
    public synchronized long begin(int count) {
        Invariant.check(count > 0, "an empty batch would share its number with the next one");
        long first = next;
        continueAt(next + count);
        unanswered.add(first);
        return first;
    }

    /** Records that a batch has its reply or was abandoned, and will not be sent again. */
    public synchronized void end(long first) {
        unanswered.remove(first);
    }

    /** The first number that no command has used. */
    public synchronized long next() {
        return next;
    }

    /** Skips all numbers below this one, such as those of the previous process of this session. */
    synchronized void continueAt(long number) {
        next = Math.max(next, number);
        recorded.set(new Fact.NextCommand(session, next));
    }

    /** Records that a batch of the previous process is awaiting its reply. */
    synchronized void inherit(long first) {
        unanswered.add(first);
    }

    /** The session has ended. */
    void forget() {
        recorded.clear();
    }

    /** The highest number up to which no command will be sent again. */
    synchronized long acknowledged() {
        return (unanswered.isEmpty() ? next : unanswered.first()) - 1;
    }
}
