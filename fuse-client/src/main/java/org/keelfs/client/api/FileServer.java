package org.keelfs.client.api;

import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** A program that re-exports a mount, and so acts for many users. */
public enum FileServer {
    /** smbd adds its role or its client to its name. */
    SAMBA("smbd([\\[:-].*)?"),
    NFS_GANESHA("ganesha\\.nfsd");

    private final String names;

    FileServer(String names) {
        this.names = names;
    }

    /** Returns the server with this process name (proc_pid_comm(5)), or null for other programs. */
    public static @Nullable FileServer named(String program) {
        for (FileServer server : values()) {
            if (Pattern.matches(server.names, program)) {
                return server;
            }
        }
        return null;
    }
}
