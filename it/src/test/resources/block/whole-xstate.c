// Preloaded into User-mode Linux 6.1, so that it runs on a processor with AMX.
//
// That kernel keeps the registers of a process in a buffer of a fixed size. The host takes only a
// whole XSAVE area (xstateregs_set in arch/x86/kernel/fpu/regset.c), which is larger with AMX. So
// this ptrace(2) completes the buffer with the present registers.
#include <elf.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum { PEEKTEXT = 1, PEEKUSER = 3, GETREGSET = 0x4204, SETREGSET = 0x4205 };

long ptrace(int request, pid_t pid, void *address, void *data) {
    static char area[1 << 16]; // The stacks of the guest's kernel are small, and it has one CPU.
    if (request >= PEEKTEXT && request <= PEEKUSER) {
        long word; // The C library returns what the system call stores.
        return syscall(SYS_ptrace, request, pid, address, &word) < 0 ? -1 : word;
    }
    if (request != SETREGSET || (long)address != NT_X86_XSTATE) {
        return syscall(SYS_ptrace, request, pid, address, data);
    }
    struct iovec *part = data, whole = {area, sizeof area};
    if (syscall(SYS_ptrace, GETREGSET, pid, address, &whole) < 0) {
        return -1;
    }
    memcpy(area, part->iov_base, part->iov_len < whole.iov_len ? part->iov_len : whole.iov_len);
    return syscall(SYS_ptrace, SETREGSET, pid, address, &whole);
}
