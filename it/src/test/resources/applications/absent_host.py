"""Cuts host A off at each step of some applications, and checks from host B that no result is wrong.

Each trial is one application in a directory of its own, held at another step (steps.c). After the cut
they all run on until a call blocks. B then runs the same applications, and a third mount checks the
results when the absence has ended. HostScripts provides the variables D, N and KEELFS, and the
directory. FAR_LINK switches A's link, and FAR_ENTER runs a command on A.
"""
import argparse
import errno
import os
import re
import resource
import shutil
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from applications import Damaged, shell
from default_applications import BUSY, GROUPS, Counter, Output
from each_step import D, KEELFS, N, Run, await_ends, logged, send, sync, wait_until

A, B, OBSERVER = (f"{D}/{mount}/{N}" for mount in ("mnt3", "mnt2", "mnt1"))
# How long applications run on before their host dies. It is well below the lease term.
RUNNING_ON_S = 4
# A construction ends after 2 s without a change.
CHANGE_INTERVAL_S = 0.4
BEGAN = time.monotonic()


def say(text):
    with open("report", "a") as report:
        print(f"[{time.monotonic() - BEGAN:.0f} s] {text}", file=report)


class Traffic:
    """Keeps changing directories, so that they stay busy or under construction."""

    def __init__(self):
        self.stopping, self.threads = threading.Event(), []

    def add(self, directory):
        self.threads.append(threading.Thread(target=self.change, args=[directory], daemon=True))
        self.threads[-1].start()

    def change(self, directory):
        while not self.stopping.wait(CHANGE_INTERVAL_S):
            if os.path.isdir(directory):
                os.mkdir(directory + "/traffic")
                os.rmdir(directory + "/traffic")

    def stop(self):
        """A blocked call would hold the kernel's lock of its directory, and keep the application out."""
        self.stopping.set()
        for thread in self.threads:
            thread.join()


class Trial:
    """A does the steps before `step` while all is well, and the others without a network."""

    def __init__(self, application, calls, step):
        self.application, self.calls, self.step = application, calls, step
        self.name = f"{application.name}.{step}"
        self.a = self.b = self.retry = None
        self.inside = application.step_inside_lock(calls)
        self.has_advanced, self.problems = False, []

    def on(self, host):
        return f"{host}/{self.name}"

    def prepare(self):
        os.mkdir(self.on(A))
        if self.application.place in ("idle", "busy"):
            shutil.copytree(f"templates/{self.application.name}", self.on(A) + "/d", copy_function=shutil.copyfile)

    def start_a(self, traffic):
        if self.application.place == "new":
            os.mkdir(self.on(A) + "/d")
        if traffic and self.application.place != "idle":
            traffic.add(self.on(A) + "/d")
        holds = {self.step, self.inside if self.inside and self.inside > self.step else None}
        self.a = Run(self.application, "A", self.on(A), holds, absent=True)

    def start_b(self):
        self.b = Run(self.application, "B", self.on(B), {self.inside})

    def is_b_at_rest(self):
        return self.b.has_ended() if self.inside is None else self.b.has_reached(self.inside)

    def acknowledged(self):
        return {run.host for run in (self.a, self.b, self.retry) if run and run.is_acknowledged()}

    def check(self, when, action):
        try:
            return action()
        except (Damaged, OSError) as damage:
            self.problems.append(f"{when}: " + " ".join(str(damage).replace(D, "").split())[-300:])

    def check_during_absence(self):
        self.check("during the absence", lambda: self.application.during_absence(self.on(B), self.acknowledged()))

    def retry_b(self):
        if not self.b.is_acknowledged() and self.check("recovery", lambda: self.application.recover(self.on(B))):
            self.retry = Run(self.application, "B", self.on(B))

    def check_afterwards(self, has_died):
        self.check("afterwards", lambda: self.application.afterwards(self.on(OBSERVER), self.acknowledged(), has_died))
        if "two holders" in self.a.output() + self.b.output():
            self.problems.append("both hosts have held the lock")
        elif self.b.process.returncode != 0 and not self.b.is_refused():
            if not any(refusal in self.b.output() for refusal in self.application.refusals):
                self.problems.append(f"B has failed: {self.b}")
        if self.retry and not self.retry.is_acknowledged():
            self.problems.append(f"B fails after the absence: {self.retry}")

    def __str__(self):
        return f"{self.name} (before {(self.calls + ['nothing'])[self.step]}; A: {self.a})"


def plan(application):
    """Runs the application without a fault, and returns a trial for each of its steps."""
    os.makedirs(f"templates/{application.name}")
    application.make(os.path.abspath(f"templates/{application.name}"))
    rehearsal = Trial(application, [], None)
    rehearsal.prepare()
    rehearsal.start_a(None)
    await_ends([rehearsal.a])
    assert rehearsal.a.process.returncode == 0, f"{application.name} fails without a fault: {rehearsal.a}"
    calls = rehearsal.a.calls()
    say(f"{application.name}: {', '.join(calls)}")
    return [Trial(application, calls, step) for step in application.steps_to_cut(calls)]


def for_each(trials, action):
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(action, trials))


def cut_off_a(trials):
    for_each(trials, Trial.prepare)
    assert sync(f"{D}/mnt3") == 0
    say("prepared")
    traffic = Traffic()
    for is_late in (False, True):
        wave = [trial for trial in trials if trial.application.starts_late == is_late]
        for trial in wave:
            trial.start_a(traffic)
        wait_until("A at its steps", lambda: all(trial.a.has_reached(trial.step) for trial in wave))
        say(f"{len(wave)} trials are at their steps")
    os.mkdir(A + "/site")
    traffic.add(A + "/site")
    traffic.stop()
    shell(os.environ["FAR_LINK"] + " down")
    for trial in trials:
        trial.a.release(trial.step)
    time.sleep(RUNNING_ON_S)
    for trial in trials:
        trial.has_advanced = trial.step < len(trial.calls) and trial.a.has_reached(trial.step + 1)


def kill_a(trials):
    """Ends the host's programs, its mount, and the supervisor that would replace the mount."""
    for trial in trials:
        if not trial.a.has_ended():
            os.killpg(trial.a.process.pid, signal.SIGKILL)
    shell(f"""mount=$(cat {D}/pid/mount3.pid); parent=$(awk '/^PPid/ {{print $2}}' /proc/$mount/status)
        grep -q mount-supervisor /proc/$parent/cmdline && kill -9 $parent $mount && umount -l {D}/mnt3""")


def status():
    return subprocess.run([KEELFS, "status", "--dir", D], capture_output=True, text=True).stdout


def expect_busy():
    """Waits for A's suspension, and returns the host and the command that the status names for an EBUSY."""
    try:
        os.mkdir(B + "/site/entry")
    except OSError as error:
        assert error.errno == errno.EBUSY, error
    else:
        raise SystemExit("B has added a name to a directory that A was building")
    said = status()
    offer = re.search(rf"EBUSY in main:/{N}/site, which (.*) was building .*: keelfs (session evict \d+)$", said, re.MULTILINE)
    assert offer, said
    return offer.groups()


def end_absence(ending, evict):
    if ending == "evict":
        shell(f"{KEELFS} {evict} --dir {D}")
        return
    resumed = logged("has resumed")
    shell(os.environ["FAR_LINK"] + " up")
    if ending == "return":
        wait_until("the end of the suspension", lambda: logged("has resumed") > resumed)
    else:
        shell(f"setsid {os.environ['FAR_ENTER']} {KEELFS} mount main {D}/mnt3 --config {D}/conf/mount3.yaml"
              f" >>{D}/log/mount3.log 2>&1 </dev/null &")
        wait_until("the new mount", lambda: os.path.exists(A))


def missed_cases(trials):
    """The test proves little unless A has really gone on, with changes that the servers never got."""
    counters = [trial for trial in trials if isinstance(trial.application, Counter)]
    if counters and not any(trial.step == 0 and trial.has_advanced and BUSY in trial.b.output() for trial in counters):
        yield "the test has missed its case: no queued lock has kept B out"
    if any(isinstance(trial.application, Output) for trial in trials) and not Output.refused:
        yield "the test has missed its case: B has seen no marker of a directory under construction"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("ending", choices=["return", "evict", "remount"], help="A dies unless it returns")
    parser.add_argument("groups", nargs="+", choices=GROUPS)
    parser.add_argument("--kill-early", metavar="LEADER", help="kill this metadata server before A is suspended")
    parser.add_argument("--kill-late", metavar="LEADER", help="kill it while A is suspended")
    options = parser.parse_intermixed_args()
    has_died = options.ending != "return"
    shell(f"mkdir holders && gcc -O1 -shared -fPIC -o steps.so {os.path.dirname(__file__)}/steps.c")
    trials = [trial for group in options.groups for application in GROUPS[group] for trial in plan(application)]

    cut_off_a(trials)
    if has_died:
        kill_a(trials)
    if options.kill_late:
        expect_busy()
    if leader := options.kill_early or options.kill_late:
        send(signal.SIGKILL, leader)
    builder, evict = expect_busy()
    say("A is suspended")
    for trial in trials:
        trial.start_b()
    wait_until(lambda: [trial.name for trial in trials if not trial.is_b_at_rest()],
               lambda: all(trial.is_b_at_rest() for trial in trials))
    for_each(trials, Trial.check_during_absence)
    say("B has run")

    end_absence(options.ending, evict)
    os.mkdir(B + "/site/entry")
    assert "EBUSY" not in (said := status()), said
    for trial in trials:
        trial.a.release(trial.inside)
    await_ends([trial.a for trial in trials])
    for trial in trials:
        trial.b.release(trial.inside)
    await_ends(Run.started)
    if not has_died:
        assert sync(f"{D}/mnt3") in (0, 3)
    say("the absence has ended")
    for_each(trials, Trial.retry_b)
    await_ends(Run.started)
    for_each(trials, lambda trial: trial.check_afterwards(has_died))

    for trial in trials:
        say(f"{trial}{', advanced' * trial.has_advanced}; B: {trial.b}; acknowledged: {sorted(trial.acknowledged())}")
    problems = [f"{trial}: {text}" for trial in trials for text in trial.problems] + list(missed_cases(trials))
    if "far:" not in builder:
        problems.append(f"the status does not name the absent host, but only {builder!r}")
    if problems:
        raise SystemExit("\n".join(problems + [f"{len(problems)} problems in {len(trials)} trials"]))


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    try:
        main()
    finally:
        for leftover in Run.started:
            if not leftover.has_ended():
                os.killpg(leftover.process.pid, signal.SIGKILL)
