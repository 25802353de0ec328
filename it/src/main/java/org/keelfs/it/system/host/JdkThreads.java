package org.keelfs.it.system.host;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.lang.invoke.VarHandle;
import java.util.concurrent.Executor;
import org.keelfs.it.system.weave.WeavingException;

/**
 * The private members of {@code java.lang.VirtualThread} that the scheduler needs. If a new JDK
 * changes them, only this class and {@code Redirections} have to follow.
 */
final class JdkThreads {
    private static final VarHandle STATE;
    private static final VarHandle ON_WAITING_LIST;
    private static final VarHandle NEXT;
    private static final VarHandle SCHEDULER;
    private static final MethodHandle TAKE_WAITING_LIST;
    private static final MethodHandle UNBLOCK;
    private static final int BLOCKED;
    private static final int WAIT;
    private static final int TIMED_WAIT;

    static {
        try {
            Class<?> type = Class.forName("java.lang.VirtualThread");
            var lookup = MethodHandles.privateLookupIn(type, MethodHandles.lookup());
            STATE = lookup.findVarHandle(type, "state", int.class);
            ON_WAITING_LIST = lookup.findVarHandle(type, "onWaitingList", boolean.class);
            NEXT = lookup.findVarHandle(type, "next", type);
            SCHEDULER = lookup.findVarHandle(type, "scheduler", Executor.class);
            TAKE_WAITING_LIST =
                    lookup.findStatic(
                            type, "takeVirtualThreadListToUnblock", MethodType.methodType(type));
            UNBLOCK = lookup.findVirtual(type, "unblock", MethodType.methodType(void.class));
            BLOCKED = (int) lookup.findStaticVarHandle(type, "BLOCKED", int.class).get();
            WAIT = (int) lookup.findStaticVarHandle(type, "WAIT", int.class).get();
            TIMED_WAIT = (int) lookup.findStaticVarHandle(type, "TIMED_WAIT", int.class).get();
        } catch (ReflectiveOperationException e) {
            throw WeavingException.ofUnsupportedJdk(String.valueOf(e.getMessage()));
        }
    }

    private JdkThreads() {}

    static Executor schedulerOf(Thread thread) {
        return (Executor) SCHEDULER.get(thread);
    }

    /** Whether the thread waits to enter a monitor, or in {@link Object#wait}. */
    static boolean isAtMonitor(Thread thread) {
        int state = (int) STATE.getVolatile(thread);
        return state == BLOCKED || state == WAIT || state == TIMED_WAIT;
    }

    /** Whether the JVM has chosen the thread as the next owner of a monitor. */
    static boolean isToBeUnblocked(Thread thread) {
        return (boolean) ON_WAITING_LIST.getVolatile(thread);
    }

    /**
     * Does the work of the JDK's unblocker thread once, so that monitors need no weaving. Waits if
     * no thread {@link #isToBeUnblocked}.
     */
    static void unblockAll() {
        try {
            Thread thread = (Thread) TAKE_WAITING_LIST.invoke();
            while (thread != null) {
                Thread next = (Thread) NEXT.getVolatile(thread);
                NEXT.setVolatile(thread, (Thread) null);
                ON_WAITING_LIST.setVolatile(thread, false);
                UNBLOCK.invoke(thread);
                thread = next;
            }
        } catch (Throwable e) {
            throw WeavingException.ofUnsupportedJdk(e.toString());
        }
    }
}
