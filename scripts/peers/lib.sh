# shellcheck shell=bash
# Shared by the scripts that start other file systems for scripts/bench --peers. Sourced, never run.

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

make_ns() {
    ip netns add "$ns"
    in_ns ip link set lo up
    in_ns ip address add "$address/32" dev lo
}

# await COMMAND...: until it succeeds.
await() {
    local i
    for ((i = 0; i < 100; i++)); do
        "$@" >/dev/null 2>&1 && return 0
        sleep 0.3
    done
    die "this fails for 30 s: $*"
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
        pids="$(ip netns pids "$ns" 2>/dev/null || true)"
        [ -n "$pids" ] || break
        [ "$i" -lt 30 ] || signal=KILL
        # shellcheck disable=SC2086  # several numbers
        kill "-$signal" $pids 2>/dev/null || true
        sleep 0.2
    done
    ip netns delete "$ns" 2>/dev/null || true
    # An interrupted start may have mounted meanwhile. GlusterFS also has a mount on DIR itself.
    unmount "$dir"/{mnt,lower}{1,2} "$dir"
    rm -rf --one-file-system -- "$dir"
}
