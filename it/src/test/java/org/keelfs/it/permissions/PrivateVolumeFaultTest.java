package org.keelfs.it.permissions;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** Private volumes through lost passwords, a failover and a restore. */
@Tag(Tags.FAULTS)
@Timeout(value = 500, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class PrivateVolumeFaultTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @TempDir Path home;

    private Devices start(int servers) {
        return new Devices(
                Cluster.builder()
                        .metadata(servers)
                        .nodes(1)
                        .replicas(1)
                        .setting("heartbeat", "500ms")
                        // Only a backup without a hold shows later bytes, which need later keys.
                        .setting("backup-holds", "0")
                        .start(directory.resolve("run")),
                home);
    }

    /** Alice owns the volume diary with a file, and bob is a member. */
    private static void share(Devices devices) {
        devices.run(
                """
        on alice login $(admin user add alice) 2>first-login; on bob login $(admin user add bob)
        admin quota set --new-private-volumes --size 100G --files 1000000
        on alice volume create diary --private --replicas 1
        echo before | device alice put - /file
        on bob volume accept $(on alice volume grant diary bob)
        """);
    }

    @Test
    void aResetGivesTheAccountAndOnlyTheCodeOrAMemberGivesTheData() {
        try (var devices = start(1)) {
            share(devices);
            devices.run(
                    """
        fails "is private" admin user passwd alice --volume diary
        PASSWORD=$(on thief login $(admin user passwd alice) --generate-password | sed 's/password: //')
        fails "no key" on thief get /file - --volume diary
        fails "no key" on thief volume grant diary bob
        fails "is wrong" device thief user recover <<<"$(on thief user recovery-code)"$'\\n'$PASSWORD

        unset PASSWORD; on second login $(admin user passwd alice)
        { sed -n 's/^recovery code: //p' first-login; echo her-password; } | device second user recover
        same before $(on second get /file -)

        on third login $(admin user passwd alice)
        token=$(on bob volume grant diary alice); on third volume accept $token
        same before $(on third get /file -)
        [[ diary:$(cat third/keelfs/volumes/diary) != $token ]]
        [[ $(on third volume members diary) == *"needs a new grant"* ]]
        on bob volume accept $(on third volume grant diary bob)
        on third volume rekey diary
        echo after | device third put - /later; same after $(on bob get /later -)

        on fourth login $(admin user passwd alice)
        on alice login; on third login; on third logout; on third login
        same after $(on third get /later -)
        """);
        }
    }

    @Test
    void aMountIsRestartedAfterANewKeyAndLosesNothingInACrash() {
        try (var devices = start(1)) {
            share(devices);
            devices.run(
                    """
        start alice diary; exec 7>>alice.mnt/file
        on alice volume rekey diary; echo one >&7; keelfs mount --restart alice.mnt
        exec 8<>alice.mnt/nameless; echo stored >&8; sync alice.mnt/nameless; rm alice.mnt/nameless
        mkdir alice.mnt/new; exec 9>alice.mnt/new/file; echo two >&7; kill -STOP $(<$RUN/pid/node1.pid); echo dirty >&8; echo closed >&9; exec 9>&-
        kill -9 $(sed -n 's/.*Process \\([0-9]*\\) .*has taken over.*/\\1/p' alice.log); kill -CONT $(<$RUN/pid/node1.pid)
        echo three >&7; same 'stored dirty' "$(xargs </dev/fd/8)"; exec 7>&- 8>&-; keelfs sync alice.mnt
        grep 'after a crash' alice.log; same closed "$(on bob get /new/file -)"
        same 'before one two three' "$(on bob get /file - | xargs)"
        """);
        }
    }

    @Test
    void aRestoreDoesNotUndoARevocationAndLosesNoKey() throws IOException {
        try (var devices = start(1)) {
            share(devices);
            Cluster cluster = devices.cluster();
            devices.run(
                    """
        cp -r alice other; admin metadata backup backup.zip
        on alice volume revoke diary bob
        start alice diary; echo after. | dd of=alice.mnt/file conv=notrunc,fsync; stop $HOME/alice.mnt
        admin status --wait-nodes 1 --heard --timeout 60
        """);
            cluster.stop("mount1");
            cluster.kill9("metadata1");
            // As on a new host, only the node knows of the revocation.
            Files.delete(cluster.directory().resolve("pki/metadata1.started"));
            cluster.admin("metadata", "restore", home.resolve("backup.zip").toString()).orThrow();
            cluster.up();
            devices.run(
                    """
        admin fsck --repair || true
        fails "volume rekey" on bob ls
        fails "volume rekey" on other ls
        on other volume rekey diary
        fails "no volume" on bob ls
        same after. $(on other get /file -); same after. $(on alice get /file -)
        """);
        }
    }

    /** A revocation does not wait for a silent session, and a shared device needs no lease. */
    @Test
    void aSharedDeviceWritesNothingWhileItCouldMissANewKey() {
        try (var devices = start(1)) {
            String write =
                    "timeout 8 qemu-io -f raw \"nbd+unix:///?socket=$HOME/nbd\" -c 'write 0 4k'";
            devices.run(
                    """
        admin quota set --new-private-volumes --size 100G --files 1000000
        on alice login $(admin user add alice); on alice volume create diary --private --replicas 1
        on alice block create disk --size 1M --shared
        XDG_CONFIG_HOME=$HOME/alice keelfs block serve disk --socket $HOME/nbd >serve.log 2>&1 </dev/null &
        echo $! >serve.pid; until [[ -S nbd ]]; do kill -0 $!; sleep 0.1; done
        """);
            try {
                devices.run(write);
                devices.cluster().kill9("metadata1");
                devices.run("while %s; do ((SECONDS < 30)); sleep 1; done".formatted(write));
                devices.cluster().up();
                devices.run("until %s; do ((SECONDS < 60)); sleep 1; done".formatted(write));
            } finally {
                devices.run("kill -9 $(cat serve.pid)");
            }
        }
    }

    @Test
    void mountsTakeANewKeyAcrossAFailover() {
        try (var devices = start(3)) {
            share(devices);
            devices.run(
                    """
        on carol login $(admin user add carol); on carol volume accept $(on alice volume grant diary carol)
        on alice access grant / bob write
        for user in alice bob carol; do start $user diary; cat $user.mnt/file; done
        """);
            devices.cluster().kill9(devices.cluster().servers().leader());
            devices.run(
                    """
        for i in $(seq 200); do echo $i | dd of=bob.mnt/file conv=notrunc,fsync status=none; same $i $(head -1 alice.mnt/file); done &
        on alice volume revoke diary carol; wait $!
        echo after | dd of=bob.mnt/file conv=fsync; same after $(cat alice.mnt/file)
        fails "" timeout -s KILL 60 cat carol.mnt/file
        same "" "$(grep -h 'wrong tag' alice.log bob.log || true)"
        """);
        }
    }

    @Test
    void aLeakedPasswordOpensNothingLater() {
        try (var devices = start(1)) {
            devices.run(
                    "on carol login $(admin user add carol); fails 'first allows' on carol volume create own --private");
            share(devices);
            devices.run(
                    """
                    cp -r alice thief; code=$(on thief user recovery-code); old=$(cat thief/keelfs/volumes/diary)
                    printf 'her-password\\nnext-password\\n' | device alice user passwd; PASSWORD=next-password
                    fails revoked device thief get /file -
                    [[ $(on alice user recovery-code) != "$code" ]]
                    on alice volume rekey diary --new-secret
                    echo after | device alice put - /later; same before $(on alice get /file -)
                    fails diary on bob get /later -
                    echo $old >alice/keelfs/volumes/diary; fails "does not open" on alice get /later -
                    on alice login; same after $(on alice get /later -)
                    token=$(on alice volume grant diary bob); unset PASSWORD
                    on bob volume accept $token; same after $(on bob get /later -)
                    """);
        }
    }
}
