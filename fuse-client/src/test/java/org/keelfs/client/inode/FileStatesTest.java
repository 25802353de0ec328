package org.keelfs.client.inode;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.TransferProgress;
import org.keelfs.client.api.Call;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;

/** What fsync(2) has to tell, and the order of the locks. */
final class FileStatesTest {
    private static final InodeId FILE = new InodeId(7);
    private static final Attributes EMPTY =
            new Attributes(FILE, FileType.REGULAR, 0644, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0);

    private final FileStates states = new FileStates(new Deadlines(1_000, TransferProgress.NONE));

    /** The error that fsync(2) tells a handle that is opened now. */
    private Optional<Errno> toldNow() {
        try (FileState state = states.locked(FILE)) {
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
        try (FileState state = states.locked(FILE)) {
            state.ownMade(EMPTY);
            state.owned().onWrite(4_096, 1, false);
        }
        states.ifPresent(FILE).lose();
        states.sweep();
        assertEquals(Optional.of(Errno.EIO), toldNow());
    }

    /** Otherwise a wrong order shows only in the rare run where another thread has the lock. */
    @Test
    void aCallChecksTheOrderOfAFreeLock() {
        var call = new Call(Caller.ROOT, 1, 0, true);
        try (FileState _ = states.locked(call, new InodeId(FILE.value() + 1))) {
            assertThrows(AssertionError.class, () -> states.locked(call, FILE).close());
        }
    }

    @Test
    void aSweepRemovesTheStateOfALostLease() {
        try (FileState state = states.locked(FILE)) {
            state.ownMade(EMPTY);
        }
        states.sweep();
        states.ifPresent(FILE).lose();
        states.sweep();
        assertNull(states.ifPresent(FILE));
    }
}
