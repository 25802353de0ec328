package org.keelfs.metadata.log;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;

final class CallRepliesTest {
    @Test
    void aCallThatMeetsTheClosedLogIsNoFailureOfTheServer(@TempDir Path directory)
            throws IOException {
        LocalLog log =
                LocalLog.open(directory, StoreBudget.SMALL, Thread.ofPlatform().factory(), _ -> {});
        log.close();
        var closed =
                assertThrows(
                        IllegalStateException.class, () -> log.read(tables -> tables.volumes()));
        List<Object> answers = new ArrayList<>();
        var request =
                (RpcRequest)
                        Proxy.newProxyInstance(
                                getClass().getClassLoader(),
                                new Class<?>[] {RpcRequest.class},
                                (_, method, arguments) -> {
                                    assertEquals("fail", method.getName());
                                    return answers.add(arguments[0]);
                                });
        CallReplies.fail(request, closed);
        assertEquals(List.of(RpcStatus.UNREACHABLE), answers);
    }

    /** A caller repeats a call that ends with UNREACHABLE. */
    @Test
    void aBugIsNeitherARefusalNorAnOutage() {
        List<Object> answers = new ArrayList<>();
        var request =
                (RpcRequest)
                        Proxy.newProxyInstance(
                                getClass().getClassLoader(),
                                new Class<?>[] {RpcRequest.class},
                                (_, method, arguments) ->
                                        switch (method.getName()) {
                                            case "callerName" -> "admin";
                                            case "method" -> Rpcs.SNAPSHOT;
                                            default -> answers.add(arguments[0]);
                                        });
        CallReplies.send(
                request,
                CallReplies.orRefusal(
                        Rpcs.SNAPSHOT,
                        CompletableFuture.failedFuture(new IllegalStateException("a bug"))));
        assertEquals(List.of(RpcStatus.FAILED), answers);
    }
}
