package org.keelfs.csi;

import io.grpc.BindableService;
import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerDomainSocketChannel;
import io.netty.channel.unix.DomainSocketAddress;
import java.io.IOException;
import java.net.ConnectException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

/** Serves gRPC services on a Unix socket. Its file permissions decide who may call them. */
public final class CsiSocket implements AutoCloseable {
    /** The size of sun_path in unix(7), without the NUL. */
    private static final int PATH_BYTES_MAX = 107;

    private final EventLoopGroup loop;
    private final Server server;

    /**
     * Starts to listen. A socket that a killed process has left is replaced.
     *
     * @param callers runs each call on a thread that may wait
     * @throws FsException EBUSY if another process listens there, or EINVAL for an unusable path
     */
    public CsiSocket(Path path, List<BindableService> services, Executor callers)
            throws IOException {
        requireFree(path);
        loop = new MultiThreadIoEventLoopGroup(1, EpollIoHandler.newFactory());
        var builder =
                NettyServerBuilder.forAddress(new DomainSocketAddress(path.toString()))
                        .channelType(EpollServerDomainSocketChannel.class)
                        .bossEventLoopGroup(loop)
                        .workerEventLoopGroup(loop)
                        .withChildOption(io.netty.channel.ChannelOption.SO_KEEPALIVE, null)
                        .executor(callers);
        services.forEach(builder::addService);
        server = builder.build().start();
    }

    /** Throws what the constructor would throw for this path, and removes a stale socket. */
    public static void requireFree(Path path) throws IOException {
        FsException.require(
                path.toString().getBytes(StandardCharsets.UTF_8).length <= PATH_BYTES_MAX,
                Errno.EINVAL,
                "the path of a socket can have at most 107 bytes: " + path);
        FsException.require(
                Files.isDirectory(path.resolveSibling("")),
                Errno.ENOENT,
                "no such directory: " + path.getParent());
        if (Files.notExists(path, LinkOption.NOFOLLOW_LINKS)) {
            return;
        }
        FsException.require(
                Files.readAttributes(path, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS)
                        .isOther(),
                Errno.EINVAL,
                path + " exists, and is not a socket");
        try (var _ = SocketChannel.open(UnixDomainSocketAddress.of(path))) {
            throw new FsException(Errno.EBUSY, "another process listens on " + path);
        } catch (ConnectException _) {
            Files.delete(path);
        }
    }

    /** Stops listening, and removes the socket. Calls in progress fail, and are safe to repeat. */
    @Override
    public void close() {
        var _ = server.shutdownNow();
        var _ = loop.shutdownGracefully(0, 1, TimeUnit.SECONDS).awaitUninterruptibly();
    }
}
