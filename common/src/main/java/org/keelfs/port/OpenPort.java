package org.keelfs.port;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.keelfs.base.ThrottledLog;
import org.keelfs.base.UnauthenticatedPeers;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A TCP port that unauthenticated clients may connect to, with one thread for each connection. To
 * resist denial of service, it limits the number of connections and the duration of each. Idle
 * connections cannot lock other clients out ({@link UnauthenticatedPeers}). Thread-safe.
 */
public final class OpenPort implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(OpenPort.class);

    /**
     * Maximum number of unauthenticated connections. Each may take 100 kB for TLS, and one message.
     */
    private static final int STRANGERS_MAX = 64;

    /** Maximum number of connections that {@link Visit#keep} has exempted from the other limits. */
    private static final int KEPT_MAX = 100;

    /** Time for a whole connection, also over a slow link. */
    private static final long CONNECTION_NS = TimeUnit.SECONDS.toNanos(20);

    private static final int SWEEP_MS = 1_000;
    private static final int BACKLOG = 256;

    private final ThrottledLog limited = new ThrottledLog(LOG::warn);
    private final ServerSocket listening = new ServerSocket();
    private final UnauthenticatedPeers<Visit> strangers = new UnauthenticatedPeers<>(STRANGERS_MAX);
    private final Semaphore slots = new Semaphore(KEPT_MAX);
    private final Set<Visit> visits = ConcurrentHashMap.newKeySet();
    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    private final Executor threads;
    private final Conversation conversation;

    /** Serves a connection. The port closes the connection afterwards. */
    @FunctionalInterface
    public interface Conversation {
        /** Serves one connection, and may block. */
        void hold(Visit visit) throws IOException;
    }

    /** One connection. */
    public final class Visit {
        private final Socket socket;
        private final long sinceNs = System.nanoTime();
        private volatile boolean kept;

        private Visit(Socket socket) {
            this.socket = socket;
        }

        public Socket socket() {
            return socket;
        }

        /**
         * Exempts this connection from the time limit, and from being closed in favour of others.
         * Call it once.
         *
         * @return false when too many connections are kept already
         */
        public boolean keep() {
            kept = slots.tryAcquire();
            if (kept) {
                strangers.remove(this);
            }
            return kept;
        }

        private void close() {
            try {
                socket.close();
            } catch (IOException e) {
                LOG.debug("closing a connection failed", e);
            }
        }
    }

    /**
     * Starts to listen.
     *
     * @param threads runs each task on a thread of its own
     */
    public OpenPort(InetSocketAddress address, Executor threads, Conversation conversation)
            throws IOException {
        this.threads = threads;
        this.conversation = conversation;
        try {
            listening.bind(address, BACKLOG);
        } catch (IOException e) {
            listening.close();
            throw e;
        }
        threads.execute(this::listen);
    }

    /** The address that it listens on. */
    public InetSocketAddress address() {
        return (InetSocketAddress) listening.getLocalSocketAddress();
    }

    private void listen() {
        try {
            while (!listening.isClosed()) {
                accept();
                long nowNs = System.nanoTime();
                visits.stream()
                        .filter(visit -> !visit.kept && nowNs - visit.sinceNs > CONNECTION_NS)
                        .forEach(Visit::close);
            }
        } finally {
            visits.forEach(Visit::close);
            ended.complete(null);
        }
    }

    private void accept() {
        Visit visit;
        try {
            listening.setSoTimeout(visits.isEmpty() ? 0 : SWEEP_MS);
            visit = new Visit(listening.accept());
        } catch (SocketTimeoutException _) {
            return;
        } catch (IOException e) {
            if (!listening.isClosed()) {
                limited.say("accept", address() + " takes no connection: " + e.getMessage());
                // Without free descriptors the next attempt would fail at once.
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(SWEEP_MS));
            }
            return;
        }
        visits.add(visit);
        Visit displaced = strangers.add(visit, visit.socket.getInetAddress().getHostAddress());
        if (displaced != null) {
            displaced.close();
        }
        threads.execute(() -> serve(visit));
    }

    private void serve(Visit visit) {
        try {
            visit.socket.setTcpNoDelay(true);
            conversation.hold(visit);
        } catch (IOException e) {
            LOG.debug("a connection to {} ended: {}", address(), e.getMessage());
        } catch (RuntimeException e) {
            limited.say(e.getClass(), "a call to " + address() + " failed: " + e);
        } finally {
            visit.close();
            visits.remove(visit);
            strangers.remove(visit);
            if (visit.kept) {
                slots.release();
            }
        }
    }

    /** Closes all connections. The port is free when this returns. */
    @Override
    public void close() {
        try {
            listening.close();
        } catch (IOException e) {
            LOG.debug("closing a port failed", e);
        }
        ended.join();
    }
}
