package org.keelfs.metadata.session;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.FairBudget;
import org.keelfs.model.SessionId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcPeer;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.schema.SessionRow;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;

/**
 * The in-memory registry of open sessions and their network connections. It maps a request to its
 * session, verifies that the caller's certificate owns that session, and limits the number of
 * sessions per certificate. A session outlives its connections, so it may have none or several.
 * Confined to the service's executor.
 */
public final class Sessions {
    /** How many connections are remembered per session. A mount has one or two. */
    private static final int PEERS_MAX = 8;

    private final Map<SessionId, Session> open = new LinkedHashMap<>();
    private final Set<RpcPeer> watched = new HashSet<>();
    private final PackRuns packRuns =
            new PackRuns(id -> open.get(id) instanceof Session session && session.peer() != null);

    /** Open sessions and those that are being opened, by the subject of their certificate. */
    private final FairBudget slots;

    /** The number of sessions with the role root, by subject. */
    private final Map<ByteString, Integer> rootSessions = new HashMap<>();

    private final CallBudgets budgets;

    /**
     * @param sessionsMax the limit for all certificates together; a single certificate may use half
     *     of it
     */
    public Sessions(long sessionsMax, Clock clock) {
        this.budgets = new CallBudgets(clock);
        this.slots = new FairBudget(sessionsMax);
    }

    /** Reserves a slot while a new session is being recorded. Returns false if no slot is free. */
    public boolean reserve(ByteString subject) {
        return slots.take(subject, 1);
    }

    /** Releases a slot taken by {@link #reserve}. */
    public void release(ByteString subject) {
        slots.giveBack(subject, 1);
    }

    /** One open session. */
    public static final class Session {
        private final SessionId id;
        private final int volume;
        private final byte[] mountId;
        private final ByteString subject;
        private SessionPrivileges privileges;
        private SessionPrivileges announced;
        private boolean mayShareEpochs;
        private final List<RpcPeer> peers = new ArrayList<>(2);
        private final MountActivity activity;
        private int keyGeneration;

        /**
         * When the mount was last heard from, or null if that has not happened in this leader term.
         */
        private @Nullable Long heardNs;

        private Session(SessionRow row) {
            id = row.id();
            volume = row.volume();
            activity = new MountActivity(row.site());
            mountId = row.mountId();
            privileges = row.privileges();
            announced = privileges;
            subject = ByteString.copyFrom(row.certificate());
        }

        public SessionId id() {
            return id;
        }

        /** Number of its volume. */
        public int volume() {
            return volume;
        }

        /** {@link RpcPeer#subject} of the mount. */
        public ByteString subject() {
            return subject;
        }

        public SessionPrivileges privileges() {
            return privileges;
        }

        /**
         * The permissions that the mount is told to keep to. They shrink before the enforced ones.
         */
        public SessionPrivileges announced() {
            return announced;
        }

        public void announce(SessionPrivileges narrower) {
            announced = announced.intersect(narrower);
        }

        /**
         * Whether the session may have joined a SHARED epoch, in which it writes without a lease.
         */
        public boolean mayShareEpochs() {
            return mayShareEpochs;
        }

        public void onSharedEpoch() {
            mayShareEpochs |= privileges.role() != VolumeRole.READER;
        }

        /**
         * Notes a message from the mount, which writes with this generation of a private volume's
         * keys or a later one.
         */
        public void onKeys(int generation, long nowNs) {
            keyGeneration = Math.max(keyGeneration, generation);
            heardNs = nowNs;
        }

        public int keyGeneration() {
            return keyGeneration;
        }

        /** Returns when {@link #onKeys} was last called, or the given time if it never was. */
        public long heardNs(long otherwise) {
            return heardNs == null ? otherwise : heardNs;
        }

        /** The last report of the mount. */
        public MountActivity activity() {
            return activity;
        }

        /** Host and directory of its mount, for messages. */
        public String description() {
            String location = activity.location();
            RpcPeer peer = peer();
            return !location.isEmpty()
                    ? location
                    : "session " + id + (peer == null ? "" : " at " + peer.address());
        }

        /** A connection of this session, or null. */
        public @Nullable RpcPeer peer() {
            return peers.isEmpty() ? null : peers.getLast();
        }
    }

    public Session add(SessionRow row) {
        Session session = new Session(row);
        open.put(row.id(), session);
        slots.takeAnyway(session.subject, 1);
        countRoot(session, 1);
        return session;
    }

    /** Takes away the permissions of an open session that are not among these. */
    public void narrow(Session session, SessionPrivileges left) {
        countRoot(session, -1);
        session.privileges = session.privileges.intersect(left);
        countRoot(session, 1);
    }

    private void countRoot(Session session, int change) {
        if (!session.privileges.isUnprivileged()) {
            rootSessions.merge(
                    session.subject, change, (had, more) -> had + more == 0 ? null : had + more);
        }
    }

    /**
     * Whether the caller is exempt from {@link #budgets}: an administrator, a metadata server, or
     * the holder of a session with the role root.
     */
    public boolean isTrusted(RpcRequest rpc) {
        return rpc.role() == Role.ADMIN
                || rpc.role() == Role.METADATA
                || rootSessions.containsKey(rpc.peer().subject());
    }

    /** The budgets of all callers that are not trusted. */
    public CallBudgets budgets() {
        return budgets;
    }

    /**
     * Returns the key to which a session's use of shared memory is charged. All unprivileged
     * sessions of one certificate share one key.
     */
    public Object holderOf(SessionId id) {
        return find(id) instanceof Session session && session.privileges.isUnprivileged()
                ? session.subject
                : id;
    }

    /** The packer runs, including those whose session has ended. */
    public PackRuns packRuns() {
        return packRuns;
    }

    /** All open sessions. */
    public Collection<Session> all() {
        return open.values();
    }

    public @Nullable Session find(SessionId id) {
        return open.get(id);
    }

    public void remove(SessionId id) {
        Session session = open.remove(id);
        if (session != null) {
            release(session.subject);
            countRoot(session, -1);
        }
    }

    /**
     * The session of a call.
     *
     * @throws RpcException SESSION_GONE when the session does not exist, REFUSED when it belongs to
     *     another certificate
     */
    public Session require(long id, RpcPeer peer) {
        Session session = open.get(new SessionId(id));
        if (session == null) {
            throw new RpcException(RpcStatus.SESSION_GONE, "session " + id + " is not open");
        }
        if (!peer.subject().equals(session.subject)) {
            throw new RpcException(
                    RpcStatus.REFUSED,
                    "session %d belongs to another certificate than that of %s"
                            .formatted(id, peer.commonName()));
        }
        return session;
    }

    /** Sets the connection of the session. Returns whether it had none before. */
    public boolean attach(Session session, RpcPeer peer) {
        boolean first = session.peers.isEmpty();
        if (!session.peers.contains(peer)) {
            session.peers.add(peer);
        }
        if (session.peers.size() > PEERS_MAX) {
            session.peers.removeFirst();
        }
        return first;
    }

    /**
     * Returns true the first time it sees a connection. The caller must then call {@link #detach}
     * when the connection closes.
     */
    public boolean watch(RpcPeer peer) {
        return watched.add(peer);
    }

    /** Removes a closed connection, and returns the sessions that are left without any. */
    public List<SessionId> detach(RpcPeer peer) {
        watched.remove(peer);
        List<SessionId> unresponsive = new ArrayList<>();
        for (Session session : open.values()) {
            if (session.peers.remove(peer) && session.peers.isEmpty()) {
                unresponsive.add(session.id);
            }
        }
        return unresponsive;
    }

    public boolean isAttached(Session session, RpcPeer peer) {
        return session.peers.contains(peer);
    }

    /**
     * Returns the sessions of all certificates with this name, including those whose host is
     * switched off.
     *
     * @param subjects the {@link RpcPeer#subject}s that the name is known to have
     */
    public List<SessionId> named(String commonName, Set<ByteString> subjects) {
        return open.values().stream()
                .filter(
                        s ->
                                subjects.contains(s.subject)
                                        || s.peers.stream()
                                                .anyMatch(p -> p.commonName().equals(commonName)))
                .map(Session::id)
                .toList();
    }

    /** The holders of the certificates that sessions are connected with. */
    public List<PeerIdentity> holders() {
        return open.values().stream()
                .flatMap(s -> s.peers.stream())
                .map(RpcPeer::identity)
                .toList();
    }

    /**
     * Returns the sessions of this mount. The subject must match too, so that another certificate
     * cannot end them by copying the mount identity.
     */
    public List<Session> ofMount(ByteString subject, byte[] mountId) {
        return open.values().stream()
                .filter(s -> s.subject.equals(subject) && Arrays.equals(s.mountId, mountId))
                .toList();
    }
}
