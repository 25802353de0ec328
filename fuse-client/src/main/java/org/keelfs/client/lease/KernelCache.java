package org.keelfs.client.lease;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.util.Collection;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.keelfs.client.api.DirectoryDescriptor;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Controls the kernel's caches of pages, attributes and directory entries, which a lease recall
 * must invalidate. An adapter implements this interface if its kernel caches anything. A method may
 * wait for requests from the kernel, so it must not be called on a thread that reads those
 * requests, or under a lock that a request may need.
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
     * NOTIFY_INVAL_ENTRY: the kernel forgets a name that no longer exists, and detaches the mounts
     * below it. If a call has locked the directory, this returns false after a fraction of a
     * second, and takes effect some time after that call has ended.
     */
    @CanIgnoreReturnValue
    default boolean dropName(InodeId directory, Name name) {
        return true;
    }

    /** Returns whether {@link #invalidateData} is running for a file. Never waits. */
    default boolean isDroppingPages(InodeId inode) {
        return false;
    }

    /**
     * Returns whether directory entries cannot expire because a system call has locked the
     * directory and is waiting for its attributes. Never waits.
     */
    default boolean isLockedByAsker(InodeId directory) {
        return false;
    }

    /**
     * Returns whether the kernel would retry the thread's current system call after ESTALE. If not,
     * the application would get the error.
     */
    default boolean repeatsAfterStale(int thread) {
        return true;
    }

    /**
     * Returns whether the kernel asks for the attributes of an inode only to check permissions,
     * because the thread's system call shows no attributes to the application. False if that is not
     * known.
     *
     * @param beforeWait called before waiting for the thread to fall asleep, and may throw
     */
    default boolean checksOnlyPermissions(int thread, Runnable beforeWait) {
        return false;
    }

    /**
     * Returns whether applications see the attributes in the reply to a lookup only for as long as
     * that reply allows them to be cached. Linux asks again before it shows expired attributes.
     */
    default boolean obeysTimeouts() {
        return false;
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
     * Like {@link #refreshAttributes(int)}, for any inode that the kernel knows.
     *
     * @param opener a thread whose process has the file open, or 0. A mount that does not run as
     *     root needs it
     */
    default boolean refreshAttributes(InodeId inode, int opener) {
        return false;
    }

    /**
     * Returns whether applications can map, with MAP_SHARED, a handle that bypasses the page cache
     * (Linux 6.6).
     */
    default boolean mapsDirectHandles() {
        return false;
    }

    /** Returns whether the mount can see the system calls of a thread in /proc. */
    default boolean mayInspect(int thread) {
        return thread != 0;
    }

    /**
     * Returns whether an unlinked file is still in use in the kernel, perhaps without a handle: as
     * the source of a bind mount, or through an O_PATH descriptor. Never waits for a request.
     *
     * @param bytes the size of the file, which limits the cost of a wrong guess
     */
    default boolean isReferenced(InodeId inode, long bytes) {
        return false;
    }

    /**
     * Sends SIGKILL to the process of a thread that is waiting for a reply, if it has a shared,
     * writable mapping of this file. Returns whether it did.
     */
    default boolean killIfMapping(int thread, InodeId inode) {
        return false;
    }

    /**
     * Finds the descriptors of a directory in the process of a thread.
     *
     * @param beforeWait called before a long search, and may throw
     */
    default List<? extends DirectoryDescriptor> findDescriptors(
            int thread, InodeId directory, Runnable beforeWait) {
        return List.of();
    }

    /** For adapters without a kernel cache. */
    KernelCache NONE = new KernelCache() {};
}
