package org.keelfs.client.restart;

import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.InodeId;

/**
 * The layout of the data cache in {@link SharedMemory}. A slab has 256 pages, each of which holds
 * one sector, and then a label for each page. A label names the file and the sector while the page
 * is dirty, so that a successor finds the page. The next release reads this layout.
 *
 * @param record knows the number of slabs
 */
public record SharedPages(SharedMemory memory, MountRecord record) {
    public static final int PAGE_BYTES = 4096;
    public static final int SLAB_SHIFT = 8;
    public static final int SLAB_PAGES = 1 << SLAB_SHIFT;
    public static final int SLAB_BYTES = (SLAB_PAGES + 1) * PAGE_BYTES;

    private static final int LABEL_BYTES = 2 * Long.BYTES;

    /**
     * A page with a label. Two pages have the same label only during a write that is not complete,
     * and either of them will do then.
     */
    public record DirtyPage(int page, InodeId inode, long sector) {}

    /** The number of slabs that any process has used. */
    public int slabs() {
        return record.slabs();
    }

    /** Returns a slab, and makes it known to a successor. */
    public ByteBuffer slab(int index) {
        record.onSlabs(index + 1);
        return memory.slab(index);
    }

    /** The offset of a page in its slab. */
    public static int at(int page) {
        return (page & (SLAB_PAGES - 1)) * PAGE_BYTES;
    }

    private static int labelAt(int page) {
        return SLAB_PAGES * PAGE_BYTES + (page & (SLAB_PAGES - 1)) * LABEL_BYTES;
    }

    /** Labels a page, after all earlier stores into it. */
    public static void label(ByteBuffer slab, int page, InodeId inode, long sector) {
        slab.putLong(labelAt(page) + Long.BYTES, sector);
        VarHandle.storeStoreFence();
        slab.putLong(labelAt(page), inode.value());
        VarHandle.storeStoreFence();
    }

    /** Removes the label of a page that is stored, or no longer needed. */
    public static void unlabel(ByteBuffer slab, int page) {
        slab.putLong(labelAt(page), 0);
        VarHandle.storeStoreFence();
    }

    /** The pages that the previous process has not stored. */
    public List<DirtyPage> dirty() {
        var pages = new ArrayList<DirtyPage>();
        for (int index = 0; index < record.slabs(); index++) {
            ByteBuffer slab = memory.slab(index);
            for (int page = index << SLAB_SHIFT; page < (index + 1) << SLAB_SHIFT; page++) {
                long inode = slab.getLong(labelAt(page));
                if (inode != 0) {
                    long sector = slab.getLong(labelAt(page) + Long.BYTES);
                    pages.add(new DirtyPage(page, new InodeId(inode), sector));
                }
            }
        }
        return pages;
    }

    /** Returns a copy of a page, or null if it is no longer dirty. */
    public byte @Nullable [] read(DirtyPage dirty) {
        var bytes = new byte[PAGE_BYTES];
        ByteBuffer slab = memory.slab(dirty.page >> SLAB_SHIFT).get(at(dirty.page), bytes);
        VarHandle.loadLoadFence();
        boolean isSame =
                slab.getLong(labelAt(dirty.page)) == dirty.inode.value()
                        && slab.getLong(labelAt(dirty.page) + Long.BYTES) == dirty.sector;
        return isSame ? bytes : null;
    }

    /** Gives up a page that no process will store. */
    public void discard(DirtyPage dirty) {
        unlabel(memory.slab(dirty.page >> SLAB_SHIFT), dirty.page);
    }

    /** Fills and labels an unused page, for a takeover from the spool. */
    public void write(DirtyPage to, byte[] bytes) {
        ByteBuffer slab = slab(to.page >> SLAB_SHIFT).put(at(to.page), bytes);
        label(slab, to.page, to.inode, to.sector);
    }
}
