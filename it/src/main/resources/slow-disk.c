// Makes the disk of a running server slow or hung (org.keelfs.it.cluster.SlowDisks). Loaded with LD_PRELOAD.
// For a process with "--config .../NAME", the files $SLOW_DISKS/NAME.sync and NAME.read have delays in milliseconds.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { STEP_MS = 50 };

static char sync_file[1024], read_file[1024];

__attribute__((constructor)) static void find_files(int argc, char **argv) {
    const char *directory = getenv("SLOW_DISKS");
    for (int i = 1; directory != NULL && i + 1 < argc; i++) {
        if (strcmp(argv[i], "--config") == 0) {
            snprintf(sync_file, sizeof sync_file, "%s/%s.sync", directory, basename(argv[i + 1]));
            snprintf(read_file, sizeof read_file, "%s/%s.read", directory, basename(argv[i + 1]));
        }
    }
}

static long delay_ms(const char *file) {
    char text[32] = {0};
    int before = errno;
    int fd = open(file, O_RDONLY | O_CLOEXEC);
    long ms = fd >= 0 && read(fd, text, sizeof text - 1) > 0 ? atol(text) : 0;
    if (fd >= 0) close(fd);
    errno = before;
    return ms;
}

// Reads the file again and again, so that a hung call ends with its fault.
static void delay(const char *file) {
    for (long waited = 0, left; (left = delay_ms(file) - waited) > 0; waited += STEP_MS) {
        usleep(1000 * (left < STEP_MS ? left : STEP_MS));
    }
}

static int is_in_store(int fd) {
    char link[64], path[1024] = {0};
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return readlink(link, path, sizeof path - 1) > 0 && strstr(path, "/data/") != NULL;
}

int fsync(int fd) {
    delay(sync_file);
    return syscall(SYS_fsync, fd);
}

int fdatasync(int fd) {
    delay(sync_file);
    return syscall(SYS_fdatasync, fd);
}

ssize_t pread(int fd, void *bytes, size_t count, off_t offset) {
    if (delay_ms(read_file) > 0 && is_in_store(fd)) delay(read_file);
    return syscall(SYS_pread64, fd, bytes, count, offset);
}

ssize_t pread64(int fd, void *bytes, size_t count, off64_t offset) { return pread(fd, bytes, count, offset); }
