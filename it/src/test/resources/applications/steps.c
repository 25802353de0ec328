/*
 * Preloaded into an unmodified application, so that a test can hold it at any step.
 *
 * A step is a call that locks, changes or syncs a file below the directory $STEPS_BELOW. Each step
 * appends a line to $STEPS/log, so all processes of the application share one numbering, from 0.
 * Before step N the process waits for as long as the test holds a flock(2) on $STEPS/hold.N.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define NEXT(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))

/* Lines have a fixed length, so that the offset in the log gives the number of the step. */
enum { LINE_BYTES = 64 };

static void step(const char *call, const char *path) {
    const char *steps = getenv("STEPS"), *below = getenv("STEPS_BELOW");
    char name[PATH_MAX], line[LINE_BYTES + 1];
    if (!steps || !below) return;
    const char *place = path[0] == '/' ? path : getcwd(name, sizeof name);
    if (!place || strncmp(place, below, strlen(below)) != 0) return;

    int saved = errno;
    const char *slash = strrchr(path, '/');
    snprintf(line, sizeof line, "%-10.10s %-52.52s\n", call, slash ? slash + 1 : path);
    snprintf(name, sizeof name, "%s/log", steps);
    int log = syscall(SYS_openat, AT_FDCWD, name, O_WRONLY | O_APPEND | O_CLOEXEC);
    if (log < 0 || syscall(SYS_write, log, line, LINE_BYTES) != LINE_BYTES) abort();
    snprintf(name, sizeof name, "%s/hold.%ld", steps, (long)lseek(log, 0, SEEK_CUR) / LINE_BYTES - 1);
    close(log);
    int hold = syscall(SYS_openat, AT_FDCWD, name, O_RDONLY | O_CLOEXEC);
    if (hold >= 0) {
        while (syscall(SYS_flock, hold, LOCK_SH) != 0 && errno == EINTR) {}
        close(hold);
    }
    errno = saved;
}

static void step_on(const char *call, int fd) {
    char link[32], path[PATH_MAX] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof path - 1) > 0 && path[0] == '/') step(call, path);
}

int mkdir(const char *path, mode_t mode) { step("mkdir", path); return NEXT(mkdir)(path, mode); }
int rmdir(const char *path) { step("rmdir", path); return NEXT(rmdir)(path); }
int unlink(const char *path) { step("unlink", path); return NEXT(unlink)(path); }
int link(const char *from, const char *to) { step("link", to); return NEXT(link)(from, to); }
int rename(const char *from, const char *to) { step("rename", to); return NEXT(rename)(from, to); }
int flock(int fd, int operation) { step_on("flock", fd); return NEXT(flock)(fd, operation); }
int fsync(int fd) { step_on("fsync", fd); return NEXT(fsync)(fd); }
int fdatasync(int fd) { step_on("fsync", fd); return NEXT(fdatasync)(fd); }

ssize_t write(int fd, const void *bytes, size_t count) {
    step_on("write", fd);
    return NEXT(write)(fd, bytes, count);
}

ssize_t pwrite64(int fd, const void *bytes, size_t count, off64_t offset) {
    step_on("write", fd);
    return NEXT(pwrite64)(fd, bytes, count, offset);
}

int open64(const char *path, int flags, ...) {
    va_list arguments;
    va_start(arguments, flags);
    mode_t mode = va_arg(arguments, mode_t);
    va_end(arguments);
    if (flags & (O_CREAT | O_WRONLY | O_RDWR)) step("open", path);
    return NEXT(open64)(path, flags, mode);
}

int fcntl64(int fd, int command, ...) {
    va_list arguments;
    va_start(arguments, command);
    void *argument = va_arg(arguments, void *);
    va_end(arguments);
    if (command == F_SETLK || command == F_SETLKW) step_on("fcntl", fd);
    return NEXT(fcntl64)(fd, command, argument);
}

int open(const char *path, int flags, ...) __attribute__((alias("open64")));
int fcntl(int fd, int command, ...) __attribute__((alias("fcntl64")));
