package org.keelfs.client.transfer;

import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** The entries of a tree that is imported. Used by one thread. */
interface TreeSource {
    /**
     * Receives the data of a file in ascending order, without the holes. The buffer is valid only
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
         * Returns whether the copy must finish before the next entry is read. If not, any thread
         * may copy the contents later.
         */
        default boolean isInStream() {
            return false;
        }

        /** Returns whether the data may turn out to be damaged at the end of {@link #copyTo}. */
        default boolean isVerifiedLast() {
            return false;
        }

        @Override
        default void close() {}
    }

    /**
     * Thrown at the end of contents that an export has padded with zeros. The export lists the file
     * at the end of its stream.
     */
    final class PaddedException extends IOException {
        private static final long serialVersionUID = 1L;
    }

    /** An entry and its contents, which the receiver closes. */
    record Sourced(TreeEntry entry, Contents contents) {}

    /** A range of a file that holds data, as opposed to a hole. */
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
