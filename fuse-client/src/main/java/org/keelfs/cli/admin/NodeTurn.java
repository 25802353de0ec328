package org.keelfs.cli.admin;

import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.keelfs.base.Printable;
import org.keelfs.base.Release;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminConfig;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.config.ConfigFile;
import org.keelfs.config.TlsFiles;
import org.keelfs.rpc.Rpcs;
import org.keelfs.security.tls.Role;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.UpgradeTurnRequest;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs node turn}, which the package runs before it restarts a node. */
@Command(
        name = "turn",
        hidden = true,
        description = "Ends with 7 while other servers must be upgraded before this storage node.")
final class NodeTurn implements Callable<Integer> {
    @Parameters(paramLabel = "FILE", description = "The node's configuration.")
    Path file = Path.of("");

    @Override
    public Integer call() throws Exception {
        Map<String, String> settings =
                Stream.of("metadata-host", "metadata-port", "ca", "cert", "key")
                        .map(key -> Map.entry(key, ConfigFiles.setting(file, key)))
                        .filter(setting -> !setting.getValue().isEmpty())
                        .collect(Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue));
        AdminConfig config =
                ConfigFile.conclude(AdminConfig.class, settings, Map.of(), file.toString());
        TlsIdentity node = TlsFiles.load(config.ca(), config.cert(), config.key(), Role.NODE);
        try (var server = new AdminConnection(config, node)) {
            var request = UpgradeTurnRequest.newBuilder().setRelease(Release.VERSION).build();
            String awaited = server.call(Rpcs.UPGRADE_TURN, request).getWaitsFor();
            if (!awaited.isEmpty()) {
                throw new CliException(ExitCode.UNREACHABLE, Printable.of(awaited));
            }
        }
        return ExitCode.OK;
    }
}
