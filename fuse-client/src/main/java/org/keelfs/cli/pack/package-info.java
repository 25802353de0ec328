/**
 * Commands that convert the cold files of a volume from replicas to erasure-coded chunks (packs),
 * and show these packs. A {@link PackRule} says which files below a directory are packed and how,
 * and a {@link PackRuleSet} stores the rules in the volume. {@code PackRun} applies them: it finds
 * the files with {@code FileWalk}, hands their chunks to {@link PackWorkers}, and counts the
 * results in {@code PackTally}.
 */
@NullMarked
package org.keelfs.cli.pack;

import org.jspecify.annotations.NullMarked;
