package org.keelfs.metadata.monitor;

import static org.junit.jupiter.api.Assertions.assertEquals;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import java.time.Instant;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.keelfs.report.ClusterHealth;
import org.keelfs.report.Concern;
import org.keelfs.schema.MonitorTables.Alert;
import org.keelfs.wire.proto.MetadataProto.MemberStatus;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.slf4j.LoggerFactory;

final class LogErrorAlertsTest {
    private static final long MINUTE = 60_000;
    private static final long AT = Instant.parse("2026-03-01T10:00:00.250Z").toEpochMilli();

    private static StatusReply status(long memberMs, long nodeMs, long nodeAheadMs) {
        return StatusReply.newBuilder()
                .addMembers(
                        MemberStatus.newBuilder()
                                .setMember(MetadataMember.newBuilder().setName("b").setHost("beta"))
                                .setLastErrorMs(memberMs))
                .addNodes(
                        NodeStatus.newBuilder()
                                .setNode(4)
                                .setName("d")
                                .setHost("delta")
                                .setLastErrorMs(nodeMs)
                                .setClockAheadMs(nodeAheadMs))
                .build();
    }

    /** For each alert that is due, whether it says "over". */
    private static List<Boolean> look(Alerts alerts, long errorMs, long nowMs) {
        return alerts.onConcerns(LogErrorAlerts.of(status(0, errorMs, 0), nowMs), nowMs).stream()
                .map(Alert::over)
                .toList();
    }

    @Test
    void theAlertNamesTheServerTheTimeAndTheHost() {
        assertEquals(
                List.of(
                        "metadata server b logged an error at 2026-03-01T10:00:00Z: look for ERROR in its log on beta",
                        "d logged an error at 2026-03-01T10:00:00Z: look for ERROR in its log on delta"),
                LogErrorAlerts.of(status(AT, AT, 0), AT).stream().map(Concern::text).toList());
    }

    @Test
    void anErrorIsNoProblemOfTheCluster() {
        long nowMs = System.currentTimeMillis();
        assertEquals(
                new ClusterHealth(status(0, 0, 0)).attention(),
                new ClusterHealth(status(nowMs, nowMs, 0)).attention());
    }

    @Test
    void aSeriesOfErrorsIsOneAlertAcrossAFailoverAndALaterErrorIsAnother() {
        var first = new Alerts(List.of(), AT);
        assertEquals(List.of(), look(first, 0, AT));
        assertEquals(List.of(false), look(first, AT, AT));
        long lastMs = AT + 5 * MINUTE;
        var next = new Alerts(first.told(), lastMs);
        assertEquals(List.of(), look(next, 0, lastMs)); // The node has not reported yet.
        assertEquals(List.of(), look(next, lastMs, lastMs + 5_000));
        assertEquals(List.of(), look(next, lastMs, lastMs + 10 * MINUTE - 1));
        assertEquals(List.of(true), look(next, lastMs, lastMs + 11 * MINUTE));
        assertEquals(List.of(false), look(next, lastMs + 12 * MINUTE, lastMs + 12 * MINUTE));
    }

    @Test
    void theWrongClockOfANodeHidesNoError() {
        for (long aheadMs : new long[] {-60 * MINUTE, 60 * MINUTE}) {
            assertEquals(1, LogErrorAlerts.of(status(0, AT + aheadMs, aheadMs), AT).size());
        }
    }

    @Test
    void anAbsurdTimeCausesNoAlert() {
        for (long errorMs : new long[] {Long.MIN_VALUE, -1, AT + 60 * MINUTE, Long.MAX_VALUE}) {
            assertEquals(List.of(), LogErrorAlerts.of(status(errorMs, errorMs, 0), AT));
        }
    }

    /** The level of the line with which a sender gives up an alert. */
    private static Level lastLevel(Alert alert) {
        var logger = (ch.qos.logback.classic.Logger) LoggerFactory.getLogger(AlertSender.class);
        var lines = new ListAppender<ILoggingEvent>();
        lines.start();
        logger.addAppender(lines);
        try (var mailbox = new Mailbox()) {
            var refusing = new MailTarget("nobody@example.org", mailbox.address());
            var sender = new AlertSender("prod", List.of(refusing), Runnable::run);
            sender.close(); // A closed sender gives up after its first attempt.
            var _ = sender.send(alert);
        } finally {
            logger.detachAppender(lines);
        }
        return lines.list.stream()
                .filter(
                        line ->
                                line.getFormattedMessage()
                                        .matches("Gave up .*" + Pattern.quote(alert.text())))
                .findFirst()
                .orElseThrow()
                .getLevel();
    }

    @Test
    void aFailedDeliveryIsAnErrorButDoesNotRenewTheAlertAboutThatError() {
        assertEquals(Level.ERROR, lastLevel(new Alert("disk:3", "a bad disk", AT, false)));
        Concern error = LogErrorAlerts.of(status(AT, 0, 0), AT).getFirst();
        for (boolean over : new boolean[] {false, true}) {
            assertEquals(Level.WARN, lastLevel(new Alert(error.key(), error.text(), AT, over)));
        }
    }
}
