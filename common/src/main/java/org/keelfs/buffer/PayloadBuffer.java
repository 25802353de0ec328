package org.keelfs.buffer;

import java.nio.ByteBuffer;
import org.keelfs.model.Payload;

/**
 * Off-heap bytes with a reference count. Hosts see only {@link Payload}; drivers see this type. A
 * new payload has the count 1. Retain a payload to keep it after the call that passed it. Release
 * it once for each count that you hold. Slices share the count of the whole.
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

    /** Adds one to the count. */
    PayloadBuffer retain();

    /** Takes one from the count. The last release frees the memory. */
    void release();
}
