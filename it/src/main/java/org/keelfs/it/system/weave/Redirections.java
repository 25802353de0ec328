package org.keelfs.it.system.weave;

import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDesc;
import java.lang.constant.ConstantDescs;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;

/**
 * Lists the methods, calls and fields that the weaver replaces or intercepts, so that a run depends
 * only on its seed. A method is named as {@code package/Class.method}, followed by {@code /N} if
 * only the overload with N parameters is meant.
 */
final class Redirections {
    static final ClassDesc JDK_HOOKS = ClassDesc.of("org.keelfs.it.system.jdk.JdkHooks");
    static final ClassDesc HOST_CALLS = ClassDesc.of("org.keelfs.it.system.host.HostCalls");
    static final ClassDesc PREEMPTION = ClassDesc.of("org.keelfs.it.system.host.Preemption");

    static final String FUTURE = "java/util/concurrent/CompletableFuture";

    /** The new body of a method. */
    sealed interface Body {}

    /** Calls the hook of this name with the method's first arguments, the receiver included. */
    record Hook(ClassDesc owner, String name) implements Body {}

    /** Returns a constant, or nothing from a void method. */
    record Fixed(ConstantDesc value) implements Body {}

    private static final Body NOTHING = new Fixed(0);
    private static final Body FALSE = new Fixed(0);
    private static final Body TRUE = new Fixed(1);

    /** The classes of java.base that use a clock, a random number or a thread pool. */
    static final Pattern JDK_CLASSES =
            Pattern.compile(
                    "(java/util/concurrent/.*|java/lang/(Thread|VirtualThread|Class|Enum)"
                            + "|java/time/Clock.*|java/security/SecureRandom"
                            + "|java/util/(Date|Random|Timer.*|ImmutableCollections)"
                            + "|java/util/stream/AbstractPipeline|sun/nio/ch/FileChannelImpl)"
                            + "\\.class");

    /** The libraries that use a clock, a random number or a disk, as names of their jars. */
    static final Pattern LIBRARIES =
            Pattern.compile(
                    "(netty-(common|transport)|ratis-(common|server)|caffeine)-\\d.*\\.jar");

    /** The methods whose bodies are replaced. */
    static final Map<String, Body> BODIES =
            Map.ofEntries(
                    jdk("java/lang/VirtualThread.schedule", "schedule"),
                    jdk("java/lang/VirtualThread.hashCode", "threadHash"),
                    jdk("java/time/Clock.currentInstant", "instant"),
                    jdk("java/util/Random.seedUniquifier", "randomSeed"),
                    jdk("java/util/concurrent/ThreadLocalRandom.nextSeed", "randomLong"),
                    jdk("java/util/concurrent/ThreadLocalRandom.nextSecondarySeed", "randomInt"),
                    jdk("java/security/SecureRandom.nextBytes/1", "randomBytes"),
                    jdk(FUTURE + ".arrangeTimeout", "arrangeTimeout"),
                    jdk(FUTURE + ".delayedExecutor", "delayedExecutor"),
                    jdk("org/keelfs/base/BootClock.nanoTime", "nanoTime"),
                    host("org/keelfs/rpc/SecureSockets.of", "sockets"),
                    host("org/keelfs/cli/host/JoinClient.ask", "logIn"),
                    Map.entry("org/keelfs/port/OpenPort.listen", NOTHING),
                    Map.entry("org/keelfs/port/OpenPort.close", NOTHING),
                    host("org/keelfs/client/mount/Host.name", "hostName"),
                    host("org/keelfs/client/mount/Host.number", "hostNumber"),
                    host("org/apache/ratis/util/TimeoutExecutor.getInstance", "ratisTimer"),
                    // The registry is static, and would retain killed servers forever.
                    Map.entry(
                            "org/apache/ratis/util/JmxRegister.register",
                            new Fixed(ConstantDescs.NULL)),
                    // The scheduler does the work of the JDK's unblocker thread.
                    Map.entry("java/lang/VirtualThread.unblockVirtualThreads", NOTHING),
                    Map.entry("java/util/stream/AbstractPipeline.isParallel", FALSE),
                    // This check computes a signature, which costs more than the rest of the
                    // startup.
                    Map.entry("org/keelfs/config/TlsFiles.isKeyOfCertificate", TRUE),
                    Map.entry("org/keelfs/client/data/SystemMemory.residentBytes", new Fixed(0L)),
                    // Netty's global thread would die with the process that happened to start it.
                    Map.entry("io/netty/util/concurrent/GlobalEventExecutor.inEventLoop", TRUE),
                    Map.entry("io/netty/util/concurrent/DefaultPromise.checkDeadLock", NOTHING));

    /** Calls from outside the JDK that go to the method of the same name in {@code HostCalls}. */
    static final Set<String> CALLS =
            Set.of(
                    "java/nio/channels/FileChannel.read",
                    "java/nio/channels/FileChannel.write",
                    "java/nio/channels/FileChannel.force",
                    "org/rocksdb/RocksDB.syncWal",
                    "java/nio/file/FileStore.getUsableSpace",
                    "java/nio/file/FileStore.getTotalSpace",
                    "java/net/ServerSocket.bind",
                    "java/lang/Runtime.addShutdownHook",
                    "java/lang/Runtime.halt",
                    "java/lang/System.exit",
                    "java/lang/Thread.threadId",
                    "java/lang/Thread.getId",
                    "java/lang/Thread.onSpinWait",
                    "java/lang/ProcessHandle.pid",
                    "java/lang/Math.random");

    /** Calls that go to the method of the same name in {@code JdkHooks}. */
    static final Set<String> CLOCKS =
            Set.of("java/lang/System.nanoTime", "java/lang/System.currentTimeMillis");

    /** Calls whose results hold native memory or files, which a kill has to free. */
    static final Set<String> OPENERS =
            Set.of(
                    "org/rocksdb/RocksDB.open",
                    "org/rocksdb/RocksDB.openReadOnly",
                    "java/lang/foreign/Arena.ofShared");

    /** The constructors whose objects the simulator can get from {@code VirtualProcess.newest}. */
    static final Set<String> WATCHED =
            Set.of(
                    "org/keelfs/metadata/lease/table/LeaseTable.<init>",
                    "org/keelfs/metadata/raft/RatisLog.<init>",
                    "org/keelfs/client/lease/Leases.<init>",
                    "org/keelfs/client/meta/MetadataSession.<init>",
                    "org/keelfs/metadata/join/JoinPort.<init>");

    /** The methods of a platform thread that are forwarded to its virtual twin. */
    static final Set<String> TO_TWIN =
            Set.of(
                    "java/lang/Thread.start/0",
                    "java/lang/Thread.start/1",
                    "java/lang/Thread.interrupt/0",
                    "java/lang/Thread.isInterrupted/0",
                    "java/lang/Thread.alive/0",
                    "java/lang/Thread.threadState/0",
                    "java/lang/Thread.join/1");

    static final String ASYNC_POOL = FUTURE + ".ASYNC_POOL";
    static final String SCHEDULER = "java/lang/VirtualThread.scheduler";
    static final String OPEN_CHANNEL = "sun/nio/ch/FileChannelImpl.open";

    /**
     * Classes with static state, which all simulated processes share. They get no preemption
     * points, because a process that is killed or paused inside them would block the others.
     */
    private static final Pattern SHARED_BY_PROCESSES =
            Pattern.compile(
                    "org/keelfs/(process|metrics|crypto|parity|config|cli)/.*"
                            + "|.*/(ThrottledLog|CallTrace|RankedLock|LockOrder|\\w*Statistics).*");

    private Redirections() {}

    private static Map.Entry<String, Body> jdk(String method, String hook) {
        return Map.entry(method, new Hook(JDK_HOOKS, hook));
    }

    private static Map.Entry<String, Body> host(String method, String hook) {
        return Map.entry(method, new Hook(HOST_CALLS, hook));
    }

    /** Whether the class with this internal name gets preemption points. */
    static boolean isPreemptible(String name) {
        return name.startsWith("org/keelfs/") && !SHARED_BY_PROCESSES.matcher(name).matches();
    }

    /** Whether the methods of the class with this internal name synchronize threads. */
    static boolean isConcurrent(String name) {
        return name.startsWith("java/util/concurrent/")
                ? !name.endsWith("TimeUnit") && !name.endsWith("Adder")
                : name.endsWith("/RankedLock") || name.contains("/caffeine/");
    }

    /**
     * The members that the weaver must find. If one of them were missed, runs would not be
     * reproducible.
     */
    static Set<String> required() {
        var all = new TreeSet<>(BODIES.keySet());
        all.addAll(TO_TWIN);
        all.addAll(WATCHED);
        all.addAll(Set.of(ASYNC_POOL, SCHEDULER, OPEN_CHANNEL));
        return all;
    }
}
