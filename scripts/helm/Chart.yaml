apiVersion: v2
name: keelfs
description: The CSI driver of Keelfs, which provides ReadWriteMany volumes from a Keelfs cluster outside Kubernetes
type: application
# The version of the chart itself. The value `image` selects the version of Keelfs.
version: 0.1.0
# The snapshotter needs 1.25, which is also the first release in which maxSurge of a DaemonSet is stable.
kubeVersion: ">=1.25.0-0"
