package org.keelfs.cli.mirror;

import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.Pipe;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.Poll;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.transfer.ImportOption;
import org.keelfs.client.transfer.ProgressLine;
import org.keelfs.client.transfer.SnapshotExport;
import org.keelfs.client.transfer.TransferException;
import org.keelfs.client.transfer.TransferReport;
import org.keelfs.client.transfer.TreeImport;
import org.keelfs.client.volume.Volume;
import org.keelfs.wire.proto.MirrorProto.MirrorSettings;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Pipes the export of a snapshot into an import at the other site, within this process. Used by one
 * thread, except for {@link #sentBytes}.
 */
final class MirrorStream {
    private static final Logger LOG = LoggerFactory.getLogger(MirrorStream.class);

    private static final int WORKERS = 16;

    /** A stream that has not moved for so long waits for something. */
    private static final Duration STALLED = Duration.ofSeconds(10);

    private final AtomicLong sentBytes = new AtomicLong();
    private volatile long movedNs;

    /** Whether the current stream has stood still for a while. */
    boolean isStalled() {
        return System.nanoTime() - movedNs > STALLED.toNanos();
    }

    /** The bytes of the current or last stream. */
    long sentBytes() {
        return sentBytes.get();
    }

    private static SnapshotExport exportOf(
            VolumeSession source, String name, Consumer<String> warnings) {
        return new SnapshotExport(
                source.fileSystem(),
                MirrorSite.ROOT,
                name,
                new TransferReport(warnings, ProgressLine.HIDDEN),
                Executors::newVirtualThreadPerTaskExecutor);
    }

    /**
     * Whether the copy has all or a part of this snapshot of the source, from a first round that
     * was interrupted.
     */
    static boolean hasBegun(VolumeSession source, VolumeSession copy, String name) {
        return importInto(copy, _ -> {}).isFrom(exportOf(source, name, _ -> {}).idOf(name));
    }

    static TreeImport importInto(VolumeSession copy, Consumer<String> warnings) {
        return new TreeImport(
                copy.stack(),
                copy.fileSystem(),
                MirrorSite.ROOT,
                "/",
                // Like syncfs(2), this waits through an outage, and visits only the changed files.
                () -> copy.stack().vfs().finalFlush().syncAndReport(true),
                new TransferReport(warnings, ProgressLine.HIDDEN),
                () ->
                        Executors.newFixedThreadPool(
                                WORKERS,
                                Thread.ofPlatform().daemon().name("keelfs-import-", 1).factory()));
    }

    /**
     * Makes the live tree of the copy equal to a snapshot of the source, durably, or throws. The
     * mark of the import stays, so that a first round can continue until its commit.
     *
     * @param base a snapshot that both sites have, or empty to send everything
     */
    void send(
            VolumeSession source,
            VolumeSession copy,
            String name,
            String base,
            MirrorSettings settings)
            throws IOException {
        movedNs = System.nanoTime();
        var unsent = new AtomicReference<@Nullable String>();
        var unwritten = new AtomicReference<@Nullable String>();
        SnapshotExport export =
                exportOf(source, name, unsent::set).excluding(MirrorRounds.excluded(settings));
        if (unsent.getAndSet(null) instanceof String warning && base.isEmpty()) {
            LOG.warn("{}", warning);
        }
        TreeImport tree = importInto(copy, _ -> {});
        boolean resumes = base.isEmpty() && tree.isFrom(export.idOf(name));
        if (!base.isEmpty()) {
            tree.resetTo(export.idOf(base), base);
        } else if (!resumes) {
            tree.clear();
        }
        Pipe pipe = Pipe.open();
        var exported = new CompletableFuture<Boolean>();
        Runnable exporting =
                () -> {
                    try (var out =
                            new PacedOutput(
                                    Channels.newOutputStream(pipe.sink()),
                                    settings.getBytesPerSecond())) {
                        try {
                            if (base.isEmpty()) {
                                export.writeRestTo(
                                        out,
                                        resumes
                                                ? new Volume(copy.fileSystem(), MirrorSite.ROOT)
                                                : null);
                            } else {
                                export.writeChangesTo(
                                        out, base, source.snapshots(), source.chunkMaps());
                            }
                            exported.complete(true);
                        } catch (RuntimeException e) {
                            // The import must find the cause when it meets the end of the stream.
                            exported.completeExceptionally(
                                    explained("cannot read the source", e, unsent.get()));
                        }
                    } catch (IOException e) {
                        exported.completeExceptionally(e);
                    }
                };
        sentBytes.set(0);
        Thread exporter = Thread.ofPlatform().daemon().name("keelfs-export").start(exporting);
        try (InputStream in = Channels.newInputStream(pipe.source())) {
            try {
                importInto(copy, unwritten::set).fromStream(in, Set.of(ImportOption.ROLLBACK));
                var _ = in.transferTo(OutputStream.nullOutputStream());
            } catch (IOException | RuntimeException e) {
                // An export that has left a file out ends just after its stream.
                if (exported.isDone() || unsent.get() != null) {
                    awaitBriefly(exported);
                }
                throw explained("cannot write the copy", e, unwritten.get());
            }
            var _ = exported.join();
        } finally {
            exporter.interrupt();
        }
    }

    /** Throws the failure of the export, if it has one within a second. */
    private static void awaitBriefly(CompletableFuture<Boolean> exported) {
        var _ = exported.completeOnTimeout(false, 1, TimeUnit.SECONDS).join();
    }

    /** The failure of a transfer that has left entries out only counts them. */
    private static CliException explained(
            String step, Exception failure, @Nullable String lastWarning) {
        boolean counts = failure instanceof TransferException e && e.errno() == Errno.EIO;
        return new CliException(
                ExitCode.FAILURE,
                step
                        + ": "
                        + (counts && lastWarning != null
                                ? lastWarning
                                : MirrorAgent.describe(failure)));
    }

    /** Counts the bytes, and keeps them to a rate. */
    private final class PacedOutput extends FilterOutputStream {
        private final long bytesPerSecond;
        private long nextNs = System.nanoTime();

        PacedOutput(OutputStream out, long bytesPerSecond) {
            super(out);
            this.bytesPerSecond = bytesPerSecond;
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            out.write(bytes, offset, length);
            sentBytes.addAndGet(length);
            movedNs = System.nanoTime();
            if (bytesPerSecond > 0) {
                long nowNs = System.nanoTime();
                // Time that the stream has not used is kept only briefly.
                nextNs =
                        Math.max(nextNs, nowNs - Poll.INTERVAL.toNanos())
                                + length * 1_000_000_000L / bytesPerSecond;
                Poll.pause(Duration.ofNanos(Math.max(0, nextNs - nowNs)));
            }
        }
    }
}
