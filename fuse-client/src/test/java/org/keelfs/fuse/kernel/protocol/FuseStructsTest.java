package org.keelfs.fuse.kernel.protocol;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.reflect.Field;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/**
 * Constants and offsets as the C compiler sees them in linux/fuse.h. What Debian's header (7.38)
 * does not have yet is left out: STATX, the 64-bit copy_file_range, groups of the caller.
 */
final class FuseStructsTest {
    /** A type of {@link FuseStructs}, the struct in C, and the fields, with other names of C. */
    private static final String STRUCTS =
            """
            InHeader fuse_in_header SIZE OPCODE UNIQUE NODEID UID GID PID TOTAL_EXTLEN
            OutHeader fuse_out_header SIZE LEN ERROR UNIQUE
            Attr fuse_attr INO FILE_SIZE=size BLOCKS ATIME MTIME CTIME ATIMENSEC MTIMENSEC
            Attr fuse_attr CTIMENSEC MODE NLINK UID GID RDEV BLKSIZE FLAGS
            EntryOut fuse_entry_out SIZE NODEID GENERATION ENTRY_VALID ATTR_VALID
            EntryOut fuse_entry_out ENTRY_VALID_NSEC ATTR_VALID_NSEC ATTR
            AttrOut fuse_attr_out SIZE ATTR_VALID ATTR_VALID_NSEC ATTR
            OpenOut fuse_open_out SIZE FH OPEN_FLAGS
            SetattrIn fuse_setattr_in VALID FH FILE_SIZE=size ATIME MTIME CTIME MODE
            SetattrIn fuse_setattr_in ATIMENSEC MTIMENSEC CTIMENSEC UID GID
            MknodIn fuse_mknod_in SIZE MODE RDEV UMASK
            MkdirIn fuse_mkdir_in SIZE MODE UMASK
            RenameIn fuse_rename_in SIZE NEWDIR
            RenameIn fuse_rename2_in SIZE_2=SIZE NEWDIR FLAGS_2=flags
            LinkIn fuse_link_in SIZE OLDNODEID
            OpenIn fuse_open_in FLAGS OPEN_FLAGS
            CreateIn fuse_create_in SIZE FLAGS MODE UMASK
            ReleaseIn fuse_release_in FH RELEASE_FLAGS LOCK_OWNER
            FlushIn fuse_flush_in FH LOCK_OWNER
            ReadIn fuse_read_in FH OFFSET BYTES=size READ_FLAGS FLAGS
            WriteIn fuse_write_in SIZE FH OFFSET BYTES=size WRITE_FLAGS FLAGS
            WriteOut fuse_write_out SIZE BYTES=size
            FsyncIn fuse_fsync_in FH FSYNC_FLAGS
            AccessIn fuse_access_in MASK
            SetxattrIn fuse_setxattr_in SIZE BYTES=size FLAGS SETXATTR_FLAGS
            Getxattr fuse_getxattr_in SIZE BYTES=size
            Getxattr fuse_getxattr_out SIZE BYTES=size
            Kstatfs fuse_kstatfs SIZE BLOCKS BFREE BAVAIL FILES FFREE BSIZE NAMELEN FRSIZE
            InitIn fuse_init_in SIZE MAJOR MINOR MAX_READAHEAD FLAGS FLAGS2
            InitOut fuse_init_out SIZE MAJOR MINOR MAX_READAHEAD FLAGS FLAGS2 MAX_BACKGROUND
            InitOut fuse_init_out CONGESTION_THRESHOLD MAX_WRITE TIME_GRAN MAX_PAGES
            GetattrIn fuse_getattr_in FLAGS=getattr_flags
            InterruptIn fuse_interrupt_in UNIQUE
            ForgetIn fuse_forget_in NLOOKUP
            BatchForgetIn fuse_batch_forget_in SIZE COUNT
            BatchForgetIn fuse_forget_one ONE_SIZE=SIZE ONE_NODEID=nodeid ONE_NLOOKUP=nlookup
            FallocateIn fuse_fallocate_in FH OFFSET LENGTH MODE
            Lseek fuse_lseek_in FH OFFSET WHENCE
            Lseek fuse_lseek_out OUT_SIZE=SIZE OUT_OFFSET=offset
            CopyFileRange fuse_copy_file_range_in FH_IN OFF_IN NODEID_OUT FH_OUT OFF_OUT LEN
            Dirent fuse_dirent SIZE INO OFF NAMELEN TYPE
            EntryOut fuse_direntplus SIZE=dirent
            Ioctl fuse_ioctl_in SIZE CMD IN_BYTES=in_size OUT_BYTES=out_size
            Ioctl fuse_ioctl_out OUT_SIZE=SIZE OUT_RESULT=result
            LkIn fuse_lk_in FH OWNER LOCK=lk LK_FLAGS
            FileLockValue fuse_file_lock SIZE START END TYPE PID
            Extension fuse_ext_header HEADER_SIZE=SIZE BYTES=size TYPE
            Notify fuse_notify_inval_inode_out INVAL_INODE_SIZE=SIZE INO OFF LEN
            Notify fuse_notify_inval_entry_out INVAL_ENTRY_SIZE=SIZE PARENT NAMELEN
            """;

    /** A type of {@link FuseStructs}, and its constants, with other names of C. */
    private static final String CONSTANTS =
            """
            SetattrIn FATTR_MODE FATTR_UID FATTR_GID FATTR_SIZE FATTR_ATIME FATTR_MTIME FATTR_FH
            SetattrIn FATTR_ATIME_NOW FATTR_MTIME_NOW FATTR_CTIME FATTR_KILL_SUIDGID
            OpenOut FOPEN_DIRECT_IO FOPEN_KEEP_CACHE FOPEN_CACHE_DIR FOPEN_PARALLEL_DIRECT_WRITES
            OpenIn KILL_SUIDGID=FUSE_OPEN_KILL_SUIDGID
            ReleaseIn FLOCK_UNLOCK=FUSE_RELEASE_FLOCK_UNLOCK
            ReadIn READ_LOCKOWNER=FUSE_READ_LOCKOWNER
            WriteIn WRITE_CACHE=FUSE_WRITE_CACHE WRITE_KILL_SUIDGID=FUSE_WRITE_KILL_SUIDGID
            FsyncIn FDATASYNC=FUSE_FSYNC_FDATASYNC
            SetxattrIn ACL_KILL_SGID=FUSE_SETXATTR_ACL_KILL_SGID
            LkIn LK_FLOCK=FUSE_LK_FLOCK
            Notify INVAL_INODE=FUSE_NOTIFY_INVAL_INODE INVAL_ENTRY=FUSE_NOTIFY_INVAL_ENTRY
            """;

    /** C expression and the value that it must have. */
    private record Case(String expression, long value) {}

    private final List<Case> cases = new ArrayList<>();

    private static long value(String type, String constant) throws ReflectiveOperationException {
        return Class.forName(FuseStructs.class.getName() + "$" + type)
                .getField(constant)
                .getInt(null);
    }

    @Test
    @DisabledIfSystemProperty(named = "keelfs.without.gcc", matches = "true")
    void offsetsAndSizes(@TempDir Path dir) throws Exception {
        for (String line : STRUCTS.lines().toList()) {
            String[] words = line.split(" ");
            for (int i = 2; i < words.length; i++) {
                String[] names = words[i].split("=");
                String field = names[names.length - 1];
                String expression =
                        field.equals("SIZE")
                                ? "sizeof(struct %s)".formatted(words[1])
                                : "offsetof(struct %s, %s)"
                                        .formatted(words[1], field.toLowerCase(Locale.ROOT));
                cases.add(new Case(expression, value(words[0], names[0])));
            }
        }
        compare(dir);
    }

    @Test
    @DisabledIfSystemProperty(named = "keelfs.without.gcc", matches = "true")
    void opcodesAndFlags(@TempDir Path dir) throws Exception {
        constants(Opcode.class, List.of("COPY_FILE_RANGE_64", "STATX"));
        constants(
                InitFlag.class,
                List.of("CREATE_SUPP_GROUP", "DIRECT_IO_ALLOW_MMAP", "HAS_RESEND", "HAS_SYNCFS"));
        for (String line : CONSTANTS.lines().toList()) {
            String[] words = line.split(" ");
            for (int i = 1; i < words.length; i++) {
                String[] names = words[i].split("=");
                cases.add(new Case(names[names.length - 1], value(words[0], names[0])));
            }
        }
        cases.add(
                new Case("FUSE_DEV_IOC_CLONE", Integer.toUnsignedLong(FuseStructs.DEV_IOC_CLONE)));
        compare(dir);
    }

    private void constants(Class<?> holder, List<String> newer) throws IllegalAccessException {
        for (Field field : holder.getFields()) {
            if (!newer.contains(field.getName())) {
                cases.add(
                        new Case(
                                "FUSE_" + field.getName(), ((Number) field.get(null)).longValue()));
            }
        }
    }

    @Test
    void namesOfOpcodes() throws IllegalAccessException {
        for (Field field : Opcode.class.getFields()) {
            assertEquals(field.getName(), Opcode.name(field.getInt(null)));
        }
        assertEquals("opcode 99", Opcode.name(99));
        assertEquals("opcode 7", Opcode.name(7));
    }

    private void compare(Path dir) throws Exception {
        var source =
                new StringBuilder(
                        "#include <stddef.h>\n#include <stdint.h>\n#include <stdio.h>\n#include <sys/ioctl.h>\n#include <linux/fuse.h>\n");
        source.append("int main(void) {\n");
        for (Case c : cases) {
            source.append("printf(\"%llu\\n\", (unsigned long long)(")
                    .append(c.expression)
                    .append("));\n");
        }
        Path file = dir.resolve("layout.c");
        Files.writeString(file, source.append("}\n"));
        Path program = dir.resolve("layout");
        output("gcc", "-o", program.toString(), file.toString());
        List<String> actual = output(program.toString()).lines().toList();
        var wrong = new ArrayList<String>();
        for (int i = 0; i < cases.size(); i++) {
            if (!actual.get(i).equals(Long.toUnsignedString(cases.get(i).value))) {
                wrong.add(cases.get(i) + " is " + actual.get(i));
            }
        }
        assertEquals(List.of(), wrong);
    }

    private static String output(String... command) throws Exception {
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        var said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertTrue(process.waitFor(60, TimeUnit.SECONDS));
        assertEquals(0, process.exitValue(), said);
        return said;
    }
}
