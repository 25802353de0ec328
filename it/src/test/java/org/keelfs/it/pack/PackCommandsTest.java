package org.keelfs.it.pack;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** The commands that users type, with xor on three nodes and chunks of 1 MiB. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.COMMANDS)
final class PackCommandsTest {
    private static final Duration SHELL = Duration.ofSeconds(240);

    /** {@code ends CODE TEXT COMMAND} expects this exit code, and one line with this text. */
    private static final String FUNCTIONS =
            """
        set -euo pipefail; trap 'failed="line $LINENO: $BASH_COMMAND"; cat said >&2; echo "failed in $failed" >&2' ERR
        cd "$LOCAL"; touch said
        k() { keelfs "$@" --dir "$RUN"; }
        has() { grep -qE -- "$1" said; }
        ends() { local code=0; "${@:3}" >/dev/null 2>said || code=$?; [ $code = $1 ] && [ $(wc -l <said) = 1 ] && has "$2"; }
        keelfs() { "$CHECKOUT/scripts/keelfs" "$@"; }
        """;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;

    @BeforeAll
    void start() {
        cluster = Cluster.builder().start(directory.resolve("run"));
        cluster.environment()
                .putAll(
                        Map.of(
                                "LOCAL",
                                directory.toString(),
                                "RUN",
                                cluster.directory().toString(),
                                "CHECKOUT",
                                Path.of(System.getProperty("keelfs.root"))
                                        .toAbsolutePath()
                                        .toString(),
                                "XDG_CONFIG_HOME",
                                directory.resolve("login").toString()));
    }

    private String run(String script) {
        return cluster.shell(FUNCTIONS + script, SHELL).orThrow();
    }

    @Test
    void putPacksAndGetChecksAlsoWithANodeDown() {
        run(
                """
            k volume create small --chunk-size 1M
            seq 200000 | { head -c 1M; cat >/dev/null; } >text
            { cat text text; head -c 1200K /dev/zero; head -c 1500001 /dev/urandom; } >original
            k put - a/file --volume small --parity xor --lz4 --dedup <original
            k layout a/file --volume small >said
            has "^ *1 .* 2[+]1, lz4 [0-9.]+x, shared by 2 +$(sha256sum <text | cut -c -64) +node.,node.,node.$"
            [ $(wc -l <said) = 5 ]
            """);
        String dataNode = run("awk 'NR == 2 { print $NF }' said | cut -d , -f 1").strip();
        try {
            cluster.kill9(dataNode);
            run(
                    """
                k get a/file copy --volume small 2>said
                cmp original copy
                has 'rebuilt from parity'
                """);
        } finally {
            cluster.up();
        }
    }

    @Test
    void rulesPackColdFilesOnce() {
        run(
                """
            M=$RUN/mnt; mkdir -p $M/archive/{deep,warm}; head -c 1100000 /dev/urandom >one
            for name in a.iso deep/b.iso c.txt warm/d.iso; do cat one >$M/archive/$name; done
            ln $M/archive/a.iso $M/archive/link.iso; touch $M/archive/deep/{1..300}
            # A glob would change the atime of the directory, and relatime would then hide a packer's read.
            sync $M/archive/{a.iso,deep/b.iso,c.txt,warm/d.iso}
            times() { stat -c '%x %y %z' $M/archive $M/archive/a.iso; }; before=$(times)
            k pack rule /archive --after 0s --parity xor --dedup '*.iso'
            k pack rule archive/warm/ --parity xor
            k pack run --all-volumes >said
            has '^2 chunks packed, 1 deduplicated, 0 packed before'
            has '^files not due: 1 changed within --after, 300 smaller than --min-size$'
            [ "$before" = "$(times)" ]
            k pack status >said; has ' cluster$'
            k pack rule remove /archive/warm
            k pack run /archive --json >said; has '"packedChunks" : 0'; has '"deduplicatedChunks" : 1'; has '"alreadyPackedChunks" : 3'
            k pack status /archive --json >said; has "dataBytes. : $((4 * 269 * 4096)),"
            for file in one $M/archive/c.txt; do printf over | dd of=$file bs=1 seek=5000 conv=notrunc,fsync status=none; done
            k get archive/c.txt - | cmp - one
            k audit show --path /archive/c.txt >said; [ $(grep -c ' pack ' said) = 1 ]
            """);
    }

    @Test
    void aTruncationDropsTheRestOfAPack() {
        run(
                """
                head -c 2M /dev/urandom >long; k put long cut/file --parity xor
                k put long cut/punched --parity xor; cp $RUN/mnt/cut/file $RUN/mnt/cut/copy
                truncate -s 1M $RUN/mnt/cut/file; k pack status cut/file >said; has '^ *1.0 MiB'
                truncate -s 5000 $RUN/mnt/cut/file; k pack status cut/file >said; has '^ *8.0 KiB'
                k pack run cut/file --parity xor >said; has '^0 chunks packed'
                truncate -s 8192 $RUN/mnt/cut/file; sync $RUN/mnt/cut/file
                k get cut/file - | cmp - <(head -c 5000 long; head -c 3192 /dev/zero)
                cmp long $RUN/mnt/cut/copy
                fallocate -p -o 8192 -l 2M $RUN/mnt/cut/punched
                k pack run cut/punched --parity xor >said; has '^1 chunk packed.* 8.0 KiB of data'
                """);
    }

    @Test
    void aPersonPacksHerPrivateVolume() {
        run(
                """
            echo her-password | keelfs login "$(k user add alice)" --password-file -
            k quota set --new-private-volumes --size 100G --files 1000000
            echo her-password | keelfs volume create own --private --password-file -
            seq 300000 | keelfs put - secret-directory/file
            keelfs pack rule secret-directory --after 0s --parity xor --dedup 'secret-pattern'
            keelfs pack run >said; has '^1 chunk packed'
            keelfs pack rule list >said; has '^/secret-directory +0s +2[+]1 +no +1M +secret-pattern$'
            if grep -rlE 'secret-(directory|pattern)' $RUN/data/metadata1 $RUN/log; then exit 1; fi
            """);
    }

    @Test
    void wrongArgumentsGetOneLine() {
        run(
                """
            ends 2 'lz4 needs --parity' k put - file --lz4
            ends 2 '2 to 12 data fragments' k pack rule / --parity 1+1
            ends 1 'needs 6 storage nodes on 3 hosts' k put /dev/null none/file --parity 4+2
            [ ! -e $RUN/mnt/none ]
            ends 4 'no such file' k pack run /none --parity xor
            """);
    }
}
