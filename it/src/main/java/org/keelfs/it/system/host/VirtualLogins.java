package org.keelfs.it.system.host;

import static org.keelfs.it.system.host.VirtualTime.MS;

import java.lang.reflect.Method;
import java.util.Objects;
import org.keelfs.cli.host.JoinClient;
import org.keelfs.metadata.join.JoinPort;
import org.keelfs.wire.proto.MetadataProto.JoinReply;
import org.keelfs.wire.proto.MetadataProto.JoinRequest;

/**
 * Hands the request of {@code keelfs login} directly to the leader's {@link JoinPort}. That port
 * uses blocking sockets instead of the RPC transport, and so is outside the {@link VirtualNetwork}
 * and its faults.
 */
final class VirtualLogins {
    private static final String ADDRESS = "127.0.0.1";

    private VirtualLogins() {}

    static JoinClient.Admitted ask(JoinRequest request) throws ReflectiveOperationException {
        Method answer = JoinPort.class.getDeclaredMethod("answer", JoinRequest.class, String.class);
        answer.setAccessible(true);
        while (true) {
            for (VirtualProcess server : SeededScheduler.active().network().servers()) {
                if (server.newest(JoinPort.class) instanceof JoinPort port) {
                    JoinReply reply =
                            server.call(
                                    () ->
                                            (JoinReply)
                                                    Objects.requireNonNull(
                                                            answer.invoke(port, request, ADDRESS)));
                    if (!reply.getRefused().isEmpty()) {
                        throw new AssertionError("the login is refused: " + reply.getRefused());
                    } else if (!reply.getRetry()) {
                        return new JoinClient.Admitted(reply, ADDRESS, ADDRESS);
                    }
                }
            }
            VirtualTime.sleep(250 * MS);
        }
    }
}
