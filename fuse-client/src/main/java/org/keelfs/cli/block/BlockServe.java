package org.keelfs.cli.block;

import java.io.IOException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.keelfs.base.Poll;
import org.keelfs.cli.mount.MountCommand;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.block.Attachment;
import org.keelfs.nbd.NbdExport;
import org.keelfs.nbd.NbdServer;
import org.keelfs.process.DaemonProcess;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs block serve}. */
@Command(
        name = "serve",
        description = {
            "Serves a device by NBD on a Unix socket, and prints its URI when it is ready.",
            "SIGTERM and SIGINT flush all changes and remove the socket."
        })
final class BlockServe implements Callable<Integer> {
    /** Prefix of the output line that signals readiness. */
    static final String URI_PREFIX = "nbd+unix:///?socket=";

    /** Interval of the check that terminates this command when it has lost the device. */
    private static final long CHECK_SECONDS = 2;

    /** After a signal, the command gives up after this time without progress. */
    private static final long STUCK_SECONDS = 30;

    @Parameters(paramLabel = "NAME", description = "Name of the device.")
    String name = "";

    @Option(
            names = "--socket",
            paramLabel = "PATH",
            required = true,
            description = "The socket to create. Only this user can open it.")
    Path socket = Path.of("");

    @Option(names = "--read-only", description = "Refuse all changes.")
    boolean isReadOnly;

    @Option(
            names = MarkedDevice.ACCEPT,
            description =
                    "Start although the last server on this socket has ended with unflushed writes. Stop its clients first.")
    boolean acceptsLoss;

    @Mixin VolumeSession.Options options = new VolumeSession.Options();

    @Override
    public Integer call() throws IOException, InterruptedException {
        // Check the path first, so that a wrong one does not take the device from other hosts even
        // briefly.
        NbdServer.checkPath(socket);
        if (!acceptsLoss) {
            MarkedDevice.requireFlushed(socket);
        }
        options.hostSettings().applyMemoryLimits();
        MountCommand.openAllJars();
        try (VolumeSession session =
                        options.openDaemon(
                                "block device "
                                        + name
                                        + " (pid "
                                        + ProcessHandle.current().pid()
                                        + ")");
                Attachment attachment = session.devices().attach(name, isReadOnly)) {
            serve(attachment, session::writeBackSteps);
        }
        return ExitCode.OK;
    }

    private void serve(Attachment attachment, LongSupplier progress)
            throws IOException, InterruptedException {
        var stop = new CountDownLatch(1);
        DaemonProcess.onStop(
                () -> {
                    stop.countDown();
                    Thread.ofPlatform().daemon().start(() -> endWhenStuck(progress));
                });
        ThreadFactory loop = Thread.ofPlatform().name("keelfs-nbd").daemon().factory();
        try (var device = new MarkedDevice(attachment.device(), socket);
                var _ =
                        NbdServer.start(
                                socket,
                                new NbdExport(name, device, isReadOnly),
                                Thread::startVirtualThread,
                                loop)) {
            String path =
                    URLEncoder.encode(socket.toAbsolutePath().toString(), StandardCharsets.UTF_8);
            System.out.println(URI_PREFIX + path.replace("%2F", "/").replace("+", "%20"));
            DaemonProcess.ready();
            while (!stop.await(CHECK_SECONDS, TimeUnit.SECONDS)) {
                attachment.check();
            }
        }
    }

    /**
     * Exits if write-back stops making progress, because the final flush would otherwise wait
     * through an outage of any length.
     */
    private void endWhenStuck(LongSupplier progress) {
        long before;
        do {
            before = progress.getAsLong();
            Poll.pause(Duration.ofSeconds(STUCK_SECONDS));
        } while (progress.getAsLong() != before);
        System.err.println(
                "keelfs block serve: the servers do not respond; the writes to "
                        + name
                        + " since the last flush may be lost");
        System.exit(ExitCode.UNSAVED);
    }
}
