package org.keelfs.client.directory;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.cache.CachedDirectory;
import org.keelfs.client.cache.CachedDirectory.Child;
import org.keelfs.client.cache.CachedInode;
import org.keelfs.client.cache.LookWalk;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.cache.MetadataCache.LastSeen;
import org.keelfs.client.cache.NameWalk;
import org.keelfs.client.cache.Walk;
import org.keelfs.client.data.FileData;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.FileStates;
import org.keelfs.client.inode.InodeReader;
import org.keelfs.client.lease.LeaseUse;
import org.keelfs.client.lease.Leases;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Gets files before a program asks for them: the bytes of small files, attributes and leases. A
 * program that has used some files of a directory in their order will most likely use the next ones
 * too. The names, places and bytes of many files cost about as many round trips as those of one. A
 * program that has listed a small directory may use its files in any order, for example by name. A
 * program that goes through a tree does in each directory what it did in the last one. Thread-safe.
 */
public final class DirectoryPrefetcher {
    /** Larger files are worth a round trip of their own. */
    private static final long FILE_BYTES_MAX = 64 << 10;

    private final Leases leases;
    private final MetadataCache cache;
    private final FileData data;
    private final FileStates states;
    private final InodeReader reader;
    private final DirectoryOperations directories;
    private final Executor workers;
    private final AtomicLong missedNames = new AtomicLong();
    private final LastWalk lookups = new LastWalk();
    private final LastWalk reads = new LastWalk();
    private final LastWalk changes = new LastWalk();

    /** The last thread that used prefetched files. A race costs a wrong guess at most. */
    private static final class LastWalk {
        private static final long NEXT_DIRECTORY_NS = 200_000_000;

        private volatile int thread = -1;
        private volatile long atNs;

        void onStep(Call call) {
            thread = call.pid();
            atNs = System.nanoTime();
        }

        boolean goesOn(Call call) {
            return thread == call.pid() && System.nanoTime() - atNs < NEXT_DIRECTORY_NS;
        }
    }

    /**
     * @param workers starts a virtual thread for each task; tasks may wait
     */
    public DirectoryPrefetcher(
            Leases leases,
            MetadataCache cache,
            FileData data,
            FileStates states,
            InodeReader reader,
            DirectoryOperations directories,
            Executor workers) {
        this.leases = leases;
        this.cache = cache;
        this.data = data;
        this.states = states;
        this.reader = reader;
        this.directories = directories;
        this.workers = workers;
    }

    /** A file in its directory, as far as this mount knows them. */
    private record Located(InodeId parent, CachedDirectory directory, long position) {}

    private @Nullable Located located(InodeId inode) {
        LastSeen seen = cache.lastSeen(inode);
        CachedDirectory directory = seen == null ? null : cache.directoryIfPresent(seen.parent());
        if (seen == null || directory == null) {
            return null;
        }
        Child child = directory.find(seen.name());
        return child == null || child.position() == 0
                ? null
                : new Located(seen.parent(), directory, child.position());
    }

    /**
     * A program reads the beginning of a file, and the kernel does not have it. An open(2) would be
     * too early a sign: the kernel may have the next files too. Never waits.
     */
    public void onRead(Call call, InodeId inode) {
        Located file = located(inode);
        if (file == null) {
            return;
        }
        Walk walk = file.directory.walk();
        if (reads.goesOn(call) && !leases.isContended(file.parent)) {
            walk.onArrived(file.position);
        }
        int files = walk.onRead(file.position);
        if (walk.isInRow()) {
            reads.onStep(call);
        }
        if (files > 0) {
            workers.execute(() -> fetch(file.parent, walk, files));
        } else if (walk.takeAll(file.directory.completeSize())) {
            workers.execute(() -> fetchAll(file.parent));
        }
    }

    /** A program looks up a name. Waits when it is worth listing the directory. */
    public void beforeLookup(Call call, InodeId parent, Name name) {
        if (!leases.covers(parent, LeaseMode.READ) || leases.isContended(parent)) {
            return;
        }
        CachedDirectory directory = cache.directory(parent);
        NameWalk walk = directory.lookups();
        Child known = directory.find(name);
        if (known == null) {
            call.beforeWait();
            int entries = walk.onMissed(missedNames.incrementAndGet(), lookups.goesOn(call));
            if (entries > 0) {
                unlessRemoved(() -> directories.listBehind(parent, directory.knownTo(), entries));
            }
        } else if (walk.isListing(missedNames.get()) && known.type() != FileType.DIRECTORY) {
            // A directory says nothing: each path to a single file leads through some.
            lookups.onStep(call);
        }
    }

    /** A program removes a directory. If it removes a tree, the next directory follows at once. */
    public void onRemovingDirectory(Call call) {
        changes.onStep(call);
    }

    /**
     * Whether the program has just changed many files, and has listed this directory too, as {@code
     * rm -r} does. Never waits.
     */
    public boolean goesThroughTree(Call call, InodeId directory) {
        return changes.goesOn(call) && isComplete(directory) && !leases.isContended(directory);
    }

    private boolean isComplete(InodeId directory) {
        CachedDirectory cached = cache.directoryIfPresent(directory);
        return cached != null && cached.isComplete();
    }

    /** A program needs the attributes of a file. Waits when it is worth getting many. */
    public void beforeAttributes(Call call, InodeId inode) {
        Located file = reader.cached(inode) == null ? located(inode) : null;
        // A change of the file will follow, and gets the next files for writing.
        if (file != null && !file.directory.writes().expects(file.position)) {
            lease(call, inode, file, file.directory.looks(), LeaseMode.READ);
        }
    }

    /** A program changes or removes a file. Waits when it is worth getting many WRITE leases. */
    public void beforeChange(Call call, InodeId inode) {
        Located file = located(inode);
        if (file == null) {
            return;
        }
        LookWalk walk = file.directory.writes();
        if (!leases.holds(inode, LeaseMode.WRITE)) {
            if (changes.goesOn(call) && !leases.isContended(file.parent)) {
                walk.onArrived(file.position);
            }
            lease(call, inode, file, walk, LeaseMode.WRITE);
        } else if (walk.gotAhead(file.position)) {
            changes.onStep(call);
        }
    }

    private void lease(Call call, InodeId inode, Located file, LookWalk walk, LeaseMode mode) {
        int files = walk.onMissed(file.position);
        int entries = file.directory.completeSize();
        if (files == 1 && !walk.wantsAll(entries)) {
            return;
        }
        call.beforeWait();
        unlessRemoved(
                () -> {
                    long last =
                            walk.takeAll(entries)
                                    ? directories.loadBehind(file.parent, 0, entries, mode)
                                    : directories.loadBehind(
                                            file.parent, file.position - 1, files, mode);
                    walk.onAsked(last, leases.covers(inode, mode) && reader.cached(inode) != null);
                });
    }

    /**
     * Another mount may have removed the directory. The program's own call decides what that means.
     */
    private static void unlessRemoved(Runnable listing) {
        try {
            listing.run();
        } catch (FsException e) {
            if (e.errno() != Errno.ESTALE) {
                throw e;
            }
        }
    }

    private void fetch(InodeId directory, Walk walk, int files) {
        try {
            List<Child> next = following(directory, walk.end(), files);
            if (next.isEmpty()
                    ? !isComplete(directory)
                    : reader.cached(next.getFirst().inode()) == null) {
                var _ = directories.loadBehind(directory, walk.end(), files, LeaseMode.READ);
                next = following(directory, walk.end(), files);
            }
            if (next.isEmpty()) {
                walk.onNothing();
            } else {
                walk.onBatch(next.getFirst().position(), next.getLast().position());
                var _ = fetch(next);
            }
        } catch (FsException _) {
            walk.onNothing(); // The program will meet the error, if it goes on.
        }
    }

    private void fetchAll(InodeId directory) {
        try {
            long position = 0;
            List<Child> next = following(directory, position, Walk.FILES_MAX);
            while (!next.isEmpty()) {
                if (next.stream().anyMatch(file -> reader.cached(file.inode()) == null)) {
                    var _ =
                            directories.loadBehind(
                                    directory, position, next.size(), LeaseMode.READ);
                }
                var _ = fetch(next).join();
                position = next.getLast().position();
                next = following(directory, position, Walk.FILES_MAX);
            }
        } catch (FsException _) {
            // The program will meet the error, if it goes on.
        }
    }

    private List<Child> following(InodeId directory, long position, int files) {
        CachedDirectory cached = cache.directoryIfPresent(directory);
        return cached == null ? List.of() : cached.following(position, files);
    }

    private CompletableFuture<?> fetch(List<Child> files) {
        Map<InodeId, Long> sizes = new LinkedHashMap<>();
        List<LeaseUse> uses = new ArrayList<>(files.size());
        for (Child file : files) {
            CachedInode known = reader.cached(file.inode());
            LeaseUse use = known != null && isWanted(known) ? use(file.inode()) : null;
            if (known != null && use != null) {
                uses.add(use);
                sizes.put(file.inode(), known.attributes().size());
            }
        }
        return data.fetchAhead(sizes).whenComplete((_, _) -> uses.forEach(LeaseUse::close));
    }

    private boolean isWanted(CachedInode file) {
        var attributes = file.attributes();
        return attributes.isRegular()
                && attributes.size() > 0
                && attributes.size() <= FILE_BYTES_MAX;
    }

    /**
     * Uses the READ lease. Null for a file in use, which needs no read-ahead. Null also for another
     * mount's file under WRITE: a wrong guess would take its epoch over, and that costs a synced
     * write.
     */
    private @Nullable LeaseUse use(InodeId inode) {
        FileState state = states.ifPresent(inode);
        boolean atRest = state == null || (state.isMadeHere() && !state.handles.isOpen());
        return atRest ? leases.tryUse(inode, LeaseMode.READ, false) : null;
    }
}
