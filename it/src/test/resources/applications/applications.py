"""The applications that each_step.py interrupts.

An application is a shell command that adds one update, named after $HOST, to the data in $DIR. It
makes $STEPS/acknowledged once the update is synced, and exits with REFUSED if another host was first.
$ABSENT is True on a host that the test takes away.
"""
import os
import re
import subprocess
import sys

REFUSED = 75
ACKNOWLEDGE = "mkdir $STEPS/acknowledged"
COUNTER = f"{sys.executable} -IS {os.path.dirname(os.path.abspath(__file__))}/counter.py"


def shell(command):
    done = subprocess.run(command, shell=True, capture_output=True, text=True, errors="replace")
    if done.returncode != 0:
        raise Damaged(f"{command}: {done.stderr}{done.stdout}")
    return done.stdout


class Damaged(Exception):
    pass


class Counter:
    errors = ["Input/output error"]
    has_third_host = False

    def __init__(self, name, command, locks_by_name=False):
        self.name, self.command, self.locks_by_name = name, command, locks_by_name

    def make(self, template):
        shell(f"cd {template}; printf 0 >counter; touch lockfile owner-A owner-B owner-C")

    def updates(self, directory):
        with open(directory + "/counter") as file:
            tally = file.read()
        if not re.fullmatch("0[ABC]*", tally) or len(set(tally)) != len(tally):
            raise Damaged(f"the counter is {tally!r}")
        return set(tally[1:])


class Sqlite:
    # SQLite has its own words for EIO. If it cannot open a file for writing, it opens it for reading,
    # and it reports EIO from read(2) as corruption. The integrity check finds real corruption.
    errors = ["disk I/O error", "unable to open database", "readonly database", "malformed"]
    has_third_host = True
    locks_by_name = False

    def __init__(self, synchronous):
        # A commit is the removal of the journal, and only EXTRA syncs that. Healthy hosts have
        # default settings, and their commits count all the same, because they never fail.
        self.name = "sqlite-" + synchronous
        self.command = f"""
            [ $ABSENT = True ] && level={synchronous} || level=FULL
            sqlite3 -bail $DIR/db '.timeout 90000' "PRAGMA synchronous=$level" \\
                "INSERT INTO t VALUES ('$HOST', randomblob(6000))"
            [ $ABSENT$level = TrueFULL ] || {ACKNOWLEDGE}"""

    def make(self, template):
        shell(f"sqlite3 {template}/db 'CREATE TABLE t (host TEXT PRIMARY KEY, padding BLOB)'")

    def updates(self, directory):
        lines = shell(f"sqlite3 {directory}/db 'PRAGMA integrity_check' 'SELECT host FROM t'").splitlines()
        if lines[0] != "ok":
            raise Damaged(" ".join(lines))
        return set(lines[1:])


class GitPush:
    """Both hosts push a child of the same commit, so at most one push may succeed."""

    name = "git-push"
    errors = ["Input/output error"]
    locks_by_name = has_third_host = False
    # Git syncs neither loose objects nor references by default. It does not always print errno.
    command = f"""
        git -C source push -q $DIR $HOST:main || exit {REFUSED}
        sync $DIR/objects/$(git -C source rev-parse $HOST | sed 's,..,&/,') $DIR/refs/heads/main $DIR/refs/heads
        {ACKNOWLEDGE}"""

    def make(self, template):
        shell(f"""set -e
            git init -q --bare --template= -b main {template}; git init -q -b main source; cd source
            git config user.name a; git config user.email a@example.org
            git commit -q --allow-empty -m 0; git push -q {template} main
            git -C {template} config receive.autogc false
            for host in A B; do git checkout -q -b $host main; git commit -q --allow-empty -m $host; done""")

    def updates(self, directory):
        log = shell(f"git -C {directory} fsck --strict >&2 && git -C {directory} log --format=%s main")
        return set(log.split()) - {"0"}


def counters(locks, by_name):
    return [Counter(f"{lock}-{update}", f"{COUNTER} {lock} {update}", by_name)
            for lock in locks for update in ("in-place", "rename")]


# sudo(8) starts a new session only on a terminal, which script(1) provides. It clears the environment.
SUDO = ("sudo env SESSION_BEFORE_SUDO=$(($(ps -o sid= $$))) LD_PRELOAD=$LD_PRELOAD"
        " STEPS=$STEPS STEPS_BELOW=$STEPS_BELOW DIR=$DIR HOST=$HOST")

GROUPS = {
    "file-locks": counters(["flock", "fcntl"], False) + [
        # timeout(1) starts a new process group.
        Counter("flock-timeout", f"flock $DIR/lockfile timeout 60 {COUNTER} none rename"),
        Counter("flock-sudo", f"script -qec 'flock $DIR/lockfile {SUDO} {COUNTER} none rename' /dev/null")],
    "name-locks": counters(["excl", "mkdir", "link"], True),
    "sqlite": [Sqlite("EXTRA")],
    "sqlite-defaults": [Sqlite("FULL")],
    "git": [GitPush()],
}
