package org.keelfs.cli.host;

import java.nio.file.Path;

/**
 * A server that runs on this host.
 *
 * @param name base name of its configuration file, for example {@code node1}
 * @param command the {@code keelfs} subcommand that runs it
 * @param config its configuration file
 * @param store its data directory
 */
public record ServerProcess(String name, String command, Path config, Path store) {
    /** Returns true for a metadata server, and false for a storage node. */
    public boolean isMetadataServer() {
        return command.equals("metadata-server");
    }
}
