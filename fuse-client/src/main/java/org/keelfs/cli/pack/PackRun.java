package org.keelfs.cli.pack;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.cli.output.InterruptNotice;
import org.keelfs.cli.output.Progress;
import org.keelfs.cli.output.TerminalLine;
import org.keelfs.cli.pack.PackTally.Omission;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.pack.PackImage;
import org.keelfs.client.pack.PackOptions;
import org.keelfs.client.pack.Packer;
import org.keelfs.client.volume.TreeWalk;
import org.keelfs.model.Attributes;

/**
 * Converts the cold files of a volume to erasure-coded chunks (packs), according to a set of rules.
 * One thread walks the directory trees, and workers pack the chunks. Each chunk is committed
 * separately, so a run keeps no state and can be interrupted at any time.
 */
final class PackRun {
    private final VolumeSession session;
    private final Packer packer;
    private final PackRuleSet rules;
    private final PackTally tally;

    /**
     * @param isOmitted whether the tally has already counted this file as skipped or failed
     */
    private record ColdFile(
            String path, Attributes attributes, PackRule rule, AtomicBoolean isOmitted) {}

    PackRun(VolumeSession session, Packer packer, PackRuleSet rules, PackTally tally) {
        this.session = session;
        this.packer = packer;
        this.rules = rules;
        this.tally = tally;
    }

    /**
     * Packs the files at or below a path. Throws only for a failure that would also affect other
     * files.
     */
    void pack(String path) {
        rules.rulesWithin(path).stream()
                .map(rule -> Map.entry(rule.code(), rule.wantedClass()))
                .distinct()
                .forEach(needs -> packer.requireNodes(needs.getKey(), needs.getValue()));
        Map<String, Attributes> trees = trees(path);
        var totalBytes = new AtomicLong();
        if (new TerminalLine().isShown()) {
            walk(trees, _ -> {}, file -> totalBytes.addAndGet(file.attributes.size()));
        }
        try (var progress = new Progress(path, totalBytes.get());
                var _ =
                        new InterruptNotice(
                                "the packed chunks stay, and the next run goes on", Duration.ZERO);
                var workers = new PackWorkers(packer)) {
            walk(trees, tally::omit, file -> start(file, workers, progress));
            workers.finish();
        }
    }

    private Map<String, Attributes> trees(String path) {
        var trees = new LinkedHashMap<String, Attributes>();
        for (String tree : rules.treesWithin(path)) {
            try {
                trees.put(tree, session.files().attributes(tree));
            } catch (FsException e) {
                switch (e.errno()) {
                    case EACCES -> tally.omit(Omission.REFUSED);
                    case ENOENT ->
                            tally.fail(
                                    tree
                                            + ": the directory of this rule is gone; see `keelfs pack rule remove`");
                    default -> throw e;
                }
            }
        }
        return trees;
    }

    private void walk(
            Map<String, Attributes> trees,
            Consumer<Omission> onOmitted,
            Consumer<ColdFile> action) {
        var walk = new FileWalk(session, _ -> onOmitted.accept(Omission.REFUSED));
        trees.forEach(
                (tree, top) ->
                        walk.visit(
                                tree,
                                top,
                                (path, file) -> {
                                    PackRule rule = Objects.requireNonNull(rules.ruleFor(path));
                                    if (file.size() == 0
                                            || (file.size() < rule.minSizeBytes()
                                                    && !(rule.isCold(file)
                                                            && hasOutdatedPack(file, 0)))) {
                                        onOmitted.accept(Omission.SMALL);
                                    } else if (!rule.isCold(file)) {
                                        onOmitted.accept(Omission.WARM);
                                    } else {
                                        action.accept(
                                                new ColdFile(
                                                        path, file, rule, new AtomicBoolean()));
                                    }
                                }));
    }

    /**
     * A chunk that a truncation has made small must be packed again, or its pack keeps the old
     * data.
     */
    private boolean hasOutdatedPack(Attributes file, long index) {
        try {
            return packer.overlaysPack(session.call(), file.inode(), index);
        } catch (FsException e) {
            if (e.errno() != Errno.EBUSY) {
                TreeWalk.skipIfRefused(e, () -> {});
            }
            return false;
        }
    }

    private void start(ColdFile file, PackWorkers workers, Progress progress) {
        long size = file.attributes.size();
        PackOptions options = file.rule.optionsFor(file.path);
        var skippedBytes = new AtomicLong(size);
        LongConsumer startChunk =
                index -> {
                    long rest = size - index * packer.chunkBytes();
                    // Otherwise each run would open the short last chunk of each file again.
                    if (rest >= options.bytesMin() || hasOutdatedPack(file.attributes, index)) {
                        long bytes = Math.min(rest, packer.chunkBytes());
                        skippedBytes.addAndGet(-bytes);
                        progress.advance(0);
                        PackImage image = workers.take();
                        workers.start(
                                image,
                                () -> {
                                    attempt(file, () -> pack(file, index, options, image));
                                    progress.advance(bytes);
                                });
                    }
                };
        attempt(
                file,
                () -> {
                    // The server would refuse too, but only after the chunk was read.
                    if (file.attributes.isSharedDevice() || !session.mayWrite(file.attributes)) {
                        throw new FsException(Errno.EACCES);
                    }
                    FileWalk.forEachChunk(session, packer, file.attributes, startChunk);
                });
        workers.throwFailure();
        progress.advance(skippedBytes.get());
    }

    private void pack(ColdFile file, long index, PackOptions options, PackImage image) {
        if (file.rule.afterMs() == 0 || file.rule.isCold(present(file))) {
            tally.add(packer.pack(session.call(), file.attributes.inode(), index, options, image));
        } else {
            omit(file, Omission.CHANGED);
        }
    }

    private Attributes present(ColdFile file) {
        return session.fileSystem()
                .getAttributes(session.call(), file.attributes.inode())
                .attributes();
    }

    /**
     * Runs a step for one file. A failure specific to that file is counted, and any other failure
     * is thrown.
     */
    private void attempt(ColdFile file, Runnable step) {
        try {
            step.run();
        } catch (FsException e) {
            switch (e.errno()) {
                case EACCES -> omit(file, Omission.REFUSED);
                case EPERM -> omit(file, Omission.ROOT_ONLY);
                case ENOENT, ESTALE, EBUSY -> omit(file, Omission.CHANGED);
                case EAGAIN, EIO -> {
                    if (hasChanged(file)) {
                        omit(file, Omission.CHANGED);
                    } else if (!file.isOmitted.getAndSet(true)) {
                        tally.fail(file.path + ": " + e.getMessage());
                    }
                }
                default -> throw e;
            }
        }
    }

    /**
     * Returns whether the file has changed or disappeared since the walk found it. Both a
     * concurrent writer and failing nodes cause EAGAIN, and the ctime tells them apart.
     */
    private boolean hasChanged(ColdFile file) {
        try {
            return present(file).ctimeNs() != file.attributes.ctimeNs();
        } catch (FsException e) {
            if (e.errno() != Errno.ENOENT && e.errno() != Errno.ESTALE) {
                throw e;
            }
            return true;
        }
    }

    private void omit(ColdFile file, Omission why) {
        if (!file.isOmitted.getAndSet(true)) {
            tally.omit(why);
        }
    }
}
