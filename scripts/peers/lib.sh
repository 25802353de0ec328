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
    [ "$1" = down ] || list_daemons
}

# list_daemons: writes a pid file into DIR/daemons for each process of the file system.
list_daemons() {
    local name pid
    mkdir "$dir/daemons"
    for name in "${spaces[@]}"; do
        for pid in $(ip netns pids "$name" 2>/dev/null); do
            grep -qsx delay-line "/proc/$pid/comm" || echo "$pid" >"$dir/daemons/$pid.pid"
        done
    done
}

in_ns() { nsenter --net="/run/netns/$ns" "$@"; }

# The servers are in the namespace $ns, and the mounts in $mounts_ns.
mounts_ns="$ns-mounts"
spaces=("$ns" "$ns-mounts"{,{1..9}})
[ -z "${BENCH_LOOPBACK:-}" ] || mounts_ns="$ns"
at_mounts() { ns="$mounts_ns" "$@"; }

# scripts/bench --sharing sets BENCH_HOSTS, the number of mounts. Each of them then has a namespace of its own.
mapfile -t mount_numbers < <(seq "${BENCH_HOSTS:-2}")

# at_mount NUMBER COMMAND...: runs a command with $ns set to the namespace of this mount.
at_mount() { ns="$mounts_ns${BENCH_HOSTS:+$1}" "${@:2}"; }

# make_ns: makes the namespaces. Two mounts share one link of 1 Gbit/s with a round trip of 1 ms.
# With BENCH_FAST, it has no rate limit and a round trip of 0.1 ms.
# With BENCH_HOSTS, each mount has its own link of 100 Mbit/s with a round trip of BENCH_RTT_MS.
make_ns() {
    local i
    ensure_packages ip=iproute2 nsenter=util-linux gcc=gcc
    ip netns add "$ns"
    in_ns ip link set lo up
    if [ "$mounts_ns" = "$ns" ]; then
        in_ns ip address add "$address/32" dev lo
        return
    fi
    gcc -O2 -o "$dir/delay-line" "$KEELFS_ROOT/scripts/peers/delay-line.c"
    if [ -n "${BENCH_FAST:-}" ]; then
        make_link 1 50
        return
    fi
    if [ -z "${BENCH_HOSTS:-}" ]; then
        make_link 1 500 rate 1gbit burst 512k latency 50ms
        return
    fi
    for i in "${mount_numbers[@]}"; do
        make_link "$i" $((${BENCH_RTT_MS:?} * 500)) rate 100mbit burst 256k latency 100ms
    done
}

# make_link NUMBER DELAY_US TBF_OPTION...: makes the namespace of a mount, and connects it to the servers.
make_link() {
    local far="10.77.0.$(($1 + 1))" far_ns="$mounts_ns${BENCH_HOSTS:+$1}"
    ip netns add "$far_ns"
    at_mount "$1" in_ns ip link set lo up
    in_ns nice -n -20 setsid -f "$dir/delay-line" "servers$1" "mounts$1" "$2" >>"$dir/delay-line.log" 2>&1
    await in_ns ip link set "mounts$1" netns "$far_ns"
    if [ -z "${BENCH_HOSTS:-}" ]; then
        in_ns ip address add "$address/24" dev "servers$1"
    else
        in_ns ip address add "$address" peer "$far" dev "servers$1"
    fi
    at_mount "$1" in_ns ip address add "$far/24" dev "mounts$1"
    shape "servers$1" "${@:3}"
    at_mount "$1" shape "mounts$1" "${@:3}"
}

# shape DEVICE TBF_OPTION...: large packets keep the CPU time of the delay low.
shape() {
    in_ns ip link set "$1" up mtu 65000
    [ "$#" -eq 1 ] || in_ns tc qdisc add dev "$1" root tbf "${@:2}"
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

# down: unmounts, ends the processes of the namespaces, and removes them with all files.
down() {
    local i name pids signal=TERM
    unmount "$dir"/mnt{1..9} "$dir"/lower{1,2}
    for ((i = 0; i < 50; i++)); do
        pids="$(for name in "${spaces[@]}"; do ip netns pids "$name" 2>/dev/null || true; done)"
        [ -n "$pids" ] || break
        [ "$i" -lt 30 ] || signal=KILL
        # shellcheck disable=SC2086  # several numbers
        kill "-$signal" $pids 2>/dev/null || true
        sleep 0.2
    done
    for name in "${spaces[@]}"; do ip netns delete "$name" 2>/dev/null || true; done
    # An interrupted start may have mounted meanwhile. GlusterFS also has a mount on DIR itself.
    unmount "$dir"/mnt{1..9} "$dir"/lower{1,2} "$dir"
    rm -rf --one-file-system -- "$dir"
}
