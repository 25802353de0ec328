package org.keelfs.client.rights;

import java.util.Arrays;
import java.util.Objects;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.Caller;
import org.keelfs.model.SessionRights;

/** Turns a local caller into one that a session may speak for. Immutable. */
final class SessionCallers {
    private final SessionRights rights;

    /** The only caller of a person's session; null for a host. */
    private final @Nullable Caller person;

    SessionCallers(SessionRights rights) {
        this.rights = rights;
        this.person = rights.isPerson() ? personOf(rights) : null;
    }

    /** A person with the role root has all capabilities. */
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
     * A host turns root and foreign ids into nobody, as root_squash of exports(5) does. It drops
     * foreign groups and all capabilities.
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
