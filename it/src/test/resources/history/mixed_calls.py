"""Programs on several mounts make calls of many kinds on the same two files.

usage: mixed_calls.py SECONDS KINDS MOUNT...

KINDS are names of CALLS, separated by commas, or "all". Prints each unexpected error, and then the
number of calls. Ends with 1 after an unexpected error.
"""
import ctypes
import errno
import fcntl
import mmap
import multiprocessing
import os
import random
import sys
import time

PROGRAMS_PER_MOUNT = 3
PUNCH_HOLE_KEEP_SIZE = 3
LIBC = ctypes.CDLL(None, use_errno=True)
ZEROS = os.open("/dev/zero", os.O_RDONLY)

# Another program may truncate or replace the file at any time.
EXPECTED = {("map", errno.EFAULT), ("seek", errno.ENXIO), ("link", errno.ENOENT)}


def opened(flags, use):
    def call(path):
        fd = os.open(path, flags)
        try:
            use(fd)
        finally:
            os.close(fd)

    return call


def store(fd):
    try:
        with mmap.mmap(fd, 4096) as page:
            os.readv(ZEROS, [page])  # A truncation gives EFAULT here, and no SIGBUS.
    except ValueError:
        pass  # The file is shorter than a page.


def direct(fd):
    with mmap.mmap(-1, 4096) as aligned:
        os.pwritev(fd, [aligned], 0)
        os.preadv(fd, [aligned], 0)


def punch(fd):
    if LIBC.fallocate(fd, PUNCH_HOLE_KEEP_SIZE, ctypes.c_long(100), ctypes.c_long(5000)):
        raise OSError(ctypes.get_errno(), "fallocate")


def copy(path):
    other = path[:-1] + ("0" if path.endswith("1") else "1")
    into = lambda source: opened(os.O_WRONLY, lambda fd: os.copy_file_range(source, fd, 8192))(other)
    opened(os.O_RDONLY, into)(path)


def link(path):
    name = f"{path}.{os.getpid()}"
    os.link(path, name)
    os.rename(name, name + ".moved")
    os.unlink(name + ".moved")


def replace(path):
    name = f"{path}.{os.getpid()}.new"
    with open(name, "wb") as file:
        file.write(b"n" * 10000)
    os.rename(name, path)


def subdirectory(path):
    name = f"{path}.{os.getpid()}.d"
    os.mkdir(name)
    os.rmdir(name)


CALLS = {
    "open": opened(os.O_RDONLY, os.listxattr),
    "read": opened(os.O_RDONLY, lambda fd: os.read(fd, 9000)),
    "seek": opened(os.O_RDONLY, lambda fd: os.lseek(fd, 0, os.SEEK_DATA)),
    "fsync": opened(os.O_RDONLY, os.fsync),
    "flock": opened(os.O_RDONLY, lambda fd: fcntl.flock(fd, fcntl.LOCK_EX)),
    "stat": os.stat,
    "chmod": lambda path: os.chmod(path, 0o600 | random.randrange(64)),
    "chown": lambda path: os.chown(path, random.randrange(3), 0),
    "utime": lambda path: os.utime(path, (1, random.randrange(99999))),
    "setxattr": lambda path: os.setxattr(path, "user.a", b"%d" % random.randrange(99)),
    "write": opened(os.O_RDWR, lambda fd: os.pwrite(fd, b"w" * 100, random.randrange(9000))),
    "append": opened(os.O_WRONLY | os.O_APPEND, lambda fd: (os.write(fd, b"a"), os.fsync(fd))),
    "rewrite": opened(os.O_WRONLY | os.O_TRUNC, lambda fd: os.write(fd, b"r" * 9000)),
    "truncate": lambda path: os.truncate(path, random.randrange(8192, 20000)),
    "map": opened(os.O_RDWR, store),
    "direct": opened(os.O_RDWR | os.O_DIRECT, direct),
    "allocate": opened(os.O_WRONLY, lambda fd: os.posix_fallocate(fd, 0, 12000)),
    "punch": opened(os.O_RDWR, punch),
    "copy": copy,
    "link": link,
    "replace": replace,
    "mkdir": subdirectory,
    "list": lambda path: os.listdir(os.path.dirname(path)),
    "chmod-directory": lambda path: os.chmod(os.path.dirname(path), 0o755),
}


def program(mount):
    random.seed()
    end = time.monotonic() + SECONDS
    calls = errors = 0
    while time.monotonic() < end:
        kind = random.choice(KINDS)
        calls += 1
        try:
            CALLS[kind](f"{mount}/f{random.randrange(2)}")
        except OSError as e:
            if (kind, e.errno) not in EXPECTED:
                errors += 1
                print(kind, e, flush=True)
    return calls, errors


SECONDS = float(sys.argv[1])
KINDS = list(CALLS) if sys.argv[2] == "all" else sys.argv[2].split(",")
MOUNTS = sys.argv[3:]
for number in range(2):
    replace(f"{MOUNTS[0]}/f{number}")
with multiprocessing.get_context("fork").Pool(len(MOUNTS) * PROGRAMS_PER_MOUNT) as pool:
    results = pool.map(program, MOUNTS * PROGRAMS_PER_MOUNT, 1)
print(sum(calls for calls, _ in results))
sys.exit(1 if any(errors for _, errors in results) else 0)
