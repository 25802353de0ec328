package org.keelfs.cli.pack;

import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.cli.session.VolumePath;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.pack.Packer;
import org.keelfs.client.volume.VolumeFiles;
import org.keelfs.model.Attributes;
import org.keelfs.model.SectorRun;
import org.keelfs.report.PackReport;
import org.keelfs.report.Units;
import org.keelfs.schema.PackRow;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs pack status}. */
@Command(name = "status", description = "Shows the space saved by erasure-coded chunks (packs).")
final class PackStatusCommand implements Callable<Integer> {
    private static final long SECTOR = SectorRun.SECTOR_BYTES;

    @Mixin VolumeSession.Options options = new VolumeSession.Options();

    @Parameters(
            arity = "0..1",
            paramLabel = "PATH",
            description =
                    VolumePath.HELP
                            + "; default: the cluster for an administrator, else the volume.")
    @Nullable String path;

    @Mixin final JsonOption json = new JsonOption();

    /**
     * The space saved by erasure-coded chunks (packs). The field names are part of the JSON output.
     *
     * @param scope a path, or "cluster"
     * @param replicaBytes the space that the data would take as replicas
     * @param storedBytes the space that its fragments take
     * @param refusedFiles the number of files and directories that are missing from the sums
     */
    private record Savings(
            String scope,
            long dataBytes,
            long replicaBytes,
            long storedBytes,
            long savedBytes,
            long refusedFiles) {}

    /**
     * The totals of a walk. The space of a shared pack is divided equally among the chunks that
     * share it.
     */
    private static final class PackSums {
        long dataBytes;
        long replicaBytes;
        long storedBytes;
        long refusedFiles;

        void add(PackRow pack) {
            dataBytes += pack.form().dataSectors() * SECTOR;
            replicaBytes += pack.form().dataSectors() * SECTOR * pack.replicas();
            storedBytes += pack.form().storedSectors() * SECTOR / Math.max(1, pack.references());
        }
    }

    @Override
    public Integer call() throws Exception {
        Savings savings;
        boolean isOfVolume = path != null || options.namesVolume() || options.usesLogin();
        try (AdminConnection server =
                isOfVolume ? null : AdminOptions.tryConnect(options.paths())) {
            savings =
                    server == null
                            ? ofTree(
                                    PackRuleSet.normalize(
                                            path == null ? "/" : options.locate(path)))
                            : ofCluster(PackReport.of(server.status()));
        }
        if (json.isSet()) {
            JsonOutput.print(savings);
            return ExitCode.OK;
        }
        var table = new Table().right("PACKED DATA", "AS REPLICAS", "STORED", "SAVED").left("OF");
        table.add(
                Units.bytes(savings.dataBytes),
                Units.bytes(savings.replicaBytes),
                Units.bytes(savings.storedBytes),
                (savings.savedBytes < 0 ? "-" : "") + Units.bytes(Math.abs(savings.savedBytes)),
                savings.scope);
        table.print();
        if (savings.refusedFiles > 0) {
            System.err.println(
                    "note: the sums lack "
                            + Plural.of(savings.refusedFiles, "path")
                            + " that you may not read");
        }
        return ExitCode.OK;
    }

    private static Savings ofCluster(PackReport packs) {
        return new Savings(
                "cluster",
                packs.dataBytes(),
                packs.storedBytes() + packs.savedBytes(),
                packs.storedBytes(),
                packs.savedBytes(),
                0);
    }

    private Savings ofTree(String top) throws Exception {
        var sums = new PackSums();
        try (var session = options.open("(pack status)", FileWalk.SETTINGS);
                Packer packer = session.packer()) {
            new FileWalk(session, _ -> sums.refusedFiles++)
                    .visit(
                            top,
                            FileWalk.top(session, top),
                            (_, file) -> add(session, packer, file, sums));
        } catch (FsException e) {
            throw VolumeFiles.naming(top, e);
        }
        return new Savings(
                top,
                sums.dataBytes,
                sums.replicaBytes,
                sums.storedBytes,
                sums.replicaBytes - sums.storedBytes,
                sums.refusedFiles);
    }

    private static void add(VolumeSession session, Packer packer, Attributes file, PackSums sums) {
        if (file.isSharedDevice()) {
            return;
        }
        try {
            FileWalk.forEachChunk(
                    session,
                    packer,
                    file,
                    index -> {
                        if (packer.places(session.call(), file.inode(), index).pack()
                                instanceof PackRow pack) {
                            sums.add(pack);
                        }
                    });
        } catch (FsException e) {
            switch (e.errno()) {
                case EACCES, EPERM -> sums.refusedFiles++;
                case ENOENT, ESTALE, EBUSY -> {} // It is gone, or still under construction.
                default -> throw e;
            }
        }
    }
}
