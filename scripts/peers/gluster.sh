# shellcheck shell=bash
# GlusterFS with three replicas, shared by its three variants. Sourced, never run.
# All of it talks in network namespaces of its own. GlusterFS has fixed paths for
# its keys, sockets and logs. A mount namespace maps these paths into DIR.

# shellcheck source=scripts/peers/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

# in_gluster COMMAND...: runs a command in both namespaces. Only its mounts below DIR reach the host.
in_gluster() {
    # shellcheck disable=SC2016  # expanded by the shell that runs it
    in_ns unshare --mount --propagation unchanged bash -ec '
        for pair in state:/var/lib/glusterd run:/run/gluster log:/var/log/glusterfs ssl:/usr/lib/ssl; do
            parent="$(findmnt --noheadings --first-only --output TARGET --target "${pair#*:}")"
            mount --make-private "$parent"
            mount --bind --make-private "$0/${pair%%:*}" "${pair#*:}"
        done
        exec "$@"' "$dir" "$@"
}

gluster_cli() { in_gluster gluster --mode=script --glusterd-sock="$dir/run/glusterd.socket" "$@"; }

# All processes share one self-signed certificate. The file secure-access turns on TLS for management.
make_certificate() {
    ensure_packages openssl=openssl
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=bench -days 2 -keyout "$dir/ssl/glusterfs.key" \
        -out "$dir/ssl/glusterfs.pem" 2>"$dir/log/openssl.log"
    cp "$dir/ssl/glusterfs.pem" "$dir/ssl/glusterfs.ca"
    : >"$dir/state/secure-access"
}

# start_gluster plain|tls MOUNT...
start_gluster() {
    local mount option
    ensure_packages glusterd=glusterfs-server mount.glusterfs=glusterfs-client
    make_ns
    mkdir -p "$dir"/{state,run,log,ssl,brick1,brick2,brick3} /run/gluster
    mount --bind --make-private "$dir" "$dir"
    mount --make-shared "$dir"
    [ "$1" = plain ] || make_certificate
    cat >"$dir/glusterd.vol" <<VOL
volume management
  type mgmt/glusterd
  option working-directory $dir/state
  option run-directory $dir/run
  option glusterd-sockfile $dir/run/glusterd.socket
  option transport-type socket
  option transport.socket.bind-address $address
end-volume
VOL
    in_gluster glusterd -f "$dir/glusterd.vol" -p "$dir/run/glusterd.pid" -l "$dir/log/glusterd.log"
    await gluster_cli volume list
    gluster_cli volume create bench replica 3 "$address:$dir/brick1/b" "$address:$dir/brick2/b" "$address:$dir/brick3/b" \
        force >/dev/null
    if [ "$1" = tls ]; then
        for option in client.ssl=on server.ssl=on auth.ssl-allow=bench; do
            gluster_cli volume set bench "${option%=*}" "${option#*=}" >/dev/null
        done
    fi
    gluster_cli volume start bench >/dev/null
    for mount in "${@:2}"; do
        mkdir "$mount"
        at_mounts in_gluster glusterfs --volfile-server="$address" --volfile-id=bench --log-file="$dir/log/mount.log" "$mount"
        await mountpoint "$mount"
        await_mount "$mount"
    done
}
