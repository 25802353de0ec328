// Makes each fsync of a process take FSYNC_MS longer, as on a disk: scripts/bench --fsync-ms N.
// Loaded with LD_PRELOAD.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <time.h>

static int slowly(const char *call, int fd) {
    int (*real)(int) = (int (*)(int))dlsym(RTLD_NEXT, call);
    const char *ms = getenv("FSYNC_MS");
    long us = ms == NULL ? 0 : (long)(atof(ms) * 1000);
    struct timespec more = {us / 1000000, us % 1000000 * 1000};
    nanosleep(&more, NULL);
    return real(fd);
}

int fsync(int fd) { return slowly("fsync", fd); }
int fdatasync(int fd) { return slowly("fdatasync", fd); }
