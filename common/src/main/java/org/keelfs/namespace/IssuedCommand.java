package org.keelfs.namespace;

import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.model.Caller;

/**
 * A command of a client.
 *
 * @param caller the user
 * @param timeNs the client's wall clock, nanoseconds since 1970
 * @param command the change
 * @param refusal what {@code CommandGate#refusal} has decided at the server; null: the command runs
 */
public record IssuedCommand(
        Caller caller, long timeNs, NamespaceCommand<?> command, @Nullable Errno refusal) {
    /** A command as its client sends it. */
    public IssuedCommand(Caller caller, long timeNs, NamespaceCommand<?> command) {
        this(caller, timeNs, command, null);
    }

    public IssuedCommand withRefusal(@Nullable Errno errno) {
        return new IssuedCommand(caller, timeNs, command, errno);
    }
}
