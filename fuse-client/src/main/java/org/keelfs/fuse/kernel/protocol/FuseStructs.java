package org.keelfs.fuse.kernel.protocol;

/**
 * Sizes and field offsets of the structs of linux/fuse.h, 7.45. All fields are in host byte order.
 * Offsets count from the start of the struct. FuseStructsTest compares them with the C header.
 */
public interface FuseStructs {
    /** The protocol version that this adapter speaks. */
    int MAJOR = 7;

    int MINOR = 45;

    /** struct fuse_in_header. */
    interface InHeader {
        int SIZE = 40;
        int OPCODE = 4;
        int UNIQUE = 8;
        int NODEID = 16;
        int UID = 24;
        int GID = 28;
        int PID = 32;

        /** 16 bits, in units of 8 bytes; extensions end the request. */
        int TOTAL_EXTLEN = 36;
    }

    /** struct fuse_out_header. */
    interface OutHeader {
        int SIZE = 16;
        int LEN = 0;
        int ERROR = 4;
        int UNIQUE = 8;
    }

    /** struct fuse_attr. */
    interface Attr {
        int INO = 0;
        int FILE_SIZE = 8;
        int BLOCKS = 16;
        int ATIME = 24;
        int MTIME = 32;
        int CTIME = 40;
        int ATIMENSEC = 48;
        int MTIMENSEC = 52;
        int CTIMENSEC = 56;
        int MODE = 60;
        int NLINK = 64;
        int UID = 68;
        int GID = 72;
        int RDEV = 76;
        int BLKSIZE = 80;
        int FLAGS = 84;
    }

    /** struct fuse_entry_out. */
    interface EntryOut {
        int SIZE = 128;
        int NODEID = 0;
        int GENERATION = 8;
        int ENTRY_VALID = 16;
        int ATTR_VALID = 24;
        int ENTRY_VALID_NSEC = 32;
        int ATTR_VALID_NSEC = 36;
        int ATTR = 40;
    }

    /** struct fuse_attr_out. */
    interface AttrOut {
        int SIZE = 104;
        int ATTR_VALID = 0;
        int ATTR_VALID_NSEC = 8;
        int ATTR = 16;
    }

    /** struct fuse_open_out. */
    interface OpenOut {
        int SIZE = 16;
        int FH = 0;
        int OPEN_FLAGS = 8;
        int FOPEN_DIRECT_IO = 1;
        int FOPEN_KEEP_CACHE = 2;
        int FOPEN_CACHE_DIR = 8;
        int FOPEN_PARALLEL_DIRECT_WRITES = 64;
    }

    /** struct fuse_setattr_in. */
    interface SetattrIn {
        int VALID = 0;
        int FH = 8;
        int FILE_SIZE = 16;
        int ATIME = 32;
        int MTIME = 40;
        int CTIME = 48;
        int ATIMENSEC = 56;
        int MTIMENSEC = 60;
        int CTIMENSEC = 64;
        int MODE = 68;
        int UID = 76;
        int GID = 80;
        int FATTR_MODE = 1;
        int FATTR_UID = 1 << 1;
        int FATTR_GID = 1 << 2;
        int FATTR_SIZE = 1 << 3;
        int FATTR_ATIME = 1 << 4;
        int FATTR_MTIME = 1 << 5;
        int FATTR_FH = 1 << 6;
        int FATTR_ATIME_NOW = 1 << 7;
        int FATTR_MTIME_NOW = 1 << 8;
        int FATTR_CTIME = 1 << 10;
        int FATTR_KILL_SUIDGID = 1 << 11;
    }

    /** struct fuse_mknod_in; the name follows. */
    interface MknodIn {
        int SIZE = 16;
        int MODE = 0;
        int RDEV = 4;
        int UMASK = 8;
    }

    /** struct fuse_mkdir_in; the name follows. */
    interface MkdirIn {
        int SIZE = 8;
        int MODE = 0;
        int UMASK = 4;
    }

    /** struct fuse_rename_in and fuse_rename2_in; the two names follow. */
    interface RenameIn {
        int SIZE = 8;
        int SIZE_2 = 16;
        int NEWDIR = 0;
        int FLAGS_2 = 8;
    }

    /** struct fuse_link_in; the name follows. */
    interface LinkIn {
        int SIZE = 8;
        int OLDNODEID = 0;
    }

    /** struct fuse_open_in. */
    interface OpenIn {
        int FLAGS = 0;
        int OPEN_FLAGS = 4;
        int KILL_SUIDGID = 1;
    }

    /** struct fuse_create_in; the name follows. */
    interface CreateIn {
        int SIZE = 16;
        int FLAGS = 0;
        int MODE = 4;
        int UMASK = 8;
    }

    /** struct fuse_release_in. */
    interface ReleaseIn {
        int FH = 0;
        int RELEASE_FLAGS = 12;
        int LOCK_OWNER = 16;
        int FLOCK_UNLOCK = 2;
    }

    /** struct fuse_flush_in. */
    interface FlushIn {
        int FH = 0;
        int LOCK_OWNER = 16;
    }

    /** struct fuse_read_in; of READDIR and READDIRPLUS too. */
    interface ReadIn {
        int FH = 0;
        int OFFSET = 8;
        int BYTES = 16;
        int READ_FLAGS = 20;
        int FLAGS = 32;
        int READ_LOCKOWNER = 2;
    }

    /** struct fuse_write_in; the bytes follow. */
    interface WriteIn {
        int SIZE = 40;
        int FH = 0;
        int OFFSET = 8;
        int BYTES = 16;
        int WRITE_FLAGS = 20;
        int FLAGS = 32;
        int WRITE_CACHE = 1;
        int WRITE_KILL_SUIDGID = 4;
    }

    /** struct fuse_write_out. */
    interface WriteOut {
        int SIZE = 8;
        int BYTES = 0;
    }

    /** struct fuse_kstatfs, alone in struct fuse_statfs_out. */
    interface Kstatfs {
        int SIZE = 80;
        int BLOCKS = 0;
        int BFREE = 8;
        int BAVAIL = 16;
        int FILES = 24;
        int FFREE = 32;
        int BSIZE = 40;
        int NAMELEN = 44;
        int FRSIZE = 48;
    }

    /** struct fuse_access_in. */
    interface AccessIn {
        int MASK = 0;
    }

    /** struct fuse_fsync_in. */
    interface FsyncIn {
        int FH = 0;
        int FSYNC_FLAGS = 8;
        int FDATASYNC = 1;
    }

    /** struct fuse_setxattr_in; name and value follow. */
    interface SetxattrIn {
        /** With SETXATTR_EXT. */
        int SIZE = 16;

        int SIZE_COMPAT = 8;
        int BYTES = 0;
        int FLAGS = 4;
        int SETXATTR_FLAGS = 8;
        int ACL_KILL_SGID = 1;
    }

    /** struct fuse_getxattr_in (the name follows) and fuse_getxattr_out. */
    interface Getxattr {
        int SIZE = 8;
        int BYTES = 0;
    }

    /** struct fuse_init_in. */
    interface InitIn {
        int SIZE = 64;
        int MAJOR = 0;
        int MINOR = 4;
        int MAX_READAHEAD = 8;
        int FLAGS = 12;
        int FLAGS2 = 16;
    }

    /** struct fuse_init_out. */
    interface InitOut {
        int SIZE = 64;
        int MAJOR = 0;
        int MINOR = 4;
        int MAX_READAHEAD = 8;
        int FLAGS = 12;
        int MAX_BACKGROUND = 16;
        int CONGESTION_THRESHOLD = 18;
        int MAX_WRITE = 20;
        int TIME_GRAN = 24;
        int MAX_PAGES = 28;
        int FLAGS2 = 32;
    }

    /** struct fuse_getattr_in. */
    interface GetattrIn {
        int FLAGS = 0;
        int GETATTR_FH = 1;
    }

    /** struct fuse_interrupt_in. */
    interface InterruptIn {
        int UNIQUE = 0;
    }

    /** struct fuse_forget_in. */
    interface ForgetIn {
        int NLOOKUP = 0;
    }

    /** struct fuse_batch_forget_in, followed by struct fuse_forget_one. */
    interface BatchForgetIn {
        int SIZE = 8;
        int COUNT = 0;
        int ONE_SIZE = 16;
        int ONE_NODEID = 0;
        int ONE_NLOOKUP = 8;
    }

    /** struct fuse_fallocate_in. */
    interface FallocateIn {
        int FH = 0;
        int OFFSET = 8;
        int LENGTH = 16;
        int MODE = 24;
    }

    /** struct fuse_lseek_in and fuse_lseek_out. */
    interface Lseek {
        int FH = 0;
        int OFFSET = 8;
        int WHENCE = 16;
        int OUT_SIZE = 8;
        int OUT_OFFSET = 0;
    }

    /** struct fuse_copy_file_range_in and fuse_copy_file_range_out. */
    interface CopyFileRange {
        int FH_IN = 0;
        int OFF_IN = 8;
        int NODEID_OUT = 16;
        int FH_OUT = 24;
        int OFF_OUT = 32;
        int LEN = 40;
        int OUT_SIZE = 8;
        int OUT_BYTES = 0;
    }

    /** struct fuse_dirent; the name follows, padded to 8 bytes. */
    interface Dirent {
        int SIZE = 24;
        int INO = 0;
        int OFF = 8;
        int NAMELEN = 16;
        int TYPE = 20;
    }

    /** struct fuse_ioctl_in and fuse_ioctl_out; the argument's bytes follow them. */
    interface Ioctl {
        int SIZE = 32;
        int CMD = 12;
        int IN_BYTES = 24;
        int OUT_BYTES = 28;
        int OUT_SIZE = 16;
        int OUT_RESULT = 0;
    }

    /** struct fsxattr of linux/fs.h, the argument of FS_IOC_FSGETXATTR. */
    interface Fsxattr {
        int SIZE = 28;
        int XFLAGS = 0;
        int EXTENT_BYTES = 4;
        int PROJECT = 12;
        int COW_EXTENT_BYTES = 16;
    }

    /** struct fuse_statx_out: struct fuse_statx at 32. */
    interface StatxOut {
        int SIZE = 288;
        int ATTR_VALID = 0;
        int ATTR_VALID_NSEC = 8;
        int STAT = 32;
        int MASK = STAT;
        int BLKSIZE = STAT + 4;
        int ATTRIBUTES = STAT + 8;
        int NLINK = STAT + 16;
        int UID = STAT + 20;
        int GID = STAT + 24;
        int MODE = STAT + 28;
        int INO = STAT + 32;
        int FILE_SIZE = STAT + 40;
        int BLOCKS = STAT + 48;
        int ATTRIBUTES_MASK = STAT + 56;
        int ATIME = STAT + 64;
        int BTIME = STAT + 80;
        int CTIME = STAT + 96;
        int MTIME = STAT + 112;
        int RDEV_MAJOR = STAT + 128;
        int RDEV_MINOR = STAT + 132;

        /** STATX_ATTR_IMMUTABLE, APPEND and NODUMP, numbered as the flags of FS_IOC_GETFLAGS. */
        int ATTRIBUTES_KNOWN = 0x70;

        /** STATX_BASIC_STATS | STATX_BTIME. */
        int MASK_ALL = 0xfff;
    }

    /** struct fuse_lk_in, and fuse_lk_out with the lock at its start. */
    interface LkIn {
        int FH = 0;
        int OWNER = 8;

        /** The struct fuse_file_lock. */
        int LOCK = 16;

        int LK_FLAGS = 40;

        /** FUSE_LK_FLOCK. */
        int LK_FLOCK = 1;
    }

    /** struct fuse_file_lock. */
    interface FileLockValue {
        int SIZE = 24;
        int START = 0;

        /** Last byte; the kernel's OFFSET_MAX for the end of the file. */
        int END = 8;

        int TYPE = 16;
        int PID = 20;

        int F_RDLCK = 0;
        int F_WRLCK = 1;
        int F_UNLCK = 2;
    }

    /** struct fuse_ext_header and struct fuse_supp_groups. */
    interface Extension {
        int HEADER_SIZE = 8;
        int BYTES = 0;
        int TYPE = 4;
        int TYPE_GROUPS = 32;
        int GROUP_COUNT = 8;
        int GROUPS = 12;
    }

    /** Notifications: a fuse_out_header with unique 0 and the code in place of the error. */
    interface Notify {
        int INVAL_INODE = 2;
        int INVAL_ENTRY = 3;

        /** Queues the unanswered requests again, with the highest bit of their numbers set. */
        int RESEND = 7;

        /** Drops the unused directory entries of inodes. */
        int PRUNE = 9;

        /** The protocol version that has PRUNE, in Linux 6.18. */
        int PRUNE_MINOR = 45;

        /** struct fuse_notify_prune_out, which begins with the count; the nodeids follow it. */
        int PRUNE_SIZE = 16;

        /** struct fuse_notify_inval_inode_out. */
        int INVAL_INODE_SIZE = 24;

        int INO = 0;
        int OFF = 8;
        int LEN = 16;

        /** struct fuse_notify_inval_entry_out; the name follows it, with a NUL. */
        int INVAL_ENTRY_SIZE = 16;

        int PARENT = 0;
        int NAMELEN = 8;
        int ENTRY_FLAGS = 12;

        /** The name must be looked up again. Mounts below it stay. */
        int EXPIRE_ONLY = 1;
    }

    /**
     * _IOR(229, 0, uint32_t): makes a fresh /dev/fuse descriptor a second queue of a connection.
     */
    int DEV_IOC_CLONE = 0x8004e500;
}
