package org.keelfs.cli.volume;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.AtomicFile;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.cli.host.Owner;
import org.keelfs.cli.host.PasswordFile;
import org.keelfs.cli.host.PasswordRotation;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.cli.session.ClientSettings;
import org.keelfs.cli.session.UnitOptions;
import org.keelfs.config.SecretFile;
import org.keelfs.crypto.Keyring;
import org.keelfs.crypto.MasterKey;
import org.keelfs.model.DiskClass;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.proto.MetadataProto.VolumeInfo;
import org.keelfs.wire.proto.MetadataProto.VolumeRequest;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs volume}. */
@Command(
        name = "volume",
        footer = "%nExample: keelfs volume create projects --replicas 3 --chunk-size 64M",
        description =
                "Makes, shares and removes volumes: separate file systems, each with its own key.",
        subcommands = {
            VolumeCommand.Create.class,
            VolumeListing.ListVolumes.class,
            VolumeListing.ShowVolume.class,
            VolumePasswd.class,
            VolumeSet.class,
            VolumeRemove.class,
            VolumeGrant.class,
            VolumeAccept.class,
            MemberCommands.RevokeMember.class,
            MemberCommands.ListMembers.class,
            MemberCommands.Rekey.class
        })
public final class VolumeCommand {
    private static final int MIB = 1 << 20;
    private static final int CHUNK_MIB = 64;

    @Command(
            name = "create",
            footer = "%nExample: keelfs volume create projects --replicas 3",
            description =
                    "Makes a volume. Its master key is random and leaves this process only"
                            + " encrypted under the password.")
    static final class Create implements Callable<Integer> {
        @Mixin AdminOptions admin = new AdminOptions();

        @Parameters(paramLabel = "VOLUME", description = "Name of the volume.")
        String name = "";

        @Option(
                names = "--replicas",
                paramLabel = "R",
                defaultValue = "3",
                description = "Replicas of each chunk; default: ${DEFAULT-VALUE}.")
        int replicas;

        @Option(
                names = "--chunk-size",
                paramLabel = "SIZE",
                converter = UnitOptions.Mebibytes.class,
                description = "Size of a chunk, a power of two from 1M to 64M; default: 64M.")
        int chunkMib = CHUNK_MIB;

        @Option(
                names = "--class",
                paramLabel = "CLASS",
                converter = UnitOptions.ClassConverter.class,
                description = "Disk class for its chunks: nvme, ssd or hdd; default: all nodes.")
        DiskClass diskClass = DiskClass.NONE;

        @Option(
                names = "--owner",
                paramLabel = "UID:GID",
                description = "Owner of the root directory, as numbers; default: the calling user.")
        @Nullable String owner;

        @Option(
                names = "--private",
                description =
                        "Only you get its keys: no password of its own, and no administrator can read it. Needs your login, and asks for your password. An administrator allows it by `keelfs quota set --new-private-volumes`.")
        boolean isPrivate;

        @Option(
                names = "--password-file",
                paramLabel = "FILE",
                description =
                        "File containing the password; default: the file that"
                                + " KEELFS_PASSWORD_FILE names, else a generated one in"
                                + " secret/volume-NAME.pass of DIR. With --private: your own"
                                + " password; default: the terminal.")
        @Nullable Path passwordFile;

        @Override
        public Integer call() throws Exception {
            if (replicas < 1 || replicas > 7 || chunkMib < 1 || chunkMib > 64) {
                throw new CliException(
                        ExitCode.USAGE, "--replicas takes 1 to 7, and --chunk-size 1M to 64M");
            }
            if (isPrivate) {
                if (diskClass != DiskClass.NONE) {
                    throw new CliException(
                            ExitCode.USAGE,
                            "--private takes no --class: an administrator sets it with keelfs volume set");
                }
                if (owner != null || admin.isGiven()) {
                    throw new CliException(
                            ExitCode.USAGE,
                            "--private uses your login: it takes no --owner, --dir or --config");
                }
                try (var volume = PrivateVolume.of(name)) {
                    volume.create(replicas, chunkMib * MIB, passwordFile);
                }
                System.err.printf(
                        "%s is private. Without your password or your recovery code, nobody can get its files back.%n",
                        name);
                return ExitCode.OK;
            }
            if (admin.isLoggedInUser()) {
                throw new CliException(
                        ExitCode.REFUSED,
                        "only an administrator makes an ordinary volume: add --private for one of your own");
            }
            Owner root = owner == null ? Owner.ofThisProcess() : Owner.parse(owner);
            Path named = passwordFile == null ? PasswordFile.ofEnvironment() : passwordFile;
            byte[] given = named == null ? null : SecretFile.read(named).newPassword();
            try (var server = admin.connect()) {
                create(
                        server,
                        volume(name, replicas, chunkMib, root).setDiskClass(diskClass.field()),
                        given);
                int nodes = server.status().getNodesCount();
                if (nodes < replicas) {
                    System.err.printf(
                            "warning: %s has %s, and the cluster has %s: add nodes, or see keelfs volume set --replicas%n",
                            name, Plural.of(replicas, "replica"), Plural.of(nodes, "storage node"));
                }
            }
            return ExitCode.OK;
        }

        /**
         * Creates an ordinary volume. Unless a password is given, it gets a generated one of its
         * own, so that hosts that know another volume's password cannot open it.
         */
        private void create(
                AdminConnection server, VolumeInfo.Builder volume, byte @Nullable [] given)
                throws IOException, InterruptedException {
            FsException.require(
                    !server.ordinaryVolumes().contains(name),
                    Errno.EEXIST,
                    "the volume '" + name + "' exists already");
            Path own = SecretFile.ownPassword(admin.paths().password(), name);
            // The password is made durable before the server is contacted. Only the run that
            // actually creates the volume renames the file to its final name.
            Path fresh =
                    Path.of(own + ".new-" + Instant.now() + "-" + ProcessHandle.current().pid());
            try {
                make(server, volume, given == null ? PasswordRotation.generate(fresh) : given);
            } catch (FsException e) {
                Files.deleteIfExists(fresh);
                throw e;
            }
            if (Files.exists(own)) {
                // Keep the old password, because a backup may still contain a removed volume of
                // this name.
                Files.move(own, Path.of(own + ".until-" + Instant.now()));
            }
            if (given == null) {
                Files.move(fresh, own);
                AtomicFile.fsync(own.resolveSibling(""));
                System.err.printf(
                        "the password of %s is in %s: keep a copy, and give it to the hosts that mount the volume%n",
                        name, own);
            }
        }
    }

    /**
     * Creates an ordinary volume with the default settings and its own password, unless it exists.
     */
    public static void createIfMissing(AdminOptions admin, AdminConnection server, String name)
            throws IOException, InterruptedException {
        if (!server.ordinaryVolumes().contains(name)) {
            var command = new Create();
            command.admin = admin;
            command.name = name;
            command.create(
                    server,
                    volume(name, VolumeRow.SAFE_REPLICAS, CHUNK_MIB, Owner.ofThisProcess()),
                    null);
        }
    }

    /**
     * Creates the volume {@link ClientSettings#MAIN_VOLUME}, unless it exists. The volume belongs
     * to the user of this process.
     *
     * @param password the password file. A missing file is generated only for a new volume, because
     *     a generated password would not open an existing one
     */
    public static void makeMain(AdminConnection server, int replicas, Path password)
            throws IOException, InterruptedException {
        var all = server.volume(VolumeRequest.newBuilder().setList(true).build());
        if (all.getVolumesList().stream()
                .noneMatch(volume -> volume.getName().equals(ClientSettings.MAIN_VOLUME))) {
            var volume =
                    volume(ClientSettings.MAIN_VOLUME, replicas, CHUNK_MIB, Owner.ofThisProcess());
            if (all.getVolumesCount() > 0) {
                System.err.println("the volume main does not exist; creating a new, empty one");
            }
            PasswordFile.generateIfMissing(password);
            make(server, volume, SecretFile.read(password).newPassword());
        }
    }

    /** Reads the password of a volume. Throws unless the password opens the volume. */
    public static byte[] password(AdminConnection server, String volume, Path file)
            throws IOException, InterruptedException {
        if (!find(server, volume).getOwner().isEmpty()) {
            throw new CliException(
                    ExitCode.REFUSED,
                    "'%s' is private: it has no password, and only its owner shares it"
                            .formatted(volume));
        }
        if (!Files.exists(file)) {
            throw new CliException(
                    ExitCode.NOT_FOUND,
                    "the password of the volume %s is not in %s: put it back, or name its file in KEELFS_PASSWORD_FILE"
                            .formatted(volume, file));
        }
        byte[] keyring = find(server, volume).getKeyring().toByteArray();
        try {
            return SecretFile.read(file)
                    .unlock(
                            password -> {
                                var _ = Keyring.open(keyring, password);
                                return password;
                            });
        } catch (FsException e) {
            if (e.errno() != Errno.EKEYREJECTED) {
                throw e;
            }
            throw new CliException(
                    ExitCode.REFUSED,
                    "the password in %s does not open the volume %s".formatted(file, volume));
        }
    }

    public static VolumeInfo find(AdminConnection server, String name) throws InterruptedException {
        var found = server.volume(VolumeRequest.newBuilder().setInfo(name).build());
        if (found.getVolumesCount() == 0) {
            throw new CliException(ExitCode.NOT_FOUND, "no volume '" + name + "'");
        }
        return found.getVolumes(0);
    }

    private static VolumeInfo.Builder volume(String name, int replicas, int chunkMib, Owner root) {
        return VolumeInfo.newBuilder()
                .setName(name)
                .setReplicas(replicas)
                .setChunkBytes(chunkMib * MIB)
                .setRootUid(root.uid())
                .setRootGid(root.gid());
    }

    /**
     * Makes a volume with a random master key.
     *
     * @param password encrypts the key; overwritten with zeros
     */
    private static void make(AdminConnection server, VolumeInfo.Builder volume, byte[] password)
            throws InterruptedException {
        try {
            byte[] keyring = Keyring.encrypt(MasterKey.random(), password);
            volume.setKeyring(ByteString.copyFrom(keyring));
            server.volume(VolumeRequest.newBuilder().setCreate(volume).build());
        } finally {
            Arrays.fill(password, (byte) 0);
        }
    }
}
