package org.keelfs.client.vfs;

import java.util.OptionalLong;
import org.keelfs.client.api.CachedAttributes;
import org.keelfs.client.api.Entry;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.FileStates;
import org.keelfs.client.inode.InodeReader;
import org.keelfs.client.kernel.KernelMtime;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.lease.Leases;
import org.keelfs.model.Attributes;

/**
 * Prepares the replies that have a file's attributes, so that a modification time from this mount's
 * own changes does not make the kernel drop the file's pages ({@link KernelMtime}). For most files
 * that only saves time. But a direct read into a shared mapping is lost if its page is dropped, so
 * the pages of a file that may be mapped also outlast lookups and stat(2). Thread-safe.
 */
final class KeptPages {
    private final Leases leases;
    private final FileStates states;
    private final InodeReader reader;
    private final KernelCache kernel;

    KeptPages(VfsParts parts, KernelCache kernel) {
        this.leases = parts.leases();
        this.states = parts.states();
        this.reader = parts.reader();
        this.kernel = kernel;
    }

    /**
     * Prepares the reply to GETATTR.
     *
     * @param forSize whether the kernel asks before a read or a seek, which show no times
     */
    CachedAttributes forAttributes(Attributes now, boolean forSize) {
        if (!(states.ifPresent(now.inode()) instanceof FileState state)) {
            return cacheable(now);
        }
        OptionalLong told =
                forSize && state.pages.mayExist()
                        ? state.inKernel.mtime.forRead(now.mtimeNs(), !state.pages.wereWrittenBack)
                        : OptionalLong.empty();
        if (told.isPresent()) {
            return told.getAsLong() == now.mtimeNs()
                    ? cacheable(now)
                    : new CachedAttributes(withMtime(now, told.getAsLong()), 0);
        }
        if (!forSize && keptNs(state, now) != now.mtimeNs() && !state.inKernel.mayHaveOldSize()) {
            // The kernel now shows this reply to stat(2), but does not apply it.
            boolean _ = kernel.invalidateAttributes(now.inode());
        } else {
            onTold(now);
        }
        return cacheable(now);
    }

    private CachedAttributes cacheable(Attributes now) {
        return new CachedAttributes(now, reader.validNs(now));
    }

    /** Prepares a reply with a directory entry. The kernel asks again before it shows the time. */
    Entry forEntry(Entry reply) {
        Attributes now = reply.attributes();
        if (states.ifPresent(now.inode()) instanceof FileState state) {
            long keptNs = keptNs(state, now);
            if (keptNs != now.mtimeNs()) {
                return new Entry(withMtime(now, keptNs), reply.entryValidNs(), 0);
            }
            onTold(now);
        }
        return reply;
    }

    /** Records that the kernel gets these attributes. */
    void onTold(Attributes now) {
        if (states.ifPresent(now.inode()) instanceof FileState state) {
            state.inKernel.mtime.onTold(now.mtimeNs(), leases.watch(now.inode()));
        }
    }

    /** The kernel's time for a file that may be mapped, and the true time for any other. */
    private long keptNs(FileState state, Attributes now) {
        return state.pages.mayBeDirty() && kernel.obeysTimeouts()
                ? state.inKernel.mtime.told().orElse(now.mtimeNs())
                : now.mtimeNs();
    }

    private static Attributes withMtime(Attributes now, long mtimeNs) {
        return now.withTimes(now.atimeNs(), mtimeNs, now.ctimeNs());
    }
}
