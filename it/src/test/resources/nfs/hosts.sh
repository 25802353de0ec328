#!/bin/bash
# NFS gateways and the NFS client of Linux, on one bridge. Sourced by scripts of HostScripts.
# Each host is a background job with namespaces of its own, so kill -9 of the job removes all of it.

ADDRESS=10.99.0.1
PATH=$PATH:/usr/sbin:/sbin

# boot_client [SCRIPT]: boots the client in user-mode-linux. Its root is that of this host, read-only.
# SCRIPT runs last in process 1, and must not return. The client has CLIENT_MEMORY, or 512M.
boot_client() {
    gcc -O1 -shared -fPIC -Wl,-z,now -o xstate.so "$(dirname "${BASH_SOURCE[0]}")/../block/whole-xstate.c"
    { echo '#!/bin/bash' && declare -f client_init && echo client_init && echo "${1:-wait}"; } >init
    chmod +x init
    unshare --net --pid --fork --kill-child bash -ec "$(declare -f network_init); network_init ${CLIENT_MEMORY:-512M}" >client.log 2>&1 </dev/null &
    network=$!
    await 'client true 2>/dev/null'
}

network_init() {
    ip link add bridge0 address 02:00:00:00:00:01 type bridge
    ip addr add 10.99.0.9/24 dev bridge0
    ip link set bridge0 up
    ip tuntap add tap0 mode tap
    ip link set tap0 master bridge0 up
    LD_PRELOAD=$PWD/xstate.so setsid -w linux.uml "mem=$1" root=/dev/root rootfstype=hostfs ro quiet eth0=tuntap,tap0 \
        "init=$PWD/init" "uml_dir=$PWD" con=null con0=null,fd:1 ssl=null | cat
}

client_init() {
    export PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/run
    mount -t proc proc /proc
    mount -t sysfs sysfs /sys
    for each in /run /mnt /tmp /var/lib/nfs; do mount -t tmpfs tmpfs $each; done
    mkdir -p /run/lib /run/rpcbind /var/lib/nfs/sm{,.bak}
    ln -s /proc/self/fd /dev/fd
    ln -s /usr/lib/uml/modules /run/lib/modules
    modprobe -d /run -a nfsv3 nfsv4
    hostname 10.99.0.2
    ip link set lo up
    ip addr add 10.99.0.2/24 dev eth0
    ip link set eth0 up
    rpcbind
    rpc.statd --no-notify
    setsid socat -t 600 TCP-LISTEN:7000,fork EXEC:bash,stderr &
}

# client SCRIPT: runs on the client, prints the output, and fails if the script fails.
client() {
    local output
    output=$(printf 'bash -eo pipefail -c %q </dev/null; status=$?; echo; echo $status\n' "$1" |
        nsenter --net="/proc/$network/ns/net" socat -t 300 - TCP:10.99.0.2:7000,connect-timeout=2)
    if [ "${output##*$'\n'}" != 0 ]; then
        echo "on the client: $1: $output" >&2
        return 1
    fi
    sed '$d' <<<"$output"
}

# client_mount VERSION PATH NAME: mounts an export at /mnt/NAME.
client_mount() { client "mkdir /mnt/$3; mount -t nfs -o vers=$1,actimeo=1,timeo=50 $ADDRESS:$2 /mnt/$3"; }

# start_gateway NAME MOUNT SCRIPT: boots a host that has MOUNT at /mnt, and takes the address. SCRIPT makes its exports.
# /etc and /var/lib stay from one boot to the next. The job is in $gateway. The grace period is short without WHOLE_GRACE.
start_gateway() {
    mkdir -p "$1"/{etc,lib/nfs/sm,lib/nfs/sm.bak}
    : >"$1/log"
    ADDRESS=$ADDRESS network=$network unshare --net --mount --uts --pid --fork --kill-child \
        bash -ec "$(declare -f gateway_init); gateway_init \"\$@\"" gateway "$@" >>"$1/log" 2>&1 </dev/null &
    gateway=$!
    await "! kill -0 $gateway || grep -q 'NFS SERVER INITIALIZED' $1/log"
    kill -0 "$gateway" || { cat "$1/log" >&2 && return 1; }
}

gateway_init() {
    local port=port$RANDOM outside=/proc/$network/ns/net
    ip link add eth0 type veth peer name "$port" netns "$outside"
    nsenter --net="$outside" ip link set "$port" master bridge0 up
    mount -t proc proc /proc
    hostname "$1"
    mount --bind "$2" /mnt
    mount -t tmpfs tmpfs /run
    mkdir /run/{rpcbind,etc,work,dev}
    cp -a /dev/{null,zero,random,urandom,fuse,fd,stdin,stdout,stderr} /run/dev
    mount --bind /run/dev /dev
    mount -t overlay overlay -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/work /etc
    mkdir -p /etc/keelfs
    mount --bind "$1/etc" /etc/keelfs
    mount --bind "$1/lib" /var/lib
    eval "$3" 2>>"$1/said" || { cat "$1/said" && return 1; }
    # The server looks at all mounts, and those of other hosts may hang.
    findmnt --list --noheadings --types fuse.keelfs,fuseblk.keelfs --output TARGET | grep -vx '/mnt\|/srv' | xargs -rd '\n' umount -cil
    [ -n "${WHOLE_GRACE:-}" ] || sed -i 's/Period = 45/Period = 15/; s/Lifetime = 30/Lifetime = 10/' /etc/keelfs/nfs.conf
    echo 1 >/proc/sys/net/ipv4/conf/eth0/arp_notify
    ip link set lo up
    ip addr add "$ADDRESS/24" dev eth0
    ip link set eth0 up
    rpcbind
    rpc.statd --no-notify
    sm-notify -f
    eval "$(sed -n 's/.*NFS server with: //p' "$1/said" | tail -n 1)" &
    wait $!
}

stop_gateway() {
    kill -9 "$gateway"
    wait "$gateway" || true
}
