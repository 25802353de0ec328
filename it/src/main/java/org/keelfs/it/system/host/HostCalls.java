package org.keelfs.it.system.host;

import java.io.IOException;
import java.net.ServerSocket;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileStore;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.apache.ratis.util.TimeDuration;
import org.apache.ratis.util.TimeoutExecutor;
import org.apache.ratis.util.function.CheckedRunnable;
import org.keelfs.cli.host.JoinClient;
import org.keelfs.it.system.jdk.JdkHooks;
import org.keelfs.rpc.SecureSockets;
import org.keelfs.security.tls.TlsIdentity;
import org.keelfs.wire.proto.MetadataProto.JoinRequest;
import org.rocksdb.RocksDB;

/**
 * Replacements for operating system calls, which route disk, socket and process operations to the
 * simulated host. The instrumented (woven) product and its libraries call them instead of the
 * originals. A method that replaces an instance method takes the receiver as its first argument.
 * {@code Redirections} lists the callers.
 */
public final class HostCalls {
    /** Above the highest process ID of Linux, so that /proc has no such process. */
    private static final long PID = 9_000_000;

    private HostCalls() {}

    private static VirtualDisk disk() {
        return SeededScheduler.process().host().disk();
    }

    public static SecureSockets sockets(TlsIdentity identity) {
        return new VirtualSockets(SeededScheduler.active().network(), identity.certificate());
    }

    public static JoinClient.Admitted logIn(JoinClient client, JoinRequest request)
            throws ReflectiveOperationException {
        return VirtualLogins.ask(request);
    }

    public static void bind(ServerSocket socket, SocketAddress address, int backlog) {
        // Only the port for logins is such a socket, and VirtualLogins bypasses it.
    }

    public static void bind(ServerSocket socket, SocketAddress address) {
        bind(socket, address, 0);
    }

    public static void onCreated(Object watched) {
        SeededScheduler.process().onCreated(watched);
    }

    public static String hostName() {
        return SeededScheduler.process().host().name();
    }

    public static int hostNumber() {
        return hostName().hashCode();
    }

    public static int read(FileChannel file, ByteBuffer target) throws IOException {
        disk().beforeRead();
        return file.read(target);
    }

    public static int read(FileChannel file, ByteBuffer target, long offset) throws IOException {
        disk().beforeRead();
        return file.read(target, offset);
    }

    public static int write(FileChannel file, ByteBuffer source) throws IOException {
        disk().beforeWrite(file, file.position(), source.remaining());
        return file.write(source);
    }

    public static int write(FileChannel file, ByteBuffer source, long offset) throws IOException {
        disk().beforeWrite(file, offset, source.remaining());
        return file.write(source, offset);
    }

    public static long write(FileChannel file, ByteBuffer[] sources, int first, int count)
            throws IOException {
        long length =
                Arrays.stream(sources, first, first + count).mapToLong(ByteBuffer::remaining).sum();
        disk().beforeWrite(file, file.position(), length);
        return file.write(sources, first, count);
    }

    public static void force(FileChannel file, boolean withMetadata) throws IOException {
        disk().sync(file);
    }

    public static void syncWal(RocksDB database) {
        disk().syncLog(database.getName());
    }

    public static long getUsableSpace(FileStore store) {
        return disk().freeBytes();
    }

    public static long getTotalSpace(FileStore store) {
        return disk().totalBytes();
    }

    public static void addShutdownHook(Runtime runtime, Thread hook) {
        // Simulated processes get no signals.
    }

    public static void halt(Runtime runtime, int code) {
        exit(code);
    }

    public static void exit(int code) {
        throw new AssertionError("the process exits with code " + code);
    }

    public static long threadId(Thread thread) {
        return JdkHooks.engine == null ? 0 : JdkHooks.engine.idOf(thread);
    }

    public static long getId(Thread thread) {
        return threadId(thread);
    }

    public static void onSpinWait() {
        Thread.yield();
    }

    public static long pid(ProcessHandle process) {
        return PID;
    }

    public static double random() {
        return (JdkHooks.randomLong() >>> 11) * 0x1p-53;
    }

    /** Ratis has one static timer, which would die with the first server that has used it. */
    public static TimeoutExecutor ratisTimer() {
        return new TimeoutExecutor() {
            @Override
            public int getTaskCount() {
                return 0;
            }

            @Override
            @SuppressWarnings("unchecked") // The task declares only T.
            public <T extends Throwable> void onTimeout(
                    TimeDuration delay, CheckedRunnable<T> task, Consumer<T> onError) {
                Runnable checked =
                        () -> {
                            try {
                                task.run();
                            } catch (Throwable e) {
                                onError.accept((T) e);
                            }
                        };
                long delayNs = delay.toLong(TimeUnit.NANOSECONDS);
                var _ = SeededScheduler.active().startLater(checked, delayNs);
            }
        };
    }
}
