# The image that `scripts/package oci` makes, under the name that your nodes pull it by. Required.
image: ""
imagePullPolicy: IfNotPresent
# The names of Secrets with credentials for your registry.
imagePullSecrets: []

# One release serves one Keelfs volume. To serve a second volume, install a second release with another driverName
# and other secrets. Do not change the name later, because each PersistentVolume records it.
driverName: csi.keelfs.org

# The Secrets that `keelfs csi secret` prints, in the namespace of the release. With `--name NAME`, they are called
# NAME-node and NAME-controller.
secrets:
  node: keelfs-node
  controller: keelfs-controller

# The --root-dir of kubelet. Some distributions change it, for example k0s to /var/lib/k0s/kubelet.
kubeletDir: /var/lib/kubelet

# Each node keeps the mount point and the state of its mount in the subdirectory driverName of this directory.
# Do not change it while pods use claims.
hostDir: /var/lib/keelfs-csi

# The nodes whose pods can use claims. They run both DaemonSets, whatever taints they have.
nodeSelector:
  kubernetes.io/os: linux

# The DaemonSet that mounts the Keelfs volume once on each node.
mount:
  # Further settings as SETTING=VALUE. `keelfs config describe mount` lists them. An upgrade cannot change those that
  # need a new mount, such as noexec: the new pod then fails with the reason in its log, and the old one keeps serving.
  options: []
  # A cache of what pods read, on a disk of each node. It holds only encrypted data.
  cache:
    # A directory of the node, such as /nvme/keelfs. Empty: no cache.
    dir: ""
    # Such as 500G. Empty: half of the disk.
    size: ""
  # Do not set a memory limit: if the kernel kills this container, all pods on the node lose their volumes.
  resources:
    requests: {cpu: 100m, memory: 256Mi}

# The DaemonSet that binds the directory of a claim into a pod when kubelet asks for it.
node:
  resources:
    requests: {cpu: 10m, memory: 128Mi}

# The Deployment that creates, expands, copies and deletes claims.
controller:
  resources:
    requests: {cpu: 10m, memory: 192Mi}
  nodeSelector:
    kubernetes.io/os: linux
  tolerations: []

# The standard containers that watch the API server and call the controller. The permissions in templates/rbac.yaml
# are those of these versions, so check them when you choose a newer one.
sidecars:
  # Without the sidecars, nothing provisions or expands claims. Existing and static PersistentVolumes still work.
  enabled: true
  provisioner: registry.k8s.io/sig-storage/csi-provisioner:v5.3.0
  resizer: registry.k8s.io/sig-storage/csi-resizer:v1.14.0
  snapshotter: registry.k8s.io/sig-storage/csi-snapshotter:v8.3.0
  # For each sidecar.
  resources:
    requests: {cpu: 10m, memory: 32Mi}

storageClass:
  create: true
  # The default is the name of the release.
  name: ""
  # Whether claims without a storageClassName get this class.
  default: false
  # Delete removes the files together with their claim. Retain keeps them.
  reclaimPolicy: Delete
  # With Delete, how long the files of a deleted claim are kept, such as 7d. `keelfs csi undelete` brings them back.
  keepDeleted: ""
  # Any of ro, nosuid, nodev, noexec, noatime and nodiratime.
  mountOptions: []

snapshots:
  # Adds the snapshotter and a VolumeSnapshotClass. The cluster must already have the VolumeSnapshot CRDs and the
  # snapshot controller. Cloning a claim works without them.
  enabled: false
  # The default is the name of the release.
  className: ""
  # Delete removes the files together with their VolumeSnapshot. Retain keeps them.
  deletionPolicy: Delete
