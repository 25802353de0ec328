package org.keelfs.it.chaos;

import java.util.List;

/** All mounts append numbered lines to one file. */
final class LogWorkload implements ChaosWorkload {
    @Override
    public String name() {
        return "log";
    }

    @Override
    public void round(ChaosWorker worker, int round) {
        String append = "echo \"$2\" >>\"$1\" && sync -d \"$1\"";
        String line = "log" + worker.mount() + " " + round;
        worker.call("bash", "-c", append, "append", worker.path("log"), line);
    }

    /** Each line is there once, and the lines of a mount are in order. */
    @Override
    public void check(ChaosWorker fresh, List<Integer> rounds) {
        String compare = "grep \"^$2 \" \"$1\" | diff - <(seq -f \"$2 %.0f\" \"$3\")";
        for (int i = 0; i < rounds.size(); i++) {
            String count = rounds.get(i).toString();
            fresh.expect(
                    "",
                    "bash",
                    "-c",
                    compare,
                    "compare",
                    fresh.path("log"),
                    "log" + (i + 1),
                    count);
        }
    }
}
