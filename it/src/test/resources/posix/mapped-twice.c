// One file of 1 MiB that is mapped through two mounts: mapped-twice turns|truncate FILE SAME_FILE
// turns: the first mount may write the file and leaves it alone, while both read its pages in turn.
// truncate: the first mount stores into pages and calls ftruncate, while the second one calls fstat.
// Ends with 1 and the call when one fails, and by SIGALRM when one takes 20 s.
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { PAGE = 4096, SIZE = 256 * PAGE, CALL_S = 20, RUN_S = 5 };

#define OK(e)                                                                             \
    do {                                                                                  \
        if (!(e)) {                                                                       \
            printf("line %d: %s (errno %d: %s)\n", __LINE__, #e, errno, strerror(errno)); \
            exit(1);                                                                      \
        }                                                                                 \
    } while (0)

int main(int argc, char **argv) {
    OK(argc == 4);
    int here = open(argv[2], O_RDWR), there = open(argv[3], O_RDONLY);
    volatile char *writer = mmap(NULL, SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, here, 0);
    volatile char *reader = mmap(NULL, SIZE, PROT_READ, MAP_SHARED, there, 0);
    OK(writer != MAP_FAILED && reader != MAP_FAILED);
    if (strcmp(argv[1], "turns") == 0) {
        for (int at = 0; at < SIZE; at += PAGE) OK(writer[at] == reader[at]);
    } else if (fork() == 0) {
        OK(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0);
        for (struct stat st;;) OK(fstat(there, &st) == 0);
    } else {
        for (time_t end = time(NULL) + RUN_S; time(NULL) < end;) {
            alarm(CALL_S);
            for (int at = 0; at < SIZE; at += 16 * PAGE) writer[at]++;
            OK(ftruncate(here, SIZE) == 0);
        }
    }
    // The other mount sees a store without msync(2).
    char stored = ++writer[0];
    OK(reader[0] == stored);
    return 0;
}
