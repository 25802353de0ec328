"""Takes host A away at each step of some applications, while host B runs the same applications.

Each trial is one application in a directory of its own, held at another step (steps.c). All trials
run side by side, so one suspension tests them all. A third mount then checks that no acknowledged
update is lost. Where A could remove another host's journal, a host C is in the middle of its own update
when A returns. HostScripts provides the variables D, N and KEELFS, and the directory.
"""
import argparse
import fcntl
import glob
import os
import resource
import shutil
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from applications import GROUPS, REFUSED, Damaged, shell

D, N, KEELFS = (os.environ[name] for name in ("D", "N", "KEELFS"))
LOCAL = os.getcwd()
TIMEOUT_S = 120
# How long applications run on without a server. It is well below the lease term of 4 s.
QUEUEING_S = 1.2
# How long C stays inside its update after A's return. A may be waiting for C's lock meanwhile.
OVERLAP_S = 3
# Linux shares the CPUs between sessions (sched(7)), so a hundred of them would starve the cluster.
LOW_PRIORITY = "echo 10 2>/dev/null >/proc/self/autogroup || true\n"


def wait_until(what, condition):
    end = time.monotonic() + TIMEOUT_S
    while not condition():
        if time.monotonic() > end:
            raise SystemExit(f"not in time: {what() if callable(what) else what}")
        time.sleep(0.05)


def logged(text):
    return sum(open(log).read().count(text) for log in glob.glob(f"{D}/log/metadata*.log"))


def send(number, *parts):
    for part in parts:
        os.kill(int(open(f"{D}/pid/{part}.pid").read()), number)


class Pause:
    """Stops the mount's process."""

    mount = f"{D}/mnt1"
    servers = [os.path.basename(file)[:-4] for file in glob.glob(f"{D}/pid/metadata*.pid")]

    def block_queue(self):
        # A mount has one batch of commands in flight, so all commands behind this one stay queued.
        send(signal.SIGSTOP, *self.servers)
        subprocess.Popen(["setsid", "mkdir", f"{self.mount}/{N}/in-flight/command"])
        time.sleep(0.2)

    def leave(self):
        send(signal.SIGSTOP, "mount1")
        send(signal.SIGCONT, *self.servers)

    def come_back(self):
        send(signal.SIGCONT, "mount1")


class PauseAndRestart(Pause):
    """The server restarts after B's updates, so that only its database knows of them."""

    def come_back(self):
        shell(f"{KEELFS} sync {D}/mnt2")
        send(signal.SIGKILL, "metadata1")
        time.sleep(0.5)
        shell(f"setsid {KEELFS} metadata-server --config {D}/conf/metadata1.yaml >>{D}/log/metadata1.log 2>&1 &")
        shell(f"mkdir {D}/mnt2/{N}/restarted && sync {D}/mnt2/{N}")
        super().come_back()


class PauseAndFailover(Pause):
    """The leader dies before B's updates, so its successor never learns of A's leases and locks."""

    def __init__(self):
        self.leader = os.environ["LEADER"]

    def leave(self):
        send(signal.SIGKILL, self.leader)
        self.servers = [server for server in self.servers if server != self.leader]
        super().leave()


class Cut:
    """Takes down the link of a mount in another network namespace. Its applications run on."""

    mount = f"{D}/mnt4"

    def block_queue(self):
        shell(os.environ["FAR_LINK"] + " down")

    def leave(self):
        pass

    def come_back(self):
        shell(os.environ["FAR_LINK"] + " up")


FAULTS = {"pause": Pause, "restart": PauseAndRestart, "failover": PauseAndFailover, "cut": Cut}


class Run:
    """One execution of an application. It has a POSIX session of its own, so it is one job."""

    started = []

    def __init__(self, application, host, directory, holds=(), absent=False):
        self.steps = f"{LOCAL}/steps/{os.path.basename(directory)}.{host}.{len(Run.started)}"
        self.host, self.absent = host, absent
        os.makedirs(self.steps)
        open(self.steps + "/log", "w").close()
        self.holds = {step: open(f"{self.steps}/hold.{step}", "w") for step in holds if step is not None}
        for hold in self.holds.values():
            fcntl.flock(hold, fcntl.LOCK_EX)
        variables = dict(os.environ, HOST=host, DIR=directory, STEPS=self.steps, STEPS_BELOW=directory,
                         ABSENT=str(absent), LD_PRELOAD=f"{LOCAL}/steps.so", LC_ALL="C", SHELL="/bin/sh")
        with open(self.steps + "/output", "w") as output:
            self.process = subprocess.Popen(["setsid", "sh", "-ec", LOW_PRIORITY + application.command],
                                            env=variables, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        Run.started.append(self)

    def calls(self):
        with open(self.steps + "/log") as log:
            return [" ".join(line.split()) for line in log]

    def has_ended(self):
        return self.process.poll() is not None

    def has_reached(self, step):
        return self.has_ended() or len(self.calls()) > step

    def release(self, step):
        if step in self.holds:
            self.holds.pop(step).close()

    def is_acknowledged(self):
        return os.path.exists(self.steps + "/acknowledged")

    def is_refused(self):
        return self.process.returncode == REFUSED

    def output(self):
        with open(self.steps + "/output", errors="replace") as output:
            return " ".join(output.read().split())

    def __str__(self):
        return f"exit {self.process.returncode} {self.output()[-100:]}".strip()


class Trial:
    """A does the steps before `start` while all is well, and those before `stop` without a server.

    It does the rest after its return. Without a `stop` it runs until a call blocks, and that call
    then waits through the suspension.
    """

    def __init__(self, application, calls, start, stop):
        self.application, self.calls, self.start, self.stop = application, calls, start, stop
        self.name = f"{application.name}.{start}-{'end' if stop is None else stop}"
        self.a = self.b = self.c = self.retry = None
        self.last_write = max(step for step, call in enumerate(calls) if call.startswith("write"))

    def on(self, mount):
        return f"{mount}/{N}/{self.name}"

    def run_b(self, absent=False):
        return Run(self.application, "B", self.on(f"{D}/mnt2"), {self.start} if absent else (), absent)

    def problems(self, expects_no_error):
        runs = [run for run in (self.a, self.b, self.c, self.retry) if run]
        for run in runs:
            has_failed = run.process.returncode != 0 and not run.is_refused()
            has_eio = any(error in run.output() for error in self.application.errors)
            if not run.absent and (has_failed or has_eio):
                yield f"the healthy host {run.host} failed: {run}"
            elif run.absent and expects_no_error and run.process.returncode != 0:
                yield f"{run.host} failed without a conflict: {run}"
            elif has_failed and not has_eio:
                yield f"{run.host} failed, but not with EIO: {run}"
        if self.retry and not self.retry.is_acknowledged():
            yield f"B does not get the free lock: {self.retry}"
        acknowledged = {run.host for run in runs if run.is_acknowledged()}
        try:
            for host in sorted(acknowledged - self.application.updates(self.on(f"{D}/mnt3"))):
                yield f"the acknowledged update of {host} is lost (A: {self.a})"
        except (Damaged, OSError) as damage:
            yield "damaged: " + " ".join(str(damage).replace(D, "").split())[-200:]

    def __str__(self):
        return f"{self.name} (before {(self.calls + ['nothing'])[self.start if self.stop is None else self.stop]})"


def await_ends(runs):
    wait_until(lambda: [(run.steps, run.calls()[-1:]) for run in runs if not run.has_ended()][:5],
               lambda: all(run.has_ended() for run in runs))


def sync(mount):
    return subprocess.run([KEELFS, "sync", mount], capture_output=True).returncode


def copy_template(application, directory):
    shutil.copytree(f"{LOCAL}/templates/{application.name}", directory, copy_function=shutil.copyfile)


def rehearse(application, mount):
    """Runs the application on both hosts without a fault, and returns the steps of A."""
    template = f"{LOCAL}/templates/{application.name}"
    os.makedirs(template)
    application.make(template)
    for host, place in (("B", f"{D}/mnt2"), ("A", mount)):
        name = f"{N}/{application.name}.rehearsal-{host}"
        copy_template(application, f"{place}/{name}")
        run = Run(application, host, f"{place}/{name}", absent=host == "A")
        await_ends([run])
        assert run.process.returncode == 0, f"{application.name} fails without a fault: {run}"
        assert application.updates(f"{D}/mnt3/{name}") == {host}, application.name
    calls = run.calls()
    assert {"write", "fsync"} <= {call.split()[0] for call in calls}, f"steps.c misses calls: {calls}"
    print(f"{application.name}: {', '.join(calls)}")
    return calls


def plan(application, calls, options):
    steps = range(len(calls))
    spans = [(step, step) for step in range(len(calls) + 1)] + [(step, None) for step in steps]
    return [Trial(application, calls, *span) for span in spans[::options.every]]


def start_a(trials, fault):
    """Brings A to its steps, and takes it away. Returns the trials that advanced without a server."""
    for trial in trials:
        copy_template(trial.application, trial.on(fault.mount))
    sync(fault.mount)
    for trial in trials:
        trial.a = Run(trial.application, "A", trial.on(fault.mount), {trial.start, trial.stop}, absent=True)
    wait_until("A at its steps", lambda: all(trial.a.has_reached(trial.start) for trial in trials))
    running = [trial for trial in trials if trial.start != trial.stop]
    # This empties the queue, and gives block_queue a directory under construction.
    os.mkdir(f"{fault.mount}/{N}/in-flight")
    fault.block_queue()
    for trial in running:
        trial.a.release(trial.start)
    time.sleep(QUEUEING_S)
    fault.leave()
    return [trial for trial in running if trial.a.has_reached(trial.start + 1)]


def run_other_hosts(trials, options):
    """B does its whole update, unless it is paused too. C stops before its last write."""
    for trial in trials:
        trial.b = trial.run_b(absent=options.pause_b)
    if options.pause_b:
        wait_until("B at its steps", lambda: all(trial.b.has_reached(trial.start) for trial in trials))
        send(signal.SIGSTOP, "mount2")
    else:
        await_ends([trial.b for trial in trials])
    overlapping = [trial for trial in trials if trial.application.has_third_host]
    for trial in overlapping:
        trial.c = Run(trial.application, "C", trial.on(f"{D}/mnt3"), {trial.last_write})
    wait_until("C at its steps", lambda: all(trial.c.has_reached(trial.last_write) for trial in overlapping))


def finish(trials, fault, options):
    """The absent hosts return, and all applications run to their ends."""
    expected = logged("has resumed") + (2 if options.pause_b else 1)
    send(signal.SIGCONT, "mount2")
    fault.come_back()
    wait_until("the end of a suspension", lambda: logged("has resumed") >= expected)
    for trial in trials:
        trial.a.release(trial.stop)
        trial.b.release(trial.start)
    overlapping = [trial for trial in trials if trial.c]
    time.sleep(OVERLAP_S if overlapping else 0)
    for trial in overlapping:
        trial.c.release(trial.last_write)
    await_ends(Run.started)


def retry_b(trials):
    """Where A's lock by name has kept B out, B tries again."""
    for trial in trials:
        if trial.application.locks_by_name and trial.b.is_refused():
            if trial.a.process.returncode not in (0, REFUSED):
                # A has failed before it could remove its lock, so an administrator does.
                shell(f"rm -rf {trial.on(D + '/mnt2')}/lock")
            trial.retry = trial.run_b()
    await_ends(Run.started)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("fault", choices=FAULTS)
    parser.add_argument("groups", nargs="+", choices=GROUPS)
    parser.add_argument("--pause-b", action="store_true", help="B is paused too, at the same step as A")
    parser.add_argument("--every", type=int, default=1, help="run only every n-th trial")
    options = parser.parse_intermixed_args()
    fault = FAULTS[options.fault]()
    shell(f"gcc -O1 -shared -fPIC -o steps.so {os.path.dirname(__file__)}/steps.c")
    trials = [trial for group in options.groups for application in GROUPS[group]
              for trial in plan(application, rehearse(application, fault.mount), options)]

    advanced = start_a(trials, fault)
    run_other_hosts(trials, options)
    finish(trials, fault, options)
    sync_code = sync(fault.mount)
    if options.pause_b:
        sync(f"{D}/mnt2")
    retry_b(trials)

    # The server decides who gets a lock by name, so nothing that is done under it can conflict. Beside other
    # applications, an fsync still fails if it waits behind a queued command of theirs that is lost.
    may_conflict = not all(trial.application.locks_by_name for trial in trials)
    with ThreadPoolExecutor(4) as pool:
        found = pool.map(lambda trial: [f"{trial}: {text}" for text in trial.problems(not may_conflict)], trials)
        problems = [problem for some in found for problem in some]
    if sync_code not in ((0, 3) if may_conflict else (0,)):
        problems.append(f"keelfs sync exits with {sync_code}")
    problems += [f"{trial}: both hosts got the lock" for trial in advanced
                 if trial.application.locks_by_name and trial.start == 0 and not trial.b.is_refused()]
    summary = (f"{len(problems)} problems in {len(trials)} trials; {len(advanced)} advanced without a server;"
               f" A acknowledged {sum(trial.a.is_acknowledged() for trial in trials)},"
               f" B {sum(trial.b.is_acknowledged() for trial in trials)}")
    with open("report", "w") as report:
        print(*problems, summary, sep="\n", file=report)
    if problems:
        raise SystemExit("\n".join(problems + [summary]))


if __name__ == "__main__":
    # Each held trial takes a file descriptor or two.
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    try:
        main()
    finally:
        for leftover in Run.started:
            if not leftover.has_ended():
                os.killpg(leftover.process.pid, signal.SIGKILL)
