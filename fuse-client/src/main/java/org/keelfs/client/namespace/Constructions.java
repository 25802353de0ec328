package org.keelfs.client.namespace;

import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.ConstructionRules;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.LinkCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.RenameCommand;
import org.keelfs.namespace.UnlinkCommand;

/**
 * The directories that this mount is building, and the files that it has made in them (rule 1 of
 * docs/design/suspension.md). A directory is <em>building</em> while the mount may queue new names
 * there, and then <em>ending</em> until its closed files are stored and the removal of its mark is
 * queued. In both states the server has the mark, or gets it ahead of all that relies on it.
 *
 * <p>Guarded by itself. The {@link NamespaceWriter} keeps this lock while it decides a command, so
 * that no construction stops in between.
 */
public final class Constructions {
    /** A construction ends after this time without a new name in the directory or below it. */
    private static final long IDLE_NS = 2_000_000_000L;

    /** A construction ends at this age, so that a directory in steady use becomes established. */
    private static final long AGE_MAX_NS = 60_000_000_000L;

    private static final class Site {
        final InodeId directory;

        final @Nullable Site parent;
        final long beganNs = System.nanoTime();

        /** The files whose data the mark protects. */
        final Set<InodeId> files = new LinkedHashSet<>();

        long changedNs = beganNs;
        boolean isEnding;

        Site(InodeId directory, @Nullable Site parent) {
            this.directory = directory;
            this.parent = parent;
        }
    }

    private final LongSupplier session;
    private final Map<InodeId, Site> sites = new LinkedHashMap<>();
    private final Map<InodeId, Site> siteOfFile = new HashMap<>();

    /** The last session that was lost. Its marks are void, and nothing may be queued for it. */
    private long lostSession;

    private final MountRecord record;

    /**
     * @param session gives the mount's current session
     */
    Constructions(LongSupplier session, MountRecord record) {
        this.record = record;
        this.session = session;
    }

    /** The server has marked a new directory for the current session. */
    public synchronized void begin(InodeId directory) {
        if (session.getAsLong() != lostSession) {
            record.add(new Fact.Building(directory));
            sites.putIfAbsent(directory, new Site(directory, null));
        }
    }

    synchronized void onSessionLost() {
        lostSession = session.getAsLong();
        sites.keySet().forEach(directory -> record.remove(new Fact.Building(directory)));
        sites.clear();
        siteOfFile.clear();
    }

    /** Whether the mount may queue new names in this directory. */
    public synchronized boolean isBuilding(InodeId directory) {
        return isBuilding(sites.get(directory));
    }

    private static boolean isBuilding(@Nullable Site site) {
        return site != null && !site.isEnding;
    }

    /** Whether a mark stays until the data that this file has now is stored. */
    public synchronized boolean protects(InodeId file) {
        return isBuilding(siteOfFile.get(file));
    }

    /** Whether a job's command may be queued. Only a removal needs no mark. */
    synchronized boolean admits(NamespaceCommand<?> command) {
        // The mark of a file names one directory, so a link in another one takes it away.
        if (command instanceof LinkCommand link
                && siteOfFile.get(link.inode()) instanceof Site site
                && !site.directory.equals(link.parent())) {
            return false;
        }
        return command instanceof UnlinkCommand
                || command.changedEntries().stream()
                        .allMatch(entry -> isBuilding(entry.directory()));
    }

    /** Follows a queued command, as {@link ConstructionRules} will at the server. */
    synchronized void onQueued(NamespaceCommand<?> command, CommandOutcome outcome) {
        if (!(outcome.parent() instanceof Attributes parent
                && sites.get(parent.inode()) instanceof Site site)) {
            return;
        }
        long nowNs = System.nanoTime();
        for (Site above = site; above != null && !above.isEnding; above = above.parent) {
            above.changedNs = nowNs;
        }
        if (command instanceof CreateCommand create) {
            Attributes made = outcome.inodeOrThrow();
            if (create.buildsDirectory()) {
                sites.put(made.inode(), new Site(made.inode(), site));
            } else if (made.isRegular() && create.builds()) {
                add(made.inode(), site);
            }
        } else if (command instanceof RenameCommand rename
                && outcome.otherParent() instanceof Attributes left
                && sites.get(left.inode()) instanceof Site old) {
            move(outcome.moved(), old, site);
            if (rename.flags() == RenameCommand.EXCHANGE) {
                move(outcome.inode(), site, old);
            }
        }
    }

    private void add(InodeId file, Site site) {
        site.files.add(file);
        siteOfFile.put(file, site);
    }

    private void move(@Nullable Attributes file, Site from, Site to) {
        if (file != null && siteOfFile.remove(file.inode(), from)) {
            from.files.remove(file.inode());
            add(file.inode(), to);
        }
    }

    /**
     * Protects no later data of a file, because the server is about to move it, which takes its
     * mark away. Returns whether it had one.
     */
    public synchronized boolean release(InodeId file) {
        return siteOfFile.remove(file) != null;
    }

    /** Stops building this directory. Returns whether it still has its mark. */
    public synchronized boolean stop(InodeId directory) {
        if (sites.get(directory) instanceof Site site) {
            site.isEnding = true;
            return true;
        }
        return false;
    }

    /** The directory whose mark this file has, or null. */
    public synchronized @Nullable InodeId directoryOf(InodeId file) {
        return siteOfFile.get(file) instanceof Site site ? site.directory : null;
    }

    /** Stops all constructions, or those that are idle or old. Returns all that are ending. */
    public synchronized List<InodeId> stopDue(boolean all) {
        long nowNs = System.nanoTime();
        for (Site site : sites.values()) {
            site.isEnding |=
                    all || nowNs - site.changedNs >= IDLE_NS || nowNs - site.beganNs >= AGE_MAX_NS;
        }
        return sites.values().stream()
                .filter(site -> site.isEnding)
                .map(site -> site.directory)
                .toList();
    }

    /** The files that must be stored, if they are closed, before this directory loses its mark. */
    public synchronized List<InodeId> filesOf(InodeId directory) {
        return sites.get(directory) instanceof Site site ? List.copyOf(site.files) : List.of();
    }

    /**
     * Forgets files that need no protection any more.
     *
     * @param isAtRest must not wait
     */
    public synchronized void forgetFiles(Predicate<InodeId> isAtRest) {
        for (Site site : sites.values()) {
            for (InodeId file : site.files.stream().filter(isAtRest).toList()) {
                site.files.remove(file);
                siteOfFile.remove(file, site);
            }
        }
    }

    /** Forgets a directory. Returns whether it still had its mark. */
    synchronized boolean remove(InodeId directory) {
        Site site = sites.remove(directory);
        if (site == null) {
            return false;
        }
        site.files.forEach(file -> siteOfFile.remove(file, site));
        site.files.clear();
        return true;
    }

    /** Whether no directory has a mark that this mount has yet to clear. */
    public synchronized boolean isEmpty() {
        return sites.isEmpty();
    }
}
