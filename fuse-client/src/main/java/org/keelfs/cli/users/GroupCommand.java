package org.keelfs.cli.users;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.report.UsersReport;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;
import org.keelfs.wire.proto.PeopleProto.PeopleAction;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs group}. */
@Command(
        name = "group",
        footer = "%nExample: keelfs group join staff alice",
        description = "Adds and shows groups of users.",
        subcommands = {
            GroupCommand.Add.class,
            GroupCommand.ListAll.class,
            GroupCommand.Remove.class,
            GroupCommand.Join.class,
            GroupCommand.Leave.class
        })
public final class GroupCommand {
    @Command(name = "add", description = "Adds a group.")
    static final class Add extends UserChangeCommand {
        @Parameters(index = "0", paramLabel = "GROUP", description = "Name of the group.")
        String group = "";

        @Option(
                names = "--gid",
                paramLabel = "GID",
                description = "Default: the next unused id from 70000.")
        @Nullable String gid;

        @Override
        ChangePeopleRequest.Builder request() {
            var request = of(PeopleAction.GROUP_ADD, group);
            return gid == null ? request : request.setId(id(gid));
        }
    }

    @Command(
            name = "list",
            description = "Lists the groups, without the primary group of each user.")
    static final class ListAll extends UserListing<UsersReport.ListedGroup> {
        ListAll() {
            super(
                    UsersReport::groups,
                    each -> List.of(each.name(), each.gid(), String.join(",", each.members())),
                    "NAME",
                    "GID",
                    "MEMBERS");
        }
    }

    @Command(
            name = "remove",
            description =
                    "Removes a group without members, and its roles. Its gid is not used again.")
    static final class Remove extends UserChangeCommand {
        @Parameters(index = "0", paramLabel = "GROUP", description = "Name of the group.")
        String group = "";

        @Override
        ChangePeopleRequest.Builder request() {
            return of(PeopleAction.GROUP_REMOVE, group);
        }
    }

    @Command(
            name = "join",
            description =
                    "Puts a user into a group. The change takes effect at the user's next mount or command.")
    static final class Join extends UserChangeCommand {
        @Parameters(index = "0", paramLabel = "GROUP", description = "Name of the group.")
        String group = "";

        @Parameters(index = "1", paramLabel = "USER", description = "Name of the user.")
        String name = "";

        @Override
        ChangePeopleRequest.Builder request() {
            return of(PeopleAction.GROUP_JOIN, name).setGroup(group);
        }
    }

    @Command(
            name = "leave",
            description = {"Takes a user out of a group.", UserChangeCommand.NARROWING})
    static final class Leave extends UserChangeCommand {
        @Parameters(index = "0", paramLabel = "GROUP", description = "Name of the group.")
        String group = "";

        @Parameters(index = "1", paramLabel = "USER", description = "Name of the user.")
        String name = "";

        @Override
        ChangePeopleRequest.Builder request() {
            return of(PeopleAction.GROUP_LEAVE, name).setGroup(group);
        }
    }
}
