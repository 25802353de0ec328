package org.keelfs.it.system.kernel;

import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.US;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.Entry;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.Opened;
import org.keelfs.client.api.RequestScope;
import org.keelfs.client.api.WouldBlock;
import org.keelfs.client.lease.Leases;
import org.keelfs.it.system.host.Journal;
import org.keelfs.it.system.host.SeededScheduler;
import org.keelfs.it.system.host.VirtualProcess;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.jdk.JdkHooks;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;

/**
 * Carries requests from the simulated kernel to a mount's daemon, in place of /dev/fuse and the
 * package {@code fuse.kernel}. Like that package, it first tries each request in non-blocking mode.
 */
public final class FuseConnection {
    private static final long PARKED_MS = 100;

    /** The kernel does not interrupt these requests when their process is killed. */
    private static final Set<String> UNINTERRUPTIBLE =
            Set.of("flush", "release", "releasedir", "writepage");

    /**
     * A request that has no reply yet.
     *
     * @param name such as "write"
     * @param text the request with its process and arguments
     * @param asker the thread that waits for the reply
     */
    public record Request(
            long number,
            int pid,
            InodeId inode,
            String name,
            String text,
            long sinceNs,
            Thread asker,
            BiFunction<FileSystem, Call, ?> body,
            CompletableFuture<Object> reply) {

        /** Whether the request waits for a file lock, which may legitimately take any time. */
        public boolean isLockWait() {
            return name.equals("setlkw");
        }
    }

    /** Bound while a thread serves a request that may wait. */
    private static final ScopedValue<Request> CURRENT = ScopedValue.newInstance();

    private record Server(VirtualProcess daemon, FileSystem files, RequestScope scope) {}

    private final String host;
    private final Journal journal;
    private final SplittableRandom random;
    private final Caller caller;
    private final List<Request> pending = new ArrayList<>();

    /** The pending requests whose process has been killed. */
    private final List<Request> killed = new ArrayList<>();

    /** Null between two daemons. */
    private @Nullable Server server;

    private boolean isAborted;
    private int killsOneIn;
    private long lastNumber;

    /**
     * @param caller the user of all processes on this mount
     */
    public FuseConnection(String host, Journal journal, SplittableRandom random, Caller caller) {
        this.host = host;
        this.journal = journal;
        this.random = random;
        this.caller = caller;
    }

    /** Starts to send requests to a daemon, beginning with those that have no reply yet. */
    public void connect(VirtualProcess daemon, FileSystem files, RequestScope scope) {
        server = new Server(daemon, files, scope);
        for (Request request : List.copyOf(pending)) {
            if (!request.reply.isDone()) {
                send(request);
            }
        }
    }

    /**
     * Keeps all requests for the next daemon.
     *
     * @param deadThreads those of the daemon that were in the kernel, and may have sent requests
     */
    void onDaemonDied(Collection<Thread> deadThreads) {
        pending.removeIf(request -> deadThreads.contains(request.asker));

        server = null;
    }

    /**
     * Sends SIGKILL to the calling process for one in {@code oneIn} requests that block, and for
     * half of those that hang. The value 0 disables this.
     */
    public void killWaitingProcesses(int oneIn) {
        killsOneIn = oneIn;
    }

    public List<Request> pending() {
        return pending;
    }

    /** A reply is considered applied once the process that waits for it has run again. */
    BooleanSupplier watchReply() {
        if (!CURRENT.isBound()) {
            return () -> true;
        }
        Request request = CURRENT.get();
        return () -> !pending.contains(request);
    }

    /** Whether the request that this process is waiting for has this name. */
    boolean isAsking(int pid, String name) {
        return pending.stream()
                .anyMatch(request -> request.pid == pid && request.name.equals(name));
    }

    /** Counts a request by the shared mode, if any, in which the mount holds its inode's lease. */
    private void countSharedMode(VirtualProcess daemon, InodeId inode) {
        if (daemon.newest(Leases.class) instanceof Leases leases) {
            JdkHooks.unscheduledDepth++;
            try {
                journal.onRequestUnder(leases.mode(inode));
            } finally {
                JdkHooks.unscheduledDepth--;
            }
        }
    }

    public boolean isConnected() {
        return !isAborted;
    }

    /** Makes all requests fail with ENOTCONN. */
    void abort() {
        isAborted = true;
        for (Request request : pending) {
            request.reply.completeExceptionally(new FsException(Errno.ENOTCONN));
        }
    }

    /**
     * Sends a request, and waits for its reply.
     *
     * @param what the request's name, then a space and its arguments if it has any
     * @throws FailedCall with the daemon's errno, or with EINTR if the process was killed
     */
    @SuppressWarnings("unchecked") // The reply is the body's result.
    <T> T ask(int pid, InodeId inode, String what, BiFunction<FileSystem, Call, T> body) {
        String name = what.split(" ", 2)[0];
        if (isAborted) {
            throw new FailedCall(Errno.ENOTCONN, name, inode, "the daemon is dead");
        }
        String text =
                "%s p%d %s %s%s"
                        .formatted(host, pid % 100_000, name, inode, what.substring(name.length()));
        var request =
                new Request(
                        ++lastNumber,
                        pid,
                        inode,
                        name,
                        text,
                        VirtualTime.now(),
                        Thread.currentThread(),
                        body,
                        new CompletableFuture<>());
        pending.add(request);
        send(request);
        try {
            Object result = request.reply.join();
            onReply(request, describe(result));
            return (T) result;
        } catch (CompletionException e) {
            var failure = (FsException) Objects.requireNonNull(e.getCause());
            onReply(request, failure.errno() + " " + failure.getMessage());
            throw new FailedCall(failure.errno(), name, inode, "" + failure.getMessage());
        }
    }

    private void send(Request request) {
        if (server instanceof Server to) {
            to.daemon.spawn(request.text, () -> serve(to, request));
        }
    }

    private void serve(Server to, Request request) {
        countSharedMode(to.daemon, request.inode);
        if (to.scope.serve(request.number, () -> tryAnswer(to, request))) {
            return;
        }
        if (killed.contains(request)) {
            Thread.currentThread().interrupt();
        }
        maybeKill(request);
        var waiting = new Call(caller, request.pid, 0, true);
        boolean _ =
                to.scope.serve(
                        request.number,
                        () -> {
                            answer(
                                    to,
                                    request,
                                    () ->
                                            ScopedValue.where(
                                                            Call.EARLY_ANSWER,
                                                            errno -> refuse(request, errno))
                                                    .where(CURRENT, request)
                                                    .call(
                                                            () ->
                                                                    request.body.apply(
                                                                            to.files, waiting)));
                            return true;
                        });
    }

    /** A read that misses the cache is tried once more, as by {@code ParkedRequests}. */
    private boolean tryAnswer(Server to, Request request) {
        WouldBlock missed = attempt(to, request);
        if (missed != null && missed.whenReady() instanceof Executor whenReady) {
            var ready = new CompletableFuture<Boolean>();
            whenReady.execute(() -> ready.complete(true));
            return ready.completeOnTimeout(false, PARKED_MS, TimeUnit.MILLISECONDS).join()
                    && attempt(to, request) == null;
        }
        return missed == null;
    }

    private @Nullable WouldBlock attempt(Server to, Request request) {
        try {
            answer(
                    to,
                    request,
                    () -> request.body.apply(to.files, new Call(caller, request.pid, 0, false)));
            return null;
        } catch (WouldBlock missed) {
            return missed;
        }
    }

    private void answer(Server to, Request request, Supplier<Object> call) {
        try {
            Object result = call.get();
            if (!request.reply.complete(result)) {
                boolean _ = Thread.interrupted();
                releaseUnwanted(
                        to.files, new Call(caller, request.pid, 0, true), request.inode, result);
            }
        } catch (FsException e) {
            request.reply.completeExceptionally(e);
        }
    }

    private static void refuse(Request request, Errno errno) {
        request.reply.completeExceptionally(new FsException(errno, "answered early"));
    }

    /** Closes the handle in a reply that the kernel did not accept, as the daemon has to do. */
    private static void releaseUnwanted(FileSystem files, Call call, InodeId inode, Object result) {
        if (result instanceof Opened opened) {
            files.release(call, inode, opened.handle(), 0, false);
        } else if (result instanceof Created created) {
            releaseUnwanted(files, call, created.entry().attributes().inode(), created.opened());
        }
    }

    /**
     * Most requests complete long before the daemon abandons the request of a killed process. Half
     * of the remaining processes are therefore killed if their request hangs, as an impatient user
     * would do.
     */
    private void maybeKill(Request request) {
        if (killsOneIn == 0 || UNINTERRUPTIBLE.contains(request.name)) {
            return;
        }
        if (random.nextInt(killsOneIn) == 0) {
            killAfter(request, VirtualTime.between(random, 10 * US, 10 * MS));
        } else if (random.nextBoolean()) {
            killAfter(request, VirtualTime.between(random, 200 * MS, 3_000 * MS));
        }
    }

    private void killAfter(Request request, long delayNs) {
        Thread serving = Thread.currentThread();
        Runnable kill =
                () -> {
                    if (killsOneIn > 0 && !request.reply.isDone()) {
                        journal.add("SIGKILL " + request.text);
                        killed.add(request);
                        serving.interrupt();
                    }
                };
        var _ = SeededScheduler.active().startLater(kill, delayNs);
    }

    private void onReply(Request request, String result) {
        pending.remove(request);
        killed.remove(request);
        long tookNs = VirtualTime.now() - request.sinceNs;
        journal.onCall(request.isLockWait() ? 0 : tookNs);
        journal.add(request.text + " -> " + result + " (" + tookNs / US + " us)");
    }

    private static String describe(Object result) {
        return switch (result) {
            case Attributes is ->
                    "size " + is.size() + " uid " + is.uid() + " links " + is.linkCount();
            case Entry entry -> entry.attributes().inode().toString();
            case Created created -> describe(created.entry());
            case Opened opened -> opened.directIo() ? "direct" : "cached";
            default -> result.toString();
        };
    }
}
