package org.keelfs.it.permissions;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.cli.host.LoginFiles;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.crypto.SlotSecret;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;
import org.keelfs.wire.proto.KeysProto.ChangeKeysRequest;
import org.keelfs.wire.proto.KeysProto.ReadKeysReply;
import org.keelfs.wire.proto.KeysProto.SetSlots;
import org.keelfs.wire.proto.MetadataProto.RoleValue;

/** A private volume with the real commands, against its operator and a former member. */
@Timeout(value = 400, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.COMMANDS)
final class PrivateVolumeTest {
    /** Compression leaves random text as it is. */
    private final String secret = UUID.randomUUID().toString().replace("-", "");

    private final String control = UUID.randomUUID().toString().replace("-", "");

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @TempDir Path home;

    @Test
    void neitherAnOperatorNorAFormerMemberReadsIt() throws Exception {
        try (var devices =
                new Devices(
                        Cluster.builder().nodes(1).replicas(1).start(directory.resolve("run")),
                        home)) {
            devices.run(
                    """
        for user in alice bob; do on $user login $(admin user add $user); done
        admin quota set --new-private-volumes --size 100G --files 1000000
        on alice volume create diary --private --replicas 1
        start alice diary
        """);
            worksOnHerMount(devices);
            leavesAProgramWaiting(devices);
            keepsTheLimitsOfPosix(devices);
            hasASnapshot(devices);
            hasAQuotaWithoutAKey(devices);
            hasSnapshots(devices);
            ByteString oldSlot = isShared(devices);
            isTakenBack(devices, oldSlot);
            onlyHerHostNamesTheWait(devices);
            noServerHasANameOrContents(devices);
            endsTheWait(devices);
        }
    }

    private void worksOnHerMount(Devices devices) {
        devices.run(
                """
        secret=%s; cd alice.mnt; umask 022
        mkdir $secret; echo $secret >$secret/$secret.txt; ln -s $secret/$secret.txt link
        setfattr -n user.note -v $secret link
        same $secret $(cat link); same $secret $(getfattr --only-values -n user.note link)
        echo before >kept; echo before >changed; sync kept changed link
        """
                        .formatted(secret));
    }

    /**
     * The mount reports this wait to the server. The program's name has 15 characters of the
     * secret.
     */
    private void leavesAProgramWaiting(Devices devices) {
        devices.run(
                """
        secret=%s; program=alice.mnt/$secret/$secret; lock=$program.lock; cp $(command -v flock) $program
        flock $lock sh -c 'echo $$ >waiter; exec $0 -w 300 $1 true' $program $lock >/dev/null 2>&1 </dev/null &
        """
                        .formatted(secret));
    }

    private void onlyHerHostNamesTheWait(Devices devices) {
        devices.run(
                """
        until [[ $(admin status --json) == *'a lock of process'* ]]; do sleep 0.5; done
        getfattr --only-values -n system.keelfs.waits alice.mnt >waits; grep -q /%1$s/%1$s.lock waits
        """
                        .formatted(secret));
    }

    private void endsTheWait(Devices devices) {
        devices.run("kill $(cat waiter); flock alice.mnt/%1$s/%1$s.lock true".formatted(secret));
    }

    /** The longest name, target and attribute. Commands are other clients than the mount. */
    private void keepsTheLimitsOfPosix(Devices devices) {
        devices.run(
                """
        secret=%s; long=$secret$(printf %%0223d 0); target=$secret$(printf %%04063d 0)
        value=$secret$(printf %%065504d 0); attribute=user.${long:0:250}
        mkdir alice.mnt/$long; cd alice.mnt/$long
        echo text >file; ln file hard; mv file ../moved; mv ../moved $long; ln -s $target link
        setfattr -n $attribute -v $value hard; sync hard .
        same 4095 $(stat -c %%s link); same $target $(readlink link)
        same $value $(getfattr --only-values -n $attribute $long)
        same $attribute $(getfattr hard | grep ^user)
        fails "too long" touch ${long}x; fails "not permitted" setfattr -n trusted.$secret -v 1 hard
        cd $HOME; same text $(on alice get /$long/$long -)
        on alice block create $secret --size 1M; same $secret $(ls alice.mnt/block-devices)
        """
                        .formatted(secret));
    }

    /** The snapshot stays, so the later search of the servers covers its rows. */
    private void hasASnapshot(Devices devices) {
        devices.run(
                """
     secret=%s; cd alice.mnt; mkdir $secret.old; echo $secret >$secret.old/$secret
     ln -s $secret $secret.old/link; setfattr -n user.$secret -v $secret $secret.old/$secret
     on alice snapshot create monday --volume diary; rm -r $secret.old
     same monday $(ls .snapshots); cd .snapshots/monday/$secret.old
     same "$(printf '%%s\\n' link $secret | sort)" "$(ls)"; same $secret $(readlink link); same $secret $(cat link)
     same user.$secret $(getfattr $secret | grep ^user); same $secret $(getfattr --only-values -n user.$secret $secret)
     fails Read-only env LC_ALL=C touch new
     """
                        .formatted(secret));
    }

    private static void hasAQuotaWithoutAKey(Devices devices) {
        devices.run(
                """
                        admin quota set --volume diary --user alice --size 100M
                        mkdir alice.mnt/large; truncate -s 60M alice.mnt/large/a
                        fails "quota exceeded" env LC_ALL=C truncate -s 60M alice.mnt/large/b
                        same "62914560 2" "$(getfattr --only-values -n system.keelfs.usage alice.mnt/large)"
                        rm alice.mnt/large/a; truncate -s 60M alice.mnt/large/b
                        """);
    }

    /** Returns the slot of the member. */
    private static ByteString isShared(Devices devices) throws Exception {
        devices.run(
                """
        on bob volume accept $(on alice volume grant diary bob --role reader)
        same before $(on bob get /changed -)
        """);
        try (var server = AdminConnection.of(devices.login("bob"))) {
            return server.readKeys("diary").getSlot();
        }
    }

    private static void isTakenBack(Devices devices, ByteString oldSlot) throws Exception {
        devices.run(
                """
        on alice volume revoke diary bob
        echo after. | dd of=alice.mnt/changed conv=notrunc,fsync status=none
        fails "no volume" on bob ls
        """);
        giveBobAllDisks(devices, oldSlot);
        devices.run(
                """
        same before $(on bob get /kept -)
        fails "whose tag is right" on bob get /changed -
        same after. $(on alice get /changed -)
        """);
    }

    /**
     * A server that helps bob: he gets his right and his old slot back. The owner's certificate can
     * send that.
     */
    private static void giveBobAllDisks(Devices devices, ByteString oldSlot) throws Exception {
        LoginFiles alice = devices.login("alice");
        SlotSecret own = Objects.requireNonNull(alice.privateSecret("diary"));
        try (var server = AdminConnection.of(alice)) {
            ReadKeysReply now = server.readKeys("diary");
            var set =
                    SetSlots.newBuilder()
                            .setOldSlot(now.getSlot())
                            .setGeneration(now.getGeneration())
                            .setDigest(now.getDigest());
            set.addMembersBuilder()
                    .setUser("alice")
                    .setRole(RoleValue.ROLE_WRITER)
                    .setSlot(own.encrypt(Objects.requireNonNull(own.open(now.getSlot(), "diary"))));
            set.addMembersBuilder().setUser("bob").setRole(RoleValue.ROLE_READER).setSlot(oldSlot);
            server.changeKeys(ChangeKeysRequest.newBuilder().setVolume("diary").setSet(set));
        }
    }

    /** The name of a file in an ordinary volume shows that the search finds what is there. */
    private void noServerHasANameOrContents(Devices devices) throws IOException {
        devices.run(
                "touch '%1$s/%2$s'; sync '%1$s'; admin metadata backup backup"
                        .formatted(devices.cluster().mount(), control));
        var _ =
                StolenBackupTest.unpack(
                        devices.cluster().directory(),
                        home.resolve("backup"),
                        home.resolve("found/backup"));
        devices.run(
                """
        secret=%s; control=%s
        admin debug collect debug.zip
        admin audit show --json >found/audit
        python3 -m zipfile -e debug.zip found/debug
        for zip in $(find found -name '*.zip'); do python3 -m zipfile -e $zip $zip.d; done
        for place in found/audit found/backup "$RUN"; do grep -rqa --exclude-dir='mnt*' $control "$place"; done
        for each in ${secret:0:15} her-password $(cat alice/keelfs/volumes/diary); do
          same "" "$(grep -rla --exclude-dir='mnt*' $each found "$RUN" || true)"
        done
        """
                        .formatted(secret, control));
    }

    /** The operator makes and lists snapshots without a key. */
    private void hasSnapshots(Devices devices) {
        devices.run(
"""
secret=%s; same first $(on alice snapshot create first)
same $secret $(on alice get .snapshots/first/$secret/$secret.txt -)
same "the volume diary keeps 9999d:1" "$(on alice snapshot schedule --keep 9999d:1)"
until [[ $(admin snapshot list --volume diary) == *schedule* ]]; do sleep 0.5; done
"""
                        .formatted(secret));
    }
}
