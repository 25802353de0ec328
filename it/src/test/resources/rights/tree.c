// A random tree with owners, modes and ACLs, and random calls on it. The same seed gives the same.
// usage: tree make SEED DIR ID...   as root; each ID serves as a uid and as a gid
//        tree try SEED DIR WHAT     prints each answer; WHAT has r (reads), a (access(2)), w (changes)
//        tree show SEED DIR         as root; prints owners, modes, ACLs and contents
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#define MUST(holds) \
    do { \
        if (!(holds)) { \
            fprintf(stderr, "line %d: %s\n", __LINE__, strerror(errno)); \
            exit(1); \
        } \
    } while (0)

enum { DEPTH = 3, DIRECTORIES = 3, FILES = 4, PATHS = 400, CHANGES = 600, NAME = 64 };
static const char ACCESS_ACL[] = "system.posix_acl_access", DEFAULT_ACL[] = "system.posix_acl_default";

static uint64_t state;
static char paths[PATHS][NAME];
static int is_directory[PATHS], count, id_count;
static char **ids;

static unsigned below(unsigned limit) {
    state = state * 6364136223846793005u + 1442695040888963407u;
    return (state >> 33) % limit;
}

// Each directory comes before its entries.
static void name_all(const char *parent, int depth) {
    for (int i = 0; i < FILES; i++) snprintf(paths[count++], NAME, "%s/f%d", parent, i);
    for (int i = 0; depth < DEPTH && i < DIRECTORIES; i++) {
        int at = count++;
        snprintf(paths[at], NAME, "%s/d%d", parent, i);
        is_directory[at] = 1;
        name_all(paths[at], depth + 1);
    }
}

static unsigned any_id(void) { return strtoul(ids[below(id_count)], NULL, 10); }

// Most directories can be searched. Otherwise few calls would get deep.
static unsigned any_rights(int directory) { return below(8) | (directory && below(4) ? 1 : 0); }

static void set_acl(const char *path, const char *kind, int directory) {
    struct { uint32_t version; struct { uint16_t tag, rights; uint32_t id; } entries[6]; } acl = {2};
    for (int i = 0; i < 6; i++) {
        acl.entries[i].tag = 1 << i;
        acl.entries[i].rights = any_rights(directory);
        acl.entries[i].id = i == 1 || i == 3 ? any_id() : -1u;
    }
    MUST(setxattr(path, kind, &acl, sizeof acl, 0) == 0);
}

static void make(void) {
    for (int i = 0; i < count; i++) {
        const char *path = paths[i];
        int directory = is_directory[i];
        if (directory) {
            MUST(mkdir(path, 0700) == 0);
        } else {
            int file = creat(path, 0600);
            MUST(file >= 0 && write(file, path, strlen(path)) > 0 && close(file) == 0);
        }
        unsigned owner = any_id(), group = any_id(), mode = directory && !below(4) ? S_ISVTX : 0;
        for (int shift = 0; shift < 9; shift += 3) mode |= any_rights(directory) << shift;
        MUST(setxattr(path, "user.a", "value", 5, 0) == 0);
        MUST(chown(path, owner, group) == 0 && chmod(path, mode) == 0);
        if (!below(3)) set_acl(path, ACCESS_ACL, directory);
        if (directory && !below(4)) set_acl(path, DEFAULT_ACL, 1);
    }
}

static long say(const char *call, const char *path, long result) {
    printf("%s %s: %s\n", call, path, result < 0 ? strerrorname_np(errno) : "done");
    return result;
}

static void try_reads(const char *path, int directory, int with_access) {
    struct stat found;
    char text[200];
    if (say("stat", path, stat(path, &found)) == 0) printf("%o\n", found.st_mode);
    for (int mask = 1; with_access && mask < 8; mask++) say("access", path, access(path, mask));
    say("getxattr", path, getxattr(path, "user.a", text, sizeof text));
    int file = say("open", path, open(path, O_RDONLY));
    if (file < 0) return;
    if (directory) {
        DIR *entries = fdopendir(file);
        int names = 0;
        while (readdir(entries)) names++;
        printf("%d names\n", names);
        closedir(entries);
    } else {
        long length = say("read", path, read(file, text, sizeof text));
        printf("%.*s\n", length < 0 ? 0 : (int) length, text);
        close(file);
    }
}

static void try_write(const char *call, const char *path, int flags) {
    int file = say(call, path, open(path, flags, 0640));
    if (file < 0) return;
    say("write", path, write(file, "+", 1));
    say("close", path, close(file));
}

// Without this setting the kernel lets everybody link every file. Keelfs never does.
static int links_are_protected(void) {
    char value = '0';
    int file = open("/proc/sys/fs/protected_hardlinks", O_RDONLY);
    if (file >= 0) MUST(read(file, &value, 1) == 1 && close(file) == 0);
    return value == '1';
}

static void try_change(int step) {
    int at = below(count), other = below(count), directory = is_directory[at];
    const char *path = paths[at];
    char beside[2 * NAME];
    const struct timespec times[2] = {{1, 0}, {1, 0}};
    snprintf(beside, sizeof beside, "%s-%d", paths[other], step);
    switch (below(12)) {
        case 0: if (!directory) try_write("append", path, O_WRONLY | O_APPEND); break;
        case 1: if (!directory) try_write("empty", path, O_RDWR | O_TRUNC); break;
        case 2: if (!directory) say("truncate", path, truncate(path, 3)); break;
        case 3: try_write("create", beside, O_WRONLY | O_CREAT); break;
        case 4: say("mkdir", beside, mkdir(beside, 0750)); break;
        case 5: say("remove", path, directory ? rmdir(path) : unlink(path)); break;
        case 6: if (!directory || !below(4)) say("rename", path, rename(path, beside)); break;
        case 7: if (!directory && links_are_protected()) say("link", path, link(path, beside)); break;
        case 8: say("chmod", path, chmod(path, below(01000))); break;
        case 9: say("setxattr", path, setxattr(path, "user.a", "new", 3, 0)); break;
        case 10: say("touch", path, utimensat(AT_FDCWD, path, NULL, 0)); break;
        default: say("utimens", path, utimensat(AT_FDCWD, path, times, 0));
    }
}

static void show(const char *path) {
    struct stat found;
    unsigned char bytes[200];
    char child[10 * NAME];
    MUST(stat(path, &found) == 0);
    printf("%s %o %u:%u", path, found.st_mode, found.st_uid, found.st_gid);
    for (const char **name = (const char *[]) {ACCESS_ACL, DEFAULT_ACL, "user.a", NULL}; *name; name++) {
        long length = getxattr(path, *name, bytes, sizeof bytes);
        for (int i = 0; i < length; i++) printf("%s%02x", i ? "" : " ", bytes[i]);
    }
    if (S_ISREG(found.st_mode)) {
        int file = open(path, O_RDONLY), length = read(file, bytes, sizeof bytes);
        MUST(length >= 0 && close(file) == 0);
        printf(" %lu %.*s\n", (unsigned long) found.st_nlink, length, bytes);
        return;
    }
    struct dirent **entries;
    int names = scandir(path, &entries, NULL, alphasort);
    MUST(names >= 0 && putchar('\n'));
    for (int i = 0; i < names; i++) {
        snprintf(child, sizeof child, "%s/%s", path, entries[i]->d_name);
        if (entries[i]->d_name[0] != '.') show(child);
    }
}

int main(int argc, char **argv) {
    MUST(argc >= 4 && chdir(argv[3]) == 0);
    state = strtoull(argv[2], NULL, 10);
    ids = argv + 4;
    id_count = argc - 4;
    umask(022);
    name_all(".", 0);
    if (strcmp(argv[1], "make") == 0) make();
    if (strcmp(argv[1], "show") == 0) show(".");
    if (strcmp(argv[1], "try") != 0) return 0;
    int with_access = strchr(argv[4], 'a') != NULL;
    for (int i = 0; i < count; i++) try_reads(paths[i], is_directory[i], with_access);
    if (!strchr(argv[4], 'w')) return 0;
    for (int step = 0; step < CHANGES; step++) try_change(step);
    for (int i = 0; i < count; i++) try_reads(paths[i], is_directory[i], with_access);
    return 0;
}
