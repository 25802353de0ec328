package org.keelfs.buffer;

import java.nio.ByteBuffer;
import org.keelfs.model.Payload;

/**
 * Off-heap bytes with a reference count. State machines see only {@link Payload}; the drivers that
 * perform their I/O see this type. A new payload has a count of 1. Retain a payload to keep it
 * after the call that passed it, and release it once for each reference that you hold. Slices share
 * the count of the whole buffer.
 */
public interface PayloadBuffer extends Payload {
    /** No bytes. Needs no release. */
    PayloadBuffer EMPTY = new EmptyPayload();

    /**
     * The bytes, with position 0 and limit {@link #length()}. Each call returns a new buffer object
     * over the same memory. Do not use it after the last release.
     */
    ByteBuffer bytes();

    @Override
    PayloadBuffer slice(int offset, int length);

    /** Increments the reference count. */
    PayloadBuffer retain();

    /** Decrements the reference count. The last release frees the memory. */
    void release();
}
