package org.keelfs.it.system.cluster;

import static org.keelfs.it.system.host.VirtualTime.S;
import static org.keelfs.it.system.host.VirtualTime.US;

import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.keelfs.cli.Keelfs;
import org.keelfs.cli.host.LoginFiles;
import org.keelfs.cli.session.AdminConfig;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.config.ConfigException;
import org.keelfs.config.ConfigFile;
import org.keelfs.it.system.host.Choices;
import org.keelfs.it.system.host.Journal;
import org.keelfs.it.system.host.SeededScheduler;
import org.keelfs.it.system.host.VirtualDisk;
import org.keelfs.it.system.host.VirtualHost;
import org.keelfs.it.system.host.VirtualProcess;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.metadata.MetadataConfig;
import org.keelfs.model.Caller;
import org.keelfs.node.StorageNodeConfig;
import org.keelfs.wire.proto.MetadataProto.StatusReply;

/**
 * The real metadata servers, storage nodes and mounts of a run, each on its own simulated host.
 * This class writes their configurations, starts them, and runs real {@code keelfs} commands
 * against them. It also watches their logs, and fails the run on an unexpected ERROR line.
 */
public final class SimulatedCluster {
    public static final String VOLUME = "main";

    /** The user ID of all processes if the mounts are unprivileged. */
    private static final int USER = 1000;

    /** The commands that only the owner of a private volume can run. They use the login. */
    private static final Pattern OF_OWNER =
            Pattern.compile("login|volume (create|rekey)|snapshot|pack|restore");

    /** What a mount logs when the server has suspended or ended its session. */
    private static final Pattern SESSION_ENDED =
            Pattern.compile("Session \\d+ (was suspended|is gone): .*");

    private static final long JOIN_LIMIT_NS = 120 * S;

    /**
     * The result of a command.
     *
     * @param output standard output and standard error
     */
    public record Finished(int exitCode, String output) {}

    private final SeededScheduler scheduler;
    private final Choices choices;
    private final int chunkMib;
    private final Journal journal;
    private final ClusterFiles files;
    private final SplittableRandom random;
    private final List<ServerHost> servers = new ArrayList<>();
    private final List<ServerHost> nodes = new ArrayList<>();
    private final List<MountHost> mounts = new ArrayList<>();
    private final Map<String, String> mountSettings = new TreeMap<>();
    private final List<String> expectedErrors = new ArrayList<>();
    private final VirtualHost admin;
    private final long syncNs;
    private final double drift;
    private final boolean limited;
    private final boolean isPrivate;
    private final boolean cachesOnDisk;
    private String leader = "metadata1";

    /** Chooses the size and the settings of the cluster. Nothing runs before {@link #start}. */
    public SimulatedCluster(
            SeededScheduler scheduler, Choices choices, Journal journal, ClusterFiles files) {
        this.scheduler = scheduler;
        this.choices = choices;
        this.journal = journal;
        this.files = files;
        this.random = choices.random("cluster");
        this.syncNs = choices.number("sync-us", 50, 500, 2_000) * US;
        this.drift = choices.number("drift-percent", 0, 0, 2) / 100.0;
        this.chunkMib = choices.within("chunk-mib", 1, 64, 1);
        this.limited = choices.flag("limited", 12);
        this.isPrivate = choices.flag("private", limited ? 50 : 0);
        this.cachesOnDisk = choices.flag("disk-cache", 30);
        scheduler.network().setTypicalDelay(choices.number("delay-us", 30, 200, 1_000) * US);
        this.admin = newHost("admin");
        chooseMountSettings();
        int replicated = choices.level() == 0 ? 1 : 3;
        int serverCount = choices.within("servers", 1, ClusterFiles.SERVERS_MAX, 1, 1, replicated);
        for (int i = 0; i < serverCount; i++) {
            addServer();
        }
        for (int i = choices.within("nodes", 3, ClusterFiles.NODES_MAX, 3, 4); i > 0; i--) {
            addNode();
        }
        for (int i = choices.within("mounts", 1, 3, choices.isNarrow() ? 2 : 1, 2, 2, 3);
                i > 0;
                i--) {
            addMount();
        }
    }

    private void chooseMountSettings() {
        mountSettings.put("sync-namespace", "" + choices.flag("sync-namespace", 15));
        // Without syncfs, close(2) stores, and the mount queues less.
        mountSettings.put("syncfs", choices.flag("sync-close", 15) ? "off" : "auto");
        mountSettings.put("relay", choices.flag("relay", 30) ? "on" : "auto");
        mountSettings.put("dirty-age", choices.number("dirty-ms", 3_000, 3_000, 20) + "ms");
        mountSettings.put("write-buffer", choices.number("buffer-mib", 4, 64) + "M");
        mountSettings.put("clean-cache", choices.number("cache-mib", 4, 32) + "M");
    }

    private VirtualHost newHost(String name) {
        VirtualHost host = scheduler.addHost(name);
        host.disk().setTypicalSync(syncNs);
        host.setClockRate(1 + drift * (2 * random.nextDouble() - 1));
        return host;
    }

    /**
     * Adds the user's settings, such as metadata.lease-term for a role or node2.rack for a host.
     */
    private Path configure(
            String role, Class<? extends Record> type, String name, Map<String, String> settings) {
        var all = new TreeMap<>(settings);
        all.putAll(choices.withPrefix(role + "."));
        all.putAll(choices.withPrefix(name + "."));
        Path config = files.configure(name, all);
        if (!all.equals(settings)) {
            try {
                var _ = ConfigFile.load(config, type);
            } catch (ConfigException e) {
                throw new Choices.BadSetting(
                        String.valueOf(e.getMessage()).replace(config.toString(), name));
            }
        }
        return config;
    }

    /** Configures another metadata server, which joins the group when it is started. */
    public ServerHost addServer() {
        int number = servers.size() + 1;
        String name = "metadata" + number;
        var settings = new TreeMap<String, String>();
        settings.put("name", name);
        settings.put("data-dir", files.data(name).toString());
        settings.put("port", "700" + number);
        settings.put("raft-port", "710" + number);
        settings.put("dashboard-port", "-1");
        settings.put("heal-after", "20s");
        if (isPrivate) {
            settings.put("join-port", "720" + number);
            settings.put("authority", files.directory().resolve("pki").toString());
        }
        if (number > 1) {
            files.write(
                    "pki/" + name + ".members",
                    leader + " 127.0.0.1 700" + leader.substring(8) + "\n");
        }
        servers.add(
                ServerHost.ofServer(
                        newHost(name),
                        configure("metadata", MetadataConfig.class, name, settings),
                        journal));
        return servers.getLast();
    }

    /** Configures another storage node, which joins the cluster when it is started. */
    public ServerHost addNode() {
        return addNode(Map.of());
    }

    /**
     * Configures another store with the certificate of an existing node. It claims a rack and a
     * host of its own, and a disk that is much larger than the others.
     *
     * @param newestId the number of the newest store of that name
     */
    public ServerHost addLyingStore(String name, int newestId) {
        Path pki = files.directory().resolve("pki");
        ServerHost store =
                addNode(
                        Map.of(
                                "name", name,
                                "cert", pki.resolve(name + ".crt").toString(),
                                "key", pki.resolve(name + ".key").toString(),
                                "rack", "invented" + newestId,
                                "new-store", Integer.toString(newestId)));
        store.host().disk().setTotalBytes(100 * VirtualDisk.PLENTY_BYTES);
        store.host().disk().setFreeBytes(100 * VirtualDisk.PLENTY_BYTES);
        return store;
    }

    private ServerHost addNode(Map<String, String> overrides) {
        int number = nodes.size() + 1;
        String name = "node" + number;
        var settings =
                new TreeMap<>(
                        Map.of(
                                "name",
                                name,
                                "hostname",
                                name,
                                "data-dir",
                                files.data(name).toString(),
                                "port",
                                "800" + number,
                                "metadata-port",
                                "7001",
                                "metrics-port",
                                "-1",
                                "segment",
                                "16M"));
        settings.putAll(overrides);
        nodes.add(
                ServerHost.ofNode(
                        newHost(name),
                        configure("node", StorageNodeConfig.class, name, settings),
                        journal));
        return nodes.getLast();
    }

    /** Configures another host that can mount the volume. */
    public MountHost addMount() {
        String name = "mount" + (mounts.size() + 1);
        var settings = new TreeMap<>(clientSettings());
        settings.putAll(mountSettings);
        settings.put("state-dir", files.data(name).toString());
        if (cachesOnDisk) {
            settings.put("cache-dir", files.data(name + "-cache").toString());
        }
        if (isPrivate) {
            LoginFiles login = LoginFiles.ofThisUser();
            settings.put("allow-other", "false");
            settings.put("cert", login.cert().toString());
            settings.put("key", login.key().toString());
            settings.put("password-file", login.secret(VOLUME).toString());
        }
        Path config = configure("mount", MountConfig.class, name, settings);
        mounts.add(new MountHost(newHost(name), config, journal, random.split(), user()));
        return mounts.getLast();
    }

    private Map<String, String> clientSettings() {
        return Map.of(
                "metadata-port",
                "7001",
                "volume",
                VOLUME,
                "password-file",
                files.password().toString());
    }

    /** Starts the servers, creates the volume, and mounts it on all hosts. */
    public void start() {
        files.configure("admin", Map.of("metadata-port", "7001"));
        files.configure("client", clientSettings());
        servers.getFirst().start();
        servers.stream().skip(1).forEach(this::join);
        nodes.forEach(ServerHost::start);
        VirtualTime.sleep(S);
        if (isPrivate) {
            createPrivateVolume();
        } else {
            int owner = user().uid();
            require(
                    "volume create %s --chunk-size %dM --owner %d:%d --password-file %s"
                            .formatted(VOLUME, chunkMib, owner, owner, files.password()));
        }
        for (MountHost mount : mounts) {
            if (limited && !isPrivate) {
                mount.mount(); // Without a CA in the cluster, the servers know only connected
                // hosts.
                require("host set " + mount + " --role writer --uids " + USER);
                mount.kill();
            }
            mount.mount();
        }
    }

    private void createPrivateVolume() {
        require("quota set --new-private-volumes --size 100G --files 1000000");
        String token =
                Stream.of(require("user add owner --uid " + USER).split("\\s"))
                        .max(Comparator.comparingInt(String::length))
                        .orElseThrow();
        require("login " + token + " --password-file " + files.password());
        require(
                "volume create "
                        + VOLUME
                        + " --private --chunk-size 1M --password-file "
                        + files.password());
    }

    /**
     * Whether the volume is private. Its owner then makes all mounts, and all commands on its
     * files.
     */
    public boolean isPrivate() {
        return isPrivate;
    }

    /** Starts a new metadata server, and waits until it is a member of the group. */
    public void join(ServerHost server) {
        String joined = "GroupMembership " + server + " is a member";
        long before = journal.count(joined);
        server.start();
        boolean isMember = VirtualTime.await(JOIN_LIMIT_NS, () -> journal.count(joined) > before);
        journal.check(isMember, "a new metadata server does not join", server::toString);
    }

    /** The user of all processes on the mounts: root, unless the mounts are unprivileged. */
    public Caller user() {
        return limited || isPrivate ? new Caller(USER, USER, new int[0]) : Caller.ROOT;
    }

    public ClusterFiles files() {
        return files;
    }

    public List<ServerHost> servers() {
        return servers;
    }

    public List<ServerHost> nodes() {
        return nodes;
    }

    public List<MountHost> mounts() {
        return mounts;
    }

    /** The metadata server that has most recently become the leader. It may be dead or deposed. */
    public ServerHost leader() {
        return servers.stream()
                .filter(each -> each.toString().equals(leader))
                .findAny()
                .orElse(servers.getFirst());
    }

    /** All metadata servers other than the {@link #leader}. */
    public List<ServerHost> followers() {
        return servers.stream().filter(each -> !each.equals(leader())).toList();
    }

    /** From now on, an ERROR line whose format string contains this text is no violation. */
    public void expectError(String text) {
        expectedErrors.add(text);
    }

    /**
     * Receives each line of the product's log, and fails the run on an unexpected error.
     *
     * @param error the line's format string if its level is ERROR, otherwise empty
     */
    public void onLog(VirtualHost host, String message, String error) {
        if (message.equals(host + " leads")) {
            leader = host.name();
        }
        if (SESSION_ENDED.matcher(message).matches()) {
            mounts.stream()
                    .filter(each -> each.host().equals(host))
                    .forEach(MountHost::onSessionEnded);
        }
        boolean excused =
                error.isEmpty()
                        || expectedErrors.stream().anyMatch((error + message)::contains)
                        || mounts.stream().anyMatch(each -> each.mayLogError(host, error))
                        || servers.stream().anyMatch(each -> each.mayLogError(host))
                        || nodes.stream().anyMatch(each -> each.mayLogError(host));
        if (!excused) {
            journal.fail("ERROR in the log: " + error, host + ": " + message);
        }
    }

    /** Runs the real {@code keelfs} command with these arguments, separated by spaces. */
    public Finished keelfs(String arguments) {
        journal.add("$ keelfs " + arguments);
        boolean ofOwner = isPrivate && OF_OWNER.matcher(arguments).lookingAt();
        String[] words = (arguments + (ofOwner ? "" : " --dir " + files.directory())).split(" ");
        VirtualProcess process = admin.startProcess();
        int exitCode =
                process.call(
                        () -> {
                            Method run = Keelfs.class.getDeclaredMethod("run", String[].class);
                            run.setAccessible(true);
                            return (Integer)
                                    Objects.requireNonNull(run.invoke(null, (Object) words));
                        });
        process.kill();
        String output = process.output().toString(StandardCharsets.UTF_8);
        journal.add(("keelfs " + arguments + " -> " + exitCode + "\n" + output).strip());
        return new Finished(exitCode, output);
    }

    /** Runs a command that must succeed, and returns its output. */
    public String require(String arguments) {
        Finished finished = keelfs(arguments);
        String command = arguments.replaceAll("^(\\S+( [a-z]+(?= |$))?).*", "$1");
        journal.check(
                finished.exitCode == 0,
                "keelfs " + command + " fails",
                () -> "keelfs " + arguments + " -> " + finished);
        return finished.output;
    }

    /** Asks the leader for what {@code keelfs status} shows. */
    public StatusReply status() {
        VirtualProcess process = admin.startProcess();
        Callable<StatusReply> ask =
                () -> {
                    Path config = files.directory().resolve("conf/admin.yaml");
                    return new AdminConnection(ConfigFile.load(config, AdminConfig.class)).status();
                };
        try {
            return process.call(ask);
        } finally {
            process.kill();
        }
    }
}
