package org.keelfs.cli.mount;

import java.io.IOException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import org.keelfs.cli.output.ExitCode;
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
            "SIGTERM and SIGINT save everything and remove the socket."
        })
final class BlockServe implements Callable<Integer> {
    /** The line that says "ready" begins with this. */
    static final String URI_PREFIX = "nbd+unix:///?socket=";

    /** How soon a lost device ends this command. */
    private static final long CHECK_SECONDS = 2;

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

    @Mixin VolumeSession.Options options = new VolumeSession.Options();

    @Override
    public Integer call() throws IOException, InterruptedException {
        // A wrong path must not take the device from other hosts, even for a moment.
        NbdServer.checkPath(socket);
        options.hostSettings().applyMemoryLimits();
        MountCommand.openAllJars();
        try (VolumeSession session =
                        options.open(
                                "block device "
                                        + name
                                        + " (pid "
                                        + ProcessHandle.current().pid()
                                        + ")");
                Attachment attachment = session.devices().attach(name, isReadOnly)) {
            serve(attachment);
        }
        return ExitCode.OK;
    }

    private void serve(Attachment attachment) throws IOException, InterruptedException {
        var stop = new CountDownLatch(1);
        DaemonProcess.onStop(stop::countDown);
        var export = new NbdExport(name, attachment.device(), isReadOnly);
        ThreadFactory loop = Thread.ofPlatform().name("keelfs-nbd").daemon().factory();
        try (var _ = NbdServer.start(socket, export, Thread::startVirtualThread, loop)) {
            String path =
                    URLEncoder.encode(socket.toAbsolutePath().toString(), StandardCharsets.UTF_8);
            System.out.println(URI_PREFIX + path.replace("%2F", "/").replace("+", "%20"));
            DaemonProcess.ready();
            while (!stop.await(CHECK_SECONDS, TimeUnit.SECONDS)) {
                attachment.check();
            }
        }
    }
}
