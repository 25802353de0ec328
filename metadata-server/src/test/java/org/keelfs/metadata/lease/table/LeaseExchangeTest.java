package org.keelfs.metadata.lease.table;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.keelfs.lease.LeaseHolder;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.keelfs.model.Leasable;
import org.keelfs.model.SessionId;

/**
 * Both halves of the leases on one file, with a kernel that locks pages. Grants, recalls and
 * answers to returns are applied in the order of the messages; everything else runs on threads, in
 * any order. Leases also go back unasked, so that returns cross recalls, and connections break:
 * then messages are lost in both directions, and the client sends again what was not answered.
 */
final class LeaseExchangeTest {
    private static final LeaseTableConfig CONFIG =
            new LeaseTableConfig(
                    10_000_000_000L, 0, 1L << 60, 1L << 60, 1L << 60, 100, 1000, 1L << 60);
    private static final InodeId FILE = new InodeId(7);
    private static final int CLIENTS = 3;
    private static final int STEPS = 600;

    @Test
    @Tag("extended")
    void whoWaitsForALeaseGetsItWithoutAnythingBeingSentAgain() {
        for (long seed = 1; seed <= 2_000; seed++) {
            try {
                new Exchange(seed).run();
            } catch (RuntimeException | AssertionError e) {
                throw new AssertionError("seed " + seed, e);
            }
        }
    }

    /** A call, or a page that the kernel fills or empties. */
    private record Want(boolean page, boolean writes, boolean opens) {}

    private static final class Exchange implements LeaseEffects {
        private final Random random;
        private final LeaseTable table = new LeaseTable(CONFIG, 0, () -> 0);
        private final Map<SessionId, Client> clients = new HashMap<>();
        private final List<Client> list = new ArrayList<>();
        private final Map<Long, Runnable> requests = new HashMap<>();
        private final Map<Long, LeaseState> granted = new HashMap<>();

        /** They leave after the answer to the message that caused them. */
        private final Deque<Runnable> recalls = new ArrayDeque<>();

        private long lastToken;
        private long progress;

        Exchange(long seed) {
            random = new Random(seed);
            for (int i = 1; i <= CLIENTS; i++) {
                var client = new Client(this, new SessionId(i));
                clients.put(client.id, client);
                list.add(client);
                table.onOpen(client.id, 1);
            }
        }

        @Override
        public void recall(SessionId holder, Leasable object, long generation, LeaseMode keep) {
            Client client = clients.get(holder);
            recalls.add(() -> client.down.add(() -> client.onRecall(generation, keep)));
        }

        @Override
        public void granted(long token, List<LeaseState> leases) {
            granted.put(token, leases.getFirst());
            requests.remove(token).run();
        }

        @Override
        public void refused(long token) {
            throw new AssertionError("refused");
        }

        @Override
        public void evict(SessionId session, String why) {
            throw new AssertionError("evicted: " + why);
        }

        void run() {
            for (int i = 0; i < STEPS; i++) {
                Client client = list.get(random.nextInt(CLIENTS));
                if (random.nextInt(6) == 0) {
                    client.want();
                } else if (random.nextInt(60) == 0) {
                    client.giveBackUnasked();
                } else if (random.nextInt(100) == 0) {
                    boolean writes = random.nextBoolean();
                    LeaseNeed need = writes ? LeaseNeed.write(FILE) : LeaseNeed.read(FILE);
                    client.up.add(() -> table.onExpected(client.id, need, 1, this));
                } else if (random.nextInt(150) == 0) {
                    client.reconnect();
                }
                client.step();
                table.invariants();
            }
            int idle = 0;
            for (int i = 0; list.stream().anyMatch(Client::isBusy); i++) {
                assertTrue(i < 100_000, () -> "they go round in circles: " + list);
                long before = progress;
                list.get(random.nextInt(CLIENTS)).step();
                idle = progress == before ? idle + 1 : 0;
                assertTrue(idle < 3_000, () -> "nothing moves any more: " + list);
            }
            assertEquals(0, table.waitingCount());
        }
    }

    private static final class Client {
        private final Exchange net;
        private final SessionId id;
        private final LeaseHolder holder = new LeaseHolder();
        private final Deque<Runnable> up = new ArrayDeque<>();
        private final Deque<Runnable> down = new ArrayDeque<>();
        private final List<BooleanSupplier> threads = new ArrayList<>();

        /** How to send again what is not answered yet. */
        private final Map<Long, Runnable> unanswered = new LinkedHashMap<>();

        private long lastCall;
        private boolean acquiring;
        private int locked;
        private int writers;
        private boolean pages;

        Client(Exchange net, SessionId id) {
            this.net = net;
            this.id = id;
        }

        boolean isBusy() {
            return !up.isEmpty() || !down.isEmpty() || !threads.isEmpty();
        }

        /** The server takes a message, this client does, or one of its threads goes on. */
        void step() {
            switch (net.random.nextInt(4)) {
                case 0 -> take(up);
                case 1 -> take(down);
                default -> {
                    if (!threads.isEmpty()) {
                        BooleanSupplier thread = threads.remove(net.random.nextInt(threads.size()));
                        if (thread.getAsBoolean()) {
                            net.progress++;
                        } else {
                            threads.add(thread);
                        }
                    }
                }
            }
            holder.invariants();
            assertTrue(!pages || holder.mode() != LeaseMode.NONE, "pages without a lease");
            assertTrue(
                    !pages || writers == 0 || holder.mode() == LeaseMode.WRITE,
                    "a store into a page would not be seen");
        }

        private void take(Deque<Runnable> messages) {
            if (!messages.isEmpty()) {
                messages.removeFirst().run();
                net.progress++;
                net.recalls.forEach(Runnable::run);
                net.recalls.clear();
            }
        }

        private void start(Runnable thread) {
            threads.add(
                    () -> {
                        thread.run();
                        return true;
                    });
        }

        // ---- who uses the lease ----

        void want() {
            boolean page = net.random.nextInt(3) == 0;
            boolean writes = net.random.nextBoolean();
            boolean opens = !page && writes && net.random.nextInt(3) == 0;
            var want = new Want(page, writes, opens);
            locked += page ? 1 : 0;
            threads.add(() -> tryStart(want));
        }

        private LeaseMode mode(Want want) {
            boolean write = want.page ? writers > 0 : want.writes;
            return write ? LeaseMode.WRITE : LeaseMode.READ;
        }

        private boolean tryUse(Want want) {
            if (!holder.tryUse(mode(want), want.page)) {
                return false;
            }
            use(want);
            return true;
        }

        private void use(Want want) {
            start(
                    () -> {
                        if (want.page) {
                            pages = true;
                            locked--;
                        } else if (want.opens) {
                            writers++;
                            start(() -> writers--);
                        }
                        holder.endUse(want.page);
                    });
        }

        private boolean tryStart(Want want) {
            if (tryUse(want)) {
                return true;
            }
            if (acquiring || holder.isReturning()) {
                return false;
            }
            acquiring = true;
            acquire(++lastCall, want);
            return true;
        }

        private void acquire(long call, Want want) {
            long token = ++net.lastToken;
            LeaseNeed need =
                    mode(want) == LeaseMode.WRITE ? LeaseNeed.write(FILE) : LeaseNeed.read(FILE);
            net.requests.put(
                    token,
                    () -> {
                        LeaseState grant = net.granted.remove(token);
                        down.add(() -> onGranted(call, grant, want));
                    });
            send(
                    call,
                    () -> net.table.onRequest(token, id, List.of(need), 1, net),
                    () -> {
                        if (net.requests.remove(token) != null) {
                            net.table.onCancel(token, 1, net);
                        }
                        acquire(call, want);
                    });
        }

        private void onGranted(long call, LeaseState grant, Want want) {
            unanswered.remove(call);
            acquiring = false;
            // A recall right behind the grant waits for the thread that asked.
            if (!holder.onGrant(grant.mode(), grant.generation()) || !tryUse(want)) {
                threads.add(() -> tryStart(want));
            }
        }

        // ---- connection ----

        private void send(long call, Runnable request, Runnable again) {
            unanswered.put(call, again);
            up.add(request);
        }

        /** The connection breaks: messages on their way are lost, in both directions. */
        void reconnect() {
            up.clear();
            down.clear();
            List<Runnable> lost = List.copyOf(unanswered.values());
            unanswered.clear();
            lost.forEach(this::start);
            up.add(() -> net.table.onReconnect(id, 1, net));
        }

        // ---- recalls ----

        void giveBackUnasked() {
            if (!acquiring && holder.giveBack()) {
                threads.add(this::giveBackAfterCalls);
            }
        }

        private void onRecall(long generation, LeaseMode keep) {
            if (holder.onRecall(generation, keep)) {
                threads.add(this::giveBackAfterCalls);
            }
        }

        private boolean giveBackAfterCalls() {
            if (!holder.isWithoutCalls()) {
                return false;
            }
            LeaseMode keep = writers > 0 ? LeaseMode.NONE : holder.keep();
            boolean invalidates = keep == LeaseMode.NONE && holder.mode() != LeaseMode.NONE;
            threads.add(() -> giveBackAfterPages(keep, invalidates));
            return true;
        }

        private boolean giveBackAfterPages(LeaseMode keep, boolean invalidates) {
            if (invalidates && locked > 0) {
                return false;
            }
            pages &= !invalidates;
            holder.beginClosing();
            threads.add(() -> giveBackAfterUsers(keep));
            return true;
        }

        private boolean giveBackAfterUsers(LeaseMode keep) {
            if (!holder.isIdle()) {
                return false;
            }
            giveBack(++lastCall, new LeaseReturn(holder.generation(), keep, false));
            return true;
        }

        private void giveBack(long call, LeaseReturn how) {
            send(
                    call,
                    () -> {
                        LeaseState left = net.table.onReturn(id, FILE, how, 1, net);
                        down.add(() -> onReturned(call, how, left));
                    },
                    () -> giveBack(call, how));
        }

        private void onReturned(long call, LeaseReturn how, LeaseState left) {
            unanswered.remove(call);
            if (holder.onReturned(how.generation(), left.mode(), left.generation())) {
                pages &= holder.mode() != LeaseMode.NONE;
            } else {
                threads.add(() -> giveBackAfterUsers(how.keep()));
            }
        }

        @Override
        public String toString() {
            return "%s holds %s, leaving %s, acquiring %s, %d pages locked, %d threads"
                    .formatted(
                            id,
                            holder.mode(),
                            holder.isReturning(),
                            acquiring,
                            locked,
                            threads.size());
        }
    }
}
