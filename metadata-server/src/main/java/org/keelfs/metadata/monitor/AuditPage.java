package org.keelfs.metadata.monitor;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import org.keelfs.audit.AuditLine;
import org.keelfs.port.HttpCall;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.proto.AuditProto.AuditReadReply;
import org.keelfs.wire.proto.AuditProto.AuditReadRequest;

/** Serves the dashboard's queries for audit log entries, newest first. */
record AuditPage(OwnCalls calls, ObjectMapper json) {
    /** Maximum number of RPCs for one response. The page continues from the returned cursor. */
    private static final int CALLS_MAX = 50;

    void answer(HttpCall call) throws IOException {
        try {
            AuditReadRequest.Builder request = request(call.query());
            AuditReadReply reply;
            int count = 0;
            do {
                reply = calls.call(Rpcs.AUDIT_READ, request.build());
                request.setCursor(reply.getCursor());
            } while (reply.getEventsCount() == 0 && !reply.getEnd() && ++count < CALLS_MAX);
            List<AuditLine> lines = reply.getEventsList().stream().map(AuditLine::of).toList();
            call.answer(
                    200,
                    "application/json",
                    json.writeValueAsBytes(
                            Map.of(
                                    "entries",
                                    lines,
                                    "cursor",
                                    reply.getCursor(),
                                    "end",
                                    reply.getEnd())));
        } catch (CompletionException | IllegalArgumentException e) {
            call.answer(409, "text/plain", e.getMessage() + "\n");
        }
    }

    private static AuditReadRequest.Builder request(String query) {
        var request = AuditReadRequest.newBuilder().setNewestFirst(true);
        for (String pair : query.split("&", -1)) {
            int equals = pair.indexOf('=');
            String value = URLDecoder.decode(pair.substring(equals + 1), StandardCharsets.UTF_8);
            switch (value.isEmpty() ? "" : pair.substring(0, Math.max(0, equals))) {
                case "user" -> request.setUser(value);
                case "path" -> request.setPath(value);
                case "since" ->
                        request.setSinceMs(System.currentTimeMillis() - Long.parseLong(value));
                case "cursor" -> request.setCursor(Long.parseLong(value));
                default -> {}
            }
        }
        return request;
    }
}
