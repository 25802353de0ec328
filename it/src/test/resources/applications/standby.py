"""Cuts the host of a service off at each of the service's steps. A standby takes over by flock(2).

All trials run side by side, each in a directory of its own. The host has two mounts, and mnt5 has the
setting kill-on-lost-lock. HostScripts provides the variables D, N and KEELFS, and the directory. With
an argument, that metadata server is killed during the absence.
"""
import fcntl
import json
import os
import signal
import subprocess
import sys
import time

from applications import shell
from each_step import D, KEELFS, LOW_PRIORITY, N, logged, send, wait_until


def update(name):
    """One round of the service. It yields before each step, and after the last one."""
    yield
    log = os.open("log", os.O_WRONLY | os.O_APPEND)
    yield
    os.write(log, name)
    yield
    os.fsync(log)
    yield
    new = os.open("state.new", os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
    yield
    os.write(new, name)
    yield
    os.fsync(new)
    yield
    os.rename("state.new", "state")
    yield
    os.fsync(os.open(".", os.O_RDONLY))
    yield


STEPS = 9


def serve(directory, marker, name, hold):
    """Waits before one step until MARKER.go exists. Like many services, it outlives its errors."""
    os.chdir(directory)
    fcntl.flock(os.open("lock", os.O_RDONLY), fcntl.LOCK_EX)
    for _ in range(2):
        try:
            for step, _ in enumerate(update(name.encode())):
                if step == int(hold):
                    open(marker + ".held", "w").close()
                    wait_until("go", lambda: os.path.exists(marker + ".go"))
        except OSError as error:
            print(error.strerror, flush=True)
    open(marker + ".done", "w").close()
    signal.pause()


class Service:
    """A job of two processes. The shell has no descriptor of the lock, and reports how its child ends."""

    started = []

    def __init__(self, mount, trial, name, hold):
        self.trial, self.marker = trial, f"{os.getcwd()}/{trial}.{name}"
        script = LOW_PRIORITY + '"$@" >$0.errors; echo $? >$0.exit'
        self.job = subprocess.Popen(
            ["setsid", "sh", "-c", script, self.marker, sys.executable, "-B", __file__, "serve",
             f"{D}/{mount}/{N}/{trial}", self.marker, name, str(hold)], stderr=subprocess.DEVNULL)
        Service.started.append(self)

    def has(self, state):
        return os.path.exists(f"{self.marker}.{state}")

    def read(self, state):
        with open(f"{self.marker}.{state}") as file:
            return file.read().strip()

    def go(self):
        open(self.marker + ".go", "w").close()

    def end(self):
        if self.job.poll() is None:
            os.killpg(self.job.pid, signal.SIGKILL)


def await_all(services, state):
    wait_until(lambda: [f"{each.marker}.{state}" for each in services if not each.has(state)],
               lambda: all(each.has(state) for each in services))


def contents(trial):
    directory = f"{D}/mnt3/{N}/{trial}"
    return {name: open(f"{directory}/{name}").read() for name in os.listdir(directory)}


def status(*options):
    return subprocess.run([KEELFS, "status", "--dir", D, *options], capture_output=True, text=True).stdout


def stopped_jobs():
    return {job["job"] for mount in json.loads(status("--json"))["busiestMounts"] for job in mount["stoppedJobs"]}


def main(leader=None):
    trials = {f"{mount}-{step}": (mount, step) for mount in ("mnt4", "mnt5") for step in range(STEPS)}
    for trial in [*trials, "alone"]:
        shell(f"cd {D}/mnt2/{N} && mkdir {trial} && touch {trial}/lock {trial}/log {trial}/state")
    shell(f"{KEELFS} sync {D}/mnt2")
    old = [Service(mount, trial, "old", step) for trial, (mount, step) in trials.items()]
    alone = Service("mnt5", "alone", "old", 2)
    await_all([*old, alone], "held")
    standbys = [Service("mnt2", trial, "standby", -1) for trial in trials]
    time.sleep(2)
    assert not any(each.has("done") for each in standbys), "two hosts hold one lock"

    resumed = logged("has resumed")
    shell(os.environ["FAR_LINK"] + " down")
    if leader:
        send(signal.SIGKILL, leader)
    await_all(standbys, "done")
    expected = {trial: contents(trial) for trial in trials}
    for each in standbys:
        assert each.read("errors") == "" and expected[each.trial]["state"] == "standby", each.trial
    # The next calls of the old services begin during the absence, and wait for its end.
    for each in [*old, alone]:
        each.go()
    shell(os.environ["FAR_LINK"] + " up")
    wait_until("the end of both suspensions", lambda: logged("has resumed") >= resumed + 2)

    stopped, killed = old[:STEPS], old[STEPS:]
    await_all([*stopped, alone], "done")
    await_all(killed, "exit")
    for each in killed:
        each.job.wait()
        assert each.read("exit") == str(128 + signal.SIGKILL), each.trial
    wait_until(stopped_jobs, lambda: stopped_jobs() == {each.job.pid for each in stopped})
    lines = status().splitlines()
    for each in stopped:
        assert not each.has("exit") and "Input/output error" in each.read("errors"), each.trial
        assert any(line.startswith(f"stopped: job {each.job.pid} ") and "/mnt4" in line for line in lines), lines
    assert not alone.has("exit") and alone.read("errors") == "", "a lock that nobody took is lost"

    for each in [*stopped, alone]:
        each.end()
    wait_until("the end of the stops", lambda: not stopped_jobs())
    for mount in ("mnt4", "mnt5"):
        subprocess.run([KEELFS, "sync", f"{D}/{mount}"], capture_output=True)
    for trial in trials:
        assert contents(trial) == expected[trial], f"{trial}: {contents(trial)} after {expected[trial]}"
    assert contents("alone")["log"] == "oldold"


if __name__ == "__main__":
    if sys.argv[1:2] == ["serve"]:
        serve(*sys.argv[2:])
    try:
        main(*sys.argv[1:])
    finally:
        for leftover in Service.started:
            leftover.end()
