/**
 * General utilities for errors, invariants, clocks and locks. Nothing in this package depends on
 * the domain model of Keelfs.
 */
@NullMarked
package org.keelfs.base;

import org.jspecify.annotations.NullMarked;
