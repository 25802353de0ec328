/**
 * The applications and the administrator of a simulated cluster, and the models that check their
 * results.
 *
 * <p>{@link Applications} runs programs that make random calls through {@code FileSteps} and {@code
 * NameSteps}, which compare the results with {@code FileModel} and {@code VolumeModel}. {@code
 * ErrorCheck} decides whether a failed call is acceptable. Concurrently, the {@link Administrator}
 * runs {@code keelfs} commands.
 */
@NullMarked
package org.keelfs.it.system.workload;

import org.jspecify.annotations.NullMarked;
