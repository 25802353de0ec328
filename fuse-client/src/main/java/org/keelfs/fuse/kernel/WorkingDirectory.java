package org.keelfs.fuse.kernel;

import java.util.List;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * The working directory of a thread, as the kernel has cached it.
 *
 * @param from the root of the file system, or that of a thread which has changed its root into it
 * @param top the source of the bind mount through which the thread sees it, or else empty
 * @param below the rest of the path, which getcwd(3) shows. Not empty
 */
record WorkingDirectory(InodeId inode, InodeId from, List<Name> top, List<Name> below) {
    /** /proc marks a directory that has lost its name with a suffix that a name can have too. */
    boolean mayBeNameless() {
        return below.getLast().toString().endsWith(" (deleted)");
    }
}
