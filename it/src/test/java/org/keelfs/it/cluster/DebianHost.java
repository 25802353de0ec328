package org.keelfs.it.cluster;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Map;

/** A minimal Debian without Java, in a directory, that boots its own systemd. Needs root. */
final class DebianHost {
    private static final Duration CREATE = Duration.ofSeconds(900);
    private static final Duration BOOT = Duration.ofSeconds(600);

    private static final String UNIT =
            """
            [Unit]
            Description=The test
            After=multi-user.target
            [Service]
            Type=oneshot
            ExecStart=/test.sh
            TimeoutStartSec=infinity
            """;

    private DebianHost() {}

    /**
     * Installs the host in a new directory.
     *
     * @param packages Debian packages besides systemd and FUSE, separated by commas
     */
    static Shell.Result create(Path host, String packages) throws IOException {
        String debian =
                "debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,fuse3,procps,netbase,%s stable '%s'"
                        .formatted(packages, host);
        Path units = Files.createDirectories(host.resolve("etc/systemd/system"));
        Files.writeString(units.resolve("test.service"), UNIT);
        Path wants = Files.createDirectories(units.resolve("multi-user.target.wants"));
        Files.createSymbolicLink(wants.resolve("test.service"), Path.of("../test.service"));
        return Shell.bash(host, Map.of(), debian, CREATE);
    }

    /** Boots the host, runs a script on it, and shuts it down. */
    static void boot(Path host, String script) throws IOException {
        Path file = host.resolve("test.sh");
        Files.writeString(
                file,
                "#!/bin/bash\nexec >/output 2>&1\ntrap '{ code=$?; set +x; } 2>/dev/null; echo \"ended with $code\"; systemctl poweroff' EXIT\n"
                        + "set -euxo pipefail\n"
                        + script);
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
        var said =
                Shell.bash(
                        host,
                        Map.of(),
                        "systemd-nspawn -D '%s' --machine=keelfs-test-%d --register=no --keep-unit --private-network --bind=/dev/fuse --system-call-filter='open_by_handle_at name_to_handle_at' --console=pipe --boot"
                                .formatted(host, ProcessHandle.current().pid()),
                        BOOT);
        String output = Files.readString(host.resolve("output"));
        assertTrue(output.endsWith("ended with 0\n"), () -> output + said);
    }
}
