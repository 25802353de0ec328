package org.keelfs.cli.pack;

import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import org.keelfs.base.Plural;
import org.keelfs.client.pack.PackResult;
import org.keelfs.report.Units;
import org.keelfs.wire.proto.MetadataProto.PackRunCounts;

/**
 * Counts the chunks that a run of {@code keelfs pack run} has packed, and the files that it has
 * skipped. Thread-safe.
 */
final class PackTally {
    /** How many failures are reported individually. The others are only counted. */
    private static final int NAMED_MAX = 10;

    /** Why a file is not packed, or only in part. */
    enum Omission {
        WARM,
        SMALL,
        CHANGED,
        REFUSED,
        ROOT_ONLY,
        FAILED
    }

    /**
     * The result of a run. The field names are part of the JSON output.
     *
     * @param reclassifiedChunks those already packed chunks that now move to another disk class
     * @param dataBytes size of the chunks that this run has packed or deduplicated
     * @param storedBytes size of the fragments that this run has written
     * @param warmFiles files that changed more recently than their rule's minimum age
     * @param smallFiles files below their rule's minimum size
     * @param refusedFiles files for which permission was denied, plus directories that may not be
     *     listed
     * @param rootOnlyFiles those refused files that the user may write, but only the role root can
     *     pack
     * @param failures the first failures, each with its path
     */
    record RunSummary(
            long packedChunks,
            long deduplicatedChunks,
            long alreadyPackedChunks,
            long reclassifiedChunks,
            long dataBytes,
            long storedBytes,
            long warmFiles,
            long smallFiles,
            long changedFiles,
            long refusedFiles,
            long rootOnlyFiles,
            long failedFiles,
            List<String> failures) {
        /** Returns the work done since an earlier summary of the same run. */
        PackRunCounts.Builder since(RunSummary before) {
            return PackRunCounts.newBuilder()
                    .setChunks(
                            packedChunks
                                    + deduplicatedChunks
                                    - before.packedChunks
                                    - before.deduplicatedChunks)
                    .setDataBytes(dataBytes - before.dataBytes)
                    .setStoredBytes(storedBytes - before.storedBytes)
                    .setFailedFiles(failedFiles - before.failedFiles);
        }

        /** One line, and further ones if files were left out. */
        String text() {
            String done =
                    "%s packed, %d deduplicated, %d packed before: %s of data in %s"
                            .formatted(
                                    Plural.of(packedChunks, "chunk"),
                                    deduplicatedChunks,
                                    alreadyPackedChunks,
                                    Units.bytes(dataBytes),
                                    Units.bytes(storedBytes));
            if (reclassifiedChunks > 0) {
                done +=
                        "%n%s to the class of %s rule"
                                .formatted(
                                        Plural.of(reclassifiedChunks, "pack moves", "packs move"),
                                        Plural.form(reclassifiedChunks, "its", "their"));
            }
            if (warmFiles + smallFiles > 0) {
                done +=
                        "%nfiles not due: %d changed within --after, %d smaller than --min-size"
                                .formatted(warmFiles, smallFiles);
            }
            String why =
                    rootOnlyFiles == 0
                            ? ""
                            : "%n%s the role root: a snapshot or a clone shares the chunks, or the file is append-only"
                                    .formatted(
                                            Plural.of(rootOnlyFiles, "file needs", "files need"));
            return changedFiles + refusedFiles + failedFiles == 0
                    ? done
                    : done
                            + "%nfiles left out: %d changed meanwhile, %d may not be packed, %d failed"
                                    .formatted(changedFiles, refusedFiles, failedFiles)
                            + why;
        }
    }

    private final Map<PackResult.Fate, Long> chunks = new EnumMap<>(PackResult.Fate.class);
    private final Map<Omission, Long> files = new EnumMap<>(Omission.class);
    private final List<String> failures = new ArrayList<>();
    private long dataBytes;
    private long storedBytes;

    synchronized void add(PackResult result) {
        chunks.merge(result.fate(), 1L, Long::sum);
        dataBytes += result.dataBytes();
        storedBytes += result.storedBytes();
    }

    synchronized void omit(Omission why) {
        files.merge(why, 1L, Long::sum);
    }

    synchronized void fail(String line) {
        omit(Omission.FAILED);
        if (failures.size() < NAMED_MAX) {
            failures.add(line);
        }
    }

    synchronized RunSummary summary() {
        long reclassified = chunks.getOrDefault(PackResult.Fate.RECLASSIFIED, 0L);
        return new RunSummary(
                chunks.getOrDefault(PackResult.Fate.PACKED, 0L),
                chunks.getOrDefault(PackResult.Fate.DEDUPLICATED, 0L),
                chunks.getOrDefault(PackResult.Fate.ALREADY_PACKED, 0L) + reclassified,
                reclassified,
                dataBytes,
                storedBytes,
                files.getOrDefault(Omission.WARM, 0L),
                files.getOrDefault(Omission.SMALL, 0L),
                files.getOrDefault(Omission.CHANGED, 0L),
                files.getOrDefault(Omission.REFUSED, 0L)
                        + files.getOrDefault(Omission.ROOT_ONLY, 0L),
                files.getOrDefault(Omission.ROOT_ONLY, 0L),
                files.getOrDefault(Omission.FAILED, 0L),
                List.copyOf(failures));
    }
}
