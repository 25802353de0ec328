package org.keelfs.metadata.users;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.schema.HostRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.UserRow;
import org.keelfs.schema.VolumeRow;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;

/**
 * Finds the sessions that still have a permission which their holder has lost. Holders are matched
 * by hash, because a session knows only the hash of its holder and may have no connection. Valid
 * during one read of the tables.
 */
final class RevokedPrivileges {
    private final Tables tables;
    private final Accounts accounts;
    private final Map<ByteString, UserRow> persons = new HashMap<>();
    private final Map<ByteString, HostRow> hosts = new HashMap<>();

    RevokedPrivileges(Tables tables) {
        this.tables = tables;
        this.accounts = new Accounts(tables);
        for (UserRow row : tables.users().usersAfter("", UserEdit.USERS_MAX)) {
            persons.put(
                    subject(Role.PERSON, PeerIdentity.nameOfUser(row.name()), row.account()), row);
        }
        for (HostRow row : tables.users().hostsAfter("", Integer.MAX_VALUE)) {
            hosts.put(subject(Role.CLIENT, row.name(), row.account()), row);
            hosts.put(subject(Role.CLIENT, row.name(), ""), row);
        }
    }

    private static ByteString subject(Role role, String name, String account) {
        return ByteString.fromHex(PeerIdentity.subjectOf(role, name, account));
    }

    /**
     * A session that has lost a permission.
     *
     * @param left the permissions that its holder has now, or null if there are none
     */
    record Loss(Session session, @Nullable SessionPrivileges left) {}

    /**
     * @param loggedOut a user whose sessions keep nothing, or empty for none
     */
    List<Loss> find(List<Session> sessions, String loggedOut) {
        List<Loss> lost = new ArrayList<>();
        for (Session session : sessions) {
            boolean isLoggedOut =
                    persons.get(session.subject()) instanceof UserRow user
                            && user.name().equals(loggedOut);
            SessionPrivileges left = isLoggedOut ? null : currentPrivileges(session);
            if (left == null || !left.includes(session.privileges())) {
                lost.add(new Loss(session, left));
            }
        }
        return lost;
    }

    private @Nullable SessionPrivileges currentPrivileges(Session session) {
        String account = hosts.get(session.subject()) instanceof HostRow host ? host.account() : "";
        return MirrorRows.limit(tables, session.volume(), account, granted(session));
    }

    private @Nullable SessionPrivileges granted(Session session) {
        if (!session.privileges().isLoggedInUser()) {
            HostRow host = hosts.get(session.subject());
            if (host != null) {
                return host.privileges();
            }
            // Only the role root has uid 0, unless a mirror has made its volume read-only.
            return session.privileges().hasUid(0) ? SessionPrivileges.ROOT : null;
        }
        UserRow userRow = persons.get(session.subject());
        VolumeRow volume = tables.volume(session.volume());
        // A reset of the password deletes the slots.
        if (userRow == null
                || volume == null
                || accounts.isDisabled(userRow)
                || !accounts.hasKey(userRow.name(), volume)) {
            return null;
        }
        return accounts.privilegesOf(userRow, volume);
    }
}
