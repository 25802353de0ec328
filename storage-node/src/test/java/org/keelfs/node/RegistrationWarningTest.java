package org.keelfs.node;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;
import org.keelfs.rpc.RpcStatus;

final class RegistrationWarningTest {
    @Test
    void onlyARefusalIsAFaultDuringTheFirstElection() {
        for (RpcStatus status : RpcStatus.values()) {
            boolean late = MetadataLink.isFault(status, 60_000_000_000L);
            assertEquals(status != RpcStatus.UNREACHABLE, late);
            assertEquals(status == RpcStatus.REFUSED, MetadataLink.isFault(status, 0));
        }
    }
}
