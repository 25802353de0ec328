package org.keelfs.metadata;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.keelfs.metadata.log.MetadataGroup;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.wire.proto.MetadataProto.FindLeaderReply;
import org.keelfs.wire.proto.MetadataProto.MemberStatus;

/** A real log whose syncs end when the test says so, as with a disk that stands still. */
public final class HeldLog {
    static final MetadataGroup NO_GROUP =
            new MetadataGroup() {
                @Override
                public FindLeaderReply view() {
                    return FindLeaderReply.getDefaultInstance();
                }

                @Override
                public List<MemberStatus> status() {
                    return List.of();
                }
            };

    private final MetadataLog real;
    private final CompletableFuture<Void> released = new CompletableFuture<>();
    private volatile long heldAbove = Long.MAX_VALUE;

    public HeldLog(MetadataLog real) {
        this.real = real;
    }

    /** No record from now on becomes durable before {@link #release}. */
    public void hold() {
        heldAbove = real.appliedPosition();
    }

    public void release() {
        released.complete(null);
    }

    public boolean holdsARecord() {
        return real.appliedPosition() > heldAbove;
    }

    public MetadataLog log() {
        return (MetadataLog)
                Proxy.newProxyInstance(
                        getClass().getClassLoader(),
                        new Class<?>[] {MetadataLog.class},
                        this::invoke);
    }

    private Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
        if (method.isDefault()) {
            return InvocationHandler.invokeDefault(proxy, method, arguments);
        }
        try {
            return switch (method.getName()) {
                case "sync" -> sync((Long) arguments[0]);
                case "syncRead" -> sync(real.appliedPosition());
                default -> method.invoke(real, arguments);
            };
        } catch (InvocationTargetException e) {
            throw e.getCause();
        }
    }

    private CompletableFuture<Long> sync(long position) {
        return position > heldAbove
                ? released.thenCompose(_ -> real.sync(position))
                : real.sync(position);
    }
}
