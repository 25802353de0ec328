package org.keelfs.rpc;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.security.tls.Role;

final class RpcsTest {
    @Test
    void eachMethodHasItsMessages() {
        for (Rpc<?, ?> method : Rpcs.all()) {
            assertNotNull(method.requestParser());
            assertNotNull(method.replyParser());
        }
    }

    @Test
    void eachCallIsNamedLikeItsConstant() throws ReflectiveOperationException {
        for (Rpc<?, ?> method : Rpcs.all()) {
            assertSame(method, Rpcs.class.getField(method.name()).get(null));
        }
    }

    /**
     * A change of permissions must be deliberate. Each line of the file has a call and the roles
     * that may send it to a metadata server, to a storage node and to a Raft port. New calls need
     * no line.
     */
    @Test
    void eachRoleMayMakeTheSameCallsAsBefore() throws IOException {
        Path root = Path.of(System.getProperty("keelfs.root", ".."));
        var changed =
                new ArrayList<>(
                        Files.readAllLines(root.resolve("common/src/test/resources/callers.txt")));
        for (Rpc<?, ?> method : Rpcs.all()) {
            changed.remove(
                    String.join(
                            " ",
                            method.name(),
                            roles(RpcAccessPolicy.METADATA_SERVER, method),
                            roles(RpcAccessPolicy.STORAGE_NODE, method),
                            roles(RpcAccessPolicy.RAFT_PORT, method)));
        }
        assertEquals(List.of(), changed);
    }

    private static String roles(RpcAccessPolicy port, Rpc<?, ?> method) {
        return Stream.of(Role.values())
                .filter(role -> port.allows(role, method))
                .map(Role::name)
                .collect(Collectors.joining(",", "[", "]"));
    }

    @Test
    void aRefusalComesBackAsItsException() {
        var reply = Rpcs.SET_QUOTA.refusal(new FsException(Errno.ENOENT, "no such quota"));
        var thrown = assertThrows(FsException.class, () -> Rpcs.SET_QUOTA.orThrow(reply));
        assertEquals(Errno.ENOENT, thrown.errno());
        assertEquals("no such quota", thrown.getMessage());
    }
}
