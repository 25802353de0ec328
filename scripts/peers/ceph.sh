# shellcheck shell=bash
# CephFS with three replicas and ceph-fuse. Sourced, never run.

# shellcheck source=scripts/peers/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

start_servers() {
    local i id pool name
    ceph-authtool --create-keyring "$dir/keyring"
    monmaptool --create --addv a "[v2:$address:13300]" --fsid "$1" "$dir/map"
    for name in mon. client.admin mds.m; do
        ceph-authtool "$dir/keyring" --gen-key -n "$name" --cap mon 'allow *' --cap osd 'allow *' --cap mds 'allow *' --cap mgr 'allow *'
    done
    in_ns ceph-mon -i a --mkfs --monmap "$dir/map" --keyring "$dir/keyring"
    in_ns ceph-mon -i a
    for i in 0 1 2; do
        id="$(</proc/sys/kernel/random/uuid)"
        in_ns ceph osd new "$id"
        in_ns ceph auth get-or-create "osd.$i" mon 'allow profile osd' mgr 'allow profile osd' osd 'allow *' >>"$dir/keyring"
        in_ns ceph-osd -i "$i" --osd-uuid "$id" --mkfs
        in_ns ceph-osd -i "$i"
    done
    for pool in meta data; do in_ns ceph osd pool create "$pool" 16; done
    in_ns ceph fs new fs meta data
    in_ns ceph-mds -i m
}

# start_ceph AUTHENTICATION [SETTING...]
start_ceph() {
    local id mount
    ensure_packages ceph-mon=ceph-mon ceph-osd=ceph-osd ceph-mds=ceph-mds ceph-fuse=ceph-fuse ceph=ceph-common
    make_ns
    mkdir "$dir"/{mon,mds,osd0,osd1,osd2,mnt1,mnt2}
    id="$(</proc/sys/kernel/random/uuid)"
    export CEPH_CONF="$dir/ceph.conf"
    printf '%s\n' '[global]' "fsid=$id" "mon_host=[v2:$address:13300]" auth_{cluster,service,client}_required="$1" "keyring=$dir/keyring" "${@:2}" \
        osd_crush_chooseleaf_type=0 "public_addr=$address" osd_memory_target=1073741824 bluestore_block_size=10737418240 \
        "log_file=$dir/\$name.log" "mon_cluster_log_file=$dir/cluster.log" "crash_dir=$dir" "run_dir=$dir" admin_socket= \
        "mon_data=$dir/mon" "mds_data=$dir/mds" "osd_data=$dir/osd\$id" >"$CEPH_CONF"
    start_servers "$id" >"$dir/start.log" 2>&1 &
    wait "$!" || die "CephFS did not start: $(tail -n 1 "$dir/start.log")"
    await in_ns sh -c 'ceph mds stat | grep up:active'
    sed -i /^public_addr/d "$CEPH_CONF"
    for mount in "$dir/mnt1" "$dir/mnt2"; do
        await at_mounts in_ns ceph-fuse "$mount"
        await_mount "$mount"
    done
}
