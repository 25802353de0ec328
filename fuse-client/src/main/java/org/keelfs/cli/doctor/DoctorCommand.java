package org.keelfs.cli.doctor;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.cli.doctor.Diagnostic.Result;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.host.LoginFiles;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.host.SecretInput;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.config.ConfigException;
import org.keelfs.config.ConfigFile;
import org.keelfs.join.JoinToken;
import org.keelfs.join.LoginToken;
import org.keelfs.security.tls.Role;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * The command {@code keelfs doctor}, which diagnoses the setup of a host and suggests a remedy for
 * each problem. It infers the host's roles from its configuration files, and runs the {@link
 * HostChecks} and {@link ClusterChecks} that apply.
 */
@Command(
        name = "doctor",
        footer = "%nExample: keelfs doctor --token-file - --node /disk1",
        description = {
            "Checks this host and its connections, and suggests a fix for each problem.",
            "Checks /dev/fuse, the kernel, free space, certificates, the clock, and TLS connections to each metadata server and storage node.",
            "Changes nothing. Exits with code 8 if a check has failed."
        })
public final class DoctorCommand implements Callable<Integer> {
    @Parameters(
            paramLabel = "TOKEN",
            arity = "0..1",
            description =
                    "A token for joining or logging in. The servers that it names are checked, and it is not used up.")
    @Nullable String token;

    @Option(
            names = "--token-file",
            paramLabel = "FILE",
            description = "File with the token" + SecretInput.SOURCES)
    @Nullable Path tokenFile;

    @Option(
            names = "--node",
            paramLabel = "DIR",
            description = "Also check this disk for a future storage node; may be repeated.")
    List<Path> disks = new ArrayList<>();

    @Option(
            names = "--dir",
            paramLabel = "DIR",
            description = {
                "Directory created by scripts/up or `keelfs cluster`;",
                "default: /etc/keelfs and your login, or ./run in a checkout."
            })
    @Nullable Path dir;

    @Mixin final JsonOption json = new JsonOption();

    private final List<Diagnostic> found = new ArrayList<>();
    private final List<Credential> credentials = new ArrayList<>();
    private final List<TimedProbe<Diagnostic>> probes = new ArrayList<>();

    @Override
    public Integer call() throws Exception {
        JoinToken invitation =
                token == null && tokenFile == null
                        ? null
                        : decode(SecretInput.token(token, tokenFile));
        // Joining creates the directory.
        if (dir != null && !Files.isDirectory(dir) && (invitation == null || Files.exists(dir))) {
            throw new CliException(ExitCode.USAGE, dir + " is not a directory");
        }
        InstallPaths paths = InstallPaths.of(dir);
        Map<String, Role> roles = roles(paths);
        LoginFiles login = LoginFiles.ofThisUser();
        boolean loggedIn = dir == null && login.isLoggedIn();
        boolean fresh = roles.isEmpty() && !loggedIn;
        boolean mounts = loggedIn || roles.containsValue(Role.CLIENT) || (fresh && disks.isEmpty());
        for (Diagnostic each : List.of(HostChecks.fuse(), HostChecks.kernel())) {
            found.add(mounts ? each : each.tolerated("only mounts need this"));
        }
        if (mounts) {
            found.addAll(HostChecks.obstacles());
        }
        if (loggedIn) {
            readLogin(login);
        }
        if (roles.containsValue(Role.CLIENT) || fresh) {
            probes.add(HostChecks.space("client", HostChecks.existingAncestor(paths.data()), 0));
        }
        roles.forEach((name, role) -> read(name, role, paths.config(name)));
        Path below = dir == null ? Path.of("/") : MountTable.pointAt(dir);
        probes.addAll(HostChecks.syncModes(below));
        var caches = CacheChecks.start(below, paths.client());
        for (Path disk : disks) {
            probes.add(HostChecks.newDisk(disk.toAbsolutePath()));
        }
        for (TimedProbe<Diagnostic> probe : probes) {
            found.add(probe.await());
        }
        for (TimedProbe<List<Diagnostic>> probe : caches) {
            found.addAll(probe.await());
        }
        if (invitation != null) {
            found.addAll(ClusterChecks.beforeJoining(invitation));
        }
        if (!fresh) {
            checkCluster();
        } else if (invitation == null) {
            found.add(
                    Diagnostic.skipped(
                            "cluster",
                            paths.conf()
                                    + " has no configuration; before joining, give the token to check the servers and the clock"));
        }
        print();
        return count(Result.FAILED) == 0 ? ExitCode.OK : ExitCode.UNHEALTHY;
    }

    private static JoinToken decode(String token) {
        return token.contains(":") ? LoginToken.decode(token).cluster() : JoinToken.decode(token);
    }

    /**
     * The configurations of this host, with their roles. The administrator's comes last, because
     * its probes cost the most.
     */
    private static Map<String, Role> roles(InstallPaths paths) throws IOException {
        var files = new ConfigFiles(paths);
        var roles = new LinkedHashMap<String, Role>();
        if (Files.exists(paths.client())) {
            roles.put("client", Role.CLIENT);
        }
        files.names("node").forEach(name -> roles.put(name, Role.NODE));
        files.names("metadata").forEach(name -> roles.put(name, Role.METADATA));
        if (Files.exists(paths.admin())) {
            roles.put("admin", Role.ADMIN);
        }
        return roles;
    }

    private void readLogin(LoginFiles login) {
        probes.add(HostChecks.space("login", login.directory(), 0));
        try {
            credentials.add(Credential.of(login));
        } catch (ConfigException | NumberFormatException _) {
            found.add(
                    Diagnostic.failed(
                            "config login",
                            "login.yaml in " + login.directory() + " is missing or damaged",
                            "Run `keelfs login --token-file -`"));
        }
    }

    /** Reads a configuration, and starts the check of its store. */
    private void read(String name, Role role, Path file) {
        String check = "config " + name;
        if (Credential.isForbidden(file)) {
            found.add(Diagnostic.skipped(check, "this user may not read " + file));
            return;
        }
        try {
            Map<String, String> settings = ConfigFile.read(file);
            credentials.add(Credential.of(name, role, file, settings));
            String store = settings.get("data-dir");
            if (store != null) {
                long reserveBytes = HostChecks.reserveBytes(role, settings);
                probes.add(HostChecks.space(name, Path.of(store), reserveBytes));
            }
        } catch (ConfigException e) {
            found.add(Diagnostic.failed(check, String.valueOf(e.getMessage()), "Correct " + file));
        }
    }

    /** Presents each certificate to the metadata servers, and calls all peers with one of them. */
    private void checkCluster() throws InterruptedException {
        var usable = new LinkedHashMap<ClusterChecks, Diagnostic>();
        try {
            for (Credential credential : credentials) {
                open(credential, usable);
            }
            ClusterChecks caller = null;
            for (ClusterChecks checks : usable.keySet()) {
                if (caller == null || (!caller.isAccepted() && checks.isAccepted())) {
                    caller = checks;
                }
            }
            if (caller != null) {
                var ownNodes = new ArrayList<String>();
                for (var each : usable.entrySet()) {
                    found.add(each.getKey().confirm(each.getValue(), caller.isAccepted()));
                    if (each.getKey().holder().role() == Role.NODE) {
                        ownNodes.add(each.getKey().holder().commonName());
                    }
                }
                found.addAll(caller.run(ownNodes));
            } else {
                found.add(
                        Diagnostic.failed(
                                "cluster",
                                "no certificate is usable, so the servers and the clock were not checked",
                                count(Result.SKIPPED) > 0
                                        ? "Run this command as root, or run `keelfs login` first"
                                        : "Correct the problems above, and repeat this command"));
            }
        } finally {
            usable.keySet().forEach(ClusterChecks::close);
        }
    }

    private void open(Credential credential, Map<ClusterChecks, Diagnostic> usable) {
        try {
            Diagnostic files = credential.examine();
            if (files.result() == Result.OK || files.result() == Result.WARNING) {
                usable.put(new ClusterChecks(credential), files);
            } else {
                found.add(files);
            }
        } catch (IOException | ConfigException | FsException | IllegalArgumentException e) {
            found.add(
                    Diagnostic.failed(
                            credential.check(),
                            String.valueOf(e.getMessage()),
                            "Correct or restore this file. The key must match the certificate, and have the mode 600"));
        }
    }

    private long count(Result result) {
        return found.stream().filter(each -> each.result() == result).count();
    }

    private void print() {
        if (json.isSet()) {
            JsonOutput.print(found);
            return;
        }
        var table = new Table().left("RESULT", "CHECK", "DETAIL");
        for (Diagnostic each : found) {
            table.add(each.result(), each.check(), each.detail());
            if (each.remedy() instanceof String remedy) {
                table.add("", "", "Remedy: " + remedy);
            }
        }
        table.print();
        System.out.printf(
                "%d ok, %s, %d failed, %d skipped%n",
                count(Result.OK),
                Plural.of(count(Result.WARNING), "warning"),
                count(Result.FAILED),
                count(Result.SKIPPED));
    }
}
