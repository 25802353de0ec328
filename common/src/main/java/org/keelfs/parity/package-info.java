/**
 * Computes the fragments of erasure-coded chunks (packs), and their labels. Clients and storage
 * nodes share this code, which needs no encryption key.
 */
@NullMarked
package org.keelfs.parity;

import org.jspecify.annotations.NullMarked;
