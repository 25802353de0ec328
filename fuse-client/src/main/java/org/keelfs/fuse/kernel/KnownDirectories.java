package org.keelfs.fuse.kernel;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.CachedAttributes;
import org.keelfs.fuse.kernel.protocol.Opcode;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;

/**
 * The directories that the kernel knows, with their last attributes. One that another host removes
 * can stay in use, as a working directory or the source of a bind mount, and then behaves as on a
 * local disk. Thread-safe.
 */
final class KnownDirectories {
    /** FUSE_ROOT_ID. */
    static final long ROOT = 1;

    private final Map<InodeId, Attributes> last = new ConcurrentHashMap<>();

    /** Called for each entry that the kernel is told of. */
    void onEntry(Attributes told) {
        if (told.isDirectory() && told.inode().value() != ROOT && !told.inode().isInSnapshot()) {
            last.put(told.inode(), told);
        }
    }

    /** Returns the argument. */
    CachedAttributes onAttributes(CachedAttributes told) {
        if (told.attributes().isDirectory()) {
            last.replace(told.attributes().inode(), told.attributes());
        }
        return told;
    }

    void forget(InodeId inode) {
        last.remove(inode);
    }

    boolean contains(InodeId inode) {
        return last.containsKey(inode);
    }

    /**
     * Answers a request whose directory has turned out to be removed.
     *
     * @return the length of the reply's body
     */
    int answerRemoved(Exchange x, FsException stale) {
        if (!(last.get(x.inode()) instanceof Attributes known)) {
            throw stale;
        }
        var removed = new CachedAttributes(known.withLinkCount(0), 0);
        return switch (x.opcode()) {
            case Opcode.GETATTR ->
                    Encoder.attributesAnswer(x.reply(), Exchange.BODY_AT, onAttributes(removed));
            case Opcode.STATX -> Encoder.statx(x.reply(), Exchange.BODY_AT, onAttributes(removed));
            case Opcode.ACCESS -> 0;
            case Opcode.GETXATTR -> throw new FsException(Errno.ENODATA);
            case Opcode.SETATTR,
                    Opcode.LISTXATTR,
                    Opcode.OPENDIR,
                    Opcode.READDIR,
                    Opcode.READDIRPLUS ->
                    throw new FsException(Errno.ENOENT);
            // ESTALE may concern an entry instead. The kernel has checked permissions before.
            default -> throw known.linkCount() == 0 ? new FsException(Errno.ENOENT) : stale;
        };
    }
}
