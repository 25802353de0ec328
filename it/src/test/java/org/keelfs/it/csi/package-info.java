/** The CSI driver, with and without Kubernetes. */
@NullMarked
package org.keelfs.it.csi;

import org.jspecify.annotations.NullMarked;
