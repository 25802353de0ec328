package org.keelfs.it.posix;

import org.junit.jupiter.api.Tag;
import org.keelfs.it.cluster.Tags;

/** The same where every operation waits: all requests move to virtual threads. */
@Tag(Tags.EXTENDED)
final class MovedRequestsTest extends KernelAdapterTest {
    @Override
    boolean moves() {
        return true;
    }
}
