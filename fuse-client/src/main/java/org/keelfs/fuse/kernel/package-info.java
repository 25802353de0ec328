/**
 * The adapter that speaks the kernel's FUSE protocol on /dev/fuse. It converts requests and
 * replies, and leaves all file system logic to the client.
 *
 * <p>{@link KernelMount} mounts the directory through {@code Mounting}, negotiates the protocol and
 * starts several {@code Reader} threads. Each reads a request into an {@code Exchange} and passes
 * it to {@code Serving}, which runs it on the reader or, if it has to wait, may move it to a
 * virtual thread. {@code Dispatch} decodes the request, calls the file system and encodes the
 * reply. {@code Requests} tracks the waiting requests so that they can be interrupted, and {@code
 * Notifier} sends cache invalidations in the other direction.
 */
@NullMarked
package org.keelfs.fuse.kernel;

import org.jspecify.annotations.NullMarked;
