package org.keelfs.namespace;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.schema.Counter;
import org.keelfs.schema.MetadataFormat;

/**
 * Which changes of another session conflict with the commands and with the data of a suspended one.
 */
class SuspensionsTest extends NamespaceFixture {
    private static final long EPOCH = 7;
    private static final List<Boolean> COMMANDS_ONLY = List.of(true, false);
    private static final List<Boolean> DATA_TOO = List.of(true, true);

    private int files;

    private String name() {
        return "f" + files;
    }

    /** Changes a new file during a suspension, and returns whether it is changed and written. */
    private List<Boolean> conflictsOf(Function<InodeId, NamespaceCommand<?>> change) {
        files++;
        tables.putCounter(Counter.SUSPENDED_AT, 0);
        InodeId file = file(name());
        done(new PinCommand(file, true));
        tables.putCounter(Counter.SUSPENDED_AT, EPOCH);
        done(change.apply(file));
        return List.of(
                Suspensions.isChanged(tables, file, EPOCH),
                Suspensions.isWritten(tables, file, EPOCH));
    }

    @Test
    void namesAndAttributesDoNotConflictWithData() {
        assertEquals(
                COMMANDS_ONLY, conflictsOf(f -> new LinkCommand(f, InodeId.ROOT, Name.of("link"))));
        assertEquals(
                COMMANDS_ONLY,
                conflictsOf(_ -> rename(InodeId.ROOT, name(), InodeId.ROOT, "moved")));
        assertEquals(COMMANDS_ONLY, conflictsOf(f -> chmod(f, 0600)));
        assertEquals(COMMANDS_ONLY, conflictsOf(f -> setXattr(f, "user.a", new byte[1])));
    }

    @Test
    void aWriteATruncationAndTheRemovalConflictWithData() {
        assertEquals(DATA_TOO, conflictsOf(f -> new WriteBackCommand(f, 9, 9, 0, 1, false, 0)));
        assertEquals(DATA_TOO, conflictsOf(f -> truncate(f, 0)));
        assertEquals(DATA_TOO, conflictsOf(_ -> unlink(InodeId.ROOT, name())));
    }

    @Test
    void lateDataEntersNoFileThatHasBecomeSetuidOrImmutable() {
        assertEquals(DATA_TOO, conflictsOf(f -> chmod(f, 04755)));
        assertEquals(DATA_TOO, conflictsOf(f -> setFlags(f, InodeEdit.IMMUTABLE)));
    }

    /** Returns whether a file counts as locked, and as locked exclusively. */
    private List<Boolean> locksOf(InodeId file) {
        return List.of(
                Suspensions.isLocked(tables, file, EPOCH, false),
                Suspensions.isLocked(tables, file, EPOCH, true));
    }

    @Test
    void onlyALockCountsAsALock() {
        tables.putCounter(Counter.FORMAT, MetadataFormat.NEWEST);
        InodeId file = file(name());
        tables.putCounter(Counter.SUSPENDED_AT, EPOCH);
        done(truncate(file, 9));
        assertEquals(List.of(false, false), locksOf(file));
        Suspensions.stampLock(tables, Objects.requireNonNull(tables.inode(file)), false);
        assertEquals(List.of(true, false), locksOf(file));
        Suspensions.stampLock(tables, Objects.requireNonNull(tables.inode(file)), true);
        assertEquals(List.of(true, true), locksOf(file));
    }

    /** A leader of the last release would take the row for one that is stamped for a lock. */
    @Test
    void untilTheFormatSwitchEveryChangeCountsAsALock() {
        tables.putCounter(Counter.FORMAT, MetadataFormat.NEWEST - 1);
        InodeId file = file(name());
        tables.putCounter(Counter.SUSPENDED_AT, EPOCH);
        done(truncate(file, 9));
        assertEquals(List.of(true, true), locksOf(file));
    }

    @Test
    void anAccessTimeIsNoConflict() {
        assertEquals(
                List.of(false, false),
                conflictsOf(f -> new WriteBackCommand(f, 0, 0, 9, 0, false, 0)));
    }
}
