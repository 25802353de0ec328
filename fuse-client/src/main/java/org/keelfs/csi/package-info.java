/**
 * A driver for the Container Storage Interface (CSI), with which Kubernetes creates directories in
 * a volume and gives them to pods (docs/design/kubernetes.md).
 */
@NullMarked
package org.keelfs.csi;

import org.jspecify.annotations.NullMarked;
