package org.keelfs.cli.admin;

import java.util.concurrent.Callable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.wire.proto.MetadataProto.AlertDelivery;
import org.keelfs.wire.proto.MetadataProto.TestAlertReply;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** The command {@code keelfs metadata test-alert}. */
@Command(
        name = "test-alert",
        description = {
            "Makes the leading metadata server send a test alert by webhook and mail.",
            "A second message says that the alert is over. Fails unless all are accepted."
        })
final class MetadataTestAlert implements Callable<Integer> {
    @Mixin AdminOptions admin = new AdminOptions();

    @Override
    public Integer call() throws Exception {
        TestAlertReply reply;
        try (var server = admin.connect()) {
            reply = server.testAlert();
        }
        if (reply.getDeliveriesCount() == 0) {
            throw new CliException(
                    ExitCode.FAILURE,
                    reply.getServer() + " has neither alert-webhook nor alert-mail");
        }
        int code = ExitCode.OK;
        for (AlertDelivery delivery : reply.getDeliveriesList()) {
            String target = delivery.getSetting() + " of " + reply.getServer();
            if (delivery.getFailure().isEmpty()) {
                System.out.println(target + ": sent");
            } else {
                System.err.println(target + ": " + delivery.getFailure());
                code = ExitCode.FAILURE;
            }
        }
        return code;
    }
}
