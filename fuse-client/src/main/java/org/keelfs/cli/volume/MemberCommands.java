package org.keelfs.cli.volume;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.SecretInput;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.crypto.PrivateKeys;
import org.keelfs.wire.PrivilegesCodec;
import org.keelfs.wire.proto.KeysProto.MemberSlot;
import org.keelfs.wire.proto.KeysProto.ReadKeysReply;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The commands that manage the members of a private volume. */
final class MemberCommands {
    private static final String VOLUME = "Name of the private volume.";

    private MemberCommands() {}

    @Command(
            name = "revoke",
            description = {
                "Revokes a member's access to a private volume and terminates their mounts.",
                "The user cannot read contents that are written after this command has"
                        + " returned, even with access to all disks, but can still read file names."
            })
    static final class RevokeMember implements Callable<Integer> {
        @Parameters(index = "0", paramLabel = "VOLUME", description = VOLUME)
        String name = "";

        @Parameters(index = "1", paramLabel = "USER", description = "Name of the member.")
        String user = "";

        @Override
        public Integer call() throws Exception {
            try (var volume = PrivateVolume.of(name)) {
                ReadKeysReply present = volume.read();
                SlotChange change = volume.begin(present);
                if (user.equals(present.getOwner())) {
                    throw new CliException(
                            ExitCode.USAGE,
                            "the owner stays a member; `keelfs volume remove` deletes the volume");
                }
                if (!change.revoke(user)) {
                    // This may be the retry of an interrupted revocation, which still has to wait
                    // for the mounts.
                    volume.awaitMounts();
                    throw new CliException(
                            ExitCode.NOT_FOUND,
                            "%s is not a member of '%s'; if the user was one and you did not revoke that, run `keelfs volume rekey %2$s`"
                                    .formatted(Printable.of(user), name));
                }
                volume.commit(change);
                volume.awaitMounts();
            }
            System.err.printf("%s cannot read what is written to %s from now on%n", user, name);
            return ExitCode.OK;
        }
    }

    @Command(
            name = "rekey",
            description = {
                "Gives a private volume a new key for later writes. Existing data is not"
                        + " re-encrypted.",
                "A volume needs this when a restore of the metadata has undone a"
                        + " revocation. You must then grant each member access again."
            })
    static final class Rekey implements Callable<Integer> {
        @Option(
                names = "--new-secret",
                description =
                        "For a leaked password or token: also replaces your secret, and drops all members. Unmount the volume first. After an interruption, run the command again.")
        boolean newSecret;

        @Option(
                names = "--password-file",
                paramLabel = "FILE",
                description = "With --new-secret: file with your password" + SecretInput.SOURCES)
        @Nullable Path passwordFile;

        @Parameters(paramLabel = "VOLUME", description = VOLUME)
        String name = "";

        @Override
        public Integer call() throws Exception {
            try (var volume = PrivateVolume.of(name)) {
                if (newSecret) {
                    volume.replaceSecret(passwordFile);
                    System.err.println(
                            "log in again on your other devices, and mount "
                                    + name
                                    + " anew everywhere");
                } else {
                    SlotChange change = volume.begin(volume.read());
                    change.advance();
                    volume.commit(change);
                }
                volume.awaitMounts();
            }
            System.err.println(name + " has a new key");
            return ExitCode.OK;
        }
    }

    @Command(name = "members", description = "Lists the members of a private volume.")
    static final class ListMembers implements Callable<Integer> {
        @Parameters(paramLabel = "VOLUME", description = VOLUME)
        String name = "";

        @Mixin final JsonOption json = new JsonOption();

        /**
         * @param needsGrant whether the owner's keys lack this member's secret, so that the next
         *     revocation would drop the member
         */
        private record ListedMember(String user, String role, boolean needsGrant) {}

        @Override
        public Integer call() throws Exception {
            List<ListedMember> members;
            try (var volume = PrivateVolume.of(name)) {
                members = list(volume);
            }
            if (json.isSet()) {
                JsonOutput.print(members);
                return ExitCode.OK;
            }
            var table = new Table().left("USER", "ROLE");
            members.forEach(
                    each ->
                            table.add(
                                    each.user,
                                    each.role + (each.needsGrant ? ", needs a new grant" : "")));
            table.print();
            return ExitCode.OK;
        }

        /**
         * Lists the members, starting from the list in the owner's own keys, because a server could
         * hide a member who receives each new key.
         */
        private static List<ListedMember> list(PrivateVolume volume)
                throws IOException, InterruptedException {
            ReadKeysReply present = volume.read();
            if (present.getLastGeneration() > present.getGeneration()) {
                System.err.println(
                        "this list is from a backup, and may have former members; the owner runs `keelfs volume rekey`");
            }
            PrivateKeys keys = volume.isOwner(present) ? volume.tryOpen(present) : null;
            var all = new TreeMap<String, ListedMember>();
            if (keys != null) {
                keys.members()
                        .keySet()
                        .forEach(user -> all.put(user, new ListedMember(user, "removed", false)));
            }
            for (MemberSlot each : present.getMembersList()) {
                String user = each.getUser();
                boolean owns = user.equals(present.getOwner());
                String role =
                        owns
                                ? "owner"
                                : PrivilegesCodec.decode(each.getRole())
                                        .name()
                                        .toLowerCase(Locale.ROOT);
                all.put(
                        user,
                        new ListedMember(
                                user, role, keys != null && !owns && !all.containsKey(user)));
            }
            return List.copyOf(all.values());
        }
    }
}
