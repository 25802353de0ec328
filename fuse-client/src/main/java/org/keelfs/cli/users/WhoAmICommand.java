package org.keelfs.cli.users;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.LoginFiles;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.report.UsersReport;
import org.keelfs.wire.proto.PeopleProto.WhoAmIReply;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** The command {@code keelfs whoami}. */
@Command(
        name = "whoami",
        footer = "%nExample: keelfs whoami --json",
        description =
                "Shows your user, groups and roles, and the address for a login on another device.")
public final class WhoAmICommand implements Callable<Integer> {
    @Mixin final JsonOption json = new JsonOption();

    /**
     * @param hasKey whether this device has the secret of the volume
     */
    private record OwnVolume(String name, String role, boolean hasKey) {}

    private record OwnLogin(
            String user,
            long uid,
            List<String> groups,
            List<OwnVolume> volumes,
            String validUntil,
            String address) {}

    @Override
    public Integer call() throws Exception {
        OwnLogin login = read(LoginFiles.ofThisUser());
        if (json.isSet()) {
            JsonOutput.print(login);
            return ExitCode.OK;
        }
        System.out.printf(
                "user: %s%nuid: %d%ngroups: %s%n",
                login.user(),
                login.uid(),
                login.groups().isEmpty() ? "-" : String.join(", ", login.groups()));
        for (OwnVolume volume : login.volumes()) {
            System.out.printf(
                    "volume %s: %s%s%n",
                    Printable.of(volume.name()),
                    volume.role(),
                    volume.hasKey() ? "" : ", no key on this device");
        }
        System.out.printf("valid until: %s%naddress: %s%n", login.validUntil(), login.address());
        return ExitCode.OK;
    }

    private static OwnLogin read(LoginFiles files) throws IOException, InterruptedException {
        WhoAmIReply reply;
        try (var server = AdminConnection.of(files)) {
            reply = server.whoAmI();
        }
        var user = UsersReport.ListedUser.of(reply.getUser());
        List<String> keys = files.volumes();
        List<OwnVolume> volumes =
                reply.getRolesList().stream()
                        .map(UsersReport.ListedRole::of)
                        .map(
                                each ->
                                        new OwnVolume(
                                                each.volume(),
                                                each.role(),
                                                keys.contains(each.volume())))
                        .toList();
        return new OwnLogin(
                user.name(),
                user.uid(),
                user.groups(),
                volumes,
                files.validUntil().toString(),
                files.address().encoded());
    }
}
