package org.keelfs.it.system.workload;

import static org.keelfs.client.api.OpenFlags.READ_ONLY;
import static org.keelfs.client.api.OpenFlags.WRITE_ONLY;
import static org.keelfs.it.system.kernel.KernelModel.PAGE_BYTES;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.host.Journal;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.it.system.workload.FaultTrigger.Moment;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Models a batch job that fills a new output directory without fsync, and then makes a marker,
 * while other hosts poll for its results. The invariant is that of docs/operations/outages.md:
 * <b>if a host sees the marker, each file is complete or cannot be opened</b>. The job also takes a
 * lock in its new directory, which no other host may get.
 */
final class BuildingApplication {
    /** Older outputs are removed. */
    private static final int OUTPUTS_MAX = 6;

    private static final int FILES_MAX = 3;

    private record Place(InodeId directory, Name name) {}

    /**
     * @param losses the value of {@link LockByName#losses} at its start
     */
    private record Output(
            MountHost mount,
            Place place,
            InodeId directory,
            LockByName lock,
            List<Place> files,
            Place marker,
            long losses) {}

    private final Journal journal;
    private final FaultTrigger trigger;
    private final SplittableRandom random;
    private final InodeId top;
    private final List<Output> outputs = new ArrayList<>();
    private int outputCount;

    BuildingApplication(
            Journal journal, FaultTrigger trigger, SplittableRandom random, UserProcess process) {
        this.journal = journal;
        this.trigger = trigger;
        this.random = random;
        this.top = process.mkdir(InodeId.ROOT, Name.of("outputs"));
        process.fsyncDirectory(top);
    }

    /** Builds, inspects or removes an output. Those of absent hosts are inspected first. */
    void step(MountHost mount, UserProcess process) {
        List<Output> ofAbsent =
                outputs.stream()
                        .filter(each -> each.mount.wasAbsentSince(VirtualTime.now()))
                        .toList();
        if (!ofAbsent.isEmpty() && random.nextInt(4) > 0) {
            inspect(process, ofAbsent.getLast());
        } else if (!outputs.isEmpty() && random.nextInt(3) == 0) {
            inspect(process, outputs.get(random.nextInt(outputs.size())));
        } else if (outputs.size() >= OUTPUTS_MAX) {
            remove(process, outputs.removeFirst());
        } else {
            build(mount, process);
        }
    }

    private void build(MountHost mount, UserProcess process) {
        long losses = LockByName.losses(journal);
        String name = "out" + outputCount++;
        InodeId directory = process.mkdir(top, Name.of(name));
        var lock = new LockByName(journal, directory, random.nextBoolean(), true);
        var files = new ArrayList<Place>();
        for (int i = random.nextInt(FILES_MAX); i >= 0; i--) {
            files.add(new Place(insideOrBeside(directory), Name.of(name + ".part" + i)));
        }
        var marker = new Place(insideOrBeside(directory), Name.of(name + ".done"));
        outputs.add(
                new Output(
                        mount,
                        new Place(top, Name.of(name)),
                        directory,
                        lock,
                        files,
                        marker,
                        losses));
        NameSteps.racing(
                () -> {
                    if (lock.tryLock(process)) {
                        trigger.onMoment(Moment.LOCKED, mount);
                    }
                    files.forEach(file -> write(process, directory, file));
                    process.create(marker.directory, marker.name, WRITE_ONLY).close();
                    trigger.onMoment(Moment.MARKED, mount);
                });
    }

    private InodeId insideOrBeside(InodeId directory) {
        return random.nextInt(4) > 0 ? directory : top;
    }

    /** Writes a file in its place, or in the new directory from where it is renamed. */
    private void write(UserProcess process, InodeId directory, Place file) {
        Place first = random.nextInt(3) > 0 ? file : new Place(directory, Name.of("new"));
        try (Descriptor written = process.create(first.directory, first.name, WRITE_ONLY)) {
            written.write(0, file.name.bytes(), true);
        }
        if (!first.equals(file)) {
            process.rename(first.directory, first.name, file.directory, file.name, 0);
        }
    }

    private void inspect(UserProcess process, Output output) {
        NameSteps.racing(
                () -> {
                    if (random.nextInt(3) == 0) {
                        boolean _ = output.lock.tryLock(process);
                    } else if (process.lookup(output.marker.directory, output.marker.name)
                            != null) {
                        requireComplete(
                                process,
                                output,
                                output.files.get(random.nextInt(output.files.size())));
                    }
                });
    }

    private void requireComplete(UserProcess process, Output output, Place file) {
        try (Descriptor opened = process.open(file.directory, file.name, READ_ONLY)) {
            byte[] found = opened.read(0, PAGE_BYTES);
            // A marker outside the new directory has waited for the data, which nothing can undo.
            boolean mayBeLost =
                    !output.marker.directory.equals(top)
                            && LockByName.losses(journal) > output.losses;
            journal.check(
                    Arrays.equals(found, file.name.bytes())
                            || mayBeLost
                            || !outputs.contains(output),
                    "a marker is visible before its files",
                    () -> file.name + " has " + found.length + " bytes");
        }
    }

    /** As {@code rm -r} does, which another host may run while the builder is absent. */
    private void remove(UserProcess process, Output output) {
        output.lock.abandon();
        NameSteps.racing(() -> output.lock.unlock(process));
        Stream.concat(Stream.of(output.marker), output.files.stream())
                .forEach(
                        file ->
                                NameSteps.racing(
                                        () -> process.remove(file.directory, file.name, false)));
        NameSteps.racing(() -> process.remove(output.place.directory, output.place.name, true));
    }

    /** Checks all outputs after the programs have ended. */
    void verify(UserProcess process) {
        outputs.forEach(output -> inspect(process, output));
    }
}
