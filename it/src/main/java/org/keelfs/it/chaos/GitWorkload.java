package org.keelfs.it.chaos;

import java.util.ArrayList;
import java.util.List;

/** Each mount commits to a repository of its own, and checks all its objects. */
final class GitWorkload implements ChaosWorkload {
    private static final int FILES = 20;

    @Override
    public String name() {
        return "git";
    }

    @Override
    public boolean sharesFiles() {
        return false;
    }

    @Override
    public void round(ChaosWorker worker, int round) {
        String repository = worker.path("git" + worker.mount());
        if (round == 1) {
            worker.call("git", "init", "-q", repository);
        }
        String file = repository + "/file" + (round % FILES);
        worker.call("dd", "if=/dev/urandom", "of=" + file, "bs=100k", "count=1", "status=none");
        worker.call(git(repository, "add", "--all"));
        worker.call(git(repository, "commit", "-q", "-m", Integer.toString(round)));
        fsck(worker, repository);
    }

    @Override
    public void check(ChaosWorker fresh, List<Integer> rounds) {
        for (int i = 0; i < rounds.size(); i++) {
            String repository = fresh.path("git" + (i + 1));
            fresh.expect(rounds.get(i) + "\n", git(repository, "rev-list", "--count", "HEAD"));
            fsck(fresh, repository);
        }
    }

    private static void fsck(ChaosWorker worker, String repository) {
        worker.call(git(repository, "fsck", "--full", "--no-dangling", "--no-progress"));
    }

    private static String[] git(String repository, String... arguments) {
        var command = new ArrayList<>(List.of("git", "-C", repository, "-c", "gc.auto=0"));
        command.addAll(List.of("-c", "user.name=chaos", "-c", "user.email=chaos@localhost"));
        command.addAll(List.of(arguments));
        return command.toArray(String[]::new);
    }
}
