package org.keelfs.client.vfs;

import java.util.List;
import java.util.Map;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.inode.InodeReader;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.model.InodeId;
import org.keelfs.model.LinuxCapability;
import org.keelfs.model.Name;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.RemoveXattrCommand;
import org.keelfs.namespace.SetXattrCommand;
import org.keelfs.namespace.Xattrs;

/** Extended attributes. They come with the inode, and commands change them. */
final class XattrOperations {
    private final NamespaceWriter writer;
    private final MetadataCache cache;
    private final InodeReader reader;

    XattrOperations(NamespaceWriter writer, MetadataCache cache, InodeReader reader) {
        this.writer = writer;
        this.cache = cache;
        this.reader = reader;
    }

    byte[] get(Call call, InodeId inode, Name name) {
        byte[] value = reader.xattrs(call, inode).get(name);
        if (value == null) {
            Xattrs.requireNamespace(name);
            throw new FsException(Errno.ENODATA);
        }
        return value;
    }

    /** Trusted attributes are shown to CAP_SYS_ADMIN only, as xattr(7) says. */
    List<Name> list(Call call, InodeId inode) {
        Map<Name, byte[]> xattrs = reader.xattrs(call, inode);
        boolean all = call.caller().has(LinuxCapability.SYS_ADMIN);
        return xattrs.keySet().stream()
                .filter(name -> all || !name.toString().startsWith("trusted."))
                .filter(name -> !name.equals(Xattrs.IMPORT_STATE))
                .sorted()
                .toList();
    }

    void set(Call call, InodeId inode, Name name, byte[] value, int flags, boolean killSgid) {
        if (name.length() > Name.ENCRYPTED_BYTES_MAX || name.length() == 0) {
            throw new FsException(Errno.ERANGE);
        }
        if (value.length > Xattrs.ENCRYPTED_VALUE_BYTES_MAX) {
            throw new FsException(Errno.E2BIG);
        }
        change(call, inode, new SetXattrCommand(inode, name, value, flags, killSgid));
    }

    void remove(Call call, InodeId inode, Name name) {
        if (name.length() > Name.ENCRYPTED_BYTES_MAX) {
            throw new FsException(Errno.ERANGE);
        }
        change(call, inode, new RemoveXattrCommand(inode, name));
    }

    /** The server's answer has no xattrs, so the inode is read again when needed. */
    private void change(Call call, InodeId inode, NamespaceCommand<?> change) {
        IssuedCommand command = writer.issue(call.caller(), change);
        if (writer.tryLocal(command) != null) {
            return;
        }
        call.beforeWait();
        try (NamespaceWriter.PendingChange _ = writer.change(List.of(inode))) {
            var _ = writer.submitOne(command);
            cache.forgetInode(inode);
        }
    }
}
