package org.keelfs.metadata.monitor;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.metadata.log.LocalLog;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.quota.QuotaLists;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.MonitorTables.Alert;
import org.keelfs.schema.MonitorTables.SentAlerts;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.MetadataMember;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.QuotaProto.ListQuotasRequest;

@Timeout(60)
final class MonitorTest {
    private static final StatusReply FAILING_DISK =
            StatusReply.newBuilder()
                    .addNodes(NodeStatus.newBuilder().setNode(1).setDiskFailing(true))
                    .build();

    @TempDir Path directory;
    private final Mailbox mailbox = new Mailbox();
    private LocalLog log;
    private AlertSender sender;

    @BeforeEach
    void open() throws IOException {
        log =
                LocalLog.open(
                        directory.resolve("store"),
                        StoreBudget.SMALL,
                        Thread.ofPlatform().factory(),
                        _ -> {});
        sender = senderTo("ops@example.org");
    }

    private AlertSender senderTo(String recipient) {
        return new AlertSender(
                "prod", List.of(new MailTarget(recipient, mailbox.address())), Runnable::run);
    }

    @AfterEach
    void close() {
        log.close();
        mailbox.close();
    }

    private long mails(String text) {
        return mailbox.mails().stream().filter(mail -> mail.contains(text)).count();
    }

    /** A term with one look at the cluster: a closed monitor ends after its first look. */
    private void lookOnce(MetadataLog termLog) {
        var monitor =
                new Monitor(
                        new OwnCalls(rpc -> rpc.reply(FAILING_DISK)),
                        sender,
                        new MonitorRows(termLog));
        monitor.close();
        monitor.run();
    }

    /** The log, but each commit fails. */
    private MetadataLog failing(Exception failure) {
        return (MetadataLog)
                Proxy.newProxyInstance(
                        getClass().getClassLoader(),
                        new Class<?>[] {MetadataLog.class},
                        (_, method, arguments) ->
                                method.getName().equals("submitSynced")
                                        ? CompletableFuture.failedFuture(failure)
                                        : method.invoke(log, arguments));
    }

    @Test
    void alertsAreSentAlsoWhenTheServersDiskIsFull() throws IOException {
        lookOnce(failing(new IOException("No space left on device")));

        assertEquals(1, mails("bad disk"));
    }

    @Test
    void ofThreeLeadersOnlyTheFirstThatCommitsSendsAnAlert() throws IOException {
        lookOnce(failing(new RpcException(RpcStatus.UNREACHABLE, "the term has ended")));
        assertEquals(0, mails("bad disk"));

        lookOnce(log);
        assertEquals(1, mails("bad disk"));

        lookOnce(log);
        assertEquals(1, mails("bad disk"));
    }

    @Test
    void theNextLeaderDeliversAnAlertThatTheLastOneCouldNot() throws IOException {
        AlertSender working = sender;
        sender = senderTo("nobody@example.org");
        sender.close(); // The server ends before its second attempt.
        lookOnce(log);

        sender = working;
        lookOnce(log);
        assertEquals(1, mails("bad disk"));

        lookOnce(log);
        assertEquals(1, mails("bad disk"));
    }

    @Test
    void anUndeliveredAlertIsNotRepeatedAfterItsProblemIsOver() throws IOException {
        var begun = new Alert("quota", "the quota is full", 1, false);
        var over = new Alert("quota", "the quota was full", 1, true);
        new MonitorRows(log).putSentAlerts(new SentAlerts(List.of(), List.of(begun, over)));

        lookOnce(log);

        assertEquals(0, mails("the quota is full"));
        assertEquals(1, mails("the quota was full"));
    }

    @Test
    void allLeadersHaveOneKeyForTheMetrics() {
        String key = new MonitorRows(log).metricsKey();

        assertEquals(43, key.length());
        assertEquals(key, new MonitorRows(log).metricsKey());
    }

    private static FindLeaderReply view(String leader, long incarnation) {
        var view = FindLeaderReply.newBuilder().setLeader(leader).setIncarnation(incarnation);
        for (String name : List.of("a", "b", "c")) {
            view.addMembers(MetadataMember.newBuilder().setName(name));
        }
        return view.build();
    }

    @Test
    void aServerWithoutALeaderForAMinuteSendsOneAlertByItself() throws IOException {
        var watch = new LeaderWatch("a", sender);
        watch.onView(view("", 0), 1_000);
        watch.onView(view("a", 0), 60_000); // Elected, but it takes no calls.
        assertEquals(0, mails("[keelfs"));

        watch.onView(view("", 0), 61_000);
        watch.onView(view("", 0), 200_000);
        assertEquals(1, mails("a finds no leader: the file system needs 2 of a, b, c"));

        watch.onView(view("b", 0), 260_000);
        assertEquals(1, mails("] over"));
    }

    @Test
    void electionsAndAServerThatJoinsCauseNoAlert() throws IOException {
        for (var calm : List.of(view("b", 0), view("a", 7), FindLeaderReply.getDefaultInstance())) {
            var watch = new LeaderWatch("a", sender);
            watch.onView(view("", 0), 1_000);
            watch.onView(calm, 50_000);
            watch.onView(view("", 0), 100_000);
        }

        assertEquals(0, mails("[keelfs"));
    }

    @Test
    @Timeout(10)
    void aBugInAnOwnCallIsAnsweredAtOnce() {
        var broken =
                (MetadataLog)
                        Proxy.newProxyInstance(
                                getClass().getClassLoader(),
                                new Class<?>[] {MetadataLog.class},
                                (_, _, _) -> {
                                    throw new IllegalStateException("a bug");
                                });
        var routes = new RpcRoutes();
        new QuotaLists(broken, Runnable::run).addTo(routes);
        var calls = new OwnCalls(rpc -> routes.decoded(rpc).run());
        var failure =
                assertThrows(
                        CompletionException.class,
                        () -> calls.call(Rpcs.LIST_QUOTAS, ListQuotasRequest.getDefaultInstance()));
        assertEquals(
                RpcStatus.FAILED,
                assertInstanceOf(RpcException.class, failure.getCause()).status());
    }
}
