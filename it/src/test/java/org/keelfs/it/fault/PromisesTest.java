package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** Sentences of the README and of docs/REQUIREMENTS.md, tried as a reader would. */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag(Tags.FAULTS)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 600, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class PromisesTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private HostScripts scripts;

    @BeforeAll
    void start() throws IOException {
        scripts =
                new HostScripts(
                        Cluster.builder()
                                .mounts(2)
                                .setting("heartbeat", "500ms")
                                .setting("heal-after", "15s"),
                        directory);
    }

    @Test
    @Order(1)
    void theExampleOfTheReadmeRuns() throws IOException {
        String commands =
                Files.readAllLines(Path.of(System.getProperty("keelfs.root"), "README.md")).stream()
                        .dropWhile(line -> !line.equals("```console"))
                        .takeWhile(line -> !line.equals("```"))
                        .filter(line -> line.startsWith("# "))
                        .map(
                                line ->
                                        line.substring(2)
                                                .replace("scripts/up", "up")
                                                .replace("scripts/keelfs", "exits 8 admin"))
                        .collect(Collectors.joining("\n"));
        assertTrue(commands.contains("kill -9"), commands);
        scripts.run(
                "ln -s $D run; {\n%s\n} >printed; rm run; is $(<printed) hello; says '^node1 has been down'; up"
                        .formatted(commands));
    }

    @Test
    @Order(2)
    void getNamesTheNodeThatItHasDoneWithout() {
        scripts.run(
                """
                seq 100000 >f; admin put f $N/f
                exits 0 admin get $N/f g; is "$(grep -c note: said)" 0
                end INT node2
                exits 0 admin get $N/f h; says 'read from the other nodes, without node2'; cmp f h
                up
                """);
    }

    @Test
    @Order(3)
    void aCaptureShowsNeitherNamesNorContents() {
        scripts.run(
                """
                ports=$(sed -n 's/^port: //p' $D/conf/{metadata,node}?.yaml | xargs)
                tcpdump -Z root -U -B 65536 -i lo -w capture "port ${ports// / or port }" 2>said & tap=$!
                await 'grep -q listening said'
                printf 'secret-contents %.0s' {1..20000} | dd of=$A/secret-name conv=fsync status=none
                grep -q secret-contents $B/secret-name
                # The capture would show plain text on each port.
                for port in $ports; do echo plain-$port >/dev/tcp/127.0.0.1/$port; await "grep -q plain-$port capture"; done
                kill $tap; wait $tap; says '^0 packets dropped by kernel'
                test $(stat -c %s capture) -gt 1000000
                is "$(grep -c secret- capture)" 0
                """);
    }

    @Test
    @Order(4)
    void aMaintenanceCausesNoErrorAndNoHealing() {
        scripts.run(
                """
                for i in {1..20}; do seq $i 999 >$A/old$i; done; sync $A/*
                up --nodes 4; shows '^healthy'
                while [ ! -e stop ]; do
                  date +%N | tee -a model | dd of=$A/log oflag=append conv=notrunc,fsync status=none; cmp model $B/log; sleep 0.1
                done & program=$!
                layouts() { for i in 1 20; do admin layout $N/old$i | grep -o 'node[0-9]' | sort; done; }
                placed=$(layouts); node=${placed:0:5}
                admin node maintenance $node; end TERM $node
                lines=$(wc -l <model); sleep 25; test $(wc -l <model) -gt $((lines + 10))
                is "$(layouts)" "$placed"
                # Without the maintenance, the same silence makes the chunks move.
                admin node maintenance --stop $node; await '[ "$(layouts)" != "$placed" ]'
                touch stop; wait $program
                """);
    }
}
