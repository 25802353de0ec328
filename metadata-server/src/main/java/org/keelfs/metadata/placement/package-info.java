/**
 * Chooses the nodes for replicas and for the fragments of erasure-coded chunks (packs). All classes
 * are pure, and see each node as a {@link Candidate}.
 *
 * <p>{@link Placement} and {@link FragmentPlacement} place new data, and {@link MoveChooser} and
 * {@link FragmentChooser} decide which existing data must move. They use {@link Spread} to keep
 * copies in different racks and hosts. {@link Copysets} limits the number of different node sets.
 */
@NullMarked
package org.keelfs.metadata.placement;

import org.jspecify.annotations.NullMarked;
