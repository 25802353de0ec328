package org.keelfs.client.names;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.CachedAttributes;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.DirectorySink;
import org.keelfs.client.api.Entry;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.ForwardingFileSystem;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.crypto.NameCipher;
import org.keelfs.crypto.VolumeKeys;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.Xattrs;

/**
 * Encrypts the file names, symlink targets and user extended attributes of a private volume
 * (DESIGN, "Encrypted names"). None of them passes this layer in plaintext, so the caches, audit
 * reports and messages below it contain only ciphertext. Thread-safe.
 *
 * <p>As on every user's mount, the kernel may not cache directory entries, so no invalidation needs
 * a plaintext name.
 */
public final class EncryptedFileSystem extends ForwardingFileSystem {
    private static final String USER = "user.";

    /**
     * Associated data for encrypting a symlink's target. It is a constant, because the link has no
     * inode number yet and its name may change.
     */
    private static final byte[] TARGET = "link target".getBytes(StandardCharsets.US_ASCII);

    private final VolumeKeys keys;
    private final EntryNames entries;
    private final NameCipher attributeNames;
    private final UnaryOperator<InodeId> inodeOf;

    /**
     * Wraps a file system that stores encrypted names.
     *
     * @param inodeOf translates the kernel's number of an inode to the server's
     */
    public EncryptedFileSystem(FileSystem inner, VolumeKeys keys, UnaryOperator<InodeId> inodeOf) {
        super(inner);
        this.keys = keys;
        this.entries = new EntryNames(keys.master());
        this.attributeNames = NameCipher.ofAttributes(keys.master());
        this.inodeOf = inodeOf;
        requireEncrypted(inodeOf.apply(InodeId.ROOT));
    }

    /**
     * Rejects the inode number of {@code .snapshots}. The names in that directory are plaintext, so
     * the server must not be able to give its number to another directory.
     */
    private static void requireEncrypted(InodeId inode) {
        FsException.require(
                !inode.isSnapshotDirectory(),
                Errno.EIO,
                "the server passes a directory off as .snapshots");
    }

    // ---- names ----

    private Name stored(Call call, InodeId parent, Name name) {
        if (name.equals(Name.SNAPSHOTS)
                && inodeOf.apply(parent).equals(inodeOf.apply(InodeId.ROOT))) {
            return name;
        }
        long cookie = EntryNames.cookieOf(name);
        Name unverified = cookie == 0 ? null : unverifiedAt(call, parent, cookie);
        return unverified != null ? unverified : entries.encrypt(inodeOf.apply(parent), name);
    }

    /** The stored name of the entry with this cookie. Null if there is none, or if it decrypts. */
    private @Nullable Name unverifiedAt(Call call, InodeId parent, long cookie) {
        call.beforeWait(WaitRank.OTHER_MOUNT);
        long handle;
        try {
            handle = inner.openDirectory(call, parent, OpenFlags.READ_ONLY).handle();
        } catch (FsException e) {
            if (e.errno() != Errno.EACCES) {
                throw e;
            }
            return null;
        }
        var found = new ArrayList<Name>();
        try {
            inner.readDirectory(
                    call,
                    parent,
                    handle,
                    cookie - 1,
                    false,
                    (name, _, _, next, _) -> {
                        if (next == cookie
                                && !EntryNames.isOfListing(name, next)
                                && entries.decrypt(inodeOf.apply(parent), name) == null) {
                            found.add(name);
                        }
                        return false;
                    });
        } finally {
            inner.releaseDirectory(call, parent, handle);
        }
        return found.isEmpty() ? null : found.getFirst();
    }

    @Override
    public void readDirectory(
            Call call,
            InodeId inode,
            long handle,
            long position,
            boolean plus,
            DirectorySink sink) {
        inner.readDirectory(
                call,
                inode,
                handle,
                position,
                plus,
                new DecryptingSink(inodeOf.apply(inode), sink));
    }

    /**
     * Decrypts the names of a listing. Each name is decrypted only once, although it is passed to
     * both methods.
     */
    private final class DecryptingSink implements DirectorySink {
        private final InodeId directory;
        private final DirectorySink sink;
        private @Nullable Name lastStored;
        private @Nullable Name lastDecrypted;

        DecryptingSink(InodeId directory, DirectorySink sink) {
            this.directory = directory;
            this.sink = sink;
        }

        private @Nullable Name decrypt(Name stored) {
            if (!Objects.equals(stored, lastStored)) {
                lastStored = stored;
                lastDecrypted = entries.decrypt(directory, stored);
            }
            return lastDecrypted;
        }

        @Override
        public boolean hasCapacity(Name stored) {
            return sink.hasCapacity(
                    Objects.requireNonNullElse(decrypt(stored), EntryNames.LONGEST_SUBSTITUTE));
        }

        @Override
        public boolean add(
                Name stored,
                InodeId inode,
                FileType type,
                long nextPosition,
                @Nullable Entry entry) {
            boolean isDots = EntryNames.isOfListing(stored, nextPosition);
            if (!isDots) {
                requireEncrypted(inode);
            }
            Name name = isDots ? stored : decrypt(stored);
            return sink.add(
                    name == null ? EntryNames.substitute(nextPosition) : name,
                    inode,
                    type,
                    nextPosition,
                    entry == null ? null : shown(entry));
        }
    }

    @Override
    public long absenceValidNs(InodeId parent, Name name) {
        return 0;
    }

    @Override
    public Entry lookup(Call call, InodeId parent, Name name) {
        Name stored = stored(call, parent, name);
        Entry found = inner.lookup(call, parent, stored);
        // Only ".snapshots" in the root, and "." and ".." below it, lead to that directory.
        boolean mayLeadThere =
                parent.isInSnapshot()
                        ? EntryNames.isDots(name)
                        : name.equals(Name.SNAPSHOTS) && stored.equals(name);
        return mayLeadThere && found.attributes().inode().isSnapshotDirectory()
                ? new Entry(found.attributes(), 0, found.attributesValidNs())
                : shown(found);
    }

    @Override
    public Entry makeNode(Call call, InodeId parent, Name name, int mode, int rdev) {
        return shown(inner.makeNode(call, parent, stored(call, parent, name), mode, rdev));
    }

    @Override
    public Entry makeDirectory(Call call, InodeId parent, Name name, int mode) {
        return shown(inner.makeDirectory(call, parent, stored(call, parent, name), mode));
    }

    @Override
    public Entry link(Call call, InodeId inode, InodeId newParent, Name newName) {
        return shown(inner.link(call, inode, newParent, stored(call, newParent, newName)));
    }

    @Override
    public Created create(Call call, InodeId parent, Name name, int mode, int flags) {
        Created created = inner.create(call, parent, stored(call, parent, name), mode, flags);
        return new Created(shown(created.entry()), created.opened());
    }

    @Override
    public void unlink(Call call, InodeId parent, Name name) {
        inner.unlink(call, parent, stored(call, parent, name));
    }

    @Override
    public void removeDirectory(Call call, InodeId parent, Name name) {
        inner.removeDirectory(call, parent, stored(call, parent, name));
    }

    @Override
    public void rename(
            Call call,
            InodeId oldParent,
            Name oldName,
            InodeId newParent,
            Name newName,
            int flags) {
        inner.rename(
                call,
                oldParent,
                stored(call, oldParent, oldName),
                newParent,
                stored(call, newParent, newName),
                flags);
    }

    // ---- symbolic links ----

    @Override
    public Entry symlink(Call call, InodeId parent, Name name, byte[] target) {
        FsException.require(target.length > 0, Errno.ENOENT, "the target of a symlink is empty");
        FsException.require(
                target.length <= CreateCommand.TARGET_BYTES_MAX,
                Errno.ENAMETOOLONG,
                "the target of a symlink is too long");
        return shown(
                inner.symlink(
                        call, parent, stored(call, parent, name), keys.encrypt(target, TARGET)));
    }

    @Override
    public byte[] readLink(Call call, InodeId inode) {
        call.beforeWait(WaitRank.SERVER); // The keys may have to fetch a newer generation.
        return keys.decrypt(inner.readLink(call, inode), TARGET);
    }

    @Override
    public CachedAttributes getAttributes(Call call, InodeId inode, boolean forSize) {
        CachedAttributes answer = inner.getAttributes(call, inode, forSize);
        return inode.isSnapshotDirectory() ? answer : shown(answer);
    }

    @Override
    public CachedAttributes setAttributes(Call call, InodeId inode, AttributeChange change) {
        return shown(inner.setAttributes(call, inode, change));
    }

    /**
     * Returns the attributes to show, in which the size of a symlink is that of its plaintext
     * target.
     */
    private static Attributes shown(Attributes a) {
        requireEncrypted(a.inode());
        return a.type() == FileType.SYMLINK
                ? a.withSize(
                        Math.max(0, a.size() - VolumeKeys.OVERHEAD_BYTES), a.allocatedSectors())
                : a;
    }

    private static CachedAttributes shown(CachedAttributes answer) {
        return new CachedAttributes(shown(answer.attributes()), answer.validNs());
    }

    private static Entry shown(Entry entry) {
        return new Entry(shown(entry.attributes()), 0, entry.attributesValidNs());
    }

    // ---- extended attributes ----

    @Override
    public byte[] getXattr(Call call, InodeId inode, Name name) {
        if (name.toString().startsWith("system.")) {
            return inner.getXattr(call, inode, name);
        }
        Name stored = storedAttribute(inode, name, Errno.ENODATA);
        byte[] value = inner.getXattr(call, inode, stored);
        call.beforeWait(WaitRank.SERVER); // The keys may have to fetch a newer generation.
        return keys.decrypt(value, stored.bytes());
    }

    /**
     * Lists the extended attributes, omitting those that no member of the volume has set. These are
     * removed together with their inode.
     */
    @Override
    public List<Name> listXattrs(Call call, InodeId inode) {
        var names = new ArrayList<Name>();
        for (Name stored : inner.listXattrs(call, inode)) {
            Name name =
                    Xattrs.isOfUsers(stored)
                            ? attributeNames.decrypt(
                                    inodeOf.apply(inode).live(), withoutPrefix(stored))
                            : null;
            if (name != null) {
                names.add(withPrefix(name));
            } else if (Xattrs.isAcl(stored)) {
                names.add(stored);
            }
        }
        names.remove(Xattrs.IMPORT_STATE);
        names.sort(null);
        return names;
    }

    /**
     * The stored name is the associated data of a value, and binds it to its name and its inode.
     */
    @Override
    public void setXattr(
            Call call, InodeId inode, Name name, byte[] value, int flags, boolean killSgid) {
        FsException.require(
                value.length <= Xattrs.VALUE_BYTES_MAX, Errno.E2BIG, "the value is too long");
        if (Xattrs.isAcl(name)) {
            inner.setXattr(call, inode, name, value, flags, killSgid);
        } else {
            Name stored = storedAttribute(inode, name, Errno.EPERM);
            inner.setXattr(
                    call, inode, stored, keys.encrypt(value, stored.bytes()), flags, killSgid);
        }
    }

    @Override
    public void removeXattr(Call call, InodeId inode, Name name) {
        inner.removeXattr(
                call, inode, Xattrs.isAcl(name) ? name : storedAttribute(inode, name, Errno.EPERM));
    }

    /**
     * Returns the stored name of a user attribute. All other attributes are refused here, because
     * the server would refuse them only after it had seen them.
     *
     * @param ofOthers the error for "trusted." and "security.", which no user can set
     */
    private Name storedAttribute(InodeId inode, Name name, Errno ofOthers) {
        FsException.require(
                name.length() <= Xattrs.NAME_BYTES_MAX,
                Errno.ERANGE,
                "the attribute's name is too long");
        Xattrs.requireNamespace(name);
        if (name.equals(Xattrs.PACK_RULES)) {
            return name; // The server checks who sets it. The value is encrypted.
        }
        FsException.require(
                Xattrs.isOfUsers(name),
                ofOthers,
                "a private volume has only user attributes and ACLs");
        return withPrefix(attributeNames.encrypt(inodeOf.apply(inode).live(), withoutPrefix(name)));
    }

    private static Name withoutPrefix(Name name) {
        return Name.of(Arrays.copyOfRange(name.bytes(), USER.length(), name.length()));
    }

    private static Name withPrefix(Name name) {
        return Name.of(
                ByteBuffer.allocate(USER.length() + name.length())
                        .put(USER.getBytes(StandardCharsets.US_ASCII))
                        .put(name.bytes())
                        .array());
    }
}
