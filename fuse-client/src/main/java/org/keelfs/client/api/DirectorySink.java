package org.keelfs.client.api;

import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/** Receives the entries of readdir. */
public interface DirectorySink {
    /** Whether an entry with this name fits. */
    default boolean hasCapacity(Name name) {
        return true;
    }

    /**
     * Adds an entry. Returns false if the buffer has no space for it.
     *
     * @param nextPosition the cookie with which to continue after this entry
     * @param entry attributes for readdirplus, which count as a lookup; null if unknown or not
     *     requested
     */
    boolean add(Name name, InodeId inode, FileType type, long nextPosition, @Nullable Entry entry);

    /**
     * A sink that changes the inode number and the attributes of each entry, and adds it to this
     * one.
     */
    default DirectorySink mapping(UnaryOperator<InodeId> numbers, UnaryOperator<Entry> entries) {
        return new DirectorySink() {
            @Override
            public boolean hasCapacity(Name name) {
                return DirectorySink.this.hasCapacity(name);
            }

            @Override
            public boolean add(
                    Name name,
                    InodeId inode,
                    FileType type,
                    long nextPosition,
                    @Nullable Entry entry) {
                return DirectorySink.this.add(
                        name,
                        numbers.apply(inode),
                        type,
                        nextPosition,
                        entry == null ? null : entries.apply(entry));
            }
        };
    }
}
