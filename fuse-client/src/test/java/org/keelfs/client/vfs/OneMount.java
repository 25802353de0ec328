package org.keelfs.client.vfs;

import java.lang.reflect.Proxy;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.keelfs.base.Clock;
import org.keelfs.client.api.AtimePolicy;
import org.keelfs.client.api.Call;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.data.FileData;
import org.keelfs.client.job.Jobs;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.lock.FileLocks;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.meta.QuietListener;
import org.keelfs.client.meta.RestartedServer;
import org.keelfs.client.meta.TestSession;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.model.Caller;
import org.keelfs.rpc.RpcCaller;

/** The file system of a mount, above a metadata server and file data of the test. */
final class OneMount implements AutoCloseable {
    static final Call CALL = new Call(Caller.ROOT, 1, 0, true);
    static final long TIMEOUT_MS = 10_000;

    private final TestSession server;
    final MetadataSession session;
    final Leases leases;
    final Vfs vfs;

    private final class Resuming extends QuietListener {
        @Override
        public void onServerRestarted(RestartedServer restarted) {
            if (restarted.hasSuspended()) {
                vfs.resume(restarted);
            }
        }
    }

    OneMount(RpcCaller peer, FileData data) {
        this(peer, data, KernelCache.NONE);
    }

    OneMount(RpcCaller peer, FileData data, KernelCache kernel) {
        server = new TestSession(peer, new Resuming(), TIMEOUT_MS);
        session = server.session;
        leases = new Leases(session, TIMEOUT_MS);
        session.open();
        var cache = new MetadataCache(1_000, 1_000, MountRecord.NONE);
        vfs =
                new Vfs(
                        session,
                        leases,
                        new FileLocks(session, server.threads, 1, TIMEOUT_MS, MountRecord.NONE),
                        new NamespaceWriter(
                                session,
                                leases,
                                cache,
                                Clock.SYSTEM,
                                false,
                                TIMEOUT_MS,
                                MountRecord.NONE,
                                () -> false),
                        cache,
                        data,
                        Clock.SYSTEM,
                        new VfsOptions(
                                AtimePolicy.ALL,
                                () -> false,
                                Jobs.none(),
                                MountRecord.NONE,
                                (_, _, _, _) -> {},
                                _ -> true),
                        server.threads,
                        kernel);
    }

    /** Files without bytes. */
    static FileData noBytes() {
        return answering((_, _) -> null);
    }

    /**
     * Returns the answer to a method of {@link FileData}. Null: the default of the method's type.
     */
    interface Answer {
        Object to(String method, Object[] arguments);
    }

    static FileData answering(Answer answer) {
        return (FileData)
                Proxy.newProxyInstance(
                        FileData.class.getClassLoader(),
                        new Class<?>[] {FileData.class},
                        (_, method, arguments) -> {
                            Object given = answer.to(method.getName(), arguments);
                            Class<?> type = method.getReturnType();
                            if (given != null) {
                                return given;
                            } else if (type == boolean.class) {
                                return false;
                            } else if (method.getName().equals("flushTogether")) {
                                return CompletableFuture.completedFuture(true);
                            } else if (type == int.class) {
                                return 0;
                            } else if (type == long.class) {
                                return method.getName().equals("storedSize") ? Long.MAX_VALUE : 0L;
                            }
                            if (type == NavigableMap.class) {
                                return new TreeMap<>();
                            }
                            return type == List.class ? List.of() : null;
                        });
    }

    @Override
    public void close() {
        server.close();
    }
}
