package org.keelfs.client.meta;

import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.keelfs.base.FsException;
import org.keelfs.rpc.RpcCaller;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings a session back into use after the metadata server has restarted, failed over or suspended
 * it.
 *
 * @param goesOn whether a session is still the mount's current, open one
 * @param onGone called if the server no longer knows the session
 */
record SessionRecovery(
        RpcCaller rpc,
        SessionListener listener,
        ServerNews news,
        RetryPauses pauses,
        Executor blocking,
        Predicate<OpenSession> goesOn,
        Consumer<OpenSession> onGone) {
    private static final Logger LOG = LoggerFactory.getLogger(SessionRecovery.class);

    /**
     * Reclaims leases and locks. Runs concurrently with the renewals, which detect a further
     * restart.
     *
     * @return whether the caller should now renew the session, which tells the server that this is
     *     done
     */
    boolean recover(OpenSession s) {
        try {
            while (goesOn.test(s) && s.isBehind()) {

                var server = new RestartedServer(rpc, s, goesOn, onGone, pauses);
                if (server.hasSuspended()) {
                    LOG.warn("Session {} was suspended: reclaiming leases and locks", s.id);
                } else {
                    LOG.info(
                            "The metadata server has restarted or changed: reclaiming leases and locks");
                }
                listener.onServerRestarted(server);
                s.onReclaimed(server.incarnation());
                if (server.hasSuspended()) {
                    pauses.wakeAll();
                    blocking.execute(news::onResumed);
                }
            }
        } catch (FsException e) {
            LOG.warn("Leases and locks are not reclaimed yet: {}", e.getMessage());
            return false;
        } finally {
            s.recovering.set(false);
        }
        return goesOn.test(s);
    }
}
