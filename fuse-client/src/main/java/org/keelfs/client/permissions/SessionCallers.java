package org.keelfs.client.permissions;

import java.util.Arrays;
import java.util.Objects;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.Caller;
import org.keelfs.model.LinuxCapability;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;

/**
 * Maps the identity of a local caller to one that the session is allowed to act as. A user's
 * session always acts as that user, and a host's session squashes the ids that it does not own.
 * Immutable.
 */
final class SessionCallers {
    private final SessionPrivileges privileges;

    /** The only caller of a user's session, or null for a host's session. */
    private final @Nullable Caller user;

    SessionCallers(SessionPrivileges privileges) {
        this.privileges = privileges;
        this.user = privileges.isLoggedInUser() ? userRowOf(privileges) : null;
    }

    /** Returns the caller of a user's session. A user with the role root has all capabilities. */
    static Caller userRowOf(SessionPrivileges privileges) {
        int[] groups =
                privileges.gids().ranges().stream()
                        .flatMapToInt(
                                range ->
                                        LongStream.range(0, range.count())
                                                .mapToInt(i -> range.first() + (int) i))
                        .toArray();
        return new Caller(
                privileges.uids().ranges().getFirst().first(),
                Objects.requireNonNull(privileges.personGid()),
                groups,
                privileges.isUnprivileged() ? 0 : Caller.ROOT.capabilities());
    }

    SessionPrivileges privileges() {
        return privileges;
    }

    /**
     * Maps a local caller. A host's session maps root and ids outside its ranges to nobody, like
     * root_squash in exports(5), and drops supplementary groups outside its ranges and all
     * capabilities.
     *
     * <p>Only a host whose role root a mirror has reduced to reader has uid 0. The server lets it
     * read as any owner, so its callers keep the capability to read everything.
     */
    Caller of(Caller local) {
        if (user != null) {
            return user;
        }
        boolean readsAll = privileges.role() == VolumeRole.READER && privileges.hasUid(0);
        return new Caller(
                (readsAll || !local.isRoot()) && privileges.hasUid(local.uid())
                        ? local.uid()
                        : SessionPrivileges.NOBODY,
                privileges.hasGid(local.gid()) ? local.gid() : SessionPrivileges.NOBODY,
                Arrays.stream(local.groups()).filter(privileges::hasGid).toArray(),
                readsAll ? local.capabilities() & LinuxCapability.DAC_READ_SEARCH.bit() : 0,
                readsAll ? local.mapped() : null);
    }
}
