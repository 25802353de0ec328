/*
 * Works on a mount while metadata servers fail: steady DIR ID PEER
 *
 * Program PEER does the same in this directory on another mount. The first failed call or wrong
 * answer ends the program. Standard input drives it:
 *   - The program takes its lasting locks, prints "ready", and waits for a line.
 *   - It then works, and prints after each round: rounds, longest call in ms, name of that call.
 *   - After the next line it prints "done". It keeps its locks until the input ends.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define PAUSE_MS 20

static long longest_ms;
static const char *longest_call = "";
static long rounds;

static long now_ms(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void require(int holds, const char *what) {
    if (!holds) {
        printf("FAILED in round %ld: %s (errno: %s)\n", rounds, what, strerror(errno));
        exit(1);
    }
}

static long timed(long began_ms, long result, const char *call) {
    long took_ms = now_ms() - began_ms;
    if (took_ms > longest_ms) {
        longest_ms = took_ms;
        longest_call = call;
    }
    return result;
}

#define TRY(call) ({ long began_ms = now_ms(); timed(began_ms, (call), #call); })
#define DO(call) ({ long result = TRY(call); require(result >= 0, #call); result; })

static int lock_range(int file, int command, short type) {
    struct flock range = {.l_type = type, .l_whence = SEEK_SET, .l_len = sizeof(long)};
    return fcntl(file, command, &range);
}

static int open_named(const char *prefix, const char *id, int flags) {
    char name[64];
    snprintf(name, sizeof name, "%s.%s", prefix, id);
    return DO(open(name, O_RDWR | O_CREAT | flags, 0644));
}

/* Each of these calls fails if the server applies it twice. */
static void make_file(const char *id, const char *line) {
    char draft[64], name[64];
    snprintf(draft, sizeof draft, "files/draft.%s", id);
    snprintf(name, sizeof name, "files/%s.%ld", id, rounds);
    int file = DO(open(draft, O_WRONLY | O_CREAT | O_EXCL, 0644));
    require(DO(write(file, line, strlen(line))) == (long) strlen(line), "a whole write");
    DO(fsync(file));
    DO(close(file));
    DO(link(draft, name));
    DO(unlink(draft));
    DO(mkdir(draft, 0755));
    snprintf(name, sizeof name, "files/moved.%s", id);
    DO(rename(draft, name));
    DO(rmdir(name));
}

/* The caller has a lock. If the peer had it too, one of two increments could be lost. */
static void increment(int file) {
    long count = 0;
    DO(pread(file, &count, sizeof count, 0));
    count++;
    DO(pwrite(file, &count, sizeof count, 0));
}

static void use_unlinked(int file) {
    long first = -1;
    DO(pwrite(file, &rounds, sizeof rounds, rounds * sizeof rounds));
    DO(fsync(file));
    posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
    DO(pread(file, &first, sizeof first, rounds / 2 * sizeof rounds));
    require(first == rounds / 2, "the unlinked file has its bytes");
}

static int has_input(int wait_ms) {
    char byte;
    struct pollfd input = {.fd = 0, .events = POLLIN};
    return poll(&input, 1, wait_ms) > 0 && read(0, &byte, 1) >= 0;
}

int main(int count, char **arguments) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    require(count == 4, "usage: steady DIR ID PEER");
    const char *id = arguments[2], *peer = arguments[3];
    char line[64];
    DO(chdir(arguments[1]));
    int log = DO(open("log", O_WRONLY | O_APPEND | O_CREAT, 0644));
    int by_flock = open_named("count", "flock", 0), by_fcntl = open_named("count", "fcntl", 0);
    int held = open_named("held", id, 0), peers = open_named("held", peer, 0);
    int unlinked = open_named("unlinked", id, O_EXCL);
    snprintf(line, sizeof line, "unlinked.%s", id);
    DO(unlink(line));
    DO(flock(held, LOCK_EX));
    DO(lock_range(held, F_SETLKW, F_WRLCK));
    puts("ready");
    has_input(-1);

    longest_ms = 0;
    while (!has_input(PAUSE_MS)) {
        snprintf(line, sizeof line, "%s.%ld\n", id, rounds);
        make_file(id, line);
        require(DO(write(log, line, strlen(line))) == (long) strlen(line), "a whole append");
        DO(fsync(log));
        DO(flock(by_flock, LOCK_EX));
        increment(by_flock);
        DO(flock(by_flock, LOCK_UN));
        DO(lock_range(by_fcntl, F_SETLKW, F_WRLCK));
        increment(by_fcntl);
        DO(lock_range(by_fcntl, F_SETLK, F_UNLCK));
        require(TRY(flock(peers, LOCK_EX | LOCK_NB)) < 0 && errno == EAGAIN, "the peer's flock excludes");
        require(TRY(lock_range(peers, F_SETLK, F_WRLCK)) < 0 && errno == EAGAIN, "the peer's fcntl lock excludes");
        use_unlinked(unlinked);
        printf("%ld %ld %s\n", ++rounds, longest_ms, longest_call);
    }
    puts("done");
    has_input(-1);
    return 0;
}
