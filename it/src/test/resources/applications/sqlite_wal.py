"""Pauses host A at each step of a commit to an SQLite database in WAL mode, while B and C commit.

Each trial has a database of its own, and all run side by side, so one suspension tests them all.
No acknowledged commit may be missing afterwards. An argument names a metadata server that is killed
during the pause. HostScripts provides the variables D and N, and the directory.
"""
import fcntl
import glob
import itertools
import os
import signal
import subprocess
import sys
import time

D, N = os.environ["D"], os.environ["N"]
LOCAL = os.getcwd()
TIMEOUT_S = 120
LINE_BYTES = 64  # Of the log of steps.c.
MOUNTS = {"A": "mnt1", "B": "mnt2", "C": "mnt3"}


def wait_until(what, condition):
    end = time.monotonic() + TIMEOUT_S
    while not condition():
        if time.monotonic() > end:
            raise SystemExit(f"not in time: {what}")
        time.sleep(0.05)


def send(number, part):
    os.kill(int(open(f"{D}/pid/{part}.pid").read()), number)


def resumptions():
    return sum(open(log).read().count("has resumed") for log in glob.glob(f"{D}/log/metadata*.log"))


class Connection:
    """A sqlite3 process in a POSIX session of its own. It exits at the first error."""

    started = []

    def __init__(self, host, name):
        self.host, self.name, self.sent = host, name, []
        self.steps = f"{LOCAL}/{name}.{host}"
        os.mkdir(self.steps)
        open(self.steps + "/log", "w").close()
        directory = f"{D}/{MOUNTS[host]}/{N}/{name}"
        variables = dict(os.environ, STEPS=self.steps, STEPS_BELOW=directory, LD_PRELOAD=f"{LOCAL}/steps.so")
        with open(self.steps + "/output", "w") as output:
            self.process = subprocess.Popen(
                ["sqlite3", "-bail", "-cmd", ".timeout 90000", directory + "/db"], env=variables, bufsize=0,
                stdin=subprocess.PIPE, stdout=output, stderr=output, start_new_session=True)
        Connection.started.append(self)
        self.tell("PRAGMA synchronous=FULL;")

    def tell(self, line):
        try:
            self.process.stdin.write(line.encode() + b"\n")
        except BrokenPipeError:
            pass

    def commit(self):
        self.sent.append(f"{self.host}{len(self.sent)}")
        self.tell(f"INSERT INTO t VALUES ('{self.sent[-1]}', randomblob(500));\n.print {self.sent[-1]}")

    def output(self):
        with open(self.steps + "/output") as output:
            return output.read()

    def acknowledged(self):
        return set(self.output().splitlines()) & set(self.sent)

    def is_idle(self):
        return self.process.poll() is not None or self.sent[-1] in self.acknowledged()

    def step_count(self):
        return os.path.getsize(self.steps + "/log") // LINE_BYTES


def commit(connections):
    for connection in connections:
        connection.commit()
    wait_until("commits", lambda: all(connection.is_idle() for connection in connections))


class Trial:
    """A is held before this step of a commit. It goes on during the pause if `early`, else after it.

    If A is `alone`, B and C connect only during the pause, so A has the delegation of the locks.
    """

    def __init__(self, step, alone, early):
        self.step, self.alone, self.early = step, alone, early
        self.name = f"{step}-{'alone' if alone else 'shared'}-{'early' if early else 'late'}"
        os.mkdir(f"{D}/mnt1/{N}/{self.name}")
        self.a = Connection("A", self.name)
        self.a.tell("PRAGMA journal_mode=WAL; CREATE TABLE t (id TEXT, padding BLOB);")
        self.others = []

    def connect_others(self):
        self.others = self.others or [Connection(host, self.name) for host in "BC"]
        return self.others

    def begin(self):
        self.held = self.a.step_count() + self.step
        self.hold = open(f"{self.a.steps}/hold.{self.held}", "w")
        fcntl.flock(self.hold, fcntl.LOCK_EX)
        self.a.commit()

    def problems(self):
        for other in self.others:
            if other.process.returncode != 0 or other.acknowledged() != set(other.sent):
                yield f"the healthy host {other.host} failed with {other.process.returncode}: {other.output()!r}"
        check = subprocess.run(
            ["sqlite3", f"{D}/mnt3/{N}/{self.name}/db", "PRAGMA integrity_check", "SELECT id FROM t"],
            capture_output=True, text=True)
        lines = check.stdout.splitlines()
        if lines[:1] != ["ok"]:
            yield f"damaged: {check.stdout!r} {check.stderr!r}"
        for connection in [self.a] + self.others:
            for row in sorted(connection.acknowledged() - set(lines)):
                yield f"the acknowledged commit {row} is lost"


def count_steps():
    a = Trial("rehearsal", True, True).a
    commit([a])
    before = a.step_count()
    commit([a])
    with open(a.steps + "/log") as log:
        calls = [line.split()[0] for line in log][before:]
    assert {"fcntl", "write", "fsync"} <= set(calls), f"steps.c misses calls: {calls} {a.output()}"
    return len(calls)


def main():
    source = os.path.dirname(__file__) + "/steps.c"
    subprocess.run(["gcc", "-O1", "-shared", "-fPIC", "-o", "steps.so", source], check=True)
    trials = [Trial(*each) for each in itertools.product(range(count_steps() + 1), (False, True), (False, True))]
    commit([trial.a for trial in trials])
    commit([other for trial in trials if not trial.alone for other in trial.connect_others()])
    commit([trial.a for trial in trials])
    for trial in trials:
        trial.begin()
    wait_until("A at its steps", lambda: all(each.a.step_count() > each.held or each.a.is_idle() for each in trials))

    resumed = resumptions()
    send(signal.SIGSTOP, "mount1")
    for trial in trials:
        if trial.early:
            trial.hold.close()
    for leader in sys.argv[1:]:
        send(signal.SIGKILL, leader)
    commit([other for trial in trials for other in trial.connect_others()])
    send(signal.SIGCONT, "mount1")
    wait_until("the end of the suspension", lambda: resumptions() > resumed)
    for trial in trials:
        trial.hold.close()
    wait_until("A's commits", lambda: all(trial.a.is_idle() for trial in trials))

    commit([each for trial in trials for each in [trial.a] + trial.others])
    for connection in Connection.started:
        connection.process.stdin.close()
    wait_until("the exits", lambda: all(each.process.poll() is not None for each in Connection.started))
    problems = [f"{trial.name}: {text}" for trial in trials for text in trial.problems()]
    with open("report", "w") as report:
        for trial in trials:
            print(trial.name, trial.a.process.returncode, trial.a.output().split(), file=report)
    if problems:
        raise SystemExit("\n".join(problems))


if __name__ == "__main__":
    try:
        main()
    finally:
        for leftover in Connection.started:
            leftover.process.kill()
