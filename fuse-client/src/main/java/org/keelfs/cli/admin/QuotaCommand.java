package org.keelfs.cli.admin;

import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.cli.session.UnitOptions;
import org.keelfs.cli.session.VolumePath;
import org.keelfs.report.QuotaReport;
import org.keelfs.report.Units;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.QuotaRow;
import org.keelfs.wire.proto.QuotaProto.SetQuotaReply;
import org.keelfs.wire.proto.QuotaProto.SetQuotaRequest;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs quota}. */
@Command(
        name = "quota",
        footer = "%nExample: keelfs quota set /mnt/keelfs/projects --size 10G",
        description = "Limits the size and the number of files of a directory, a user or a group.",
        subcommands = {
            QuotaCommand.SetOne.class,
            QuotaCommand.ListAll.class,
            QuotaCommand.RemoveOne.class
        })
public final class QuotaCommand {
    /** The options that name a quota. */
    static final class Target {
        /** PATH_MAX without its NUL, and NAME_MAX: the limits of the request. */
        private static final int PATH_BYTES_MAX = 4095;

        private static final int NAME_BYTES_MAX = 255;

        @Parameters(
                arity = "0..1",
                paramLabel = "DIRECTORY",
                description = VolumePath.HELP + "; / is the whole volume.")
        String directory = "";

        @Option(names = "--user", paramLabel = "USER", description = "Name or uid of the owner.")
        String user = "";

        @Option(names = "--group", paramLabel = "GROUP", description = "Name or gid of the group.")
        String group = "";

        @Option(
                names = "--new-private-volumes",
                description = "The quota that each private volume gets on / when it is created.")
        boolean newPrivateVolumes;

        @Option(
                names = "--volume",
                paramLabel = "VOLUME",
                description = "Name of the volume; default: main.")
        @Nullable String volume;

        SetQuotaRequest.Builder request() {
            long named = Stream.of(directory, user, group).filter(name -> !name.isEmpty()).count();
            if (named != (newPrivateVolumes ? 0 : 1) || (newPrivateVolumes && volume != null)) {
                throw new CliException(
                        ExitCode.USAGE,
                        "name one of DIRECTORY, --user and --group, or only --new-private-volumes");
            }
            var request =
                    SetQuotaRequest.newBuilder()
                            .setVolume(
                                    newPrivateVolumes
                                            ? ""
                                            : Objects.requireNonNullElse(volume, "main"))
                            .setDirectory(directory)
                            .setUser(user)
                            .setGroup(group);
            if (request.getDirectoryBytes().size() > PATH_BYTES_MAX
                    || Stream.of(
                                    request.getVolumeBytes(),
                                    request.getUserBytes(),
                                    request.getGroupBytes())
                            .anyMatch(name -> name.size() > NAME_BYTES_MAX)) {
                throw new CliException(ExitCode.USAGE, "this name is too long");
            }
            return request;
        }

        /** Tries the directory as a path in the volume first, and then as a path on a mount. */
        void send(AdminOptions admin, SetQuotaRequest request) throws Exception {
            try (var server = admin.connect()) {

                SetQuotaReply reply = server.call(Rpcs.SET_QUOTA, request);
                VolumePath path = VolumePath.onMount(directory);
                if (reply.getErrno() == 0) {
                    VolumePath.warnIfOnMount(directory);
                } else if (path != null
                        && reply.getErrno() == Errno.ENOENT.number()
                        && !reply.getMessage().equals(QuotaRow.MISSING)) {
                    path.requireCluster(admin.load().ca());
                    reply =
                            server.call(
                                    Rpcs.SET_QUOTA,
                                    request.toBuilder()
                                            .setVolume(Objects.requireNonNull(path.volume(volume)))
                                            .setDirectory(VolumePath.text(path.names()))
                                            .build());
                }
                if (reply.getMessage().equals(QuotaRow.MISSING) && !newPrivateVolumes) {
                    throw new CliException(
                            ExitCode.NOT_FOUND,
                            directory + user + group + " has no quota; see `keelfs quota list`");
                }
                var _ = Rpcs.SET_QUOTA.orThrow(reply);
            }
        }
    }

    @Command(
            name = "set",
            footer = "%nExample: keelfs quota set /mnt/keelfs/projects --size 1.5T",
            description = {
                "Sets a quota. Omitted limits are unchanged. Mounts enforce it immediately.",
                "A limit may be below the current usage."
            })
    static final class SetOne implements Callable<Integer> {
        @Mixin AdminOptions admin = new AdminOptions();
        @Mixin Target target = new Target();

        @Option(
                names = "--size",
                paramLabel = "SIZE",
                converter = UnitOptions.DeviceSize.class,
                description = "Sum of the sizes of the files, as 500M or 10G.")
        long size;

        @Option(
                names = "--files",
                paramLabel = "N",
                description = "Number of files, directories and symbolic links.")
        @Nullable Long files;

        @Option(names = "--no-size", description = "Removes the limit on the size.")
        boolean noSize;

        @Option(names = "--no-files", description = "Removes the limit on the number of files.")
        boolean noFiles;

        @Override
        public Integer call() throws Exception {
            if ((noSize && size != 0) || (noFiles && files != null)) {
                throw new CliException(ExitCode.USAGE, "a limit cannot be both set and removed");
            }
            if (files == null ? size == 0 && !noSize && !noFiles : files < 1) {
                throw new CliException(
                        ExitCode.USAGE, "a quota needs --size, or --files of 1 or more");
            }
            SetQuotaRequest request =
                    target.request()
                            .setSize(size)
                            .setFiles(files == null ? 0 : files)
                            .setKeepsSize(!noSize)
                            .setKeepsFiles(!noFiles)
                            .build();
            target.send(admin, request);
            return ExitCode.OK;
        }
    }

    @Command(name = "remove", description = "Removes a quota.")
    static final class RemoveOne implements Callable<Integer> {
        @Mixin AdminOptions admin = new AdminOptions();
        @Mixin Target target = new Target();

        @Override
        public Integer call() throws Exception {
            SetQuotaRequest request = target.request().setRemove(true).build();
            target.send(admin, request);
            return ExitCode.OK;
        }
    }

    @Command(name = "list", description = "Lists the quotas of all volumes, and their usage.")
    static final class ListAll implements Callable<Integer> {
        @Mixin AdminOptions admin = new AdminOptions();

        @Mixin final JsonOption json = new JsonOption();

        @Override
        public Integer call() throws Exception {
            List<QuotaReport> all;
            try (var server = admin.connect()) {
                all = server.quotas();
            }
            if (json.isSet()) {
                JsonOutput.print(all);
                return ExitCode.OK;
            }
            var table =
                    new Table()
                            .left("VOLUME", "KIND", "NAME")
                            .right("USED", "SIZE", "FILES", "MAX FILES");
            for (QuotaReport each : all) {
                Long bytes = each.limitBytes();
                table.add(
                        each.volume().isEmpty() ? "(new private)" : each.volume(),
                        each.kind(),
                        each.name(),
                        Units.bytes(each.usedBytes()),
                        bytes == null ? "-" : Units.bytes(bytes),
                        each.usedFiles(),
                        Objects.toString(each.limitFiles(), "-"));
            }
            table.print();
            return ExitCode.OK;
        }
    }
}
