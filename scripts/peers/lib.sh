# shellcheck shell=bash
# Shared by the scripts that start file systems for scripts/bench. Sourced, never run.

# shellcheck source=scripts/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"

address=10.77.0.1
dir="${2:-}"
ns="keelfs-peer-$(basename "$0")-$(printf '%s' "$dir" | cksum | cut -d ' ' -f 1)"

# run up|down DIR
run() {
    case "$#:${1:-}" in
        2:up | 2:down) ;;
        *) die "usage: scripts/peers/$(basename "$0") up|down DIR" ;;
    esac
    [ "$(id -u)" -eq 0 ] || die "needs root"
    "$1"
}

in_ns() { nsenter --net="/run/netns/$ns" "$@"; }

# The servers are in the namespace $ns, and the mounts in $mounts_ns.
mounts_ns="$ns-mounts"
[ -z "${BENCH_LOOPBACK:-}" ] || mounts_ns="$ns"
at_mounts() { ns="$mounts_ns" "$@"; }

# make_ns: makes both namespaces, with a link of 1 Gbit/s and a round trip of 1 ms between them.
make_ns() {
    ensure_packages ip=iproute2 nsenter=util-linux gcc=gcc
    ip netns add "$ns"
    in_ns ip link set lo up
    if [ "$mounts_ns" = "$ns" ]; then
        in_ns ip address add "$address/32" dev lo
        return
    fi
    ip netns add "$mounts_ns"
    at_mounts in_ns ip link set lo up
    gcc -O2 -o "$dir/delay-line" "$KEELFS_ROOT/scripts/peers/delay-line.c"
    in_ns nice -n -20 setsid -f "$dir/delay-line" servers mounts 500 >"$dir/delay-line.log" 2>&1
    await in_ns ip link set mounts netns "$mounts_ns"
    shape servers "$address"
    at_mounts shape mounts 10.77.0.2
}

# shape DEVICE ADDRESS: large packets keep the CPU time of the delay low.
shape() {
    in_ns ip address add "$2/24" dev "$1"
    in_ns ip link set "$1" up mtu 65000
    in_ns tc qdisc add dev "$1" root tbf rate 1gbit burst 512k latency 50ms
}

# await COMMAND...: until it succeeds.
await() {
    local i
    for ((i = 0; i < 300; i++)); do
        "$@" >/dev/null 2>&1 && return 0
        sleep 0.3
    done
    die "this fails for 90 s: $*"
}

# await_mount DIR: until a file can be written and read there.
await_mount() {
    await eval "echo ok >'$1/.ready' && [ \"\$(cat '$1/.ready')\" = ok ]"
    rm -f "$1/.ready"
}

unmount() {
    local mount
    for mount in "$@"; do
        umount "$mount" 2>/dev/null || umount -l "$mount" 2>/dev/null || true
    done
}

# down: unmounts, ends the processes of the namespace, and removes it with all files.
down() {
    local i pids signal=TERM
    unmount "$dir"/{mnt,lower}{1,2}
    for ((i = 0; i < 50; i++)); do
        pids="$(ip netns pids "$ns" 2>/dev/null || true; ip netns pids "$ns-mounts" 2>/dev/null || true)"
        [ -n "$pids" ] || break
        [ "$i" -lt 30 ] || signal=KILL
        # shellcheck disable=SC2086  # several numbers
        kill "-$signal" $pids 2>/dev/null || true
        sleep 0.2
    done
    ip netns delete "$ns" 2>/dev/null || true
    ip netns delete "$ns-mounts" 2>/dev/null || true
    # An interrupted start may have mounted meanwhile. GlusterFS also has a mount on DIR itself.
    unmount "$dir"/{mnt,lower}{1,2} "$dir"
    rm -rf --one-file-system -- "$dir"
}
