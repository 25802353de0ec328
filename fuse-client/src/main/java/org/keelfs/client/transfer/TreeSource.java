package org.keelfs.client.transfer;

import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** The entries of a tree that is imported. Used by one thread. */
interface TreeSource {
    /**
     * Takes the bytes of a file, in ascending order and without the holes. The buffer is valid
     * during the call.
     */
    interface ByteSink {
        void accept(long offset, ByteBuffer bytes);
    }

    /** The contents of a regular file. */
    interface Contents extends AutoCloseable {
        Contents NONE = _ -> {};

        void copyTo(ByteSink sink) throws IOException;

        /**
         * Whether the copy must end before the next entry is read. Otherwise any thread may copy
         * later.
         */
        default boolean isInStream() {
            return false;
        }

        @Override
        default void close() {}
    }

    /**
     * The end of contents that an export has filled with zeros. The export names the file at its
     * end.
     */
    final class PaddedException extends IOException {
        private static final long serialVersionUID = 1L;
    }

    /** An entry and its contents, which the receiver closes. */
    record Sourced(TreeEntry entry, Contents contents) {}

    /** A part of a file that is no hole. */
    record DataRange(long offset, long length) {
        /** Bytes of one read or write. */
        static final int BLOCK_BYTES = 1 << 20;

        long end() {
            return offset + length;
        }
    }

    /**
     * The next entry, or null at the end. The source reports and skips the entries that it refuses.
     */
    @Nullable Sourced next() throws IOException;
}
