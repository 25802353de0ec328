package org.keelfs.it.chaos;

import java.util.List;

/**
 * Two mounts overwrite the halves of one file at the same time with O_DIRECT, so that the file is
 * leased in the shared mode DIRECT. Each mount then reads the half that the other one has written.
 */
final class DirectWorkload implements ChaosWorkload {
    private static final int HALF_KIB = 256;

    @Override
    public String name() {
        return "direct";
    }

    @Override
    public void prepare(ChaosWorker worker) {
        for (int mount = 1; mount <= ChaosCluster.MOUNTS; mount++) {
            worker.call("truncate", "--size=" + 2 * HALF_KIB + "K", worker.path("direct" + mount));
        }
    }

    @Override
    public void round(ChaosWorker worker, int round) {
        String file = "direct" + worker.mount();
        fio(worker, worker.path(file), worker.otherPath(file), round, "--do_verify=0");
        fio(worker, worker.otherPath(file), worker.path(file), round, "--verify_only");
    }

    @Override
    public void check(ChaosWorker fresh, List<Integer> rounds) {
        for (int i = 0; i < rounds.size(); i++) {
            String path = fresh.path("direct" + (i + 1));
            fio(fresh, path, path, rounds.get(i), "--verify_only");
        }
    }

    /** Each block holds its offset and the round, so that a stale block fails the verification. */
    private static void fio(
            ChaosWorker worker, String firstHalf, String secondHalf, int round, String mode) {
        worker.call(
                "fio",
                "--size=" + HALF_KIB + "K",
                "--bs=4k",
                "--rw=randwrite",
                "--direct=1",
                "--sync=dsync",
                "--verify=pattern",
                "--verify_pattern=%%o0x%08x".formatted(round),
                "--verify_fatal=1",
                "--verify_state_save=0",
                mode,
                "--name=first",
                "--filename=" + firstHalf,
                "--name=second",
                "--filename=" + secondHalf,
                "--offset=" + HALF_KIB + "K");
    }
}
