package org.keelfs.metadata.audit;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.keelfs.audit.AuditChains;
import org.keelfs.audit.AuditContext;
import org.keelfs.base.Errno;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.schema.AuditTables;
import org.keelfs.wire.proto.AuditProto.AuditAlert;
import org.keelfs.wire.proto.AuditProto.AuditEvent;
import org.keelfs.wire.proto.AuditProto.AuditReadReply;
import org.keelfs.wire.proto.AuditProto.AuditReadRequest;
import org.keelfs.wire.proto.AuditProto.AuditSource;
import org.keelfs.wire.proto.AuditProto.AuditVerifyReply;
import org.keelfs.wire.proto.AuditProto.AuditVerifyRequest;

/** The chains, the size limit and the alerts of the audit log, on tables in memory. */
class AuditChainsTest {
    private static final long WINDOW_MS = 600_000;
    private static final long DAY_MS = 86_400_000;
    private static final long LIMIT_BYTES = 256 << 10;

    private final AuditTables rows = StoredTables.inMemory().audit();
    private final AuditChains chains = new AuditChains(rows);
    private long nowMs = 20_000 * DAY_MS;

    private static AuditEvent.Builder event(String action, String path) {
        return AuditEvent.newBuilder().setAction(action).setPath(path);
    }

    private void append(String who, AuditEvent.Builder event) {
        chains.append(new AuditContext(who, nowMs), 1, List.of(event.build()));
    }

    private void fill(int count) {
        for (int i = 1; i <= count; i++) {
            append("host", event("create", "main:/" + i));
        }
    }

    private List<String> findings() {
        List<String> findings = new ArrayList<>();
        var request = AuditVerifyRequest.newBuilder();
        AuditVerifyReply reply;
        do {
            reply = AuditCheck.page(rows, request.build());
            findings.addAll(reply.getFindingsList());
            request.setCursor(reply.getCursor());
        } while (reply.hasCursor());
        return findings;
    }

    private void assertFinds(String beginning) {
        List<String> findings = findings();
        assertEquals(1, findings.size(), findings::toString);
        assertTrue(findings.getFirst().startsWith(beginning), findings::toString);
    }

    private List<String> paths(AuditReadRequest.Builder request) {
        List<String> paths = new ArrayList<>();
        AuditReadReply reply;
        do {
            reply = new AuditSearch(rows, request.build()).page();
            reply.getEventsList().forEach(event -> paths.add(event.getPath()));
            request.setCursor(reply.getCursor());
        } while (!reply.getEnd());
        return paths;
    }

    private static AuditReadRequest.Builder search() {
        return AuditReadRequest.newBuilder();
    }

    private long storedBytes() {
        return IntStream.range(0, AuditChains.CHAINS)
                .boxed()
                .flatMap(
                        chain ->
                                rows
                                        .rowsAfter(chain, 0, Integer.MAX_VALUE, Long.MAX_VALUE)
                                        .stream())
                .mapToLong(row -> row.value().length)
                .sum();
    }

    @Test
    void aLongLogIsIntactAndComesInOrder() {
        fill(5_000);
        assertEquals(List.of(), findings());
        List<String> all = IntStream.rangeClosed(1, 5_000).mapToObj(i -> "main:/" + i).toList();
        assertEquals(all, paths(search()));
        assertEquals(all.reversed(), paths(search().setNewestFirst(true)));
    }

    @Test
    void aChangeOfAnyByteIsFound() {
        fill(3);
        byte[] good = rows.row(AuditChains.MAIN, 2);
        for (int i = 0; i < good.length; i++) {
            byte[] bad = good.clone();
            bad[i] ^= 1;
            rows.putRow(AuditChains.MAIN, 2, bad);
            assertFalse(findings().isEmpty(), "byte " + i);
        }
        rows.putRow(AuditChains.MAIN, 2, good);
        assertEquals(List.of(), findings());
    }

    @Test
    void aChangedRecordWithANewHashIsFound() {
        fill(3);
        byte[] row = rows.row(AuditChains.MAIN, 2);
        row[row.length - 1] = '9';
        AuditChains.hash(AuditChains.storedHash(rows.row(AuditChains.MAIN, 1)), 2, row)
                .copyTo(row, 0);
        rows.putRow(AuditChains.MAIN, 2, row);
        assertFinds("changed: record 3 ");
    }

    @Test
    void aRemovedRecordIsFound() {
        fill(3);
        rows.deleteRow(AuditChains.MAIN, 2);
        assertFinds("removed: records between 1 and record 3 ");
    }

    @Test
    void aRemovedBeginningIsFound() {
        fill(3);
        rows.deleteRow(AuditChains.MAIN, 1);
        assertFinds("removed: ");
    }

    @Test
    void aRemovedBeginningIsFoundAlthoughTheHeadAgrees() {
        fill(3);
        var head = chains.head().toBuilder();
        head.getChainsBuilder(AuditChains.MAIN)
                .setDropped(
                        AuditChains.point(
                                1, AuditChains.storedHash(rows.row(AuditChains.MAIN, 1))));
        rows.putState("head", head.build().toByteArray());
        rows.deleteRow(AuditChains.MAIN, 1);
        chains.begin(LIMIT_BYTES, nowMs);
        assertFinds("tampering: the oldest records");
    }

    @Test
    void aCutOffEndIsFoundAlsoWhenTheLogGoesOn() {
        fill(3);
        rows.deleteRow(AuditChains.MAIN, 3);
        assertFinds("cut off: ");
        fill(1);
        assertFinds("removed: ");
    }

    @Test
    void theLogKeepsItsSizeAndStaysIntact() {
        chains.begin(LIMIT_BYTES, nowMs);
        for (int day = 0; day < 100; day++) {
            nowMs += DAY_MS;
            fill(100);
            assertTrue(storedBytes() < LIMIT_BYTES + 1_000);
        }
        assertTrue(storedBytes() > LIMIT_BYTES * 9 / 10);
        assertNull(chains.record(1));
        chains.begin(LIMIT_BYTES, nowMs);
        assertEquals(List.of(), findings());
    }

    @Test
    void aFloodPushesOutNoEntriesOfOthers() {
        chains.begin(LIMIT_BYTES, nowMs);
        append("user:alice", event("unlink", "main:/evidence"));
        nowMs += DAY_MS;
        fill(20_000);
        assertTrue(storedBytes() < LIMIT_BYTES + 1_000);
        assertEquals(List.of("main:/evidence"), paths(search().setUser("alice")));
        assertTrue(
                chains.alerts(nowMs)
                        .getFirst()
                        .getText()
                        .startsWith("host has used up all of its share"));
        assertEquals(List.of(), findings());
    }

    @Test
    void aFloodOfReportsAndRefusalsPushesOutNoChangeOfItsAuthor() {
        chains.begin(LIMIT_BYTES, nowMs);
        for (int i = 0; i < 10_000; i++) {
            append("host", event("open", "main:/x").setSource(AuditSource.REPORTED_BY_MOUNT));
            append("host", event("unlink", "main:/x").setErrno(Errno.EACCES.number()));
            if (i == 1_000) {
                append("host", event("unlink", "main:/evidence"));
            }
        }
        assertEquals(List.of("main:/evidence"), paths(search().setPath("/evidence")));
    }

    @Test
    void tenTimesTheUsualCausesAnAlert() {
        fill(1);
        nowMs += DAY_MS;
        for (AuditEvent.Builder kind :
                List.of(
                        event("read", ""),
                        event("open", ""),
                        event("unlink", ""),
                        event("lookup", "").setErrno(Errno.EACCES.number()))) {
            nowMs += DAY_MS;
            append("host", kind.setRepeats(499));
            nowMs += WINDOW_MS;
            append("host", kind.setRepeats(4_998));
            append("other", kind.setRepeats(999));
            assertEquals(List.of(), chains.alerts(nowMs));
            append("host", kind.setRepeats(0));
            assertEquals(1, chains.alerts(nowMs).size());
            String text = chains.alerts(nowMs).getFirst().getText();
            assertTrue(
                    text.matches("host has 5000 \\w+ within ten minutes, and had at most 500 .*"),
                    text);
            assertEquals(List.of(), chains.alerts(nowMs + WINDOW_MS));
        }
    }

    @Test
    void readsThatEndInPacksCauseNoAlert() {
        fill(1);
        nowMs += DAY_MS;
        for (int i = 0; i < 3; i++) {
            append("host", event("read", "").setRepeats(899));
            append("host", event("pack", "").setRepeats(899));
        }
        assertEquals(List.of(), chains.alerts(nowMs));
        append("host", event("read", "").setRepeats(1_000));
        assertEquals(1, chains.alerts(nowMs).size());
    }

    @Test
    void aSearchSelectsByUserPathAndTime() {
        append("user:alice", event("create", "main:/a/b").setUid(1000));
        nowMs += WINDOW_MS;
        append("host", event("create", "main:/ab").setUid(7));
        append("host", event("rename", "other:/c").setTarget("other:/a/c"));
        assertEquals(List.of("main:/a/b"), paths(search().setUser("alice")));
        assertEquals(List.of("main:/ab"), paths(search().setUser("7")));
        assertEquals(List.of("main:/a/b", "other:/c"), paths(search().setPath("/a")));
        assertEquals(List.of("main:/a/b"), paths(search().setPath("main:/a")));
        assertEquals(List.of("main:/ab", "other:/c"), paths(search().setSinceMs(nowMs)));
    }

    /** Reads only the rows, as a new leader does. */
    private List<String> alerts() {
        return new AuditChains(rows)
                .alerts(nowMs).stream()
                        .map(AuditAlert::getText)
                        .map(text -> text.substring(0, text.indexOf(':')))
                        .toList();
    }

    @Test
    void onlyRefusalsCauseAnAlertOnTheFirstDayOfACluster() {
        chains.begin(LIMIT_BYTES, nowMs);
        for (String action : List.of("read", "open", "unlink")) {
            append("host", event(action, "").setRepeats(100_000));
        }
        while (storedBytes() < LIMIT_BYTES / 8) {
            fill(50);
        }
        assertEquals(List.of(), alerts());
        append("host", event("open", "").setErrno(Errno.EACCES.number()).setRepeats(1_000));
        assertEquals(1, alerts().size());
    }

    @Test
    void neitherANewHolderNorANewLeaderGetsAFirstDay() {
        fill(1);
        nowMs += DAY_MS;
        chains.begin(LIMIT_BYTES, nowMs);
        append("thief", event("unlink", "").setRepeats(1_000));
        assertEquals(
                List.of(
                        "thief has 1001 removals within ten minutes, and had at most 0 in the last week"),
                alerts());
    }

    @Test
    void aFloodOfOneUserPushesOutNoLaterEntryOfHerHost() {
        for (int i = 0; i < 10_000; i++) {
            append(
                    "host",
                    i == 1_000
                            ? event("unlink", "main:/quiet").setUid(2)
                            : event("create", "main:/flood").setUid(1));
        }
        assertEquals(List.of("main:/quiet"), paths(search().setPath("/quiet")));
        assertEquals(List.of(), findings());
    }

    @Test
    void aPathIsFoundInSnapshotsToo() {
        append("host", event("read", "main:/.snapshots/daily/pay/list"));
        append("host", event("read", "main:/.snapshots/pay/other"));
        for (String wanted : List.of("/pay", "main:/pay/list", "/.snapshots/daily")) {
            assertEquals(
                    List.of("main:/.snapshots/daily/pay/list"), paths(search().setPath(wanted)));
        }
    }
}
