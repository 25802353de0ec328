package org.keelfs.node.store;

import java.io.IOException;
import java.util.List;

/**
 * The store's directory. All access to the disk goes through it, so tests can use a failing disk.
 * Names are relative, without a slash.
 */
public interface StoreFiles {
    /** Names of all files, in no order. */
    List<String> list() throws IOException;

    /** Opens a file for reading and writing, and creates it if need be. */
    StoreFile open(String name) throws IOException;

    /** Opens a file for reading. {@link java.nio.file.NoSuchFileException} when there is none. */
    StoreFile openToRead(String name) throws IOException;

    void delete(String name) throws IOException;

    /** Renames a file and replaces a file with the new name. */
    void rename(String from, String to) throws IOException;

    /** Makes creations, deletions and renames durable. */
    void syncDirectory() throws IOException;

    /** Free bytes, as the file system reports them. */
    long usableBytes() throws IOException;

    /** Size of the file system. */
    long totalBytes() throws IOException;

    /**
     * Returns the space of whole blocks in the range to the disk. The range then reads as zeros.
     * May do nothing.
     */
    void punch(String name, long offset, long length) throws IOException;
}
