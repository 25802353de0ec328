/**
 * Deliberately broken variants (mutants) of the protocol's state machines. The simulator's checkers
 * must catch each of them, which shows that the checks can detect such bugs.
 */
@NullMarked
package org.keelfs.it.sim.mutant;

import org.jspecify.annotations.NullMarked;
