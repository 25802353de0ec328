#!/bin/bash
# Runs a script on a host that has the package's helpers of mount(8). Tests start it in new mount and PID
# namespaces, with D and KEELFS of HostScripts. The script mounts at $M, and its settings are in client.yaml.
set -eEuo pipefail
trap 'echo "failed: $BASH_COMMAND" >&2; tail -n 5 said >&2' ERR

M="$PWD/m"
mkdir m over
mount -t tmpfs tmpfs over
for each in /etc /usr/bin /usr/sbin; do
    mkdir -p "over$each"/{upper,work}
    mount -t overlay -o "lowerdir=$each,upperdir=over$each/upper,workdir=over$each/work" overlay "$each"
done
mount -t tmpfs tmpfs /var/log
mount -t tmpfs tmpfs /run
install "${KEELFS%/*}"/debian/{mount.keelfs,umount.fuse.keelfs} /usr/sbin
ln -sf mount.keelfs /usr/sbin/mount.fuse.keelfs
sed "s,^state-dir:.*,state-dir: $PWD/state," "$D/conf/mount3.yaml" >client.yaml
rm -f /usr/bin/keelfs
cat >/usr/bin/keelfs <<END
#!/bin/bash
[ "\$1" != mount ] || [ \$EUID != 0 ] || set -- "\$@" --config ${PWD@Q}/client.yaml
exec ${KEELFS@Q} "\$@"
END
chmod +x /usr/bin/keelfs

fstab() { echo "main $M keelfs $1 0 0" >/etc/fstab; }

# has OPTION...: whether the mount has all of these options.
has() {
    local each
    findmnt --noheadings --output OPTIONS --mountpoint "$M" >said
    for each; do [[ ",$(<said)," == *",$each,"* ]] || return; done
}

lacks() { mountpoint -q "$M" && ! has "$1"; }
is_unmounted() { ! mountpoint -q "$M"; }

# refused MESSAGE COMMAND...
refused() { ! "${@:2}" >said 2>&1 && grep -q -- "$1" said; }

eval "$1"
