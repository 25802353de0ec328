package org.keelfs.audit;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.schema.AuditTables;
import org.keelfs.wire.proto.AuditProto;
import org.keelfs.wire.proto.AuditProto.AuditAlert;
import org.keelfs.wire.proto.AuditProto.AuditAlerts;
import org.keelfs.wire.proto.AuditProto.AuditChainEnds;
import org.keelfs.wire.proto.AuditProto.AuditEvent;
import org.keelfs.wire.proto.AuditProto.AuditHead;
import org.keelfs.wire.proto.AuditProto.AuditPoint;
import org.keelfs.wire.proto.AuditProto.AuditRecord;
import org.keelfs.wire.proto.AuditProto.AuditSource;
import org.keelfs.wire.proto.AuditProto.AuditUsage;

/**
 * Stores the audit log in the metadata tables, as two hash chains of records that share one
 * sequence of numbers. The log has a size limit, so a client could try to push out evidence by
 * flooding it. Once a certificate holder has used up its daily share of the log, its records
 * therefore go to the second (overflow) chain, so that a flood displaces only the records of
 * floods.
 *
 * <p>Any row may be unreadable, because a damaged log must not stop the file system.
 */
public record AuditChains(AuditTables rows) {
    /** The index of the chain that normally takes the records. */
    public static final int MAIN = 0;

    static final int OVERFLOW = 1;

    /** The number of chains. */
    public static final int CHAINS = 2;

    static final int HASH_BYTES = 32;

    /** The size limit of the log until a server has set its own. */
    private static final long LIMIT_BYTES = 1L << 30;

    /**
     * A certificate holder may write 1/16 of the size limit per day. The overflow chain is
     * guaranteed a quarter of the limit, so one holder needs 8 days to replace the main chain.
     */
    private static final int DAILY_SHARE = 16;

    private static final int OVERFLOW_SHARE = 4;

    /**
     * Each uid may write 1/8 of its holder's share even if other uids have used up that share. In
     * total, this can exceed the share by half.
     */
    private static final int UID_SHARE = 8;

    /** A full log drops 1/64 of its size limit at once, so that few appends need a scan. */
    private static final int DROPPED_SHARE = 64;

    private static final int DROPPED_ROWS_MAX = 1_024;
    private static final long DROPPED_BYTES_MAX = 4 << 20;

    /** How long an alert stays active. */
    private static final long ALERT_MS = 600_000;

    /**
     * Initial period in which a new cluster is loaded and tried out, which establishes its first
     * baseline of activity.
     */
    private static final long FIRST_DAY_MS = 86_400_000;

    private static final int ALERTS_MAX = 64;

    private static final String HEAD = "head";
    private static final String ALERTS = "alerts";
    private static final String USAGE = "usage:";

    /** Appends one record to each chain that gets events, and the alerts that it causes. */
    public void append(AuditContext stamp, long session, List<AuditEvent> events) {
        AuditHead.Builder head = head().toBuilder();
        var usage =
                new HolderUsage(
                        parse(rows.state(USAGE + stamp.who()), 0, AuditUsage.getDefaultInstance()),
                        stamp.timeMs());
        long share = head.getLimitBytes() / DAILY_SHARE;
        // Reported events and failed calls cost their author nothing, so they may use only half of
        // the share.
        long headroom = events.stream().allMatch(AuditChains::isCheap) ? share / 2 : share;
        long before = usage.bytes();
        Map<Boolean, List<AuditEvent>> inMain =
                events.stream()
                        .collect(
                                Collectors.partitioningBy(
                                        event ->
                                                before < headroom
                                                        || (event.hasUid()
                                                                && usage.bytesOf(event.getUid())
                                                                        < share / UID_SHARE
                                                                && before < share + share / 2)));
        long bytes = 0;
        for (int chain = 0; chain < CHAINS; chain++) {
            List<AuditEvent> part = inMain.getOrDefault(chain == MAIN, List.of());
            if (!part.isEmpty()) {
                long added =
                        put(
                                head,
                                chain,
                                AuditRecord.newBuilder()
                                        .setWho(stamp.who())
                                        .setTimeMs(stamp.timeMs())
                                        .setSession(session)
                                        .addAllEvents(part));
                bytes += chain == MAIN ? added : 0;
            }
        }
        List<AuditAlert> alerts = usage.add(stamp, events, bytes, () -> isFirstDay(stamp));
        boolean all = usage.bytes() >= share;
        if (before < (all ? share : share / 2)
                && usage.bytes() >= share / 2
                && !isFirstDay(stamp)) {
            String text =
                    "%s has used up %s of its share of the audit log for today, and its further %s are dropped first: look at them, or raise audit-size"
                            .formatted(
                                    stamp.who(),
                                    all ? "all" : "half",
                                    all ? "entries" : "opens and failures");
            alerts.add(alert("share:" + stamp.who(), text, stamp.timeMs()));
        }
        for (AuditAlert alert : alerts) {
            raise(head, alert, AuditEvent.newBuilder().setAction("alert").setWho(stamp.who()));
        }
        rows.putState(USAGE + stamp.who(), usage.stored().toByteArray());
        rows.putState(HEAD, head.build().toByteArray());
    }

    /**
     * Returns whether the log began less than a day ago. A new certificate holder gets no grace
     * period of its own, because someone who stole an invitation would get it too.
     */
    private boolean isFirstDay(AuditContext stamp) {
        AuditRecord first = record(1);
        // A clock that was far ahead must not prolong the day.
        return first != null && Math.abs(stamp.timeMs() - first.getTimeMs()) < FIRST_DAY_MS;
    }

    /**
     * Returns whether an event was merely reported by a mount, or is a failed call. A client can
     * cause any number of these.
     */
    public static boolean isCheap(AuditEvent event) {
        return event.getSource() == AuditSource.REPORTED_BY_MOUNT || event.getErrno() != 0;
    }

    /** Records that entries are missing or changed. {@code audit verify} reports this entry. */
    public void appendGap(String action, String text, long nowMs) {
        AuditHead.Builder head = head().toBuilder();
        raise(
                head,
                alert(action, text, nowMs),
                AuditEvent.newBuilder().setAction(action).setSource(AuditSource.GAP_IN_LOG));
        rows.putState(HEAD, head.build().toByteArray());
    }

    /**
     * Sets the size limit when a server becomes the leader. First checks that no records were
     * removed from the start of the chains, because the next record would otherwise certify the
     * removal.
     */
    public void begin(long limitBytes, long nowMs) {
        AuditHead head = head();
        AuditRecord newest = record(lastNumber(head));
        if (newest != null && !newest.getDroppedList().equals(dropped(head))) {
            appendGap(
                    "tampering",
                    "the oldest records of the audit log were removed, and not by its size limit",
                    nowMs);
        }
        if (head.getLimitBytes() != limitBytes) {
            rows.putState(HEAD, head().toBuilder().setLimitBytes(limitBytes).build().toByteArray());
        }
    }

    /**
     * Returns the last record of each chain, for the signed log positions (marks) that storage
     * nodes keep.
     */
    public List<AuditPoint> points() {
        return head().getChainsList().stream().map(AuditChainEnds::getLast).toList();
    }

    /**
     * Returns the number of the last record that the main chain has dropped, or 0 if it has dropped
     * none.
     */
    public long lastDropped() {
        return head().getChains(MAIN).getDropped().getRecord();
    }

    /** Returns the number of the newest record, or 0 if there is none. */
    public long lastNumber() {
        return lastNumber(head());
    }

    /**
     * Checks an earlier result of {@link #points} against the log. Returns the number of the newest
     * of these records that is missing or has another hash, or 0 if there is none.
     */
    public long contradicted(List<AuditPoint> points) {
        AuditHead head = head();
        long newest = 0;
        for (int chain = 0; chain < Math.min(CHAINS, points.size()); chain++) {
            AuditPoint point = points.get(chain);
            if (point.getRecord() > head.getChains(chain).getDropped().getRecord()) {
                byte[] value = rows.row(chain, point.getRecord());
                if (value == null || !storedHash(value).equals(point.getHash())) {
                    newest = Math.max(newest, point.getRecord());
                }
            }
        }
        return newest;
    }

    /** Returns the alerts that are still active. */
    public List<AuditAlert> alerts(long nowMs) {
        return parse(rows.state(ALERTS), 0, AuditAlerts.getDefaultInstance())
                .getAlertsList()
                .stream()
                .filter(alert -> Math.abs(nowMs - alert.getTimeMs()) < ALERT_MS)
                .toList();
    }

    /** The record of this number in either chain, or null. */
    public @Nullable AuditRecord record(long number) {
        byte[] value = rows.row(MAIN, number);
        value = value == null ? rows.row(OVERFLOW, number) : value;
        return value == null ? null : recordOf(value);
    }

    static AuditAlert alert(String key, String text, long nowMs) {
        return AuditAlert.newBuilder()
                .setKey(key)
                .setText(AuditTexts.text(text))
                .setTimeMs(nowMs)
                .build();
    }

    private void raise(AuditHead.Builder head, AuditAlert alert, AuditEvent.Builder event) {
        var record =
                AuditRecord.newBuilder()
                        .setWho(AuditContext.SERVER)
                        .setTimeMs(alert.getTimeMs())
                        .addEvents(event.setDetail(alert.getText()));
        long _ = put(head, MAIN, record);
        var lasting = AuditAlerts.newBuilder().addAlerts(alert);
        alerts(alert.getTimeMs()).stream()
                .filter(other -> !other.getKey().equals(alert.getKey()))
                .limit(ALERTS_MAX - 1)
                .forEach(lasting::addAlerts);
        rows.putState(ALERTS, lasting.build().toByteArray());
    }

    /** Appends a record to a chain, and returns the size of the new row in bytes. */
    private long put(AuditHead.Builder head, int chain, AuditRecord.Builder record) {
        dropOldest(head);
        AuditChainEnds ends = head.getChains(chain);
        long number = lastNumber(head) + 1;
        byte[] body =
                record.setPrevious(ends.getLast().getRecord())
                        .addAllDropped(dropped(head))
                        .build()
                        .toByteArray();
        byte[] value = new byte[HASH_BYTES + body.length];
        System.arraycopy(body, 0, value, HASH_BYTES, body.length);
        ByteString hash = hash(ends.getLast().getHash(), number, value);
        hash.copyTo(value, 0);
        rows.putRow(chain, number, value);
        head.setChains(
                chain,
                ends.toBuilder()
                        .setLast(point(number, hash))
                        .setBytes(ends.getBytes() + value.length));
        return value.length;
    }

    private void dropOldest(AuditHead.Builder head) {
        long limit = head.getLimitBytes();
        long overflow = head.getChains(OVERFLOW).getBytes();
        long excess = head.getChains(MAIN).getBytes() + overflow - limit;
        if (excess < 0) {
            return;
        }
        int chain = overflow > limit / OVERFLOW_SHARE ? OVERFLOW : MAIN;
        AuditChainEnds.Builder ends = head.getChains(chain).toBuilder();
        long bytes = Math.min(excess + limit / DROPPED_SHARE, DROPPED_BYTES_MAX);
        for (AuditTables.Row row :
                rows.rowsAfter(chain, ends.getDropped().getRecord(), DROPPED_ROWS_MAX, bytes)) {
            rows.deleteRow(chain, row.number());
            ends.setDropped(point(row.number(), storedHash(row.value())))
                    .setBytes(Math.max(0, ends.getBytes() - row.value().length));
        }
        head.setChains(chain, ends);
    }

    /** Returns, for each chain, the positions of its last dropped record and of its last record. */
    public AuditHead head() {
        AuditHead head = parse(rows.state(HEAD), 0, AuditHead.getDefaultInstance());
        if (head.getChainsCount() == CHAINS) {
            return head;
        }
        return AuditHead.newBuilder()
                .setLimitBytes(LIMIT_BYTES)
                .addAllChains(Collections.nCopies(CHAINS, AuditChainEnds.getDefaultInstance()))
                .build();
    }

    private static long lastNumber(AuditProto.AuditHeadOrBuilder head) {
        return Math.max(
                head.getChains(MAIN).getLast().getRecord(),
                head.getChains(OVERFLOW).getLast().getRecord());
    }

    private static List<Long> dropped(AuditProto.AuditHeadOrBuilder head) {
        return List.of(
                head.getChains(MAIN).getDropped().getRecord(),
                head.getChains(OVERFLOW).getDropped().getRecord());
    }

    /** Returns the position in a chain that a record with this number and hash has. */
    public static AuditPoint point(long number, ByteString hash) {
        return AuditPoint.newBuilder().setRecord(number).setHash(hash).build();
    }

    /** Returns the hash that is stored in a row, without verifying it. */
    public static ByteString storedHash(byte[] value) {
        return ByteString.copyFrom(value, 0, Math.min(HASH_BYTES, value.length));
    }

    /** Computes SHA-256 over the previous hash, the record number, and the record in this row. */
    public static ByteString hash(ByteString before, long number, byte[] value) {
        try {
            MessageDigest digest = MessageDigest.getInstance("SHA-256");
            digest.update(before.toByteArray());
            digest.update(ByteBuffer.allocate(Long.BYTES).putLong(number).array());
            int from = Math.min(HASH_BYTES, value.length);
            digest.update(value, from, value.length - from);
            return ByteString.copyFrom(digest.digest());
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }

    /** Parses the record in a row. Returns an empty record if the row is unreadable. */
    public static AuditRecord recordOf(byte[] value) {
        return parse(value, HASH_BYTES, AuditRecord.getDefaultInstance());
    }

    @SuppressWarnings("unchecked") // A message's parser makes messages of its class.
    private static <M extends MessageLite> M parse(byte @Nullable [] value, int from, M empty) {
        if (value == null || value.length < from) {
            return empty;
        }
        try {
            return (M) empty.getParserForType().parseFrom(value, from, value.length - from);
        } catch (InvalidProtocolBufferException _) {
            return empty;
        }
    }
}
