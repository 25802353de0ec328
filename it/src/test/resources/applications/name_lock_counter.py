"""name_lock_counter.py LOCK [sync]: adds the letter $HOST to the file `counter` in $DIR/d, under a lock by name.

LOCK is mkdir, excl, link or symlink. Nothing is synced before the unlock, as in most shell scripts.
The holder also makes a local directory, which fails if another process believes that it holds the
lock. Exits with 75 if the lock is taken.
"""
import os
import sys

lock, host = sys.argv[1], os.environ["HOST"]
witness = os.path.abspath("holders/" + os.path.basename(os.environ["DIR"]))
os.chdir(os.environ["DIR"] + "/d")

try:
    if lock == "mkdir":
        os.mkdir("lock")
    elif lock == "excl":
        os.close(os.open("lock", os.O_WRONLY | os.O_CREAT | os.O_EXCL))
    elif lock == "link":
        os.close(os.open("owner-" + host, os.O_WRONLY | os.O_CREAT))
        os.link("owner-" + host, "lock")
    else:
        # steps.c does not know symlink(2), so a call that changes nothing makes this a step.
        os.close(os.open(".", os.O_PATH | os.O_RDWR))
        os.symlink(host, "lock")
except FileExistsError:
    sys.exit(75)

try:
    os.mkdir(witness)
except FileExistsError:
    sys.exit("two holders")
try:
    with open("counter", "r+b", 0, opener=lambda name, flags: os.open(name, flags | os.O_CREAT)) as file:
        os.pwrite(file.fileno(), file.read() + host.encode(), 0)
finally:
    os.rmdir(witness)
(os.rmdir if lock == "mkdir" else os.unlink)("lock")

if sys.argv[2:] == ["sync"]:
    for name in ("counter", "."):
        os.fsync(os.open(name, os.O_RDONLY))
os.mkdir(os.environ["STEPS"] + "/acknowledged")
