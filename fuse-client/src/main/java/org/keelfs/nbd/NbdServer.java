package org.keelfs.nbd;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.PooledByteBufAllocator;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFactory;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.ServerChannel;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerDomainSocketChannel;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.handler.flush.FlushConsolidationHandler;
import java.io.IOException;
import java.net.ConnectException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

/**
 * Serves one export on a Unix socket, by the NBD protocol document (doc/proto.md of the NBD
 * project). One event loop owns all state. Calls of the device run on an executor.
 */
public final class NbdServer implements AutoCloseable {
    /** Far more than clients open. Further clients wait in the backlog of the socket. */
    static final int CONNECTIONS_MAX = 64;

    /** Length of sun_path in unix(7), without the terminating NUL. */
    private static final int PATH_BYTES_MAX = 107;

    /** File type bits of st_mode, from inode(7). */
    private static final int TYPE_MASK = 0170000;

    private static final int TYPE_SOCKET = 0140000;

    /** A little more than the socket holds by default, so one read empties it. */
    private static final int READ_BYTES_MAX = 256 << 10;

    private static final int READ_BYTES_MIN = 16 << 10;

    /** Replies that are ready together share one system call. */
    private static final int REPLIES_PER_WRITE_MAX = 32;

    /** How long a close waits for requests, before and after it interrupts them. */
    private static final long CLOSE_SECONDS = 5;

    private final NbdExport export;
    private final Executor executor;
    private final EventLoopGroup loop;
    private final NbdBudget budget;
    private final EpollServerDomainSocketChannel listener = new EpollServerDomainSocketChannel();
    private final Set<NbdConnection> connections = new HashSet<>();

    private NbdServer(NbdExport export, Executor executor, ThreadFactory loopThread) {
        this.export = export;
        this.executor = executor;
        this.loop = new MultiThreadIoEventLoopGroup(1, loopThread, EpollIoHandler.newFactory());
        this.budget = new NbdBudget(loop);
    }

    /**
     * Listens on a new socket that only this user can open. Replaces the socket of a dead server.
     *
     * @param executor gives each call a virtual thread
     * @param loopThread makes the platform thread of the event loop
     * @throws FsException if {@link #checkPath} refuses the path
     */
    public static NbdServer start(
            Path socket, NbdExport export, Executor executor, ThreadFactory loopThread)
            throws IOException {
        if (!Epoll.isAvailable()) {
            throw new IOException(
                    "NBD needs epoll, which does not load: " + Epoll.unavailabilityCause());
        }
        checkPath(socket);
        Files.deleteIfExists(socket);
        var server = new NbdServer(export, executor, loopThread);
        try {
            server.listen(socket);
        } catch (IOException | RuntimeException e) {
            server.close();
            throw e;
        }
        return server;
    }

    /** Throws {@link FsException} unless the path is free, or is the socket of a dead server. */
    public static void checkPath(Path socket) throws IOException {
        FsException.require(
                socket.toString().getBytes(StandardCharsets.UTF_8).length <= PATH_BYTES_MAX,
                Errno.ENAMETOOLONG,
                "the path of a socket has at most " + PATH_BYTES_MAX + " bytes: " + socket);
        Path parent = socket.toAbsolutePath().getParent();
        FsException.require(
                parent == null || Files.isDirectory(parent),
                Errno.ENOENT,
                "no such directory: " + parent);
        if (!Files.exists(socket, LinkOption.NOFOLLOW_LINKS)) {
            return;
        }
        int mode =
                (Integer)
                        Objects.requireNonNull(
                                Files.getAttribute(socket, "unix:mode", LinkOption.NOFOLLOW_LINKS));
        FsException.require(
                (mode & TYPE_MASK) == TYPE_SOCKET,
                Errno.EEXIST,
                socket + " exists and is not a socket");
        try (SocketChannel probe = SocketChannel.open(StandardProtocolFamily.UNIX)) {
            // A blocking connect would wait for a server whose backlog is full.
            probe.configureBlocking(false);
            probe.connect(UnixDomainSocketAddress.of(socket));
        } catch (ConnectException _) {
            return;
        } catch (IOException e) {
            throw new FsException(Errno.EBUSY, socket + " may be in use: " + e.getMessage(), e);
        }
        throw new FsException(Errno.EBUSY, "another server listens on " + socket);
    }

    private void listen(Path socket) throws IOException {
        ChannelFactory<ServerChannel> factory = () -> listener;
        ChannelFuture registered =
                new ServerBootstrap()
                        .group(loop)
                        .channelFactory(factory)
                        .childOption(ChannelOption.ALLOCATOR, PooledByteBufAllocator.DEFAULT)
                        .childOption(
                                ChannelOption.RECVBUF_ALLOCATOR,
                                new AdaptiveRecvByteBufAllocator(
                                        READ_BYTES_MIN, READ_BYTES_MIN, READ_BYTES_MAX))
                        .childOption(ChannelOption.AUTO_READ, false)
                        // Requests before a disconnect request must run, also if the client has
                        // left.
                        .childOption(ChannelOption.ALLOW_HALF_CLOSURE, true)
                        .childOption(ChannelOption.AUTO_CLOSE, false)
                        .childHandler(
                                new ChannelInitializer<Channel>() {
                                    @Override
                                    protected void initChannel(Channel channel) {
                                        accept(channel);
                                    }
                                })
                        .register();
        var _ = registered.syncUninterruptibly();
        // Linux gives the file the mode that the socket has at bind(2). So the file is never open
        // to others.
        Files.setPosixFilePermissions(
                Path.of("/proc/self/fd/" + listener.fd().intValue()),
                PosixFilePermissions.fromString("rw-------"));
        ChannelFuture bound =
                listener.bind(new DomainSocketAddress(socket.toString())).awaitUninterruptibly();
        if (!bound.isSuccess()) {
            throw new IOException(
                    "cannot listen on " + socket + ": " + bound.cause().getMessage(),
                    bound.cause());
        }
    }

    private void accept(Channel channel) {
        var connection = new NbdConnection(channel, export, budget, executor, this::closedCalls);
        channel.pipeline()
                .addLast(new FlushConsolidationHandler(REPLIES_PER_WRITE_MAX, true), connection);
        connections.add(connection);
        limitConnections();
        var _ =
                connection
                        .ended()
                        .thenRun(
                                () -> {
                                    connections.remove(connection);
                                    limitConnections();
                                });
    }

    private CompletableFuture<?> closedCalls() {
        return CompletableFuture.allOf(
                connections.stream()
                        .map(NbdConnection::closedCalls)
                        .toArray(CompletableFuture<?>[]::new));
    }

    private void limitConnections() {
        if (listener.isOpen()) {
            listener.config().setAutoRead(connections.size() < CONNECTIONS_MAX);
        }
    }

    /**
     * Removes the socket, and lets the requests in flight finish. Interrupts those that take long.
     */
    @Override
    public void close() {
        var _ = listener.close().awaitUninterruptibly();
        endConnections(NbdConnection::finish);
        endConnections(NbdConnection::abort);
        var _ = loop.shutdownGracefully(0, CLOSE_SECONDS, TimeUnit.SECONDS).awaitUninterruptibly();
    }

    private void endConnections(Consumer<NbdConnection> how) {
        List<NbdConnection> all =
                CompletableFuture.supplyAsync(() -> List.copyOf(connections), loop).join();
        loop.execute(() -> all.forEach(how));
        var ends = all.stream().map(NbdConnection::ended).toArray(CompletableFuture<?>[]::new);
        var _ =
                CompletableFuture.allOf(ends)
                        .thenApply(_ -> true)
                        .completeOnTimeout(false, CLOSE_SECONDS, TimeUnit.SECONDS)
                        .join();
    }
}
