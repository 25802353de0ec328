"""The applications that absent_host.py cuts off. None of them uses an option for the sake of Keelfs.

The conventions are those of applications.py. Each works in $DIR/d, and its `place` says what that is:
  idle  an established directory that nobody has changed for some time
  busy  an established directory that A changes all the time
  new   an empty directory that A has just made
  own   a directory that the application makes
"""
import errno
import os
import re
import sys

from applications import ACKNOWLEDGE, REFUSED, Damaged, GitPush, shell

BUSY = os.strerror(errno.EBUSY)


class Application:
    # What B may print if it fails while A is absent.
    refusals = []
    # Whether its files must be young at the cut, so that the mount has not stored them by itself.
    starts_late = False

    def make(self, template):
        """Fills a local directory with the contents of an idle or a busy place."""

    def steps_to_cut(self, calls):
        return range(len(calls) + 1)

    def step_inside_lock(self, calls):
        """A host that reaches this step during the absence stays there, so that two holders would meet."""
        return None

    def during_absence(self, directory, acknowledged):
        """Raises Damaged if B sees a wrong result. `acknowledged` has the hosts that reported success."""
        if acknowledged:
            require(acknowledged, self.updates(directory))

    def afterwards(self, directory, acknowledged, has_died):
        require(acknowledged, self.updates(directory))

    def recover(self, directory):
        """Cleans up after A, as an administrator would. Returns whether B's update must now succeed."""
        return True


def require(acknowledged, updates):
    if lost := acknowledged - updates:
        raise Damaged(f"the acknowledged update of {' and '.join(sorted(lost))} is lost")


class Counter(Application):
    starts_late = True

    def __init__(self, lock, place):
        self.name, self.place = f"{lock}-{place}", place
        self.refusals = [BUSY] if place == "new" else []
        # In a new directory the unlock is queued, so only fsync(2) protects the update from an eviction.
        self.command = (f"{sys.executable} -IS {os.path.dirname(os.path.abspath(__file__))}/name_lock_counter.py"
                        f" {lock} {'sync' if place == 'new' else ''}")

    def make(self, template):
        shell(f"touch {template}/counter")

    def step_inside_lock(self, calls):
        return calls.index("write counter") if calls else None

    def updates(self, directory):
        with open(directory + "/d/counter") as file:
            tally = file.read()
        if not re.fullmatch("A?B?|BA", tally):
            raise Damaged(f"the counter is {tally!r}")
        return set(tally)

    def recover(self, directory):
        shell(f"rm -rf {directory}/d/lock holders/{os.path.basename(directory)}")
        return True


class Output(Application):
    """A writes three files and then a marker. B only looks."""

    starts_late = True
    PARTS = {"part-0": "0\n", "part-1": "".join(f"{line}\n" for line in range(1, 50001)), "part-2": "2\n"}
    # The marked files that B could not open.
    refused = []

    def __init__(self, name, place, marker):
        self.name, self.place, self.marker = "output-" + name, place, marker
        self.command = f"""
            [ $HOST = A ] || exit 0
            [ {place} != own ] || mkdir $DIR/d
            echo 0 >$DIR/d/part-0; seq 50000 >$DIR/d/part-1; echo 2 >$DIR/d/part-2
            : >$DIR/{marker}; {ACKNOWLEDGE}"""
        self.is_marker_queued = place == "own" and marker.startswith("d/")

    def check(self, directory, acknowledged, may_be_busy):
        if not os.path.exists(f"{directory}/{self.marker}"):
            if acknowledged and not self.is_marker_queued:
                raise Damaged("the marker is lost")
            return
        for part, expected in self.PARTS.items():
            try:
                with open(f"{directory}/d/{part}") as file:
                    if (found := file.read()) != expected:
                        raise Damaged(f"the marker exists, but {part} has {len(found)} of {len(expected)} bytes")
            except OSError as error:
                if error.errno != errno.EBUSY or not may_be_busy:
                    raise
                Output.refused.append(f"{directory}/d/{part}")

    def during_absence(self, directory, acknowledged):
        self.check(directory, acknowledged, self.place == "own")

    def afterwards(self, directory, acknowledged, has_died):
        # An evicted host is like one that has lost power, so a queued marker may outlast its files.
        if not (has_died and self.is_marker_queued):
            self.check(directory, acknowledged, False)

    def recover(self, directory):
        return False


class Sqlite(Application):
    TABLE = "CREATE TABLE IF NOT EXISTS t (host TEXT PRIMARY KEY, padding BLOB)"
    command = f"""
        sqlite3 -bail $DIR/d/db '.timeout 90000' \\
            "BEGIN IMMEDIATE; {TABLE}; INSERT INTO t VALUES ('$HOST', randomblob(6000)); COMMIT"
        {ACKNOWLEDGE}"""

    def __init__(self, place):
        self.name, self.place = "sqlite-" + place, place
        self.refusals = ["unable to open database"] if place == "new" else []

    def make(self, template):
        shell(f"sqlite3 {template}/db '{self.TABLE}'")

    def updates(self, directory):
        lines = shell(f"sqlite3 {directory}/d/db 'PRAGMA integrity_check' 'SELECT host FROM t'").splitlines()
        if lines[0] != "ok":
            raise Damaged(" ".join(lines))
        return set(lines[1:])


class Push(Application):
    """Both hosts push a child of the same commit, so at most one push may succeed."""

    name, place = "git-push", "idle"
    command = f"git -C source push -q $DIR/d $HOST:main || exit {REFUSED}; {ACKNOWLEDGE}"

    def make(self, template):
        GitPush().make(template)
        self.hosts = {shell(f"git -C source rev-parse {host}"): host for host in "AB"}

    def during_absence(self, directory, acknowledged):
        # A's objects may be in directories under construction, so only the reference is read.
        with open(directory + "/d/refs/heads/main") as file:
            require(acknowledged, {self.hosts.get(file.read())})

    def updates(self, directory):
        return GitPush().updates(directory + "/d")

    def recover(self, directory):
        shell(f"rm -f {directory}/d/HEAD.lock {directory}/d/refs/heads/main.lock")
        return not self.updates(directory)


class Clone(Application):
    """B removes what A has left, and repeats the clone. That must work without an eviction."""

    name, place = "git-clone", "own"
    command = f"""
        [ ! -e $DIR/d ] || rm -r $DIR/d
        git clone -q --template= file://$PWD/origin $DIR/d
        [ $HOST = A ] || {ACKNOWLEDGE}"""

    def make(self, template):
        shell("""set -e; git init -q -b main origin; cd origin; mkdir -p src/main
            for file in README src/a src/main/b; do seq 1000 >$file; done
            git add .; git -c user.name=a -c user.email=a@example.org commit -q -m 0""")

    def steps_to_cut(self, calls):
        """Half of the steps repeat an earlier one, because git rewrites its configuration for each setting."""
        return sorted({calls.index(call) for call in calls}) + [len(calls)]

    def during_absence(self, directory, acknowledged):
        """The repeated clone has succeeded, or B's run has failed."""

    def updates(self, directory):
        shell(f"git -C {directory}/d fsck --strict && diff -r -x .git origin {directory}/d")
        return {"B"}


GROUPS = {
    "counters": [Counter(lock, place) for lock in ("mkdir", "excl", "link", "symlink")
                 for place in ("idle", "busy", "new")],
    "outputs": [Output("inside", "own", "d/_SUCCESS"), Output("beside", "own", "_SUCCESS"),
                Output("established", "busy", "d/_SUCCESS")],
    "sqlite": [Sqlite("busy"), Sqlite("new")],
    "push": [Push()],
    "clone": [Clone()],
}
