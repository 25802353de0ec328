package org.keelfs.cli.csi;

import io.grpc.BindableService;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.host.ThisHost;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminConfig;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.client.volume.Volume;
import org.keelfs.config.Quantity;
import org.keelfs.csi.ClaimStore;
import org.keelfs.csi.ControllerService;
import org.keelfs.csi.CsiCalls;
import org.keelfs.csi.CsiNodeService;
import org.keelfs.csi.CsiSocket;
import org.keelfs.csi.IdentityService;
import org.keelfs.csi.RegistrationService;
import org.keelfs.process.DaemonProcess;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.Usage;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.QuotaProto.SetQuotaRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The command {@code keelfs csi serve}, and the composition root of the CSI driver. */
@Command(
        name = "serve",
        footer =
                "%nExample: keelfs csi serve --endpoint /run/csi.sock --controller --config"
                        + " csi/controller/client.yaml --mount /mnt",
        description = {
            "Runs the CSI driver until it is stopped by a signal.",
            "It serves the Controller service, the Node service, or both. The Helm chart runs this"
                    + " command for you."
        })
final class CsiServe implements Callable<Integer> {
    private static final Logger LOG = LoggerFactory.getLogger(CsiServe.class);

    /** Files that one copy clones at a time, so that their requests share the servers' syncs. */
    private static final int COPIERS = 64;

    @Option(
            names = "--endpoint",
            required = true,
            paramLabel = "SOCKET",
            description = "Path of the Unix socket to listen on; it may begin with unix://.")
    String endpoint = "";

    @Option(
            names = "--driver-name",
            paramLabel = "NAME",
            description = "Name of the driver in Kubernetes; default: ${DEFAULT-VALUE}.")
    String name = "csi.keelfs.org";

    @Option(
            names = "--controller",
            description =
                    "Create, expand, copy and delete volumes. This needs the controller's"
                            + " certificate from `keelfs csi secret`.")
    boolean isController;

    @Mixin VolumeSession.Options options = new VolumeSession.Options();

    @Option(
            names = "--mount",
            paramLabel = "DIR",
            description =
                    "Give pods their volumes from the Keelfs mount at DIR. This needs root, but no"
                            + " certificate.")
    @Nullable Path mountPoint;

    @Option(
            names = "--node-id",
            paramLabel = "NAME",
            description = "With --mount: name of this node; default: the host's name.")
    @Nullable String nodeId;

    @Option(
            names = "--registration-dir",
            paramLabel = "DIR",
            description = "With --mount: register with the kubelet whose plugins_registry this is.")
    @Nullable Path registration;

    @Option(
            names = "--kubelet-endpoint",
            paramLabel = "SOCKET",
            description = "The path by which kubelet reaches --endpoint; default: the same.")
    @Nullable Path kubeletEndpoint;

    private final Executor threads =
            Executors.newCachedThreadPool(Thread.ofPlatform().daemon().name("csi-", 1).factory());
    private final CsiCalls calls = new CsiCalls(threads);

    @Override
    public Integer call() throws IOException, InterruptedException {
        checkOptions();
        Path socket = Path.of(endpoint.replaceFirst("^unix:(//)?", "")).toAbsolutePath();
        CsiSocket.requireFree(socket);
        // Whoever can open the socket can delete every volume.
        DaemonProcess.keepFilesPrivate();
        List<BindableService> services = new ArrayList<>(List.of(new IdentityService(name)));
        if (mountPoint != null) {
            checkMount(MountTable.pointAt(mountPoint));
            String node = nodeId == null ? ThisHost.name() : nodeId;
            services.add(new CsiNodeService(node, mountPoint.toAbsolutePath(), calls));
        }
        if (isController) {
            services.add(new ControllerService(openStore(), calls));
        }
        var stop = new CountDownLatch(1);
        DaemonProcess.onStop(stop::countDown);
        try (var _ = new CsiSocket(socket, services, threads);
                var _ = register(socket)) {
            LOG.info("The CSI driver {} listens on {}", name, socket);
            stop.await();
        }
        return ExitCode.OK;
    }

    private void checkOptions() {
        require(isController || mountPoint != null, "give --controller, --mount DIR, or both");
        require(
                isController || !options.isGiven(),
                "--config, --dir and --volume need --controller");
        require(
                mountPoint != null || (nodeId == null && registration == null),
                "--node-id and --registration-dir need --mount");
        require(
                registration != null || kubeletEndpoint == null,
                "--kubelet-endpoint needs --registration-dir");
        require(!"".equals(nodeId), "--node-id is empty");
        require(
                !endpoint.isEmpty() && !endpoint.matches("(?!unix:)[a-z]+://.*"),
                "--endpoint must be the path of a Unix socket");
        require(
                name.matches("[A-Za-z0-9]([A-Za-z0-9.-]{0,61}[A-Za-z0-9])?"),
                "--driver-name must be a domain name of at most 63 characters");
    }

    /** The mount may start later than the driver, so its absence is no error. */
    private void checkMount(Path point) throws IOException {
        if (!(MountTable.volumeAt(point) instanceof MountTable.VolumeMount mount)) {
            LOG.warn("Keelfs is not mounted at {} yet; until it is, no pod gets a volume", point);
            return;
        }
        require(
                mount.point().equals(point) && mount.root().getNameCount() == 0,
                "--mount needs the mount point of a whole volume");
        require(
                !isController || mount.volume().equals(options.hostSettings().volume()),
                "%s has the volume '%s', but the controller uses another one"
                        .formatted(point, mount.volume()));
    }

    private static void require(boolean condition, String message) {
        if (!condition) {
            throw new CliException(ExitCode.USAGE, message);
        }
    }

    private @Nullable CsiSocket register(Path socket) throws IOException {
        if (registration == null) {
            return null;
        }
        var service =
                new RegistrationService(name, Objects.requireNonNullElse(kubeletEndpoint, socket));
        Path path = registration.toAbsolutePath().resolve(name + "-reg.sock");
        return new CsiSocket(path, List.of(service), threads);
    }

    /** The session and the connection last as long as the process. */
    private ClaimStore openStore() throws IOException {
        MountConfig host = options.hostSettings();
        var identity = CertificateAuthority.claimedHolder(TlsIdentity.readCertificate(host.cert()));
        if (!identity.setsQuotas()) {
            throw new CliException(
                    ExitCode.REFUSED,
                    host.cert()
                            + " may not set quotas: give --config with the controller's files from `keelfs csi secret`");
        }
        LOG.info("Opening the volume '{}' at {}", host.volume(), host.metadataHost());
        var server =
                new AdminConnection(
                        new AdminConfig(
                                host.metadataHost(),
                                host.metadataPort(),
                                host.ca(),
                                host.cert(),
                                host.key()));
        var store =
                new ClaimStore(
                        options.open("(CSI controller)", Volume.SETTINGS).stack(),
                        (directory, bytes) -> setQuota(server, host.volume(), directory, bytes),
                        () ->
                                Executors.newFixedThreadPool(
                                        COPIERS,
                                        Thread.ofPlatform()
                                                .daemon()
                                                .name("csi-copy-", 1)
                                                .factory()),
                        Quantity.TIME::parse);
        store.recover();
        threads.execute(store::cleanUp);
        return store;
    }

    /**
     * Limits a claim to its size, and to one file for each 4 KiB of it, so that empty files and
     * extended attributes cannot take unlimited space either.
     */
    private static void setQuota(
            AdminConnection server, String volume, String directory, long bytes) {
        var request = SetQuotaRequest.newBuilder().setVolume(volume).setDirectory(directory);
        try {
            long blocks = Usage.blocksOf(bytes);
            request.setSize(blocks * Usage.BLOCK_BYTES).setFiles(blocks);
            var _ = server.callOrThrow(Rpcs.SET_QUOTA, request.build());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new FsException(Errno.EINTR, "interrupted", e);
        }
    }
}
