package org.keelfs.client.mount;

import java.io.IOException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.config.ConfigFile;
import org.keelfs.fuse.kernel.KernelConnection;
import org.keelfs.fuse.kernel.MountPoint;
import org.keelfs.model.InodeId;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.RestartProto.MountHead;

/**
 * Builds and checks the <em>head</em> of a mount: the file from which a successor process learns
 * the volume, the settings and the parameters of the FUSE connection (docs/design/restart.md).
 * Stateless.
 */
final class MountHeads {
    /** The format of restart.proto and of the mount's record (docs/design/releases.md). */
    private static final int FORMAT = 2;

    private MountHeads() {}

    static MountHead of(
            MountConfig config, Path mountPoint, int volume, InodeId top, KernelConnection kernel)
            throws IOException {
        return configuration(config).toBuilder()
                .setMountPoint(mountPoint.toString())
                .setVolume(volume)
                .setTop(top.value())
                .putAllSettings(fixedSettings(config))
                .setFuseMinor(kernel.minor())
                .setKernelMinor(kernel.kernelMinor())
                .setFuseFlags(kernel.flags())
                .setReaders(kernel.readers())
                .setDevice(kernel.mounted().device())
                .setType(kernel.mounted().type())
                .setSource(kernel.mounted().source())
                .build();
    }

    /** The part of the head that a planned restart may change. */
    static MountHead configuration(MountConfig config) {
        return MountHead.newBuilder()
                .setFormat(FORMAT)
                .putAllConfiguration(ConfigFile.values(config))
                .build();
    }

    static KernelConnection connection(MountHead head) {
        return new KernelConnection(
                head.getFuseMinor(),
                head.getKernelMinor(),
                head.getFuseFlags(),
                head.getReaders(),
                new MountPoint.Mounted(head.getDevice(), head.getType(), head.getSource()));
    }

    /**
     * The settings that the kernel or the session has fixed for the life of the mount. The volume
     * comes first, because another volume usually explains the other differences.
     */
    private static Map<String, String> fixedSettings(MountConfig config) throws IOException {
        var settings = new LinkedHashMap<String, String>();
        settings.put("volume, subdir or snapshot", config.source());
        settings.put("the set of mount(8) flags", String.join(",", config.mountOptions().words()));
        settings.put("adapter", config.adapter());
        settings.put("allow-other", Boolean.toString(config.allowOther()));
        settings.put("acl", Boolean.toString(config.acl()));
        settings.put("locks", Boolean.toString(config.locks()));

        settings.put("restart", Boolean.toString(config.restart()));
        settings.put("state-dir", config.stateDir().toAbsolutePath().toString());
        settings.put(
                "the subject of cert",
                TlsIdentity.readCertificate(config.cert()).getSubjectX500Principal().getName());
        return settings;
    }

    static void requireKnownFormat(MountHead head) {
        FsException.require(
                head.getFormat() >= 1 && head.getFormat() <= FORMAT,
                Errno.EINVAL,
                "the mount was made by a release with another format; unmount it and mount it again");
    }

    /** Throws EINVAL if a setting has changed that only a new mount can change. */
    static void requireSameSettings(MountHead head, MountConfig config) throws IOException {
        FsException.require(
                !config.syncfs().equals(head.getType().startsWith("fuseblk") ? "off" : "on"),
                Errno.EINVAL,
                "syncfs has changed to %s, which needs a new mount".formatted(config.syncfs()));
        fixedSettings(config)
                .forEach(
                        (name, now) -> {
                            String was = head.getSettingsOrDefault(name, now);
                            FsException.require(
                                    was.equals(now),
                                    Errno.EINVAL,
                                    "%s has changed from %s to %s, which needs a new mount"
                                            .formatted(name, was, now));
                        });
    }
}
