package org.keelfs.client.kernel;

import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.DirectoryDescriptor;
import org.keelfs.client.api.FileLock.Type;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.model.InodeId;

/**
 * Finds out whether a job has locked a directory that it has open. The kernel grants such a lock
 * without a request to the mount, but shows it with the descriptors of the process. Thread-safe.
 */
public final class KernelFlock {
    /** After so many searches without all descriptors, one is probably out of sight. */
    private static final int LOOKS_MAX = 64;

    /** Further searches are spaced so that they take 1/500 of the job's time. */
    private static final int PAUSE_FACTOR = 500;

    private final KernelCache kernel;
    private final InodeId directory;

    /** For each open handle, the thread that has opened it, or 0 if that is unknown. */
    private final Map<Long, Integer> openers = new ConcurrentHashMap<>();

    private final AtomicInteger looksInVain = new AtomicInteger();
    private volatile List<DirectoryDescriptor> descriptors = List.of();
    private volatile boolean hasSearchedAll;
    private volatile long nextLookNs = System.nanoTime();
    private volatile long unlockedNs = System.nanoTime();

    public KernelFlock(KernelCache kernel, InodeId directory) {
        this.kernel = kernel;
        this.directory = directory;
    }

    public void onOpened(long handle, int thread) {
        openers.put(handle, thread);
        descriptors = List.of();
        hasSearchedAll = false;
        looksInVain.set(0);
    }

    public void onReleased(long handle) {
        openers.remove(handle);
    }

    /** The number of the job's open handles of the directory. */
    public int handleCount() {
        return openers.size();
    }

    /** The latest {@link System#nanoTime} at which the job is known to have had no lock. */
    public long unlockedNs() {
        return unlockedNs;
    }

    /** False if a look would only repeat a search for descriptors that has often failed. */
    public boolean isDue() {
        return looksInVain.get() < LOOKS_MAX || System.nanoTime() - nextLookNs >= 0;
    }

    /** Returns the job's lock, or null if neither an opener nor the caller has a descriptor. */
    public @Nullable Type look(Call call) {
        return look(() -> Stream.of(call.pid()), call::requireMayBlock);
    }

    /**
     * Like {@link #look(Call)}, for a thread that may wait. Searches all processes once if a
     * descriptor is missing, as after a program has turned into a daemon.
     */
    public @Nullable Type search(Supplier<Stream<Integer>> processes) {
        return look(
                () -> {
                    boolean again = hasSearchedAll && descriptors.stream().allMatch(this::isOpen);
                    hasSearchedAll = true;
                    return again ? Stream.empty() : processes.get();
                },
                () -> {});
    }

    private boolean isOpen(DirectoryDescriptor descriptor) {
        return descriptor.flock() != null;
    }

    private @Nullable Type look(Supplier<Stream<Integer>> others, Runnable beforeWait) {
        long beganNs = System.nanoTime();
        if (openers.isEmpty()) {
            // The number of a descriptor may by now stand for a later open of this directory.
            unlockedNs = beganNs;
            return Type.UNLOCK;
        }
        List<Type> locks = locksOf(descriptors);
        if (locks.size() < openers.size()) {
            Set<DirectoryDescriptor> found = new LinkedHashSet<>();
            descriptors.stream().filter(this::isOpen).forEach(found::add);
            find(openers.values().stream(), _ -> true, found, beforeWait);
            if (found.size() < openers.size()) {
                find(others.get(), each -> !each.isForeign(), found, beforeWait);
            }
            descriptors = List.copyOf(found);
            locks = locksOf(found);
        }
        if (locks.contains(Type.EXCLUSIVE) || locks.contains(Type.SHARED)) {
            looksInVain.set(0);
            return locks.contains(Type.EXCLUSIVE) ? Type.EXCLUSIVE : Type.SHARED;
        }
        boolean seesAll = locks.size() >= openers.size();
        looksInVain.updateAndGet(count -> seesAll ? 0 : Math.min(count + 1, LOOKS_MAX));
        nextLookNs = beganNs + PAUSE_FACTOR * (System.nanoTime() - beganNs);
        unlockedNs = beganNs;
        return locks.isEmpty() && !openers.isEmpty() ? null : Type.UNLOCK;
    }

    private static List<Type> locksOf(Collection<DirectoryDescriptor> descriptors) {
        return descriptors.stream()
                .map(DirectoryDescriptor::flock)
                .filter(Objects::nonNull)
                .toList();
    }

    /** Adds descriptors until there is one for each handle. */
    private void find(
            Stream<Integer> threads,
            Predicate<DirectoryDescriptor> counts,
            Set<DirectoryDescriptor> found,
            Runnable beforeWait) {
        for (int thread : threads.distinct().toList()) {
            if (found.size() < openers.size() && thread != 0) {
                kernel.findDescriptors(thread, directory, beforeWait).stream()
                        .filter(counts)
                        .forEach(found::add);
            }
        }
    }
}
