package org.keelfs.rpc;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

final class RpcsTest {
    @Test
    void eachMethodHasItsMessages() {
        for (RpcMethod method : RpcMethod.values()) {
            assertNotNull(Rpcs.of(method).requestParser());
            assertNotNull(Rpcs.of(method).replyParser());
        }
    }

    @Test
    void aRefusalComesBackAsItsException() {
        var reply = Rpcs.SET_QUOTA.refusal(new FsException(Errno.ENOENT, "no such quota"));
        var thrown = assertThrows(FsException.class, () -> Rpcs.SET_QUOTA.orThrow(reply));
        assertEquals(Errno.ENOENT, thrown.errno());
        assertEquals("no such quota", thrown.getMessage());
    }
}
