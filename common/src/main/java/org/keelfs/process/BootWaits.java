package org.keelfs.process;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Instant;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.security.tls.TlsIdentity;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Waits for two things that a host may lack just after booting: the correct time, and its network
 * address. Neither is a reason for a process to exit.
 */
public final class BootWaits {
    private static final Logger LOG = LoggerFactory.getLogger(BootWaits.class);
    private static final long POLL_INTERVAL_NS = 500_000_000;

    private BootWaits() {}

    /**
     * Returns when a server can start. While waiting, it tells systemd that the server is running,
     * because otherwise the boot, and with it the logins, would wait too.
     */
    public static void awaitForServer(Path cert, String host) {
        Runnable meanwhile =
                () -> {
                    DaemonProcess.ready();
                    DaemonProcess.alive();
                };
        awaitClock(cert, meanwhile);
        await(() -> isOwnAddress(host) ? null : "this host has no address " + host, meanwhile);
    }

    /** Returns when the clock has reached the start of the certificate's validity. */
    public static void awaitClock(Path cert) {
        awaitClock(cert, () -> {});
    }

    private static void awaitClock(Path cert, Runnable meanwhile) {
        await(() -> clockProblem(cert), meanwhile);
    }

    /**
     * Returns a message if the clock has not reached the start of this certificate's validity, and
     * otherwise null.
     */
    public static @Nullable String clockProblem(Path cert) {
        try {
            Instant from = TlsIdentity.readCertificate(cert).getNotBefore().toInstant();
            return Instant.now().isBefore(from)
                    ? "the clock is behind: the certificate %s is valid from %s"
                            .formatted(cert, from)
                    : null;
        } catch (IOException _) {
            return null; // TlsFiles refuses this file.
        }
    }

    /** Whether a server could listen on this name or address now. */
    public static boolean isOwnAddress(String host) {
        try (var socket = new ServerSocket()) {
            socket.bind(new InetSocketAddress(InetAddress.getByName(host), 0));
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    private static void await(Supplier<@Nullable String> problem, Runnable meanwhile) {
        String first = problem.get();
        if (first == null) {
            return;
        }
        LOG.warn("Waiting, because {}", first);
        do {
            meanwhile.run();
            LockSupport.parkNanos(POLL_INTERVAL_NS);
        } while (problem.get() != null);
        LOG.info("The wait is over");
    }
}
