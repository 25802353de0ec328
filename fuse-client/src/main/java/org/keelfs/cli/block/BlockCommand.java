package org.keelfs.cli.block;

import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.cli.session.UnitOptions;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.api.BlockDevice;
import org.keelfs.client.block.Attachment;
import org.keelfs.client.block.BlockDevices;
import org.keelfs.client.volume.VolumeFiles;
import org.keelfs.model.Attributes;
import org.keelfs.model.SectorRun;
import org.keelfs.namespace.DeviceNames;
import org.keelfs.report.Units;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs block}. */
@Command(
        name = "block",
        footer = "%nExample: keelfs block create disk --size 10G",
        description = "Makes and serves block devices: disks for virtual machines and databases.",
        subcommands = {
            BlockCommand.CreateDevice.class,
            BlockCommand.ListDevices.class,
            BlockCommand.ResizeDevice.class,
            BlockCommand.SnapshotDevice.class,
            BlockCommand.SetDevice.class,
            BlockCommand.RemoveDevice.class,
            BlockServe.class,
            BlockAttach.class,
            BlockDetach.class,
            BlockCommand.ReadSector.class,
            BlockCommand.WriteSector.class
        })
public final class BlockCommand {
    private static final int SECTOR = SectorRun.SECTOR_BYTES;

    /** A command on one device. */
    abstract static class OnDevice implements Callable<Integer> {
        @Mixin VolumeSession.Options options = new VolumeSession.Options();

        @Parameters(index = "0", paramLabel = "NAME", description = "Name of the device.")
        String name = "";

        abstract void run(BlockDevices devices) throws IOException;

        @Override
        public Integer call() throws IOException {
            try (var session = options.open()) {
                run(session.devices());
            }
            return ExitCode.OK;
        }
    }

    @Command(
            name = "create",
            description = "Creates a zero-filled device. Only written sectors take space.")
    static final class CreateDevice extends OnDevice {
        @Option(
                names = "--size",
                paramLabel = "SIZE",
                required = true,
                converter = UnitOptions.DeviceSize.class,
                description = "A multiple of 4K, such as 512M or 10G.")
        long size;

        @Option(
                names = "--shared",
                description = "Any number of hosts may use it at once, without a cache.")
        boolean shared;

        @Override
        void run(BlockDevices devices) {
            devices.create(name, size, shared);
        }
    }

    @Command(
            name = "resize",
            description = "Changes the size. Clients see more space when they connect again.")
    static final class ResizeDevice extends OnDevice {
        @Option(
                names = "--size",
                paramLabel = "SIZE",
                required = true,
                converter = UnitOptions.DeviceSize.class,
                description = "The new size, a multiple of 4K.")
        long size;

        @Option(
                names = "--shrink",
                description = "Allows a smaller size. The bytes beyond it are lost.")
        boolean shrink;

        @Override
        void run(BlockDevices devices) {
            devices.resize(name, size, shrink);
        }
    }

    @Command(
            name = "snapshot",
            description = "Makes a point-in-time clone, as a new device in single-host mode.")
    static final class SnapshotDevice extends OnDevice {
        @Parameters(index = "1", paramLabel = "NEW", description = "Name of the new device.")
        String newName = "";

        @Override
        void run(BlockDevices devices) {
            devices.snapshot(name, newName);
        }
    }

    @Command(name = "set", description = "Changes the mode of a device that no host uses.")
    static final class SetDevice extends OnDevice {
        @Option(names = "--shared", description = "Any number of hosts at once, without a cache.")
        boolean shared;

        @Option(names = "--single", description = "One host at a time, with a cache.")
        boolean single;

        @Override
        public Integer call() throws IOException {
            if (shared == single) {
                throw new CliException(ExitCode.USAGE, "give either --shared or --single");
            }
            return super.call();
        }

        @Override
        void run(BlockDevices devices) {
            devices.setShared(name, shared);
        }
    }

    @Command(
            name = "remove",
            description = "Removes a device that no host uses. Its snapshots stay.")
    static final class RemoveDevice extends OnDevice {
        @Override
        void run(BlockDevices devices) {
            devices.remove(name);
        }
    }

    /** A command on one sector. */
    abstract static class OnSector extends OnDevice {
        @Parameters(
                index = "1",
                paramLabel = "SECTOR",
                description = "Index of a sector of 4,096 bytes, from 0.")
        long sector;

        /** Returns the sector's offset in bytes. */
        long offsetIn(BlockDevice device) {
            long sectors = device.size() / SECTOR;
            if (sector < 0 || sector >= sectors) {
                throw new CliException(
                        ExitCode.USAGE,
                        "%s has no sector %d: it has %s, from 0"
                                .formatted(name, sector, Plural.of(sectors, "sector")));
            }
            return sector * SECTOR;
        }
    }

    @Command(name = "read", description = "Copies one sector to standard output.")
    static final class ReadSector extends OnSector {
        @Override
        void run(BlockDevices devices) throws IOException {
            var bytes = new byte[SECTOR];
            try (Attachment attached = devices.open(name, true)) {
                attached.device().read(offsetIn(attached.device()), ByteBuffer.wrap(bytes));
            }
            try (var out = new FileOutputStream(FileDescriptor.out)) {
                out.write(bytes);
            }
        }
    }

    @Command(
            name = "write",
            description =
                    "Writes one sector from standard input, durably. Shorter input is"
                            + " padded with zeros.")
    static final class WriteSector extends OnSector {
        private byte[] input = {};

        @Override
        public Integer call() throws IOException {
            input = System.in.readNBytes(SECTOR + 1);
            if (input.length == 0 || input.length > SECTOR) {
                throw new CliException(ExitCode.USAGE, "standard input must have 1 to 4,096 bytes");
            }
            return super.call();
        }

        @Override
        void run(BlockDevices devices) {
            try (Attachment attached = devices.open(name, false)) {
                BlockDevice device = attached.device();
                device.write(offsetIn(device), ByteBuffer.wrap(Arrays.copyOf(input, SECTOR)));
                device.flush();
            }
        }
    }

    /**
     * One device in the output of {@code list}.
     *
     * @param usedBytes the size of the written sectors; null for a shared device, whose hosts do
     *     not count them
     */
    record ListedDevice(
            String name,
            String mode,
            long sizeBytes,
            @Nullable Long usedBytes,
            List<String> usedBy) {}

    @Command(
            name = "list",
            description = "Shows the devices of a volume, and the hosts that use them.")
    static final class ListDevices implements Callable<Integer> {
        @Mixin VolumeSession.Options options = new VolumeSession.Options();

        @Mixin final JsonOption json = new JsonOption();

        @Override
        public Integer call() throws IOException {
            List<ListedDevice> devices;
            try (var session = options.open()) {
                devices =
                        files(session).stream()
                                .filter(
                                        file ->
                                                file.attributes().isRegular()
                                                        && DeviceNames.isName(file.name()))
                                .map(file -> listed(session, file.name(), file.attributes()))
                                .toList();
            }
            if (json.isSet()) {
                JsonOutput.print(devices);
                return ExitCode.OK;
            }
            Table table = new Table().left("NAME", "MODE").right("SIZE", "USED").left("IN USE BY");
            for (ListedDevice one : devices) {
                table.add(
                        one.name,
                        one.mode,
                        Units.bytes(one.sizeBytes),
                        one.usedBytes == null ? "-" : Units.bytes(one.usedBytes),
                        one.usedBy.isEmpty() ? "-" : String.join(", ", one.usedBy));
            }
            table.print();
            return ExitCode.OK;
        }

        private static List<VolumeFiles.Listed> files(VolumeSession session) {
            try {
                boolean isDirectory =
                        session.files().attributes(DeviceNames.DIRECTORY).isDirectory();
                return isDirectory ? session.files().list(DeviceNames.DIRECTORY) : List.of();
            } catch (FsException e) {
                if (e.errno() != Errno.ENOENT) {
                    throw e;
                }
                return List.of();
            }
        }

        private static ListedDevice listed(VolumeSession session, String name, Attributes file) {
            boolean shared = file.isSharedDevice();
            return new ListedDevice(
                    name,
                    shared ? "shared" : "single",
                    file.size(),
                    shared ? null : file.allocatedSectors() * SECTOR,
                    session.devices().users(file.inode()));
        }
    }
}
