package org.keelfs.client.vfs;

import java.util.List;
import java.util.Map;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.cache.CachedInode;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.FileStates;
import org.keelfs.client.inode.InodeFlags;
import org.keelfs.client.inode.InodeReader;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.client.quota.MountQuotas;
import org.keelfs.client.quota.Reservation;
import org.keelfs.model.InodeId;
import org.keelfs.model.LinuxCapability;
import org.keelfs.model.Name;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.RemoveXattrCommand;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.namespace.SetXattrCommand;
import org.keelfs.namespace.Xattrs;

/**
 * Implements extended attributes. They are fetched and cached with the inode, and changed by
 * metadata commands.
 */
final class XattrOperations {
    private final NamespaceWriter writer;
    private final MetadataCache cache;
    private final InodeReader reader;
    private final MountQuotas quotas;
    private final FileStates states;

    XattrOperations(VfsParts parts) {
        this.quotas = parts.quotas();
        this.writer = parts.writer();
        this.cache = parts.cache();
        this.reader = parts.reader();
        this.states = parts.states();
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
        try (Reservation reservation = quotas.xattr(call, inode, name, value)) {
            change(call, inode, new SetXattrCommand(inode, name, value, flags, killSgid));
            reservation.use();
        }
        if (states.ifPresent(inode) instanceof FileState state) {
            state.inKernel.onOutdated(); // An ACL also changes the mode.
        }
    }

    void remove(Call call, InodeId inode, Name name) {
        if (name.length() > Name.ENCRYPTED_BYTES_MAX) {
            throw new FsException(Errno.ERANGE);
        }
        change(call, inode, new RemoveXattrCommand(inode, name));
    }

    /**
     * Returns false if the cached inode shows that the file has no capabilities. The caller is
     * using the lease.
     */
    boolean mayHaveCapabilities(InodeId inode) {
        CachedInode known = cache.inode(inode);
        Map<Name, byte[]> xattrs = known == null ? null : known.xattrs();
        return xattrs == null || xattrs.containsKey(Xattrs.CAPABILITY);
    }

    /**
     * Removes the capabilities of an executable before a write. This command is the only one that
     * lets any writer do so, and it also clears setuid. The caller must not be using a lease,
     * because the call may go to the server.
     */
    void dropCapabilities(Call call, InodeId inode) {
        if (reader.xattrs(call, inode).containsKey(Xattrs.CAPABILITY)) {
            InodeFlags.requireMayWrite(reader.attributes(call, inode));
            submit(
                    call,
                    inode,
                    writer.issue(call.caller(), SetAttributesCommand.killPrivileges(inode)));
        }
    }

    private void change(Call call, InodeId inode, NamespaceCommand<?> change) {
        IssuedCommand command = writer.issue(call.caller(), change);
        if (writer.tryLocal(call.job(), command) == null) {
            submit(call, inode, command);
        }
    }

    /**
     * Submits a command to the server. The reply contains no xattrs, so the cached inode is dropped
     * and read again when needed.
     */
    private void submit(Call call, InodeId inode, IssuedCommand command) {
        call.beforeWait(WaitRank.OTHER_MOUNT);
        try (NamespaceWriter.PendingChange _ = writer.change(List.of(inode))) {
            var _ = writer.submitOne(call.job(), command);
            cache.forgetInode(inode);
        }
    }
}
