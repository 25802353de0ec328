# shellcheck shell=bash
# The steps of KubernetesTest. Sourced by `cluster.sh run`, so any failed command fails the step.

CHART="$KEELFS_ROOT/scripts/helm"
MOUNT_POINT=/var/lib/keelfs-csi/csi.keelfs.org/mounts/volume

keelfs() { "$KEELFS_ROOT/scripts/keelfs" "$@" --dir "$PWD/run"; }

# inside POD SCRIPT
inside() { kubectl exec "$1" -- bash -euc "$2"; }

# prints PATTERN COMMAND...: fails unless the output of the command matches, whatever its exit code is.
prints() {
    local output
    output="$("${@:2}" 2>&1)" || true
    grep -E -- "$1" <<<"$output" || { say "'${*:2}' has not printed '$1', but: $output" && return 1; }
}

# pods_of COMPONENT [OPTION...]
pods_of() { kubectl get pods --selector "app.kubernetes.io/component=$1" --output name "${@:2}"; }

await_rollout() {
    local workload
    for workload in daemonset/keelfs-{mount,node} deployment/keelfs-controller; do
        kubectl rollout status "$workload" --timeout 5m
    done
}

describe_cluster() { kubectl get pods --output wide && kubectl events; }

# ---- the chart ----

# The API server checks the objects of two releases with all sidecars. The snapshot CRD is only a stand-in.
chart_is_valid() {
    local values=image=keelfs,snapshots.enabled=true
    prints 'set image=NAME' helm template keelfs "$CHART"
    helm lint --strict "$CHART" --set "$values"
    kubectl apply --filename - <<END
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: volumesnapshotclasses.snapshot.storage.k8s.io
  annotations: {api-approved.kubernetes.io: unapproved}
spec:
  group: snapshot.storage.k8s.io
  scope: Cluster
  names: {kind: VolumeSnapshotClass, plural: volumesnapshotclasses}
  versions:
    - name: v1
      served: true
      storage: true
      schema: {openAPIV3Schema: {type: object, properties: {driver: {type: string}, deletionPolicy: {type: string}}}}
END
    await kubectl get volumesnapshotclasses
    {
        helm template first "$CHART" --set "$values"
        helm template second "$CHART" --set "$values,driverName=second.keelfs.org,storageClass.default=true" \
            --set 'imagePullSecrets={registry},mount.options={noatime},storageClass.mountOptions={noexec,noatime}' \
            --set mount.cache.dir=/nvme/keelfs,mount.cache.size=500Gi
    } | kubectl apply --dry-run=server --validate=strict --output name --filename - >objects.txt
    [ -z "$(sort objects.txt | uniq -d)" ] || die "two releases share an object: $(sort objects.txt | uniq -d)"
}

start_keelfs() {
    mkdir disk
    keelfs cluster create --foreground --name test --host "$SERVER" --replicas 1 --node disk >servers.log 2>&1 &
    await grep -q '^running' servers.log
}

# install_chart IMAGE_ARCHIVE SYNCFS: the image gets two tags, so that an upgrade has something to change. It has a
# shell, so it also stands in for the image of the example.
install_chart() {
    local node image
    import_image "$1"
    for node in "${NODES[@]}"; do
        image="$(on "$node" ctr --namespace k8s.io images list --quiet | grep /keelfs:)"
        on "$node" ctr --namespace k8s.io images tag "$image" docker.io/library/{keelfs:old,keelfs:new,busybox:1.37}
    done
    keelfs csi secret --volume main | kubectl apply --filename -
    helm install keelfs "$CHART" --set image=keelfs:old,sidecars.enabled=false,storageClass.keepDeleted=7d \
        --set "mount.options={syncfs=$2},mount.cache.dir=/var/lib/keelfs-cache,mount.cache.size=128Mi"
    await_rollout
    await_controller
}

await_controller() { await test -S "/proc/$(controller_socket | cut -d / -f 6-)"; }

# Prints a path by which the host reaches the controller's socket, through the namespaces of the cluster and the node.
controller_socket() {
    local node uid
    read -r node uid <<<"$(kubectl get "$(pods_of controller)" --output 'jsonpath={.spec.nodeName} {.metadata.uid}')"
    printf '/proc/%s/root' "$(<cluster.pid)" "$(<"$node.pid")"
    echo "/var/lib/kubelet/pods/$uid/volumes/kubernetes.io~empty-dir/socket/csi.sock"
}

# ---- applications ----

# create_volume ID BYTES: creates the PersistentVolume that csi-provisioner would create.
create_volume() {
    kubectl apply --filename - <<END
apiVersion: v1
kind: PersistentVolume
metadata: {name: $1}
spec:
  storageClassName: keelfs
  accessModes: [ReadWriteMany]
  capacity: {storage: $2}
  csi: {driver: csi.keelfs.org, volumeHandle: $1}
END
}

# example_works ID BYTES: runs the example of docs/operations/kubernetes.md.
example_works() {
    create_volume "$@"
    kubectl apply --filename "$CHART/example.yaml"
    kubectl wait --for=condition=Available --timeout=5m deployment/keelfs-example
    prints '^keelfs:main +1.0G' kubectl exec deployment/keelfs-example -- df -h /data
    await prints '^2$' inside deployment/keelfs-example 'grep -o "keelfs-example.*" /data/log | sort -u | wc -l'
    kubectl delete --filename "$CHART/example.yaml"
}

# bind_claim ID BYTES: creates the claim "shared" and its PersistentVolume.
bind_claim() {
    create_volume "$@"
    kubectl apply --filename - <<END
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: shared}
spec:
  storageClassName: keelfs
  accessModes: [ReadWriteMany]
  resources: {requests: {storage: $2}}
  volumeName: $1
END
}

# create_pod NAME NODE READ_ONLY SCRIPT: the pod runs as an ordinary user, and has the claim at /data. The variables
# CLAIM and CONTEXT name another claim and another security context.
create_pod() {
    kubectl apply --filename - <<END
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  nodeSelector: {kubernetes.io/hostname: $2}
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  securityContext: {${CONTEXT:-runAsUser: 1000, runAsGroup: 1000}}
  containers:
    - name: main
      image: base:1
      command: [bash, -euc, 'eval "\$(base64 -d <<<"\$0")"', "$(base64 -w 0 <<<"$4")"]
      workingDir: /tmp
      volumeMounts: [{name: data, mountPath: /data}, {name: usr, mountPath: /usr, readOnly: true}, {name: tmp, mountPath: /tmp}]
  volumes:
    - {name: data, persistentVolumeClaim: {claimName: ${CLAIM:-shared}, readOnly: $3}}
    - {name: usr, hostPath: {path: /usr}}
    - {name: tmp, emptyDir: {}}
END
}

await_pod() { kubectl wait --for=condition=Ready "pod/$1" --timeout 5m; }

# repeat COMMAND...: the main loop of a pod, which ends at the first error. It counts its rounds in the file "round",
# and idles between two rounds while the file "pause" exists.
repeat() {
    local round
    for ((round = 1; ; round++)); do
        "$@" "$round"
        echo "$round" >round.new && mv round.new round
        while [ -e pause ]; do touch idle && sleep 0.2; done
        rm -f idle
    done
}

# run_fio [OPTION...] ROUND: each round writes other bytes, so that a stale block fails the verification.
run_fio() {
    fio --name=verify --filename=/data/fio --size=8m --bs=64k --rw=randwrite --direct=1 --end_fsync=1 --rate=4m \
        --verify=pattern --verify_pattern="%o\"round ${*: -1}\"" --verify_fatal=1 --output=fio.txt "${@:1:$#-1}"
}

append_line() { echo "$1" >&3 && sync /data/held && sleep 0.2; }

start_applications() {
    create_pod writer node1 false "$(declare -f repeat run_fio); repeat run_fio"
    create_pod holder node2 false "$(declare -f repeat append_line); exec 3>>/data/held; flock 3; repeat append_line"
    await_pod writer
    await_pod holder
    await inside writer 'test -e round'
    await inside holder 'test -e round'
    applications_work
}

# Both applications finish a round that begins after this call, and the lock of one still excludes the other.
applications_work() {
    local pod
    for pod in writer holder; do
        # shellcheck disable=SC2016  # the pod expands it
        inside "$pod" 'goal=$(($(<round) + 2)); until [ "$(<round)" -ge $goal ]; do [ $SECONDS -lt 300 ]; sleep 0.2; done' ||
            die "the pod $pod has stopped: $(kubectl logs --tail 5 "$pod")"
    done
    inside writer 'flock --nonblock --conflict-exit-code 0 /data/held false' || die "the holder has lost its lock"
}

# While the applications are paused, they have no unsynced writes.
pause_applications() {
    local pod
    for pod in writer holder; do
        inside "$pod" 'touch pause'
        await inside "$pod" 'test -e idle'
    done
}

resume_applications() {
    inside writer 'rm pause'
    inside holder 'rm pause'
    applications_work
}

# Each node reads what the application on the other node has written.
nodes_agree() {
    pause_applications
    inside holder "$(declare -f run_fio); run_fio --verify_only $(inside writer 'cat round')"
    inside writer "seq $(inside holder 'cat round') | cmp - /data/held"
    resume_applications
}

# ---- scenes ----

# has_size BYTES: both pods and kubelet's statistics show this capacity.
has_size() {
    local pod
    for pod in writer holder; do await prints "^ *$1\$" inside "$pod" 'df --block-size=1 --output=size /data'; done
    await prints "\"capacityBytes\": *$1," kubectl get --raw /api/v1/nodes/node1/proxy/stats/summary
}

# The claim has 64 MiB. The applications stay paused until it has grown.
fill_claim() {
    pause_applications
    prints 'quota exceeded' inside writer 'dd if=/dev/zero of=/data/filler bs=1M count=400 conv=fsync'
    inside writer 'df -h /data'
}

use_grown_claim() {
    inside writer 'dd if=/dev/zero of=/data/filler bs=1M count=100 conv=fsync; df -h /data; rm /data/filler'
    resume_applications
}

restart_node_drivers() {
    kubectl delete pods --selector app.kubernetes.io/component=node
    await_rollout
    applications_work
}

# A node has its own PID namespace, in which only the mount of the test has this command line.
mount_jvm() { on "$1" pgrep --full 'java .*Keelfs mount'; }

crash_mounts() {
    local node pid
    pause_applications
    for node in "${NODES[@]}"; do
        pid="$(mount_jvm "$node")"
        on "$node" kill -KILL "$pid"
        await prints "process $pid has ended unexpectedly" kubectl logs "$(pods_of mount --field-selector "spec.nodeName=$node")"
    done
    resume_applications
    kubectl logs --selector app.kubernetes.io/component=mount
}

upgrade_chart() {
    local old pod
    old="$(pods_of mount)"
    helm upgrade keelfs "$CHART" --reuse-values --set image=keelfs:new
    await_rollout
    for pod in $old; do kubectl wait --for=delete "$pod" --timeout 5m; done
    applications_work
    for pod in $(pods_of mount); do
        prints 'has taken over the mount' kubectl logs "$pod"
        prints '^0$' kubectl get "$pod" --output 'jsonpath={.status.containerStatuses[0].restartCount}'
    done
}

read_only_pod_cannot_write() {
    create_pod reader node1 true 'sleep infinity'
    await_pod reader
    inside reader 'test -s /data/held'
    prints 'Read-only file system' inside reader 'touch /data/new'
    kubectl delete pod reader
    applications_work
}

class_keeps_deleted() { kubectl get storageclass keelfs --output 'jsonpath={.parameters.keepDeleted}'; }

in_controller() { kubectl exec deployment/keelfs-controller -- keelfs "$@"; }

# bind_uploads ID: creates the claim "uploads" as docs/operations/kubernetes.md does after `keelfs csi undelete`.
bind_uploads() {
    kubectl apply --filename - <<END
apiVersion: v1
kind: PersistentVolume
metadata:
  name: $1
  annotations: {pv.kubernetes.io/provisioned-by: csi.keelfs.org}
spec:
  storageClassName: keelfs
  accessModes: [ReadWriteMany]
  capacity: {storage: 1Gi}
  persistentVolumeReclaimPolicy: Delete
  claimRef: {namespace: default, name: uploads}
  csi: {driver: csi.keelfs.org, volumeHandle: $1}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: uploads}
spec:
  storageClassName: keelfs
  accessModes: [ReadWriteMany]
  resources: {requests: {storage: 1Gi}}
END
}

# create_member NAME NODE USER: a pod with the claim "uploads" and the fsGroup 2000.
create_member() {
    CLAIM=uploads CONTEXT="runAsUser: $3, runAsGroup: $3, fsGroup: 2000" create_pod "$1" "$2" false 'sleep infinity'
}

# group_shares_files ID: the claim has a file that only root can read, and the mount option noatime.
group_shares_files() {
    on node1 install -m 0600 /etc/passwd "$MOUNT_POINT/claims/$1/data/imported"
    bind_uploads "$1"
    kubectl patch pv "$1" --patch '{"spec": {"mountOptions": ["noatime"]}}'
    create_member first node1 1001
    create_member second node2 1002
    await_pod first
    await_pod second
    inside first 'grep -q root /data/imported; umask 007; echo one >/data/notes; sync /data/notes'
    inside second 'echo two >>/data/notes'
    prints '^default +uploads +/claims/pvc-2/data .* 1.0 GiB .* present' in_controller csi list
}

# keeps_access_times POD: a read by this pod changes no access time, unlike one in the other claim of its node.
keeps_access_times() {
    local read='echo x >/data/read; touch -a -d @1000 /data/read; cat /data/read >/dev/null; stat -c %X /data/read'
    prints '^1000$' inside "$1" "$read"
    prints '^[0-9]{10}$' inside writer "$read"
}

# delete_claim ID: does what the user and csi-provisioner do, except for the call of the controller.
delete_claim() {
    kubectl delete pod first second
    kubectl delete pvc uploads
    kubectl delete pv "$1"
    await_controller
}

claim_comes_back() {
    prints "^default +uploads +/kept/$1@.* deleted" in_controller csi list
    in_controller csi undelete "$1"
    bind_uploads "$1"
    create_member third node2 1003
    await_pod third
    prints '^one two$' inside third 'xargs </data/notes'
    kubectl delete pod third
}

# pod_waits_for_its_mount ID: a local directory at the path of the claim must not be mistaken for it.
pod_waits_for_its_mount() {
    kubectl delete pod writer holder
    kubectl patch daemonset keelfs-mount --patch '{"spec": {"template": {"spec": {"nodeSelector": {"mount": "yes"}}}}}'
    await prints '^0$' eval 'pods_of mount | wc -l'
    prints 'not a mountpoint' on node2 mountpoint "$MOUNT_POINT"
    on node2 mkdir -p "$MOUNT_POINT/claims/$1/data"

    create_pod late node2 false 'sleep infinity'
    await prints 'FailedMount.*Keelfs is not mounted.*node2' kubectl events --for pod/late
    prints ContainerCreating kubectl get pod late

    on node2 rm -r "$MOUNT_POINT/claims"
    kubectl label node node2 mount=yes
    await_pod late
    inside late 'test -s /data/held'
}

# No bind mount may keep a deleted pod or an uninstalled chart alive.
uninstall_chart() {
    local node
    kubectl delete pod late
    helm uninstall keelfs
    await prints 'No resources' kubectl get pods
    for node in "${NODES[@]}"; do
        prints '^0$' on "$node" grep -c ' keelfs:main ' /proc/self/mountinfo
    done
}
