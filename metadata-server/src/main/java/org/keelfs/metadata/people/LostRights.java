package org.keelfs.metadata.people;

import com.google.protobuf.ByteString;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.SessionRights;
import org.keelfs.schema.HostRow;
import org.keelfs.schema.PersonRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;

/**
 * Finds the sessions that still have a permission which their holder has lost. Holders are matched
 * by hash, because a session knows only the hash of its holder and may have no connection. Valid
 * during one read of the tables.
 */
final class LostRights {
    private final Tables tables;
    private final Accounts accounts;
    private final Map<ByteString, PersonRow> persons = new HashMap<>();
    private final Map<ByteString, HostRow> hosts = new HashMap<>();

    LostRights(Tables tables) {
        this.tables = tables;
        this.accounts = new Accounts(tables);
        for (PersonRow row : tables.people().personsAfter("", PeopleEdit.USERS_MAX)) {
            persons.put(
                    subject(Role.PERSON, PeerIdentity.nameOfPerson(row.name()), row.account()),
                    row);
        }
        for (HostRow row : tables.people().hostsAfter("", Integer.MAX_VALUE)) {
            hosts.put(subject(Role.CLIENT, row.name(), row.account()), row);
            hosts.put(subject(Role.CLIENT, row.name(), ""), row);
        }
    }

    private static ByteString subject(Role role, String name, String account) {
        return ByteString.fromHex(PeerIdentity.subjectOf(role, name, account));
    }

    boolean isLost(Session session) {
        SessionRights present = presentRights(session);
        return present == null || !present.includes(session.rights());
    }

    /** Whether the session belongs to this user. */
    boolean isOf(Session session, String user) {
        PersonRow person = persons.get(session.subject());
        return person != null && person.name().equals(user);
    }

    private @Nullable SessionRights presentRights(Session session) {
        if (!session.rights().isPerson()) {
            HostRow host = hosts.get(session.subject());
            if (host != null) {
                return host.rights();
            }
            return session.rights().isLimited() ? null : SessionRights.ROOT;
        }
        PersonRow person = persons.get(session.subject());
        VolumeRow volume = tables.volume(session.volume());
        // A reset of the password deletes the slots.
        if (person == null
                || volume == null
                || accounts.isDisabled(person)
                || !accounts.hasKey(person.name(), volume)) {
            return null;
        }
        return accounts.rightsOf(person, volume);
    }
}
