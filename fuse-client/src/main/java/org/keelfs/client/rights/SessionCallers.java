package org.keelfs.client.rights;

import java.util.Arrays;
import java.util.Objects;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.Caller;
import org.keelfs.model.SessionRights;

/**
 * Maps the identity of a local caller to one that the session is allowed to act as. A user's
 * session always acts as that user, and a host's session squashes the ids that it does not own.
 * Immutable.
 */
final class SessionCallers {
    private final SessionRights rights;

    /** The only caller of a user's session, or null for a host's session. */
    private final @Nullable Caller person;

    SessionCallers(SessionRights rights) {
        this.rights = rights;
        this.person = rights.isPerson() ? personOf(rights) : null;
    }

    /** Returns the caller of a user's session. A user with the role root has all capabilities. */
    static Caller personOf(SessionRights rights) {
        int[] groups =
                rights.gids().ranges().stream()
                        .flatMapToInt(
                                range ->
                                        LongStream.range(0, range.count())
                                                .mapToInt(i -> range.first() + (int) i))
                        .toArray();
        return new Caller(
                rights.uids().ranges().getFirst().first(),
                Objects.requireNonNull(rights.personGid()),
                groups,
                rights.isLimited() ? 0 : Caller.ROOT.capabilities());
    }

    SessionRights rights() {
        return rights;
    }

    /**
     * Maps a local caller. A host's session maps root and ids outside its ranges to nobody, like
     * root_squash in exports(5), and drops supplementary groups outside its ranges and all
     * capabilities.
     */
    Caller of(Caller local) {
        if (person != null) {
            return person;
        }
        return new Caller(
                !local.isRoot() && rights.hasUid(local.uid()) ? local.uid() : SessionRights.NOBODY,
                rights.hasGid(local.gid()) ? local.gid() : SessionRights.NOBODY,
                Arrays.stream(local.groups()).filter(rights::hasGid).toArray(),
                0);
    }
}
