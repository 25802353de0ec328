package org.keelfs.node.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.OpenFiles;
import org.keelfs.base.ThrottledLog;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A cache of open segment files, needed because a log can have far more segments than the process
 * has file descriptors. It holds the segment being written and recently read complete segments, and
 * closes unused files when there are too many. Thread-safe: one lock, never held during disk I/O.
 */
final class OpenSegments {
    private static final Logger LOG = LoggerFactory.getLogger(OpenSegments.class);

    /**
     * Number of files to keep open. A node of 10 TB has 160,000 segments, and a process is often
     * limited to 4096 open files, sockets included. A cache miss costs an extra open(2) and
     * close(2), which take microseconds in addition to the disk read.
     */
    static final int OPEN_MAX = Math.min(1024, OpenFiles.MAX / 4);

    private final ThrottledLog limited = new ThrottledLog(LOG::warn);
    private final StoreFiles files;
    private final int openMax;

    /** By segment, the least recently used first. */
    @GuardedBy("this")
    private final LinkedHashMap<Integer, Open> open = new LinkedHashMap<>(64, 0.75f, true);

    /** A file that stays open until each of its users has closed it. */
    final class Open implements AutoCloseable {
        private final StoreFile file;

        /** Guarded by the lock of the outer class. */
        private int users = 1;

        private Open(StoreFile file) {
            this.file = file;
        }

        StoreFile file() {
            return file;
        }

        @Override
        public void close() {
            synchronized (OpenSegments.this) {
                users--;
            }
            closeIdle(openMax);
        }
    }

    /**
     * @param openMax files to keep open while they are not used
     */
    OpenSegments(StoreFiles files, int openMax) {
        this.files = files;
        this.openMax = openMax;
    }

    /** Creates the file of a new segment. */
    Open create(int number) throws IOException {
        String name = Segment.name(number);
        return enter(
                number, OpenFiles.patiently(() -> openOrCloseIdle(name, () -> files.open(name))));
    }

    /** Opens the file of a segment for reading. The caller must hold a reference to the segment. */
    Open use(int number) throws IOException {
        Open known = known(number);
        if (known != null) {
            return known;
        }
        String name = Segment.name(number);
        return enter(number, openOrCloseIdle(name, () -> files.openToRead(name)));
    }

    private synchronized @Nullable Open known(int number) {
        Open known = open.get(number);
        if (known != null) {
            known.users++;
        }
        return known;
    }

    /** Opens a file. At the system's limit of open files it first closes unused ones. */
    private StoreFile openOrCloseIdle(String name, OpenFiles.Opener<StoreFile> opening)
            throws IOException {
        try {
            return opening.open();
        } catch (NoSuchFileException e) {
            throw e;
        } catch (IOException e) {
            limited.say(
                    "open", name + " cannot be opened: " + e + "; other files are closed for it");
            closeIdle(0);
        }
        try {
            return opening.open();
        } catch (NoSuchFileException e) {
            throw e;
        } catch (IOException e) {
            throw new SegmentUnavailableException(name + " cannot be opened: " + e, e);
        }
    }

    private Open enter(int number, StoreFile file) {
        Open entered = new Open(file);
        Open known;
        synchronized (this) {
            known = open.putIfAbsent(number, entered);
            if (known != null) {
                known.users++;
            }
        }
        if (known != null) {
            close(file);
            return known;
        }
        closeIdle(openMax);
        return entered;
    }

    /** Closes the least recently used files until this many are left. */
    private void closeIdle(int left) {
        List<StoreFile> closing = List.of();
        synchronized (this) {
            int surplus = open.size() - left;
            if (surplus > 0) {
                closing = takeUnused(surplus);
            }
        }
        closing.forEach(OpenSegments::close);
    }

    @GuardedBy("this")
    private List<StoreFile> takeUnused(int max) {
        var taken = new ArrayList<StoreFile>();
        var all = open.values().iterator();
        while (all.hasNext() && taken.size() < max) {
            Open next = all.next();
            if (next.users == 0) {
                all.remove();
                taken.add(next.file);
            }
        }
        return taken;
    }

    /** Closes the file of a segment whose last reference has been released. */
    void forget(int number) {
        @Nullable Open known;
        synchronized (this) {
            known = open.remove(number);
        }
        if (known != null) {
            close(known.file);
        }
    }

    /**
     * Closes a file and only logs errors, because either all data that matters was synced or the
     * file was only read.
     */
    private static void close(StoreFile file) {
        try {
            file.close();
        } catch (IOException e) {
            LOG.warn("a segment was not closed properly: {}", e.toString());
        }
    }
}
