package org.keelfs.nbd;

import org.keelfs.client.api.BlockDevice;

/**
 * A device as NBD clients see it: an export, in the words of the protocol document.
 *
 * @param name clients ask for this name, or for the empty name
 */
public record NbdExport(String name, BlockDevice device, boolean isReadOnly) {}
