package org.keelfs.it.fault;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** A client host belongs to two clusters, and mounts from both with the package's helpers. */
@Timeout(value = 600, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.COMMANDS)
final class SitesTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void theOptionSiteSelectsTheCluster() throws IOException {
        Cluster.Builder small = Cluster.builder().nodes(1).replicas(1);
        try (var hosts = new HostScripts(small.mounts(2), directory);
                var _ = small.mounts(1).start(directory.resolve("other"))) {
            hosts.run(
"""
export OTHER=${D%/*}/other H=$PWD/host
token() { $KEELFS cluster invite --client --dir $1 2>/dev/null | awk '{print $NF}'; }
join() { $KEELFS cluster join --dir $H "$@"; }
echo first >$A/../where; sync $A/../where
echo second >where; $KEELFS put where /where --dir $OTHER

exits 0 join --client $(token $D)
second=$(token $OTHER)
exits 6 join --client $second; says 'another cluster.*--site NAME'
for name in ../up ''; do exits 2 join --client --site "$name" $second; says 'name of a site'; done
exits 2 join --client --site dr --node . $second; says 'no --node'
[ ! -e $H/sites ]
own() { find $H/{conf,pki,secret} -type f -exec sha256sum {} +; }; before=$(own)
exits 0 join --client --site dr $second; says 'o site=dr'
is "$(own)" "$before"
exits 0 join --site dr $second; says 'joined already'
exits 6 join --client --site dr $(token $D); says 'the site dr belongs to another cluster'
is "$($KEELFS ls / --dir $H/sites/dr)" where

mkdir point
exits 4 $KEELFS mount main point --dir $H -o site=none; says "no site 'none'"; is $(wc -l <said) 1
exits 2 $KEELFS mount main point --dir $H -o site; says 'name of a site'
exits 2 $KEELFS mount main point --config $H/conf/client.yaml -o site=dr; says either

touch $D/conf/mount3.yaml
unshare --mount --pid --fork --kill-child --mount-proc \\
  bash ${KEELFS%/*}/../it/src/test/resources/fstab/host.sh "$(cat <<'SCRIPT'
sed -i 's,--config .*,--dir "$H",' /usr/bin/keelfs
mkdir own; mount -t keelfs main own
fstab _netdev,site=dr; mount -a; mount -a
[ "$(cat own/where $M/where | xargs)" = 'first second' ]
refused 'own cluster' mount -t keelfs main own -o site=dr
refused 'from the site dr' mount -t keelfs main $M
refused 'from the site dr' mount -o remount,site=other $M
mount -o remount,noexec $M; has noexec
$KEELFS mount --restart $M
echo written >$M/new; umount $M; is_unmounted; umount own
SCRIPT
)"
rm $D/conf/mount3.yaml
$KEELFS get /new new --dir $OTHER; is "$(<new)" written
is "$(ls $H/sites/dr/data/mounts | wc -l) $(ls $H/data/mounts | wc -l)" '1 1'
""");
        }
    }
}
