package org.keelfs.client.api;

import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** A server that re-exports a mount, and therefore acts on behalf of many users. */
public enum FileServer {
    /** Samba's smbd, which appends its role or its client to its process name. */
    SAMBA("smbd([\\[:-].*)?"),
    NFS_GANESHA("ganesha\\.nfsd");

    /** Names the NFS server that {@code keelfs nfs} has started. */
    public static final String NFS_PID_FILE = "/run/keelfs-nfs.pid";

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
