package org.keelfs.client.transfer;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.namespace.Acl;

/** Reads and writes the POSIX access ACLs of local files. Follows no symbolic link. */
public final class LocalAcls {
    private LocalAcls() {}

    /** Returns the ACL in the form of its xattr, or null if the file has none. */
    public static byte @Nullable [] read(Path file) throws IOException {
        return LocalFiles.getXattr(raw(file), Acl.ACCESS.toString());
    }

    /** Sets the ACL, and with it the mode. Null removes it. */
    public static void write(Path file, byte @Nullable [] acl) throws IOException {
        if (acl != null || read(file) != null) {
            LocalFiles.setXattr(raw(file), Acl.ACCESS.toString(), acl);
        }
    }

    private static String raw(Path file) {
        return EntryPath.raw(file.toString().getBytes(StandardCharsets.UTF_8));
    }
}
