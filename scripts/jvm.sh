# shellcheck shell=bash
# How the JVMs of Keelfs run. Used by the scripts of a checkout and by the installed package. Sourced, never run.

# shellcheck disable=SC2034  # used by the scripts that source this
KEELFS_MAIN=org.keelfs.cli.Keelfs

# What netty, RocksDB and jnr need to run without a warning.
JVM_ARGS=(--enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow)

# Flags for a JVM with a cache of scripts/train. It compiles at once what was hot in the training. By default it would
# first count thousands of calls.
TRAINED_ARGS=(-XX:+UnlockExperimentalVMOptions -XX:+AOTCompileEagerly)

# A JVM that records or makes a cache would warn of each class that it cannot keep, such as those of signed jars.
TRAINING_ARGS=('-Xlog:aot*=error')

# serves_mount ARGUMENT...: whether the command line of keelfs starts a process that serves a mount.
serves_mount() {
    local argument
    [ "${1:-}" = mount ] || return
    for argument in "$@"; do
        [[ "$argument" != @(--restart|--remount|--fake|--help|-h) ]] || return
    done
}

# hide_token ARGUMENT...: if the command line of keelfs has a token, which all users of the host could read there,
# replaces this process by one that has the token on a descriptor.
hide_token() {
    local words i fd
    case "${1:-} ${2:-}" in
        "login "* | "doctor "*) words=1 ;;
        "cluster join" | "volume accept") words=2 ;;
        *) return 0 ;;
    esac
    for ((i = words + 1; i <= $#; i++)); do
        if [[ "${!i}" =~ (^keelfs-[[:alnum:]_-]{64,}|:keelfs-[[:alnum:]_-]{32,})$ ]]; then
            exec {fd}<<<"${!i}"
            exec "$BASH" "$0" "${@:1:words}" "--token-file=/dev/fd/$fd" "${@:words+1:i-words-1}" "${@:i+1}"
        fi
    done
}

# jvm_part ARGUMENT...: prints the part of Keelfs whose flags a command gets.
jvm_part() {
    case "${1:-}" in
        storage-node | metadata-server | up) printf '%s' "$1" ;;
        mount) if serves_mount "$@"; then printf mount; else printf cli; fi ;;
        coord) printf metadata-server ;;
        # With an option first, `node` runs a storage node. Its subcommands are short.
        node) if [[ "${2:-}" == --@(id|listen|dir)* ]]; then printf storage-node; else printf cli; fi ;;
        put | get | ls | pack | layout) printf files ;;
        export | import | batch | restore) printf trees ;;
        csi) if [ "${2:-}" = serve ]; then printf csi; else printf cli; fi ;;
        mirror) case "${2:-}" in run) printf mount ;; promote | demote) printf trees ;; *) printf cli ;; esac ;;
        # The server of a block device is a client that runs for long, as a mount is.
        block) if [ "${2:-}" = serve ]; then printf mount; else printf files; fi ;;
        *) printf cli ;;
    esac
}

# jvm_flags PART: sets JVM_FLAGS and the locale for a daemon, for `up` or for other commands (cli). Heaps are small:
# file contents are in direct memory and in RocksDB. The daemons keep garbage from filling their heaps
# (docs/decisions/0122). Their limits follow the memory of the host or cgroup, unless the setting `heap` names one
# (HeapLimit). The words of KEELFS_JVM_FLAGS come last.
jvm_flags() {
    # By the locale, Java decodes its arguments and file names. In that of cron (C), "ä" and "ö" would be the same name.
    export LC_ALL=C.UTF-8
    local more
    read -ra more <<<"${KEELFS_JVM_FLAGS:-}"
    local collector=-XX:+UseSerialGC
    # A mount that caches 100,000 inodes stops for half as long as with the serial collector.
    [ "$1" != mount ] || collector=-XX:+UseParallelGC
    JVM_FLAGS=("${JVM_ARGS[@]}" "$collector" -XX:-UsePerfData -XX:+ExitOnOutOfMemoryError
        -XX:ReservedCodeCacheSize=64m -Dio.netty.leakDetection.level=disabled
        -Dio.netty.jfr.enabled=false -XX:TrimNativeHeapInterval=10000 -XX:+UseCompactObjectHeaders)
    # Huge pages for heap and code make small operations faster (docs/decisions/0060). The JVM would warn
    # where the system has no huge pages.
    if [[ "$1" == @(storage-node|metadata-server|mount) ]] &&
        grep -qsE '\[(always|madvise)\]' /sys/kernel/mm/transparent_hugepage/enabled; then
        JVM_FLAGS+=(-XX:+UseTransparentHugePages)
    fi
    # In a server, C2 pays only where it has a core to spare (docs/decisions/0060). The cache of a package (KEELFS_IMAGE)
    # is always trained with C2: a cache from a training without C2 would keep the hot methods in C1 on every host.
    if [[ "$1" == @(storage-node|metadata-server) ]] && [ "$(nproc)" -lt 4 ] && [ -z "${KEELFS_IMAGE:-}" ]; then
        JVM_FLAGS+=(-XX:TieredStopAtLevel=1)
    fi
    case "$1" in
        storage-node)
            JVM_FLAGS+=(-Xms48m -Xmn16m -XX:MaxRAMPercentage=6.25 -XX:ErgoHeapSizeLimit=1g -XX:MaxDirectMemorySize=512m)
            ;;
        metadata-server)
            JVM_FLAGS+=(-Xms56m -Xmn16m -XX:MaxRAMPercentage=25 -XX:ErgoHeapSizeLimit=2g
                -XX:MaxDirectMemorySize=128m)
            ;;
        # About 60 MiB, and 1 to 2 kB for each leased inode (inodes-max). C2 inlines half as much as by default: it
        # then takes 13 s of CPU instead of 22 for the first 10,000 shared files, and nothing is slower afterwards.
        mount)
            JVM_FLAGS+=(-Xms96m -XX:MaxRAMPercentage=40 -XX:ErgoHeapSizeLimit=1g -XX:MaxDirectMemorySize=1g
                -XX:FreqInlineSize=150 -XX:InlineSmallCode=1000
                # The young generation is always resident. The old one needs room for millions of small objects.
                -Xmn40m)
            ;;
        # Native code does most of the work. With C2, put and get of 256 MiB took 25 to 50 % longer on two cores.
        files) JVM_FLAGS+=(-Xmx256m -XX:MaxDirectMemorySize=512m -XX:TieredStopAtLevel=1 -Dkeelfs.log.level=OFF) ;;
        # These lease as many inodes as a mount. An import keeps its directories and hard links besides.
        trees) JVM_FLAGS+=(-Xms160m -Xmn64m -Xmx768m -XX:MaxDirectMemorySize=512m -XX:TieredStopAtLevel=1 -Dkeelfs.log.level=OFF) ;;
        # The controller of the CSI driver copies and removes trees, but moves no file contents.
        csi) JVM_FLAGS+=(-Xms32m -Xmn16m -Xmx512m -XX:MaxDirectMemorySize=512m -XX:TieredStopAtLevel=1) ;;
        *) JVM_FLAGS+=(-Xmx128m -XX:TieredStopAtLevel=1 -Dkeelfs.log.level=OFF) ;;
    esac
    JVM_FLAGS+=("${more[@]}")
}

# jvm_cache CACHE LIB: adds the flags for a start-up cache to JVM_FLAGS, unless the cache is missing or a jar in LIB is
# newer. The JVM itself ignores a cache that is damaged or made by another JVM, and these flags keep that silent.
jvm_cache() {
    # The commands for trees and the CSI driver run the same code as a mount, and take its cache.
    local jar cache="${1/%trees.aot/mount.aot}"
    cache="${cache/%csi.aot/mount.aot}"
    [ -s "$cache" ] || return 0
    for jar in "$2"/*.jar; do
        [ ! "$jar" -nt "$cache" ] || return 0
    done
    JVM_FLAGS=("${TRAINED_ARGS[@]}" "-XX:AOTCache=$cache" -Xlog:disable
        "-Xlog:all=warning,aot*=off,cds*=off,class+path=off:stderr" "${JVM_FLAGS[@]}")
}

# sorted_classpath LIB: prints a class path that is the same on every host, as a shipped cache needs it. Java would
# expand LIB/* in the order of the directory.
sorted_classpath() {
    local LC_ALL=C.UTF-8 IFS=:
    local jars=("$1"/*.jar)
    printf '%s' "${jars[*]}"
}
