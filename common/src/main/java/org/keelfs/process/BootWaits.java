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
 * Waits for what a host may lack just after its boot: the right time, and its address. Neither is a
 * reason to end a process.
 */
public final class BootWaits {
    private static final Logger LOG = LoggerFactory.getLogger(BootWaits.class);
    private static final long POLL_INTERVAL_NS = 500_000_000;

    private BootWaits() {}

    /**
     * Returns when a server can start. While it waits, systemd is told that the server runs:
     * otherwise the boot would wait too, and with it the logins.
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

    /** Returns when the clock has reached the first moment of the certificate. */
    public static void awaitClock(Path cert) {
        awaitClock(cert, () -> {});
    }

    private static void awaitClock(Path cert, Runnable meanwhile) {
        await(() -> clockProblem(cert), meanwhile);
    }

    /** Says that the clock has not reached the start of this certificate, or returns null. */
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
