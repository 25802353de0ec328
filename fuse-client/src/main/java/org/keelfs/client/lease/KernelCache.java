package org.keelfs.client.lease;

import java.util.Collection;
import java.util.function.BooleanSupplier;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * The caches of the kernel, which recalls empty. An adapter implements this if its kernel caches. A
 * call may wait for requests of the kernel, so it must not run on a thread that reads these
 * requests, nor under a lock that a request may need.
 */
public interface KernelCache {
    /**
     * NOTIFY_INVAL_INODE: drops the attributes, and the pages of {@code [offset, offset+length)}.
     * Length 0 means to the end. Returns false when the kernel does not know the inode.
     */
    default boolean invalidateData(InodeId inode, long offset, long length) {
        return true;
    }

    /**
     * NOTIFY_INVAL_INODE with offset -1: drops only the attributes. Never waits. Returns false when
     * the kernel does not know the inode.
     */
    default boolean invalidateAttributes(InodeId inode) {
        return true;
    }

    /**
     * NOTIFY_INVAL_ENTRY with EXPIRE_ONLY: the kernel looks up these names, present or absent,
     * before it uses them again. Mounts below them stay. This waits for calls in the directory, so
     * a recall must not wait for it.
     */
    default void expireNames(InodeId directory, Collection<Name> names) {}

    /**
     * Whether names cannot expire because a call has locked the directory and waits for its
     * attributes. Never waits.
     */
    default boolean isLockedByAsker(InodeId directory) {
        return false;
    }

    /**
     * Whether the kernel would repeat the present system call of a thread after ESTALE. Otherwise
     * the program would get this error.
     */
    default boolean repeatsAfterStale(int thread) {
        return true;
    }

    /**
     * Returns a test of whether the kernel has applied the reply to the request that the current
     * thread is serving: a write, or any request that may wait. Any thread may call the test, which
     * never waits.
     */
    default BooleanSupplier watchReply() {
        return () -> true;
    }

    /**
     * Makes the kernel learn the current attributes of the file that a thread is reading or seeking
     * in. The kernel asks for them with GETATTR, so the caller must not use a lease. Waits for one
     * second at most, and ignores interrupts.
     *
     * @return whether the kernel is known to have the file's size, mode, owner and group
     */
    default boolean refreshAttributes(int thread) {
        return false;
    }

    /**
     * Like {@link #refreshAttributes(int)}, for any inode that the kernel knows. Works only in a
     * mount that runs as root.
     */
    default boolean refreshAttributes(InodeId inode) {
        return false;
    }

    /** Whether programs can map a handle that goes past the cache, with MAP_SHARED (Linux 6.6). */
    default boolean mapsDirectHandles() {
        return false;
    }

    /**
     * Whether a file without a name is still in use in the kernel, perhaps without a handle: as the
     * source of a bind mount, or through an O_PATH descriptor. Never waits for a request.
     *
     * @param bytes the size of the file, which limits the cost of a wrong guess
     */
    default boolean isReferenced(InodeId inode, long bytes) {
        return false;
    }

    /** For adapters without a kernel cache. */
    KernelCache NONE = new KernelCache() {};
}
