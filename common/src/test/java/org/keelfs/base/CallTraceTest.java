package org.keelfs.base;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

final class CallTraceTest {
    private long nowNs;
    private final CallTrace trace = new CallTrace(() -> nowNs);

    private void add(int thread) {
        trace.add(nowNs, "fuse", "READ", thread, "", "ok");
    }

    @Test
    void aSlowReaderLearnsWhatItHasMissed() {
        long cursor = trace.read(-1, 1).next();
        IntStream.range(0, CallTrace.SPANS_MAX + 5).forEach(this::add);
        var page = trace.read(cursor, 2);
        assertEquals(5, page.missed());
        assertEquals(List.of(5, 6), page.spans().stream().map(CallTrace.Span::thread).toList());
    }

    @Test
    void theRecordingEndsWithoutAReader() {
        assertFalse(trace.isOn());
        long cursor = trace.read(-1, 1).next();
        add(1);
        nowNs += CallTrace.LISTEN_NS + 1;
        add(2);
        assertFalse(trace.isOn());
        assertTrue(trace.read(cursor, 9).resumed());
        add(3);
        assertEquals(3, trace.read(cursor, 9).spans().getFirst().thread());
    }
}
