package org.keelfs.client.vfs;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.keelfs.client.api.Job;
import org.keelfs.client.cache.CachedDirectory;
import org.keelfs.client.cache.CachedDirectory.Child;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;

/**
 * Keeps a cached directory consistent while the server executes a command on it. The change lasts
 * from before the request until the caches have the reply. During that time the caches ignore the
 * replies that other calls receive, and they keep the result only under a lease.
 */
final class DirectoryChange implements AutoCloseable {

    private final NamespaceWriter writer;
    private final MetadataCache cache;
    private final InodeId inode;
    private final CachedDirectory directory;
    private final NamespaceWriter.PendingChange change;

    /** Whether no other mount can have changed the directory since this change began. */
    private final BooleanSupplier isCached;

    private boolean settled;

    /** Begins a change of a directory and of other inodes. */
    DirectoryChange(
            Leases leases,
            NamespaceWriter writer,
            MetadataCache cache,
            InodeId inode,
            InodeId... others) {
        List<InodeId> changing = new ArrayList<>(List.of(others));
        changing.add(inode);
        this.change = writer.change(changing);

        this.writer = writer;
        this.cache = cache;
        this.inode = inode;
        this.directory = cache.directory(inode);
        this.isCached = leases.watch(inode);

        directory.beginChange();
    }

    /** Submits commands. Returns the result of the last one, or throws its error. */
    CommandOutcome submit(Job job, List<IssuedCommand> commands) {
        return submit(job, commands, _ -> {});
    }

    /**
     * Submits commands. Returns the result of the last one, or throws its error.
     *
     * @param onArrival as for {@link MetadataSession#call}
     */
    CommandOutcome submit(Job job, List<IssuedCommand> commands, Consumer<SubmitReply> onArrival) {
        List<CommandOutcome> outcomes = writer.submit(job, commands, onArrival);
        settled = true;
        return outcomes.getLast().orThrow();
    }

    /** Records that the server's decision is known. */
    void settled() {
        settled = true;
    }

    void put(Name name, Child child) {
        if (isCached.getAsBoolean()) {
            directory.put(name, child);
            if (directory.nextPosition() > 0) {
                directory.nextPosition(Math.max(directory.nextPosition(), child.position() + 1));
            }
        } else {
            forgetWithPosition(name);
        }
    }

    void remove(Name name) {
        if (isCached.getAsBoolean()) {
            directory.putAbsence(name);
        } else {
            directory.forget(name);
        }
    }

    /**
     * Forgets a name and the directory's next position, because the server may have created a new
     * entry for the name at an unknown position.
     */
    void forgetWithPosition(Name name) {
        directory.forget(name);
        directory.nextPosition(0);
    }

    void forget(Name name) {
        directory.forget(name);
    }

    @Override
    public void close() {
        directory.endChange();
        CachedDirectory now = cache.directoryIfPresent(inode);
        if (now != null && (now != directory || !settled)) {
            // Either the directory was recalled and read again in the meantime, possibly before
            // the change took effect, or the outcome of the change is unknown.
            cache.forgetDirectory(inode);
        }
        change.close();
    }
}
