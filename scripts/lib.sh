# shellcheck shell=bash
# Shared by the scripts: messages, the build, and class paths. Sourced, never run.

KEELFS_ROOT="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"

# shellcheck source=scripts/jvm.sh
. "$KEELFS_ROOT/scripts/jvm.sh"
# shellcheck source=scripts/install.sh
. "$KEELFS_ROOT/scripts/install.sh"

# A long step prints a line this often, to show that it is alive.
PROGRESS_SECONDS=10

KEELFS_LIB="$KEELFS_ROOT/target/dist/lib"

# Set by scripts/package for its training: the directory with the runtime and the jars of the package.
KEELFS_IMAGE="${KEELFS_IMAGE:-}"

# Caches of scripts/train for the JVMs of this build. Tests have their own in another directory.
# shellcheck disable=SC2034  # used by the scripts that source this
KEELFS_AOT="${KEELFS_AOT_DIR:-$KEELFS_ROOT/target/aot}"

say() { printf '%s\n' "$*" >&2; }

die() {
    say "${0##*/}: $*"
    exit 1
}

# need_room DIR MIB: ends the script if DIR has less free space.
need_room() {
    [ "$(df -m --output=avail -- "$1" | tail -n 1)" -gt "$2" ] || die "needs more than $2 MiB of free space in $1; see --dir"
}

# output_file FILE: prints the absolute path of a file that a long run writes at its end. Fails if that cannot work.
output_file() {
    local file
    file="$(realpath -m -- "$1")"
    [[ ! -d "$file" && -d "${file%/*}/" && -w "${file%/*}/" ]] || die "cannot write the file $1"
    printf '%s' "$file"
}

# with_progress LABEL COMMAND...: runs a command, whose errors go to standard output too. Meanwhile prints the label
# and the time to standard error. The pipe ends with the command, so no process stays behind.
with_progress() {
    local begun="$SECONDS"
    {
        { "${@:2}" </dev/null >&3 2>&3 3>&- || exit; } |
            until read -r -t "$PROGRESS_SECONDS" || [ "$?" -le 128 ]; do say "$1 ($((SECONDS - begun)) s)"; done
    } 3>&1
}

# await_lock DESCRIPTOR HOLDER: takes the lock of an open file.
await_lock() { flock -n "$1" || with_progress "waiting for $2" flock "$1"; }

# mount_obstacle: prints what this user needs for a FUSE mount, or nothing.
mount_obstacle() {
    local cap_sys_admin=$((1 << 21)) container="in a container: --device /dev/fuse --cap-add SYS_ADMIN"
    if [ ! -c /dev/fuse ]; then
        echo "/dev/fuse (as root: modprobe fuse; $container)"
    elif ! (: <>/dev/fuse) 2>/dev/null; then
        echo "access to /dev/fuse (as root: chmod 666 /dev/fuse; $container)"
    elif ! (("0x$(sed -n 's/^CapBnd:\s*//p' /proc/self/status)" & cap_sys_admin)); then
        echo "the capability CAP_SYS_ADMIN ($container)"
    elif [ "$EUID" -ne 0 ] && ! command -v fusermount3 >/dev/null; then
        echo "root, or fusermount3 (package fuse3)"
    elif [ "$EUID" -ne 0 ] && grep -q '^NoNewPrivs:\s*1' /proc/self/status; then
        echo "root, because no_new_privs disables the setuid bit of fusermount3"
    fi
}

# need_mounts: ends the script if this user cannot mount.
need_mounts() { [ -z "$(mount_obstacle)" ] || die "a mount needs $(mount_obstacle)"; }

# run_maven ARGUMENT...: runs Maven in the top directory.
run_maven() {
    ensure_jdk
    ensure_maven
    # Maven's own libraries call what JDK 25 warns about. A build ends before C2 has paid for itself.
    MAVEN_OPTS="-XX:TieredStopAtLevel=1 ${JVM_ARGS[*]} ${MAVEN_OPTS:-}" mvn -f "$KEELFS_ROOT/pom.xml" "$@"
}

# Names the lock and the log of a build, in the directory target.
BUILD_NAME=build

# lock_build: keeps other builds of this checkout away, until descriptor 9 is closed.
lock_build() {
    local target="$KEELFS_ROOT/target"
    { mkdir -p "$target" 2>/dev/null && [ -w "$target" ]; } || die "cannot write to $target: use a clone of your own"
    exec 9>"$target/$BUILD_NAME.lock"
    await_lock 9 "another build"
}

# build_step LABEL MAVEN_ARGUMENT...: runs Maven under lock_build. A failure prints the errors, and ends the script.
build_step() {
    local log="$KEELFS_ROOT/target/$BUILD_NAME.log"
    ensure_jdk
    ensure_maven
    say "$1"
    with_progress "$1" run_maven "${@:2}" >"$log" && return 0
    [ "$?" -ne 130 ] || exit 130 # Ctrl-C
    { grep -m 30 -E '^\[(ERROR|WARNING)\]' "$log" || tail -n 5 "$log"; } >&2
    die "$1 has failed; all output is in $log"
}

# build_jars LABEL MAVEN_ARGUMENT...: a build_step that makes the distribution.
build_jars() {
    # Libraries of old versions would stay on the class path.
    local pom
    for pom in "$KEELFS_ROOT"/{.,*}/pom.xml; do
        [ ! "$pom" -nt "$KEELFS_LIB" ] || rm -rf "$KEELFS_LIB"
    done
    rm -f "$KEELFS_LIB.built"
    mkdir -p "$KEELFS_LIB"
    # The stamp has the time of the start: a source that changes during the build is newer.
    touch "$KEELFS_LIB.begun"
    build_step "$1" -Dquick package "${@:2}"
    mv -f "$KEELFS_LIB.begun" "$KEELFS_LIB.built"
}

# is_built: whether the distribution exists and no source is newer. Tests set KEELFS_CLASSPATH to their
# own classes instead.
is_built() {
    [ -z "${KEELFS_CLASSPATH:-}$KEELFS_IMAGE" ] || return 0
    [ -e "$KEELFS_LIB.built" ] && [ -d "$KEELFS_LIB" ] && [ -z "$(cd "$KEELFS_ROOT" &&
        find pom.xml {common,storage-node,metadata-server,fuse-client}/{pom.xml,src/main} -newer "$KEELFS_LIB.built" -print -quit)" ]
}

# ensure_built: builds the distribution when it is missing or old.
ensure_built() {
    is_built || (
        lock_build
        is_built || build_jars "building Keelfs" -Dmaven.test.skip -pl fuse-client,storage-node,metadata-server -am
    ) || exit
}

# classpath: prints the class path of the JVMs of Keelfs.
classpath() {
    if [ -n "$KEELFS_IMAGE" ]; then
        sorted_classpath "$KEELFS_IMAGE/lib"
    else
        printf '%s' "${KEELFS_CLASSPATH:-$KEELFS_LIB/*}"
    fi
}

# tools_classpath: compiles the tools of the module `it` if a source is newer, and prints their class path.
tools_classpath() {
    local built="$KEELFS_ROOT/it/target/quick"
    (
        lock_build
        cd "$KEELFS_ROOT" || exit
        [ ! -s "$built/tools-classpath" ] || [ -n "$(find pom.xml ./*/pom.xml ./*/src/main common/src/fixtures -newer "$built/tools-classpath")" ] || exit 0
        build_step "building the tools" -Dquick -pl it -am compile dependency:build-classpath -DincludeScope=runtime \
            -DexcludeGroupIds=org.keelfs -Dmdep.outputFile=target/quick/tools-classpath
        touch "$built/tools-classpath" # Maven does not rewrite a file with the same content.
    ) || exit
    printf '%s' "$(classpath):$built/classes:$(<"$built/tools-classpath")"
}

# java_program: prints the program that runs the JVMs of Keelfs.
java_program() { if [ -n "$KEELFS_IMAGE" ]; then echo "$KEELFS_IMAGE/runtime/bin/java"; else echo "$JAVA_HOME/bin/java"; fi; }

# is_process PID ARG: whether this process is one of ours and was started with this argument. A process id
# in an old file may belong to another program now.
is_process() {
    local line="/proc/${1:-none}/cmdline"
    grep -qszxF -e "$KEELFS_MAIN" -e "$KEELFS_ROOT/scripts/keelfs" "$line" && grep -qszxF -e "$2" "$line"
}
