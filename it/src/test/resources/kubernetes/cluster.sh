#!/bin/bash
# A Kubernetes cluster with two nodes on this host, for KubernetesTest. Its files and logs are in the current directory.
#
#   cluster.sh start        runs the cluster until standard input ends, and creates the file "ready" when it works
#   cluster.sh run SCRIPT   runs a bash script beside the API server, with kubectl, helm and the functions of scenes.sh
#   cluster.sh await-end    waits until nothing is left of a cluster whose standard input has ended
#
# The cluster has its own mount, network and PID namespaces, so its processes and mounts end with its first process.
# Each node has further namespaces inside these, and keeps its state in a tmpfs.
set -euo pipefail
RESOURCES="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
# shellcheck source=scripts/lib.sh
. "$RESOURCES/../../../../../scripts/lib.sh"

# The address of the API server and of the Keelfs servers. Node N has 10.99.0.1N, and its pods have 10.99.N.0/24.
SERVER=10.99.0.1
NODES=(node1 node2)

export PATH="$KUBERNETES_TOOLS/bin:$PATH:/usr/sbin:/sbin" KUBECONFIG="$PWD/kubeconfig" KUBECACHEDIR="$PWD/kubectl-cache"
export HELM_CACHE_HOME="$PWD/helm" HELM_CONFIG_HOME="$PWD/helm" HELM_DATA_HOME="$PWD/helm"

# await COMMAND...: repeats a command until it succeeds.
await() {
    local end=$((SECONDS + 300)) output
    until output="$("$@" 2>&1)"; do
        [ "$SECONDS" -lt "$end" ] || { say "not in time: $*: $output" && return 1; }
        sleep 1
    done
}

# enter PID_FILE COMMAND...: runs a command in the namespaces that an unshare(1) process has made for its child.
enter() {
    local namespaces
    namespaces="/proc/$(<"$1")/ns"
    nsenter --mount="$namespaces/mnt" --net="$namespaces/net" --pid="$namespaces/pid_for_children" --wdns="$PWD" "${@:2}"
}

# on NODE COMMAND...
on() { PWD=/run/test enter "$1.pid" "${@:2}"; }

# ---- cgroups ----

# Prints the controllers and the directory of each version 1 cgroup that this process is in.
own_cgroups() {
    local controllers path directory
    while IFS=: read -r _ controllers path; do
        directory="/sys/fs/cgroup/${controllers#name=}"
        [[ -n "$controllers" && -d "$directory" ]] || continue
        # A container may see its own cgroup as the root of the hierarchy.
        [ ! -d "$directory$path" ] || directory+="${path%/}"
        echo "$controllers $directory"
    done </proc/self/cgroup
}

# join_cgroup NAME: moves this process into a new child of each of its cgroups, whose limits therefore still apply.
join_cgroup() {
    local controllers directory file
    while read -r controllers directory; do
        mkdir "$directory/$1"
        if [[ "$controllers" == *cpuset* ]]; then
            for file in cpuset.cpus cpuset.mems; do cat "$directory/$file" >"$directory/$1/$file"; done
        fi
        echo "$BASHPID" >"$directory/$1/cgroup.procs"
    done <<<"$(own_cgroups)"
}

# remove_cgroups PID: waits for the end of a cluster, and removes its cgroups, which no namespace takes with it.
remove_cgroups() {
    local directory end
    trap '' INT TERM HUP
    while [ -e "/proc/$1" ]; do sleep 0.2; done
    end=$((SECONDS + 120))
    while read -r _ directory; do
        while [ -d "$directory/keelfs-test-$1" ] && ! find "$directory/keelfs-test-$1" -depth -type d -delete; do
            [ "$SECONDS" -lt "$end" ] || die "cannot remove $directory/keelfs-test-$1"
            sleep 0.2
        done
    done <<<"$(own_cgroups)"
}

# ---- the control plane ----

start() {
    rm -f ready
    echo "$$" >cluster.pid
    # The process that cleans up is not a descendant of this one, so it survives when the whole process tree is killed.
    exec 9>cleanup.lock
    flock 9
    setsid --fork "$RESOURCES/cluster.sh" remove_cgroups "$$" </dev/null >cleanup.log 2>&1
    exec 9>&-
    join_cgroup "keelfs-test-$$"
    exec unshare --mount --net --pid --fork --kill-child --mount-proc "$RESOURCES/cluster.sh" run_cluster
}

run_cluster() {
    local point node
    # A copy of another test's FUSE mount would keep it alive after that test has unmounted it.
    findmnt --raw --noheadings --output FSTYPE,TARGET | sed -n 's/^fuse[^ ]* //p' | tac | while read -r point; do
        umount --lazy --internal-only --no-canonicalize "$(printf '%b' "$point")" || true
    done
    ip link set lo up
    ip link add nodes type bridge
    ip address add "$SERVER/24" dev nodes
    ip link set nodes up

    make_credentials
    make_base_image
    start_control_plane
    for node in "${NODES[@]}"; do start_node "$node"; done
    for node in "${NODES[@]}"; do await kubectl wait --for=condition=Ready "node/$node"; done
    import_image base.tar
    await kubectl get serviceaccount default
    touch ready
    # Unlike an external command, a read also lets bash reap orphans.
    while read -r; do :; done
}

# All components share one administrator's token. Service accounts are subject to RBAC as usual.
make_credentials() {
    local token
    token="$(openssl rand -hex 16)"
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=kubernetes -addext "subjectAltName=IP:$SERVER" \
        -keyout server.key -out server.crt 2>/dev/null
    echo "$token,admin,admin,system:masters" >tokens.csv
    install -m 0600 /dev/stdin kubeconfig <<END
apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: "https://$SERVER:6443", certificate-authority: server.crt}}]
users: [{name: admin, user: {token: "$token"}}]
contexts: [{name: test, context: {cluster: test, user: admin}}]
current-context: test
END
}

start_control_plane() {
    etcd --data-dir etcd --logger zap --log-level warn >etcd.log 2>&1 &
    kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address "$SERVER" --allow-privileged \
        --tls-cert-file server.crt --tls-private-key-file server.key --token-auth-file tokens.csv --authorization-mode RBAC \
        --service-account-issuer https://kubernetes.default.svc --service-account-key-file server.crt \
        --service-account-signing-key-file server.key --service-cluster-ip-range 10.98.0.0/24 \
        --kubelet-preferred-address-types InternalIP >kube-apiserver.log 2>&1 &
    await kubectl get --raw /readyz
    # A busy test host must not make a node count as lost.
    kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 --root-ca-file server.crt \
        --service-account-private-key-file server.key --flex-volume-plugin-dir "$PWD/flex" \
        --node-monitor-grace-period 10m >kube-controller-manager.log 2>&1 &
    kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0 >kube-scheduler.log 2>&1 &
}

# ---- images ----

# No registry is needed. The image "base" has only sleep(1), and serves as the pause container. A pod that mounts the
# node's /usr in it can run all programs of this host.
make_base_image() (
    mkdir -p base/files/usr/{bin,lib,lib64} && cd base
    ln -s usr/{bin,lib,lib64} files
    for file in /usr/bin/sleep $(ldd /usr/bin/sleep | grep -o '/[^ ]*'); do install -D "$file" "files$file"; done
    tar -cf layer.tar -C files .
    cat >config.json <<END
{"os": "linux", "architecture": "$(dpkg --print-architecture)", "config": {"Entrypoint": ["/usr/bin/sleep", "infinity"]},
 "rootfs": {"type": "layers", "diff_ids": ["sha256:$(sha256sum <layer.tar | cut -d ' ' -f 1)"]}}
END
    echo '[{"Config": "config.json", "RepoTags": ["base:1"], "Layers": ["layer.tar"]}]' >manifest.json
    tar -cf ../base.tar manifest.json config.json layer.tar
)

# import_image ARCHIVE: loads an image on all nodes.
import_image() {
    local node
    for node in "${NODES[@]}"; do on "$node" ctr --namespace k8s.io images import - <"$1"; done
}

# ---- nodes ----

start_node() {
    local number="${1#node}" pid
    (
        join_cgroup "$1"
        CGROUPS="$(own_cgroups | cut -d ' ' -f 1)" \
            exec unshare --mount --net --pid --cgroup --uts --ipc --fork --mount-proc "$RESOURCES/cluster.sh" run_node "$1"
    ) >"$1.log" 2>&1 &
    pid="$!"
    echo "$pid" >"$1.pid"
    await test ! "/proc/$pid/ns/net" -ef /proc/self/ns/net
    ip link add "$1" up master nodes type veth peer name eth0 netns "$pid"
    ip route add "10.99.$number.0/24" via "10.99.0.1$number"
}

run_node() {
    local number="${1#node}"
    echo "$1" >/proc/sys/kernel/hostname
    await ip address add "10.99.0.1$number/24" dev eth0
    ip link set lo up
    ip link set eth0 up
    ip route add default via "$SERVER"
    mount_node_files "$1"
    protect_sysctls
    configure_node "$number"
    mount --make-rshared /
    containerd --config /run/containerd.toml >"$1/containerd.log" 2>&1 &
    await ctr version
    kubelet --config /run/kubelet.yaml --kubeconfig kubeconfig --node-ip "10.99.0.1$number" >"$1/kubelet.log" 2>&1 &
    wait
}

# The node sees the files of the host read-only. It writes to a tmpfs, and its logs to the directory with its name.
mount_node_files() {
    local controllers
    mkdir -p "$1"
    mount -t tmpfs tmpfs /run
    mkdir /run/{test,tools}
    mount --bind . /run/test
    mount --bind "$KUBERNETES_TOOLS" /run/tools
    cd /run/test
    PATH="/run/tools/bin:$PATH"
    mount --bind "$1" /var/log
    mount -t tmpfs tmpfs /var/lib
    mount -t tmpfs tmpfs /tmp
    mount -o remount,bind,ro /
    unset TMPDIR

    # Mounted in the node's cgroup namespace, each hierarchy begins at the node's own cgroup.
    umount --lazy /sys
    mount -t sysfs sysfs /sys
    mount -t tmpfs tmpfs /sys/fs/cgroup
    for controllers in $CGROUPS; do
        mkdir "/sys/fs/cgroup/${controllers#name=}"
        mount -t cgroup -o "${controllers/#name=/none,name=}" cgroup "/sys/fs/cgroup/${controllers#name=}"
    done
}

# kubelet sets six sysctls that no namespace covers. It gets plain files that already have the values it wants.
protect_sysctls() {
    local setting
    mount --bind /proc/sys /proc/sys
    mount --bind /proc/sys/net /proc/sys/net
    mount -o remount,bind,ro /proc/sys
    for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
        kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
        install -D /dev/stdin "/run/sysctl/${setting%=*}" <<<"${setting#*=}"
        mount --bind "/run/sysctl/${setting%=*}" "/proc/sys/${setting%=*}"
    done
}

# Without CAP_SYS_RESOURCE, which a test host may lack, no process can lower its OOM score.
configure_node() {
    mkdir /run/cni
    cat >/run/cni/pods.conflist <<END
{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "ptp",
  "ipam": {"type": "host-local", "subnet": "10.99.$1.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}]}
END
    cat >/run/containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "docker.io/library/base:1"
  restrict_oom_score_adj = true
  disable_apparmor = true
  cni = {bin_dir = "/run/tools/cni", conf_dir = "/run/cni"}
END
    cat >/run/kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
protectKernelDefaults: true
oomScoreAdj: 0
failSwapOn: false
makeIPTablesUtilChains: false
resolvConf: ""
clusterDNS: [10.98.0.10]
volumePluginDir: /var/lib/kubelet/flex
evictionHard: {memory.available: 1Mi}
imageGCHighThresholdPercent: 100
volumeStatsAggPeriod: 10s
END
}

case "${1:-}" in
    run) enter cluster.pid "$RESOURCES/cluster.sh" run_script "$2" ;;
    run_script)
        # shellcheck source=it/src/test/resources/kubernetes/scenes.sh
        . "$RESOURCES/scenes.sh"
        eval "$2"
        ;;
    await-end) flock cleanup.lock true && ! grep 'cannot remove' cleanup.log >&2 ;;
    start | remove_cgroups | run_cluster | run_node) "$@" ;;
    *) die "usage: cluster.sh start | run SCRIPT | await-end" ;;
esac
