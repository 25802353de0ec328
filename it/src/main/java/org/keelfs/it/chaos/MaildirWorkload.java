package org.keelfs.it.chaos;

import java.util.List;

/**
 * Two mounts deliver files into one directory at the same time, so that the directory is leased in
 * the shared mode PERMISSIONS. Each mount then reads and removes the files of the other one.
 */
final class MaildirWorkload implements ChaosWorkload {
    /** The arguments are the directory through each mount, and a prefix for the file names. */
    private static final String DELIVER_AND_COLLECT =
            """
            set -Eeuo pipefail
            trap 'echo "failed: $BASH_COMMAND" >&2' ERR
            deliver() {
                for name in "$2".{1..8}; do
                    echo "$name" | dd of="$1/$name.tmp" conv=excl,fsync status=none
                    mv "$1/$name.tmp" "$1/$name"
                done
            }
            collect() {
                for name in "$2".{1..8}; do [ "$(<"$1/$name")" = "$name" ]; done
                rm "$1/$2".*
            }
            deliver "$1" "$3a" & deliver "$2" "$3b"
            wait $!
            collect "$2" "$3a" & collect "$1" "$3b"
            wait $!
            """;

    @Override
    public String name() {
        return "maildir";
    }

    @Override
    public String directory() {
        return "maildir";
    }

    @Override
    public void round(ChaosWorker worker, int round) {
        worker.expect(
                "",
                "bash",
                "-c",
                DELIVER_AND_COLLECT,
                "maildir",
                worker.path(""),
                worker.otherPath(""),
                worker.mount() + "-" + round);
    }

    /** No removed file has come back. */
    @Override
    public void check(ChaosWorker fresh, List<Integer> rounds) {
        fresh.expect("", "ls", "-A", fresh.path(""));
    }
}
