package org.keelfs.cli.users;

import java.util.List;
import org.keelfs.cli.admin.HostPrivilegeOptions;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.report.UsersReport;
import org.keelfs.wire.proto.MetadataProto.RightsValue;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;
import org.keelfs.wire.proto.PeopleProto.PeopleAction;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs host}. */
@Command(
        name = "host",
        footer = "%nExample: keelfs host set web1-client1 --role reader --uids 1000-1999",
        description = "Shows and restricts the permissions of the hosts that mount.",
        subcommands = {HostCommand.ListAll.class, HostCommand.SetPrivileges.class})
public final class HostCommand {
    @Command(name = "list", description = "Lists the hosts with their roles and ids.")
    static final class ListAll extends UserListing<UsersReport.ListedHost> {
        ListAll() {
            super(
                    UsersReport::hosts,
                    each -> List.of(each.name(), each.role(), each.uids(), each.gids()),
                    "NAME",
                    "ROLE",
                    "UIDS",
                    "GIDS");
        }
    }

    @Command(
            name = "set",
            description = {
                "Sets the role and the ids of a host. New permissions take effect at the next mount.",
                UserChangeCommand.NARROWING
            })
    static final class SetPrivileges extends UserChangeCommand {
        @Parameters(
                index = "0",
                paramLabel = "HOST",
                description = "Name in its certificate, as `keelfs host list` shows it.")
        String name = "";

        @Mixin HostPrivilegeOptions privileges = new HostPrivilegeOptions();

        @Override
        ChangePeopleRequest.Builder request() {
            RightsValue value = privileges.value();
            if (value == null) {
                throw new CliException(ExitCode.USAGE, "--role is missing");
            }
            return of(PeopleAction.HOST_SET, name)
                    .setRole(value.getRole())
                    .addAllUids(value.getUidsList())
                    .addAllGids(value.getGidsList());
        }
    }
}
