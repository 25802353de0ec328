/**
 * A model of the Linux kernel above a mount: its processes, its locks and its dirty mapped pages.
 * Workloads make system calls through {@link UserProcess} and {@link Descriptor}. These take the
 * locks of the {@link KernelModel}, and send requests to the mount's daemon over a {@link
 * FuseConnection}.
 */
@NullMarked
package org.keelfs.it.system.kernel;

import org.jspecify.annotations.NullMarked;
