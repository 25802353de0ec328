/**
 * Restores full redundancy after nodes are lost or drained, and corrects the placement of replicas.
 *
 * <p>{@link Healer} is the entry point. Each {@link HealingRound} finds the chunks that have to
 * move, most urgent first, {@link MoveWindow} limits how many move at once, and {@link MoveDriver}
 * carries out a move. {@link PackHealer} rebuilds the fragments of erasure-coded chunks (packs),
 * {@link Resizes} tracks changes of a volume's replica count, and {@link LostRanges} remembers
 * sectors without an intact copy.
 */
@CheckReturnValue
@NullMarked
package org.keelfs.metadata.heal;

import com.google.errorprone.annotations.CheckReturnValue;
import org.jspecify.annotations.NullMarked;
