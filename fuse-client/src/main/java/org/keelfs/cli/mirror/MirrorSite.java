package org.keelfs.cli.mirror;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.io.IOException;
import java.util.function.UnaryOperator;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.session.AdminConfig;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.cli.session.ClientSettings;
import org.keelfs.cli.session.VolumeConnection;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.api.Call;
import org.keelfs.client.mount.ClientKind;
import org.keelfs.client.mount.ClientStack;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.client.volume.Volume;
import org.keelfs.join.CertificateRenewer;
import org.keelfs.model.Caller;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.MirrorProto.MirrorReply;
import org.keelfs.wire.proto.MirrorProto.MirrorRequest;
import org.keelfs.wire.proto.MirrorProto.MirrorState;

/** One site of a mirror, as a mirror process reaches it. Thread-safe. */
record MirrorSite(
        InstallPaths paths, VolumeConnection connection, String name, CertificateRenewer renewer)
        implements AutoCloseable {
    /** A mirror copies all owners, whoever runs it. */
    static final Call ROOT =
            new Call(Caller.ROOT, Math.toIntExact(ProcessHandle.current().pid()), 0, true);

    static MirrorSite connect(InstallPaths paths) throws IOException {
        MountConfig config = settings(paths).conclude();
        var files =
                new AdminConfig(
                        config.metadataHost(),
                        config.metadataPort(),
                        config.ca(),
                        config.cert(),
                        config.key());
        var server = new AdminConnection(files);
        String cluster = CertificateAuthority.clusterOf(TlsIdentity.readCertificate(config.ca()));
        String name = (cluster.isEmpty() ? config.metadataHost() : cluster) + "/" + config.volume();
        return new MirrorSite(
                paths,
                new VolumeConnection(server, config.volume()),
                name,
                server.keepCertificate(files));
    }

    private static ClientSettings settings(InstallPaths paths) {
        var settings = new ClientSettings(paths.client());
        Volume.SETTINGS.forEach(settings::set);
        // The environment may name the password of this host's own cluster.
        settings.set("password-file", paths.password().toString());
        return settings;
    }

    /** Takes a step in the state of a mirror, as whoever the connection belongs to. */
    static MirrorReply ask(
            VolumeConnection connection, UnaryOperator<MirrorRequest.Builder> action) {
        try {
            var request = action.apply(MirrorRequest.newBuilder().setVolume(connection.volume()));
            return connection.server().callOrThrow(Rpcs.MIRROR, request.build());
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new FsException(Errno.EINTR, "interrupted");
        }
    }

    StatusReply status() {
        try {
            return connection.server().status();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new FsException(Errno.EINTR, "interrupted");
        }
    }

    static MirrorReply read(VolumeConnection connection) {
        return ask(
                connection, request -> request.setRead(MirrorRequest.Nothing.getDefaultInstance()));
    }

    @CanIgnoreReturnValue
    MirrorState ask(UnaryOperator<MirrorRequest.Builder> action) {
        return ask(connection, action).getState();
    }

    /**
     * Opens a session that waits through outages.
     *
     * @param turn the turn in which it writes the copy, or 0 if it only reads
     */
    VolumeSession open(long turn) throws IOException {
        return new VolumeSession(
                ClientStack.openForMirror(settings(paths).conclude(), ClientKind.DAEMON, turn));
    }

    /** Like {@link #open}, for a command that fails in an outage. */
    VolumeSession openForCommand(long turn) throws IOException {
        return new VolumeSession(
                ClientStack.openForMirror(settings(paths).conclude(), ClientKind.COMMAND, turn));
    }

    @Override
    public void close() {
        renewer.close();
        connection.close();
    }
}
