package org.keelfs.it.system;

import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;

import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import org.keelfs.it.cluster.TableDigest;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.cluster.ServerHost;
import org.keelfs.it.system.cluster.SimulatedCluster;
import org.keelfs.it.system.host.Choices;
import org.keelfs.it.system.host.Journal;
import org.keelfs.it.system.host.SeededScheduler;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.it.system.kernel.UserProcess.Listed;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.rocksdb.RocksDBException;

/**
 * Checks the cluster at the end of a run, when all faults are over and all files are closed. It
 * looks for leaked inodes and recalls, verifies the files through a fresh mount, and checks the
 * servers and the audit log. Some runs then restore a backup, or remove all files and check that
 * nothing is left.
 */
final class FinalChecks {
    /** Time for the mounts to send their pending changes and to release their pins. */
    private static final long SETTLE_NS = 20 * S;

    private final Simulation simulation;
    private final SimulatedCluster cluster;
    private final Journal journal;
    private final boolean removesAll;

    FinalChecks(Simulation simulation, Choices choices) {
        this.simulation = simulation;
        this.cluster = simulation.cluster();
        this.journal = simulation.journal();
        this.removesAll = choices.flag("remove-all", 30);
    }

    void run() {
        VirtualTime.sleep(SETTLE_NS);
        List<MountHost> used = cluster.mounts().stream().filter(MountHost::isMounted).toList();
        checkLeaksOfMounts(used);
        used.forEach(MountHost::unmount);

        MountHost fresh = cluster.addMount();
        fresh.mount();
        simulation.applications().verify(fresh.kernel().startProcess());
        simulation.administrator().verify();
        checkServers();
        checkAuditLog();
        if (simulation.administrator().hasBackup()) {
            fresh.unmount();
            simulation.administrator().restoreBackup(fresh);
            checkServers();
        } else if (removesAll) {
            removeAll(fresh);
        }
    }

    /** Checks that no recall is in progress, and that every live inode has a directory entry. */
    private void checkLeaksOfMounts(List<MountHost> mounts) {
        boolean recalls = SeededScheduler.active().waitingThreads().contains("LeaseReturns.");
        journal.check(!recalls, "a recall never ends", () -> "see the waiting threads");
        if (mounts.isEmpty()) {
            return;
        }
        UserProcess process = mounts.getFirst().kernel().startProcess();
        var named = new TreeSet<>(List.of(InodeId.ROOT));
        collect(process, InodeId.ROOT, named);
        long alive = cluster.status().getInodes();
        journal.check(
                alive == named.size(),
                "an inode leaks",
                () -> alive + " inodes are alive, but " + named.size() + " have a name");
    }

    private static void collect(UserProcess process, InodeId directory, Set<InodeId> found) {
        for (Listed entry : process.list(directory, false)) {
            if (found.add(entry.inode()) && entry.type() == FileType.DIRECTORY) {
                collect(process, entry.inode(), found);
            }
        }
    }

    /**
     * After a restore, the audit log is expected to report the entries that were lost, but nothing
     * else.
     */
    private void checkAuditLog() {
        if (journal.count("$ keelfs metadata restore") == 0) {
            cluster.require("audit verify");
            return;
        }
        String report = cluster.keelfs("audit verify").output();
        journal.check(
                report.matches("(restore: .*\n)+\\d+ entries since .*\n"),
                "the audit log is wrong after a restore",
                () -> report);
    }

    /** Replicas may still be moving, so fsck gets some time. */
    private void checkServers() {
        if (!eventually(20 * S, () -> cluster.keelfs("fsck --deep").exitCode() == 0)) {
            cluster.require("fsck --deep");
        }
        StatusReply status = cluster.status();
        journal.check(
                status.getNodesList().stream().allMatch(n -> n.getSharedCertificateChunks() == 0),
                "one certificate has two replicas of a chunk",
                status::toString);
        if (cluster.servers().size() > 1) {
            journal.check(
                    eventually(700 * MS, () -> tablesOfServers().stream().distinct().count() == 1),
                    "the metadata servers have different tables",
                    () -> tablesOfServers().toString());
        }
    }

    private static boolean eventually(long pauseNs, BooleanSupplier condition) {
        for (int attempt = 0; attempt < 10; attempt++) {
            if (condition.getAsBoolean()) {
                return true;
            }
            VirtualTime.sleep(pauseNs);
        }
        return false;
    }

    private List<List<TableDigest>> tablesOfServers() {
        return cluster.servers().stream()
                .filter(ServerHost::isRunning)
                .map(this::tablesOf)
                .toList();
    }

    private List<TableDigest> tablesOf(ServerHost server) {
        try {
            return TableDigest.of(cluster.files().data(server.toString()).resolve("store"));
        } catch (RocksDBException e) {
            throw new IllegalStateException("cannot read the tables of " + server, e);
        }
    }

    /** After {@code rm -r}, no inode, chunk, replica or lease may be left. */
    private void removeAll(MountHost mount) {
        UserProcess process = mount.kernel().startProcess();
        if (process.resolve(".snapshots") instanceof InodeId snapshots) {
            process.list(snapshots, false)
                    .forEach(each -> cluster.require("snapshot remove " + each.name()));
        }
        if (journal.count("$ keelfs metadata backup") > 0) {
            cluster.require("metadata backup --release");
        }
        removeBelow(process, InodeId.ROOT);
        mount.unmount();
        if (simulation.faults().count() > 0 || simulation.administrator().movesChunks()) {
            VirtualTime.sleep(10 * S);
            // A delayed request or a move can leave a replica of a deleted chunk. The node's report
            // finds it, which is due every 10 minutes and after a restart.
            for (ServerHost node :
                    cluster.nodes().stream().filter(ServerHost::isRunning).toList()) {
                node.stop();
                node.start();
            }
        }
        journal.check(
                eventually(20 * S, () -> isEmpty(cluster.status())),
                "something is left after the removal of all files",
                () -> cluster.status().toString());
    }

    private static void removeBelow(UserProcess process, InodeId directory) {
        for (Listed entry : process.list(directory, false)) {
            boolean isDirectory = entry.type() == FileType.DIRECTORY;
            if (isDirectory) {
                removeBelow(process, entry.inode());
            }
            process.remove(directory, entry.name(), isDirectory);
        }
    }

    private static boolean isEmpty(StatusReply status) {
        return status.getInodes() == 1
                && status.getChunks() + status.getGarbageChunks() + status.getLeases() == 0
                && status.getNodesList().stream().allMatch(node -> node.getChunks() == 0);
    }
}
