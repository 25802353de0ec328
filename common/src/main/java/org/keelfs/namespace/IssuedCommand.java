package org.keelfs.namespace;

import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.model.Caller;

/**
 * A namespace command together with the context in which a client issued it.
 *
 * @param caller the user
 * @param timeNs the client's wall clock, nanoseconds since 1970
 * @param command the change
 * @param refusal the errno that {@code CommandGate#refusal} chose at the server, or null if the
 *     command may run
 * @param checksQuota whether the server refuses the command with EDQUOT if it would exceed a quota.
 *     Never true for a command that the mount has already reported as complete.
 */
public record IssuedCommand(
        Caller caller,
        long timeNs,
        NamespaceCommand<?> command,
        @Nullable Errno refusal,
        boolean checksQuota) {
    /** A command as its client sends it. */
    public IssuedCommand(Caller caller, long timeNs, NamespaceCommand<?> command) {
        this(caller, timeNs, command, null, false);
    }

    public IssuedCommand withRefusal(@Nullable Errno errno) {
        return new IssuedCommand(caller, timeNs, command, errno, checksQuota);
    }

    /** A copy with another value of {@link #checksQuota}. */
    public IssuedCommand checkingQuota(boolean checks) {
        return new IssuedCommand(caller, timeNs, command, refusal, checks);
    }
}
