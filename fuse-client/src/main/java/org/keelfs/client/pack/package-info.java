/**
 * Writes and reads erasure-coded chunks (packs). A chunk's sectors are optionally compressed into a
 * stream, which is encrypted and striped over k data fragments, with m parity fragments added.
 *
 * <p>{@link Packer} converts a chunk: {@link ChunkLoader} reads it into a {@link PackImage}, and
 * {@link PackWriter} stores the fragments. {@link PackReader} serves reads: it finds the sectors in
 * the {@link PackIndex} and fetches them with a {@link StripeReader}, which reconstructs missing
 * fragments from parity. Calls block, so they belong on virtual threads.
 */
@NullMarked
package org.keelfs.client.pack;

import org.jspecify.annotations.NullMarked;
