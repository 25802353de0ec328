package org.keelfs.cli.host;

import java.nio.file.Path;

/**
 * A server that runs on this host.
 *
 * @param name of its configuration file, for example {@code node1}
 * @param command of the command line that runs it
 * @param config its configuration
 * @param store its data
 */
public record ServerProcess(String name, String command, Path config, Path store) {
    /** Otherwise it is a storage node. */
    public boolean isMetadataServer() {
        return command.equals("metadata-server");
    }
}
