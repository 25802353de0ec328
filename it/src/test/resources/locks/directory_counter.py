"""Counts in the size of DIRECTORY/count under flock(2) on DIRECTORY, and prints each success."""
import fcntl
import os
import random
import sys
import time

directory, seconds = sys.argv[1], float(sys.argv[2])
end = time.monotonic() + seconds
while time.monotonic() < end:
    descriptor = os.open(directory, os.O_RDONLY)
    fcntl.flock(descriptor, fcntl.LOCK_EX)
    try:
        count = os.stat(f"{directory}/count").st_size + 1
        os.truncate(f"{directory}/count", count)
        print(count)
    except OSError:
        pass
    os.close(descriptor)
    time.sleep(random.random() / 50)
