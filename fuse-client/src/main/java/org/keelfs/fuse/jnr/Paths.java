package org.keelfs.fuse.jnr;

import java.nio.charset.StandardCharsets;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Entry;
import org.keelfs.client.api.FileSystem;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Resolves paths to inodes, with one lookup per component, because libfuse 2 passes only paths.
 * Stateless.
 */
final class Paths {
    /** jnr replaces bytes that are not UTF-8 by this character. The real name is lost then. */
    private static final char LOST = '\uFFFD';

    private final FileSystem fs;

    Paths(FileSystem fs) {
        this.fs = fs;
    }

    /** A name in a directory. */
    record LastComponent(InodeId parent, Name name) {}

    /** Parent and name of the path's last component, which need not exist. */
    LastComponent lastComponent(Call call, String path) {
        int slash = path.lastIndexOf('/');
        return new LastComponent(
                inode(call, path.substring(0, slash)), name(path.substring(slash + 1)));
    }

    InodeId inode(Call call, String path) {
        return path.isEmpty() || path.equals("/") ? InodeId.ROOT : attributes(call, path).inode();
    }

    /** Attributes of the inode at a path. */
    Attributes attributes(Call call, String path) {
        InodeId at = InodeId.ROOT;
        Attributes found = null;
        for (String component : path.split("/")) {
            if (!component.isEmpty()) {
                Entry entry = fs.lookup(call, at, name(component));
                found = entry.attributes();
                at = found.inode();
                // libfuse keeps no reference to inodes. An open file has a handle, all others are
                // looked up again.
                fs.forget(at, 1);
            }
        }
        return found != null ? found : fs.getAttributes(call, InodeId.ROOT).attributes();
    }

    private static Name name(String component) {
        if (component.indexOf(LOST) >= 0) {
            throw new FsException(Errno.EINVAL, "names that are not UTF-8 need the kernel adapter");
        }
        byte[] bytes = component.getBytes(StandardCharsets.UTF_8);
        if (bytes.length > Name.BYTES_MAX) {
            throw new FsException(Errno.ENAMETOOLONG, "a name has up to 255 bytes");
        }
        return Name.of(bytes);
    }
}
