package org.keelfs.cli.users;

import java.util.List;
import org.keelfs.report.UsersReport;
import org.keelfs.wire.proto.PeopleProto.ChangePeopleRequest;
import org.keelfs.wire.proto.PeopleProto.PeopleAction;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs user}. */
@Command(
        name = "user",
        footer = "%nExample: keelfs user add alice --volume main",
        description = "Adds and shows the users who may log in.",
        subcommands = {
            UserAdd.class,
            UserCommand.ListAll.class,
            UserCommand.Disable.class,
            UserCommand.Enable.class,
            UserPasswd.class,
            UserRecover.class,
            UserRecover.ShowCode.class,
            UserCommand.Remove.class
        })
public final class UserCommand {
    @Command(name = "list", description = "Lists the users.")
    static final class ListAll extends UserListing<UsersReport.ListedUser> {
        ListAll() {
            super(
                    UsersReport::users,
                    each ->
                            List.of(
                                    each.name(),
                                    each.uid(),
                                    each.state(),
                                    String.join(",", each.groups())),
                    "NAME",
                    "UID",
                    "STATE",
                    "GROUPS");
        }
    }

    @Command(
            name = "disable",
            description = {
                "Ends all logins of a user, everywhere within 10 s, and refuses new ones.",
                UserChangeCommand.LOSS
            })
    static final class Disable extends UserChangeCommand {
        @Parameters(index = "0", paramLabel = "USER", description = "Name of the user.")
        String name = "";

        @Override
        ChangePeopleRequest.Builder request() {
            return of(PeopleAction.USER_DISABLE, name);
        }
    }

    @Command(
            name = "enable",
            description = "Lets a disabled user log in again, with the same password.")
    static final class Enable extends UserChangeCommand {
        @Parameters(index = "0", paramLabel = "USER", description = "Name of the user.")
        String name = "";

        @Override
        ChangePeopleRequest.Builder request() {
            return of(PeopleAction.USER_ENABLE, name);
        }
    }

    @Command(
            name = "remove",
            description = {
                "Removes a user with their roles and keys. Their files stay, and the uid is not used again.",
                UserChangeCommand.LOSS
            })
    static final class Remove extends UserChangeCommand {
        @Parameters(index = "0", paramLabel = "USER", description = "Name of the user.")
        String name = "";

        @Override
        ChangePeopleRequest.Builder request() {
            return of(PeopleAction.USER_REMOVE, name);
        }
    }
}
