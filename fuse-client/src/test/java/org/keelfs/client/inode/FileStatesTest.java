package org.keelfs.client.inode;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.client.api.Call;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;

/** What fsync(2) has to tell, and the order of the locks. */
final class FileStatesTest {
    private static final InodeId FILE = new InodeId(7);
    private static final Attributes EMPTY =
            new Attributes(FILE, FileType.REGULAR, 0644, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0);

    private final FileStates states = new FileStates(MountRecord.NONE);

    /** No call of these tests needs a lease, or finds a lock busy. */
    private final InodeAccess access = new InodeAccess(null, states, null);

    /** The error that fsync(2) tells a handle that is opened now. */
    private Optional<Errno> toldNow() {
        try (FileState state = access.lock(FILE)) {
            var error = Optional.ofNullable(state.errors.after(state.errors.toldBefore()));
            int _ = state.errors.tell();
            return error;
        }
    }

    @Test
    void aLossStaysWithAFileThatNobodyHasOpen() {
        states.onError(FILE, Errno.EIO);
        assertEquals(Optional.of(Errno.EIO), toldNow());
        assertNull(states.ifPresent(FILE), "told once");
    }

    /** All its bytes are at the nodes, and nobody would ever find them. */
    @Test
    void aSizeThatTheServerNeverHeardOfIsALoss() {
        try (FileState state = access.lock(FILE)) {
            state.ownMade(EMPTY);
            state.owned().onWrite(4_096, 1, false);
        }
        states.ifPresent(FILE).lose();
        access.sweep();
        assertEquals(Optional.of(Errno.EIO), toldNow());
    }

    /** Otherwise a wrong order shows only in the rare run where another thread has the lock. */
    @Test
    void aCallChecksTheOrderOfAFreeLock() {
        var call = new Call(Caller.ROOT, 1, 0, true);
        try (FileState _ = access.lock(call, new InodeId(FILE.value() + 1))) {
            assertThrows(AssertionError.class, () -> access.lock(call, FILE).close());
        }
    }

    @Test
    void aSweepRemovesTheStateOfALostLease() {
        try (FileState state = access.lock(FILE)) {
            state.ownMade(EMPTY);
        }
        access.sweep();
        states.ifPresent(FILE).lose();
        access.sweep();
        assertNull(states.ifPresent(FILE));
    }
}
