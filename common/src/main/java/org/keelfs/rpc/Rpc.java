package org.keelfs.rpc;

import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

/**
 * The declaration of one RPC. Each exists once, as a constant of {@link Rpcs}, so compare them with
 * {@code ==}. Immutable.
 *
 * <p>The messages are named by their classes, so that a short command initializes only those that
 * it sends.
 *
 * @param <Q> the request
 * @param <R> the reply
 */
public final class Rpc<Q extends Message, R extends Message> {
    private static final ClassValue<Message> DEFAULTS =
            new ClassValue<>() {
                @Override
                protected Message computeValue(Class<?> type) {
                    return (Message) invoke(type, null, "getDefaultInstance");
                }
            };

    /** How the metadata server treats a call. */
    public enum Trait {
        /**
         * The audit log has no entry for the call itself. Its commands and refusals may have one.
         */
        ROUTINE,
        /**
         * The reply is BUSY until most storage nodes have registered. Only they can reveal that the
         * database is an older copy, in which a number might be reused or a revocation be missing.
         */
        WAITS_FOR_NODES,
        /**
         * The reply describes the storage nodes, so after a server start the call waits briefly for
         * them.
         */
        REPORTS_ON_NODES,

        /**
         * Most of the work happens after the call's first task, so a caller that is subject to a
         * budget may run only one such call at a time.
         */
        ONE_AT_A_TIME
    }

    private final int number;
    private final String name;
    private final Class<Q> request;
    private final Class<R> reply;
    private final AllowedRoles roles;
    private final Set<Trait> traits;

    Rpc(
            int number,
            String name,
            Class<Q> request,
            Class<R> reply,
            AllowedRoles roles,
            Set<Trait> traits) {
        this.number = number;
        this.name = name;
        this.request = request;
        this.reply = reply;
        this.roles = roles;
        this.traits = traits;
    }

    /** The number that identifies the call on the wire. */
    public int number() {
        return number;
    }

    /** The name in audit records, metrics and traces, such as OPEN_SESSION. */
    public String name() {
        return name;
    }

    /** The type of the reply. */
    public Class<R> reply() {
        return reply;
    }

    AllowedRoles roles() {
        return roles;
    }

    /** Whether the server treats the call in this way. */
    public boolean has(Trait trait) {
        return traits.contains(trait);
    }

    /** Decodes the bodies of requests. */
    public Parser<Q> requestParser() {
        return parserOf(request);
    }

    /** Decodes the bodies of replies. */
    public Parser<R> replyParser() {
        return parserOf(reply);
    }

    /**
     * The reply that carries a refusal. Its type must have the fields {@code errno} and {@code
     * message}.
     */
    public R refusal(FsException refused) {
        Message.Builder builder = DEFAULTS.get(reply).newBuilderForType();
        var type = builder.getDescriptorForType();
        builder.setField(type.findFieldByName("errno"), refused.errno().number());
        builder.setField(type.findFieldByName("message"), String.valueOf(refused.getMessage()));
        return reply.cast(builder.build());
    }

    /**
     * Returns the reply, unless it is a {@link #refusal}.
     *
     * @throws FsException with the errno and the message of the refusal
     */
    public R orThrow(R answer) {
        if (invoke(reply, answer, "getErrno") instanceof Integer number && number != 0) {
            Errno errno = Errno.of(number);
            var message = (String) invoke(reply, answer, "getMessage");
            throw new FsException(errno, message.isEmpty() ? errno.name() : message);
        }
        return answer;
    }

    @SuppressWarnings("unchecked") // A generated message has a parser of its own type.
    private static <M extends Message> Parser<M> parserOf(Class<M> type) {
        return (Parser<M>) DEFAULTS.get(type).getParserForType();
    }

    private static Object invoke(Class<?> type, @Nullable Message message, String getter) {
        try {
            return type.getMethod(getter).invoke(message);
        } catch (ReflectiveOperationException e) {
            throw new IllegalArgumentException(type + " has no " + getter, e);
        }
    }

    @Override
    public String toString() {
        return name;
    }
}
