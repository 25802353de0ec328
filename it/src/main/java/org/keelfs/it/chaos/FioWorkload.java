package org.keelfs.it.chaos;

import java.util.List;

/** Random writes of blocks with checksums. The other mount reads the blocks too. */
final class FioWorkload implements ChaosWorkload {
    @Override
    public String name() {
        return "fio";
    }

    @Override
    public void round(ChaosWorker worker, int round) {
        String file = "fio" + worker.mount();
        fio(worker, worker.path(file), round, "--do_verify=1");
        fio(worker, worker.otherPath(file), round, "--verify_only");
    }

    @Override
    public void check(ChaosWorker fresh, List<Integer> rounds) {
        for (int i = 0; i < rounds.size(); i++) {
            fio(fresh, fresh.path("fio" + (i + 1)), rounds.get(i), "--verify_only");
        }
    }

    private static void fio(ChaosWorker worker, String file, int round, String mode) {
        worker.call(
                "fio",
                "--name=verified",
                "--size=8M",
                "--bs=4k",
                "--rw=randwrite",
                "--fsync=64",
                "--randseed=" + round,
                "--verify=crc32c",
                "--verify_fatal=1",
                "--verify_state_save=0",
                "--filename=" + file,
                mode);
    }
}
