"""counter.py LOCK UPDATE: increments the file `counter` in $DIR under a lock.

The counter is a tally with one letter for each increment, the $HOST that made it, so a test can tell
whose update was lost. LOCK is excl, mkdir, link, flock, fcntl, or none if the caller holds the lock.
UPDATE is in-place or rename. Exits with 75 if a lock by name is taken.
"""
import fcntl
import os
import sys

lock, update = sys.argv[1:]
host = os.environ["HOST"]
if str(os.getsid(0)) == os.environ.get("SESSION_BEFORE_SUDO"):
    sys.exit("sudo has not started a new session: the test needs use_pty in sudoers(5)")
os.chdir(os.environ["DIR"])


def take_lock():
    """Returns the function that releases the lock."""
    if lock in ("flock", "fcntl"):
        call = fcntl.flock if lock == "flock" else fcntl.lockf
        handle = os.open("lockfile", os.O_RDWR)
        call(handle, fcntl.LOCK_EX)
        return lambda: call(handle, fcntl.LOCK_UN)
    if lock == "mkdir":
        os.mkdir("lock")
        return lambda: os.rmdir("lock")
    if lock == "excl":
        os.close(os.open("lock", os.O_WRONLY | os.O_CREAT | os.O_EXCL))
    elif lock == "link":
        os.link("owner-" + host, "lock")
    else:
        return lambda: None
    return lambda: os.unlink("lock")


try:
    unlock = take_lock()
except FileExistsError:
    sys.exit(75)

file = os.open("counter", os.O_RDWR if update == "in-place" else os.O_RDONLY)
tally = os.read(file, 100) + host.encode()
if update == "rename":
    os.close(file)
    file = os.open("new-" + host, os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
os.pwrite(file, tally, 0)
os.fsync(file)
if update == "rename":
    os.rename("new-" + host, "counter")
    os.fsync(os.open(".", os.O_RDONLY))
os.mkdir(os.environ["STEPS"] + "/acknowledged")
unlock()
