/** The command {@code keelfs csi}, which runs the CSI driver and issues its credentials. */
@NullMarked
package org.keelfs.cli.csi;

import org.jspecify.annotations.NullMarked;
