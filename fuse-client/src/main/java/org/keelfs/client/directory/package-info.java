/**
 * Directory operations of a mount. {@link DirectoryOperations} lists directories, {@link
 * DirectoryDelegation} decides when the mount takes over a directory in order to change it locally,
 * and {@link DirectoryPrefetcher} fetches entries, leases and small files ahead of an application.
 */
@NullMarked
package org.keelfs.client.directory;

import org.jspecify.annotations.NullMarked;
