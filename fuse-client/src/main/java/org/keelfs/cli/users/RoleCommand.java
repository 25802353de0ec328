package org.keelfs.cli.users;

import java.util.List;
import org.keelfs.model.VolumeRole;
import org.keelfs.report.UsersReport;
import org.keelfs.wire.PrivilegesCodec;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;
import org.keelfs.wire.proto.PeopleProto.PeopleAction;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs role}. */
@Command(
        name = "role",
        footer = "%nExample: keelfs role grant staff projects writer",
        description =
                "Gives users and groups their roles in volumes. A user's highest role applies.",
        subcommands = {
            RoleCommand.Grant.class,
            RoleCommand.Revoke.class,
            RoleCommand.ListAll.class
        })
public final class RoleCommand {
    @Command(
            name = "grant",
            description = {
                "Sets a role. New permissions take effect at the next mount or command.",
                UserChangeCommand.NARROWING
            })
    static final class Grant extends UserChangeCommand {
        @Parameters(index = "0", paramLabel = "NAME", description = "Name of a user or a group.")
        String name = "";

        @Parameters(index = "1", paramLabel = "VOLUME", description = "Name of the volume.")
        String volume = "";

        @Parameters(index = "2", paramLabel = "ROLE", description = "reader, writer or root.")
        VolumeRole role = VolumeRole.READER;

        @Override
        ChangePeopleRequest.Builder request() {
            return of(PeopleAction.ROLE_GRANT, name)
                    .setVolume(volume)
                    .setRole(PrivilegesCodec.encode(role));
        }
    }

    @Command(
            name = "revoke",
            description = {
                "Takes a role away. A user keeps the roles of their groups.",
                UserChangeCommand.LOSS
            })
    static final class Revoke extends UserChangeCommand {
        @Parameters(index = "0", paramLabel = "NAME", description = "Name of a user or a group.")
        String name = "";

        @Parameters(index = "1", paramLabel = "VOLUME", description = "Name of the volume.")
        String volume = "";

        @Override
        ChangePeopleRequest.Builder request() {
            return of(PeopleAction.ROLE_REVOKE, name).setVolume(volume);
        }
    }

    @Command(name = "list", description = "Lists the roles.")
    static final class ListAll extends UserListing<UsersReport.ListedRole> {
        ListAll() {
            super(
                    UsersReport::roles,
                    each -> List.of(each.name(), each.volume(), each.role()),
                    "NAME",
                    "VOLUME",
                    "ROLE");
        }
    }
}
