package org.keelfs.it.arch;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.base.DescribedPredicate.not;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.lang.ArchRule;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Executors;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.keelfs.client.meta.MetadataSession;

/** Who may import whom. A rule that names a missing package, or matches no class, fails. */
final class ArchitectureTest {
    private static final String ROOT = "org.keelfs.";

    private static final JavaClasses CLASSES =
            new ClassFileImporter()
                    .withImportOption(location -> !location.contains("/test-classes/"))
                    .importPackages("org.keelfs");

    private static final String[] STATE_MACHINES =
            packages(
                    "register..",
                    "lease..",
                    "lock..",
                    "replicaset..",
                    "schema",
                    "namespace..",
                    "metadata.access",
                    "metadata.layout.rules",
                    "metadata.lease.table",
                    "metadata.lock.table",
                    "metadata.log.replicated",
                    "metadata.namespace");

    /** Composition roots: the packages that wire a process together, and the command line. */
    private static final String[] ROOTS =
            packages("node", "metadata", "client.mount", "cli..", "it..");

    private static final String[] SYSTEM_CALLS =
            packages("client.vfs", "client.directory", "client.inode", "client.kernel");

    /** base, model, state machines, and above them whatever moves bytes. */
    @Nested
    final class Layers {
        @Test
        void baseImportsNothingOfOurs() {
            uses("base..");
        }

        @Test
        void modelImportsOnlyBase() {
            uses("model..", "base..");
        }

        @Test
        void theSchemaKnowsNoCommand() {
            uses("schema", "base..", "model..", "register..");
        }

        @Test
        void machinesImportBaseModelAndEachOther() {
            for (String machine : STATE_MACHINES) {
                var allowed =
                        new ArrayList<>(
                                List.of(
                                        "base..",
                                        "model..",
                                        "register..",
                                        "lease..",
                                        "lock..",
                                        "replicaset..",
                                        "schema",
                                        "namespace..",
                                        "metadata.lease.table",
                                        "metadata.namespace"));
                if (machine.endsWith(".replicated")) {
                    // The replicated log carries encoded rows.
                    allowed.addAll(List.of("metadata.tables", "schema.proto"));
                }
                if (machine.endsWith(".layout.rules")) {
                    allowed.add("metadata.access"); // A new chunk needs quota.
                }
                uses(machine.substring(ROOT.length()), allowed.toArray(String[]::new));
            }
        }
    }

    @Nested
    final class StateMachines {
        @Test
        void doNoInputOrOutputAndKnowNoThread() {
            check(
                    noClasses()
                            .that()
                            .resideInAnyPackage(STATE_MACHINES)
                            .should()
                            .dependOnClassesThat()
                            .resideInAnyPackage(
                                    "java.io..",
                                    "java.net..",
                                    "java.nio.file..",
                                    "java.nio.channels..",
                                    "java.util.concurrent..",
                                    "io.netty..",
                                    "org.slf4j..")
                            .because("a state machine decides and a driver moves bytes"));
        }

        @Test
        void areGivenTheTime() {
            check(
                    noClasses()
                            .that()
                            .resideInAnyPackage(STATE_MACHINES)
                            .should()
                            .dependOnClassesThat()
                            .haveFullyQualifiedName(ROOT + "base.Clock")
                            .because("a state machine gets the time as an argument"));
        }

        @Test
        void callNothingThatDiffersFromRunToRun() {
            check(
                    noClasses()
                            .that()
                            .resideInAnyPackage(packagesAnd(ROOT + "model..", STATE_MACHINES))
                            .should()
                            .accessTargetWhere(
                                    call(
                                                    System.class,
                                                    "nanoTime",
                                                    "currentTimeMillis",
                                                    "identityHashCode")
                                            .or(call(Instant.class, "now"))
                                            .or(call(Math.class, "random"))
                                            .or(call(UUID.class, "randomUUID"))
                                            .or(call(Random.class))
                                            .or(call(Thread.class)))
                            .because("a seed must replay every step; pass time and ids in"));
        }

        @Test
        void iterateInAnOrderThatEveryRunRepeats() {
            check(
                    noClasses()
                            .that()
                            .resideInAnyPackage(packagesAnd(ROOT + "model..", STATE_MACHINES))
                            .should()
                            .accessTargetWhere(
                                    call(Set.class, "of", "copyOf")
                                            .or(call(Map.class, "of", "copyOf", "ofEntries"))
                                            .or(call(HashMap.class, "<init>"))
                                            .or(call(HashSet.class, "<init>"))
                                            .or(call(IdentityHashMap.class, "<init>"))
                                            .or(
                                                    call(
                                                            Collectors.class,
                                                            "toSet",
                                                            "toUnmodifiableSet",
                                                            "toUnmodifiableMap")))
                            .because(
                                    "their order differs from JVM to JVM, or with keys that hash by"
                                            + " identity; use arrays, TreeMap or LinkedHashMap"));
        }
    }

    @Nested
    final class Modules {
        @Test
        void theProcessesDoNotImportEachOther() {
            String[] client = packages("client..", "fuse..", "nbd", "csi..", "cli..");
            String[] server = packages("metadata..");
            apart(packages("node.."), server);
            apart(packages("node.."), client);
            apart(server, client);
        }

        private static void apart(String[] one, String[] other) {
            check(
                    noClasses()
                            .that()
                            .resideInAnyPackage(one)
                            .should()
                            .dependOnClassesThat()
                            .resideInAnyPackage(other));
            check(
                    noClasses()
                            .that()
                            .resideInAnyPackage(other)
                            .should()
                            .dependOnClassesThat()
                            .resideInAnyPackage(one));
        }

        @Test
        void commonImportsNoProcess() {
            String[] processes =
                    packages("node..", "metadata..", "client..", "fuse..", "nbd", "csi..", "cli..");
            check(
                    noClasses()
                            .that()
                            .resideOutsideOfPackages(packagesAnd(ROOT + "it..", processes))
                            .should()
                            .dependOnClassesThat()
                            .resideInAnyPackage(processes));
        }

        @Test
        void nothingImportsTheTests() {
            check(
                    noClasses()
                            .that()
                            .resideOutsideOfPackage(ROOT + "it..")
                            .should()
                            .dependOnClassesThat()
                            .resideInAPackage(ROOT + "it.."));
        }

        @Test
        void noPackagesImportEachOtherInACycle() {
            check(slices().matching("org.keelfs.(**)").should().beFreeOfCycles());
        }
    }

    /** From the kernel down to the quorum. Metrics may be counted anywhere in the client. */
    @Nested
    final class Client {
        @Test
        void adaptersKnowTheApiAndThePortToTheKernelCache() {
            uses(
                    "fuse..",
                    "client.api",
                    "client.activity",
                    "client.lease",
                    "buffer..",
                    "base..",
                    "model..");
            check(
                    noClasses()
                            .that()
                            .resideInAPackage(ROOT + "fuse..")
                            .should()
                            .dependOnClassesThat(
                                    resideInAPackage(ROOT + "client.lease")
                                            .and(not(named("KernelCache")))));
        }

        @Test
        void theNbdServerKnowsOnlyTheApi() {
            uses("nbd", "client.api", "base..", "model..");
        }

        /** The messages of wire are the vocabulary it shares with the server's commands. */
        @Test
        void vfsKnowsNoCallsAndNoAdapter() {
            clientPackageUses(
                    "vfs",
                    "api",
                    "pack",
                    "quota",
                    "directory",
                    "inode",
                    "kernel",
                    "cache",
                    "data",
                    "meta",
                    "lease",
                    "lock",
                    "job",
                    "restart",
                    "disk",
                    "namespace");
            check(
                    noClasses()
                            .that()
                            .resideInAnyPackage(SYSTEM_CALLS)
                            .should()
                            .dependOnClassesThat()
                            .resideInAnyPackage(packages("fuse..", "rpc..")));
        }

        /** See docs/design/locking.md. The other exceptions implement these methods. */
        @Test
        void onlyInodeAccessUsesLeasesAndLocksFiles() {
            String client = ROOT + "client.";
            for (var acquired :
                    List.of(
                            List.of("lease.Leases", "use|tryUse"),
                            List.of("lease.AwaitedUse", "take"),
                            List.of("kernel.KernelPages", "beginFill|beginWrite"),
                            List.of("inode.FileStates", "getOrCreate"),
                            List.of("inode.FileState", "lock|resizing"))) {
                check(
                        noClasses()
                                .that(not(named("(InodeAccess|Leases|AwaitedUse|FileStates?)")))
                                .should()
                                .accessTargetWhere(
                                        DescribedPredicate.describe(
                                                "acquires " + acquired,
                                                access ->
                                                        access.getTargetOwner()
                                                                        .getName()
                                                                        .equals(
                                                                                client
                                                                                        + acquired
                                                                                                .getFirst())
                                                                && access.getName()
                                                                        .matches(
                                                                                acquired
                                                                                        .getLast()))));
            }
        }

        @Test
        void theApiKnowsNothingOfTheClient() {
            uses("client.api", "base..", "model..");
        }

        @Test
        void directoriesUseInodesAndInodesUseTheKernelCaches() {
            clientPackageUses(
                    "directory",
                    "api",
                    "inode",
                    "kernel",
                    "cache",
                    "data",
                    "meta",
                    "lease",
                    "namespace");
            clientPackageUses(
                    "inode",
                    "api",
                    "kernel",
                    "cache",
                    "data",
                    "meta",
                    "lease",
                    "namespace",
                    "restart");
            clientPackageUses("kernel", "api", "cache", "lease", "restart");
            clientPackageUses("quota", "api", "inode", "cache", "data", "meta", "namespace");
        }

        /**
         * What is answered here and what the server decides keep one order only if all goes there.
         */
        @Test
        void commandsGoThroughTheNamespaceWriter() {
            clientPackageUses("namespace", "api", "cache", "meta", "lease", "restart");
            check(
                    noClasses()
                            .that()
                            .resideInAnyPackage(SYSTEM_CALLS)
                            .should()
                            .accessTargetWhere(
                                    call(MetadataSession.class, "submit", "submitUntilAnswered")));
        }

        @Test
        void leasesFlushAndEmptyButAreNotAskedFromBelow() {
            clientPackageUses("lease", "api", "cache", "data", "meta", "restart");
        }

        @Test
        void blockDevicesUseFilesAndTheQuorum() {
            clientPackageUses(
                    "block",
                    "api",
                    "volume",
                    "pack",
                    "permissions",
                    "data",
                    "quorum",
                    "meta",
                    "lock");
        }

        @Test
        void permissionsDecorateTheFileSystem() {
            clientPackageUses("permissions", "api", "vfs", "meta", "lease");
        }

        @Test
        void encryptedNamesAndPacksNeedLittle() {
            clientPackageUses("pack", "api", "quorum", "disk");
            clientPackageUses("disk", "quorum");
            clientPackageUses("names", "api");
        }

        @Test
        void cacheAndMetadataCallsStandAloneBelowTheLocks() {
            clientPackageUses("lock", "api", "meta", "restart");
            clientPackageUses("job", "api", "restart");
            clientPackageUses("restart", "api");
            clientPackageUses("cache", "restart");
            clientPackageUses("meta", "restart");
        }

        /** Of the registers it sees the hints that a lease hands over. */
        @Test
        void dataGoesThroughTheQuorumEncrypted() {
            uses(
                    "client.data",
                    "client.disk",
                    "client.quorum",
                    "client.pack",
                    "client.restart",
                    "register..",
                    "crypto..",
                    "buffer..",
                    "base..",
                    "model..",
                    "metrics..");
        }

        /** Copying a replica is done from here too, with the state machine of replicaset. */
        @Test
        void quorumDrivesTheRegistersOverTheWire() {
            uses(
                    "client.quorum",
                    "register..",
                    "replicaset..",
                    "rpc..",
                    "wire..",
                    "buffer..",
                    "base..",
                    "model..",
                    "metrics..");
        }

        private static void clientPackageUses(String name, String... others) {
            usesSiblings("client", name, others);
        }
    }

    @Nested
    final class CommandLine {
        @Test
        void commandsUseTheHostAndTheOutput() {
            usesSiblings("cli", "output");
            usesSiblings("cli", "host", "output");
            usesSiblings("cli", "session", "host", "output");
            for (String name : List.of("volume", "mount", "pack", "snapshot", "transfer", "csi")) {
                usesSiblings("cli", name, "session", "host", "output");
            }
            usesSiblings("cli", "admin", "volume", "session", "host", "output");
            usesSiblings("cli", "files", "pack", "session", "host", "output");
            usesSiblings("cli", "block", "mount", "session", "host", "output");
            usesSiblings("cli", "cluster", "admin", "volume", "session", "host", "output");
        }

        @Test
        void noLibraryKnowsTheCommandLine() {
            only(ROOT + "cli..", "cli..");
        }
    }

    @Nested
    final class Server {
        @Test
        void onlyTheRootAndFeaturesKnowTheServices() {
            only(
                    ROOT + "metadata.service",
                    "metadata",
                    "metadata.service",
                    "metadata.admin",
                    "metadata.pack",
                    "metadata.quota");
        }

        @Test
        void transactionsKnowOnlyTheLogAndTheRules() {
            usesSiblings("metadata", "transaction", "log", "access", "layout.rules", "namespace");
        }

        @Test
        void theRegistryOfNodesDoesNotHeal() {
            usesSiblings(
                    "metadata",
                    "nodes",
                    "log",
                    "monitor",
                    "placement",
                    "lease.table",
                    "lock.table");
        }
    }

    /** Each library has one home, so that it can be replaced there. */
    @Nested
    final class Libraries {
        @Test
        void nettyStaysInRpcTlsAndNbd() {
            only("io.netty..", "rpc..", "security.tls..", "nbd", "csi");
        }

        @Test
        void grpcStaysInTheCsiDriver() {
            only("io.grpc..", "csi..", "cli.csi");
        }

        @Test
        void bouncyCastleStaysInPkiAndCrypto() {
            only("org.bouncycastle..", "security.pki..", "crypto..");
        }

        @Test
        void tinkAndLz4StayInTheirPackages() {
            only("net.jpountz..", "client.pack");
            only("com.google.crypto.tink..", "crypto..");
        }

        @Test
        void rocksDbAndRatisStayInTheirPackages() {
            only("org.rocksdb..", "node.index..", "metadata.store..", "metadata.log..");
            only("org.apache.ratis..", "metadata.raft..");
        }

        @Test
        void jnrStaysInTheAdapters() {
            only("jnr..", "fuse..");
            only("ru.serce..", "fuse..");
        }

        @Test
        void caffeineStaysInTheCaches() {
            only("com.github.benmanes..", "client.cache..", "client.lease", "metadata.store..");
        }

        @Test
        void picocliAndTarStayInTheirPackages() {
            only("org.apache.commons.compress..", "client.transfer");
            only("jakarta.mail..", "metadata.monitor");
            only("picocli..", "cli..");
        }
    }

    @Nested
    final class CompositionRoots {
        @Test
        void aloneTakeTheDutiesOfAProcess() {
            only(ROOT + "process", "process", "node", "metadata", "client.mount", "cli..");
        }

        @Test
        void aloneReadConfiguration() {
            check(
                    noClasses()
                            .that()
                            .resideOutsideOfPackages(packagesAnd(ROOT + "config..", ROOTS))
                            .should()
                            .dependOnClassesThat()
                            .resideInAPackage(ROOT + "config.."));
        }

        @Test
        void aloneReadTheEnvironment() {
            check(
                    noClasses()
                            .that()
                            .resideOutsideOfPackages(packagesAnd(ROOT + "config..", ROOTS))
                            .and()
                            .resideOutsideOfPackage(ROOT + "process")
                            .should()
                            .accessTargetWhere(call(System.class, "getenv", "getProperty")));
        }

        /** Who is handed a thread or a factory of them may start it. */
        @Test
        void aloneMakeThreadsAndExecutors() {
            check(
                    noClasses()
                            .that()
                            .resideOutsideOfPackages(ROOTS)
                            .and(not(named("((Kernel|Jnr)Mount|PeerSlot)")))
                            .should()
                            .accessTargetWhere(
                                    call(
                                                    Thread.class,
                                                    "<init>",
                                                    "ofVirtual",
                                                    "ofPlatform",
                                                    "startVirtualThread")
                                            .or(call(Executors.class))
                                            .or(call(ThreadPoolExecutor.class, "<init>"))
                                            .or(call(ForkJoinPool.class, "<init>", "commonPool")))
                            .because(
                                    "a root hands executors out; an adapter is one for its readers,"
                                            + " and a peer's name is resolved beside its event loop"));
        }

        @Test
        void aloneEndTheProcess() {
            check(
                    noClasses()
                            .that()
                            .resideOutsideOfPackages(ROOTS)
                            .should()
                            .accessTargetWhere(
                                    call(System.class, "exit")
                                            .or(call(Runtime.class, "exit", "halt"))));
        }
    }

    /** Of our packages, {@code user} uses itself and {@code allowed}, no other. */
    private static void uses(String user, String... allowed) {
        var others =
                resideInAPackage("org.keelfs..")
                        .and(not(resideInAnyPackage(packagesAnd(ROOT + user, allowed))));
        check(
                noClasses()
                        .that()
                        .resideInAPackage(ROOT + user)
                        .should()
                        .dependOnClassesThat(others));
    }

    /** Below {@code parent}, the package {@code name} uses itself and {@code others}, no other. */
    private static void usesSiblings(String parent, String name, String... others) {
        String prefix = ROOT + parent + ".";
        String[] allowed = Stream.of(others).map(other -> prefix + other).toArray(String[]::new);
        var forbidden =
                resideInAPackage(prefix + ".")
                        .and(not(resideInAnyPackage(packagesAnd(prefix + name, allowed))));
        check(
                noClasses()
                        .that()
                        .resideInAPackage(prefix + name)
                        .should()
                        .dependOnClassesThat(forbidden));
    }

    private static void only(String library, String... homes) {
        check(
                noClasses()
                        .that()
                        .resideOutsideOfPackages(packagesAnd(ROOT + "it..", homes))
                        .should()
                        .dependOnClassesThat()
                        .resideInAPackage(library));
    }

    private static void check(ArchRule rule) {
        rule.allowEmptyShould(false).check(CLASSES);
    }

    /** A call, a reference or a field access on {@code owner}; on any member if none is named. */
    private static DescribedPredicate<JavaAccess<?>> call(Class<?> owner, String... members) {
        Set<String> names = Set.of(members);
        return describe(
                owner.getSimpleName() + (names.isEmpty() ? "" : "." + String.join("/", members)),
                access ->
                        access.getTargetOwner().isEquivalentTo(owner)
                                && (names.isEmpty() || names.contains(access.getName())));
    }

    /** The class of that simple name and what is nested in it. */
    private static DescribedPredicate<JavaClass> named(String simpleName) {
        return describe(
                simpleName,
                javaClass -> javaClass.getFullName().matches(".*\\." + simpleName + "(\\$.*)?"));
    }

    private static String[] packages(String... names) {
        return packagesOf(List.of(names));
    }

    private static String[] packagesAnd(String first, String... more) {
        var all = new ArrayList<String>(List.of(more));
        all.add(first);
        return packagesOf(all);
    }

    private static String[] packagesOf(List<String> names) {
        return names.stream()
                .map(name -> name.startsWith(ROOT) ? name : ROOT + name)
                .map(ArchitectureTest::existing)
                .toArray(String[]::new);
    }

    /** A rule about several packages would still match classes after one package has moved. */
    private static String existing(String pattern) {
        assertTrue(CLASSES.stream().anyMatch(resideInAPackage(pattern)), "no package " + pattern);
        return pattern;
    }
}
