#!/bin/bash
# A cluster, and a client host in user-mode-linux that runs systemd and has the files of the Debian package.
# A guest is needed because the kernel of a test host may lack autofs. Sourced by AutomountTest, which sets ROOT and JAVA_HOME.

# shellcheck source=it/src/test/resources/nfs/hosts.sh
. "$ROOT/it/src/test/resources/nfs/hosts.sh"

await() {
    local end=$((SECONDS + 180))
    until eval "$1"; do
        [ $SECONDS -lt $end ] || { echo "not in time: $1" >&2 && return 1; }
        sleep 0.2
    done
}

# keelfs ARGUMENT...: runs a command on the host of the servers.
keelfs() { nsenter --net="/proc/$network/ns/net" "$ROOT/scripts/keelfs" "$@" --dir "$PWD/run"; }

# boot FSTAB: starts the cluster and the client, and returns when the client has joined and has its triggers.
boot() {
    # Each system call of the guest switches between two processes of the host. On one processor that is several times faster.
    local processors
    processors="$(taskset -p $$)"
    taskset -pc "$(cut -d ' ' -f 39 /proc/$$/stat)" $$ >/dev/null
    CLIENT_MEMORY=1G boot_client "$(declare -f systemd_init); systemd_init ${ROOT@Q} ${JAVA_HOME@Q} ${1@Q} ${PWD@Q}"
    taskset -p "${processors##* }" $$ >/dev/null
    nsenter --net="/proc/$network/ns/net" ip link set lo up
    mkdir disk
    keelfs cluster create --foreground --name test --host 10.99.0.9 --replicas 1 --node disk --invite-clients 1 >servers.log 2>&1 &
    await "grep -qs '^running' servers.log"
    make_start_up_cache &
    await "client 'systemctl is-active remote-fs.target' &>/dev/null"
    client "$(grep 'keelfs cluster join' servers.log | tail -n 1) --client"
    wait $!
}

# The package ships such caches too. Without one, a mount in the guest of a busy host exceeds the time limit of mount.keelfs.
make_start_up_cache() {
    mkdir mnt
    KEELFS_CLASSPATH="$(. "$ROOT/scripts/jvm.sh" && sorted_classpath "$ROOT/target/dist/lib")" \
    KEELFS_JVM_FLAGS="-XX:TieredStopAtLevel=1 -XX:AOTCacheOutput=mount.aot" keelfs mount main mnt >training.log 2>&1 &
    await 'mountpoint -q mnt'
    echo training >mnt/file
    umount --internal-only mnt
    wait $!
    ln mount.aot cli.aot
}

# The server accepts connections, but never answers.
pause_metadata_server() { kill -STOP "$(pgrep -f 'Keelfs metadata-server')"; }

# scene FUNCTION [ARGUMENT...]: runs a function of scenes.sh on the client.
scene() {
    echo "$SECONDS s: $*" | tee -a scenes.log >&2
    client "bash /run/checkout/it/src/test/resources/automount/scenes.sh ${*@Q}"
}

systemd_init() { # ROOT JAVA_HOME FSTAB CACHES
    set -e
    modprobe -d /run -a fuse autofs4 overlay loop
    mkdir /run/checkout
    mount -t hostfs -o "ro,$1" none /run/checkout
    for each in etc usr; do
        mkdir -p /run/$each/{upper,work}
        mount -t overlay -o "lowerdir=/$each,upperdir=/run/$each/upper,workdir=/run/$each/work" none /$each
    done
    # The guest starts none of this host's services, and sees nothing of a Keelfs that is installed here.
    for each in /var /etc/{keelfs,systemd/system} /usr/lib/{keelfs,systemd/system/sysinit.target.wants}; do
        mkdir -p "$each"
        mount -t tmpfs tmpfs "$each"
    done
    ln -s /run /var/run
    cp /run/checkout/scripts/{jvm.sh,mount-supervisor,debian/keelfs} /usr/lib/keelfs
    # The guest has one slow processor, and its mounts are short-lived.
    echo KEELFS_JVM_FLAGS=-XX:TieredStopAtLevel=1 >>/usr/lib/keelfs/jvm.sh
    ln -s /run/checkout/target/dist/lib /usr/lib/keelfs/lib
    mkdir /usr/lib/keelfs/aot
    mount -t hostfs -o "ro,$4" none /usr/lib/keelfs/aot
    ln -s "$2" /usr/lib/keelfs/runtime
    ln -sf ../lib/keelfs/keelfs /usr/bin/keelfs
    install /run/checkout/scripts/debian/{mount.keelfs,umount.fuse.keelfs} /usr/sbin
    chmod +x /usr/lib/keelfs/keelfs
    echo "$3" >/etc/fstab
    exec /lib/systemd/systemd --unit=remote-fs.target --log-target=console
}
