package org.keelfs.rpc;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;

final class MemberRollTest {
    /** That server may well lead, so the line must not say that none does. */
    @Test
    void theLineNamesAConnectionLimit() {
        String limit = "a:1: the peer refuses: client1 has too many connections to this server";
        var roll = new MemberRoll();
        roll.add("m1", "a:1", false, new RpcException(RpcStatus.UNREACHABLE, limit));
        roll.add("m2", "b:1", true, null);
        roll.add("m3", "c:1", true, null);

        assertEquals(
                limit + "; answering: m2 (b:1), m3 (c:1); not answering: m1 (a:1)",
                roll.toString());
    }
}
