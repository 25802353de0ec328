# shellcheck shell=bash
# Shared by the scripts: finds or installs what they need. Sourced, never run.

KEELFS_ROOT="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
JDK_MIN=25

# shellcheck source=scripts/jvm.sh
. "$KEELFS_ROOT/scripts/jvm.sh"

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

# ensure_packages COMMAND=PACKAGE...: installs the packages whose command is missing. For a library,
# COMMAND is its file name (lib*.so*).
ensure_packages() {
    local pair probe libraries missing=()
    libraries="$(PATH="$PATH:/usr/sbin:/sbin" ldconfig -p)"
    for pair in "$@"; do
        probe="${pair%%=*}"
        case "$probe" in
            lib*.so*) [[ "$libraries" == *"$probe"* ]] || missing+=("${pair#*=}") ;;
            *) command -v "$probe" >/dev/null || missing+=("${pair#*=}") ;;
        esac
    done
    [ "${#missing[@]}" -eq 0 ] && return 0
    if [ "$(id -u)" -ne 0 ] || ! command -v apt-get >/dev/null; then
        die "missing: ${missing[*]}. Install with: sudo apt-get install ${missing[*]}"
    fi
    say "installing ${missing[*]}"
    local log
    log="$(mktemp)"
    if ! { DEBIAN_FRONTEND=noninteractive apt-get install -y -q "${missing[@]}" ||
        { apt-get update -q && DEBIAN_FRONTEND=noninteractive apt-get install -y -q "${missing[@]}"; }; } \
        >"$log" 2>&1; then
        tail -n 5 "$log" >&2
        die "could not install ${missing[*]}; all output is in $log"
    fi
    rm -f "$log"
}

# ensure_postgresql: the server's programs, without the database that Debian's package makes and starts.
ensure_postgresql() {
    compgen -G '/usr/lib/postgresql/*/bin/postgres' >/dev/null && return 0
    ensure_packages pg_createcluster=postgresql-common
    if [ "$(id -u)" -eq 0 ]; then
        sed -i 's/^#*create_main_cluster *=.*/create_main_cluster = false/' /etc/postgresql-common/createcluster.conf
    fi
    ensure_packages /usr/lib/postgresql/bin/postgres=postgresql
}

# jdk_version HOME: prints the feature version of the JDK in HOME, or nothing.
jdk_version() {
    [ -x "$1/bin/javac" ] || return 0
    if [ -r "$1/release" ]; then
        sed -n 's/^JAVA_VERSION="\([0-9]*\).*/\1/p' "$1/release"
    else
        "$1/bin/javac" -version 2>&1 | sed -n 's/^javac \([0-9]*\).*/\1/p'
    fi
}

# find_jdk: sets JAVA_HOME to a JDK that is new enough. Searches JAVA_HOME, PATH and the usual place.
find_jdk() {
    local home version on_path=""
    if command -v javac >/dev/null; then
        on_path="$(dirname "$(dirname "$(readlink -f "$(command -v javac)")")")"
    fi
    for home in "${JAVA_HOME:-}" "$on_path" /usr/lib/jvm/*; do
        [ -n "$home" ] || continue
        version="$(jdk_version "$home")"
        if [ "${version:-0}" -ge "$JDK_MIN" ]; then
            export JAVA_HOME="$home"
            return 0
        fi
    done
    die "needs a JDK $JDK_MIN or newer and found none in JAVA_HOME, PATH or /usr/lib/jvm." \
        "Get one from https://adoptium.net (or apt-get install openjdk-$JDK_MIN-jdk where Debian has it)" \
        "and set JAVA_HOME."
}

# run_maven ARGS...: runs Maven with that JDK, in the top directory.
run_maven() {
    find_jdk
    command -v mvn >/dev/null || ensure_packages mvn=maven
    # Maven's own libraries call what JDK 25 warns about.
    MAVEN_OPTS="${MAVEN_OPTS:-} --enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow" \
        mvn -f "$KEELFS_ROOT/pom.xml" "$@"
}

# is_built: whether the distribution exists and no source is newer. Tests set KEELFS_CLASSPATH to their
# own classes instead.
is_built() {
    [ -z "${KEELFS_CLASSPATH:-}$KEELFS_IMAGE" ] || return 0
    local newest=("$KEELFS_LIB"/keelfs-fuse-client-*.jar)
    [ -e "${newest[0]}" ] && [ -z "$(cd "$KEELFS_ROOT" &&
        find pom.xml {common,storage-node,metadata-server,fuse-client}/{pom.xml,src/main} -newer "${newest[0]}" -print -quit)" ]
}

# ensure_built: builds the distribution when it is missing or old. A lock keeps two builds apart.
ensure_built() {
    is_built && return 0
    mkdir -p "$KEELFS_ROOT/target"
    (
        flock 9
        is_built && exit 0
        say "building Keelfs (the first time this takes a minute or two)"
        run_maven -q -Dquick -DskipTests -pl fuse-client,storage-node,metadata-server -am package >&2 ||
            die "the build failed; scripts/mvn package shows it whole"
    ) 9>"$KEELFS_ROOT/target/build.lock" || exit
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
        flock 9
        cd "$KEELFS_ROOT" || exit
        [ ! -s "$built/tools-classpath" ] || [ -n "$(find pom.xml ./*/pom.xml ./*/src/main -newer "$built/tools-classpath")" ] || exit 0
        run_maven -q -Dquick -pl it -am compile dependency:build-classpath -DincludeScope=runtime -DexcludeGroupIds=org.keelfs \
            -Dmdep.outputFile=target/quick/tools-classpath >&2 || die "the build failed"
        touch "$built/tools-classpath" # Maven does not rewrite a file with the same content.
    ) 9>"$KEELFS_ROOT/target/build.lock" || exit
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
