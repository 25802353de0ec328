/**
 * The arithmetic and the labels of fragments. Clients and storage nodes share them, and they need
 * no key.
 */
@NullMarked
package org.keelfs.parity;

import org.jspecify.annotations.NullMarked;
