# shellcheck shell=bash
# Finds or installs what the scripts need: packages, a JDK and Maven. Sourced by lib.sh, never run.

JDK_MIN=25

# Archives are unpacked here when the host has no JDK or Maven that is new enough.
TOOL_CACHE="${XDG_CACHE_HOME:-${HOME:-$KEELFS_ROOT/target}/.cache}/keelfs"

JDK_DIRECTORIES=(/usr/lib/jvm "$TOOL_CACHE")

# The addresses and sums are from 25/jdk/ubuntu/noble/Dockerfile in https://github.com/adoptium/containers.
TEMURIN_URL=https://github.com/adoptium/temurin25-binaries/releases/download/jdk-25.0.4%2B7/OpenJDK25U-jdk_ARCH_linux_hotspot_25.0.4_7.tar.gz
declare -A TEMURIN_SHA256=(
    [x64]=e58fcdcd637b25c03ca84cbbcefc70d11efb8f4b4cbd05decc9f661769d77f94
    [aarch64]=621f7196f0b682fb557da58bec89bd7dfe5419811fe1c0ba75c9cc8432f084c7
)

MAVEN_MIN=3.10
MAVEN_URL=https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven/3.10.3/apache-maven-3.10.3-bin.tar.gz
MAVEN_SHA256=b1700e1b386c37af31b844749c33b478b7074646af6bd7f399eede47538176a1

# What the tests with real kubelets run. Change the name of the directory when you change a version.
KUBERNETES_TOOLS="$TOOL_CACHE/kubernetes-1.34.3"
KUBERNETES_CONDA_PACKAGES=(kubernetes-server=1.34.3 kubernetes-node=1.34.3 kubernetes-client=1.34.3 kubernetes-helm=4.2.0 etcd=3.4.16)

# A new host installs its updates after the first boot, and holds the locks of apt meanwhile.
APT_LOCK_SECONDS_MAX=1800

# ---- packages ----

can_install() { [ "$EUID" -eq 0 ] && command -v apt-get >/dev/null; }

# run_apt LABEL ARGUMENT...: runs apt-get once its locks are free. Sets APT_ERROR to its first error. The option
# DPkg::Lock::Timeout would wait for dpkg's locks only, not for those of the lists and the archives.
run_apt() {
    local output begun="$SECONDS" told=$((-PROGRESS_SECONDS))
    until output="$(with_progress "$1" env LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get -y -q "${@:2}")"; do
        APT_ERROR="$(grep -m 1 '^E: ' <<<"$output" || tail -n 1 <<<"$output")"
        APT_ERROR="${APT_ERROR#E: }"
        [[ "$APT_ERROR" == "Could not get lock"* ]] || return 1
        [ $((SECONDS - begun)) -lt "$APT_LOCK_SECONDS_MAX" ] || die "gave up waiting for apt: $APT_ERROR"
        if [ $((SECONDS - told)) -ge "$PROGRESS_SECONDS" ]; then
            say "waiting for apt ($((SECONDS - begun)) s): $APT_ERROR"
            told="$SECONDS"
        fi
        sleep 2
    done
}

# install_packages PACKAGE...: fails if apt cannot install them, and then sets INSTALL_PROBLEM to a line for the user.
install_packages() {
    if ! command -v apt-get >/dev/null; then
        INSTALL_PROBLEM="this host has no apt: install what Debian calls $*"
    elif ! can_install; then
        INSTALL_PROBLEM="packages are missing: sudo apt-get install $*"
    else
        say "installing $*"
        run_apt installing install --no-remove "$@" && return 0
        # The lists of a new host are old or missing. One broken source fails the update, but the others count.
        run_apt "updating the package lists" update || true
        run_apt installing install --no-remove "$@" && return 0
        INSTALL_PROBLEM="could not install $*: $APT_ERROR"
    fi
    return 1
}

# missing_packages PROBE=PACKAGE...: prints the packages whose probe is missing. A probe is a command, the file name
# of a library (lib*.so*), or an absolute path.
missing_packages() {
    local pair probe libraries
    libraries="$(PATH="$PATH:/usr/sbin:/sbin" ldconfig -p 2>/dev/null)" || true
    for pair in "$@"; do
        probe="${pair%%=*}"
        case "$probe" in
            lib*.so*) [[ "$libraries" == *"$probe"* ]] ;;
            /*) [ -e "$probe" ] ;;
            *) command -v "$probe" >/dev/null ;;
        esac || echo "${pair#*=}"
    done
}

# try_packages PROBE=PACKAGE...: installs the missing packages. Fails as install_packages does.
try_packages() {
    local missing
    mapfile -t missing < <(missing_packages "$@" | sort -u)
    [ "${#missing[@]}" -eq 0 ] || install_packages "${missing[@]}"
}

# ensure_packages PROBE=PACKAGE...: installs the missing packages, or ends the script.
ensure_packages() { try_packages "$@" || die "$INSTALL_PROBLEM"; }

# ensure_postgresql: the server's programs, without the database that Debian's package makes and starts.
ensure_postgresql() {
    compgen -G '/usr/lib/postgresql/*/bin/postgres' >/dev/null && return 0
    ensure_packages pg_createcluster=postgresql-common
    if [ "$(id -u)" -eq 0 ]; then
        sed -i 's/^#*create_main_cluster *=.*/create_main_cluster = false/' /etc/postgresql-common/createcluster.conf
    fi
    ensure_packages /usr/lib/postgresql/bin/postgres=postgresql
}

# ---- archives ----

# unpack_archive NAME URL SHA256: downloads a .tar.gz, and makes its top directory TOOL_CACHE/NAME. That directory is
# complete or missing. A failure prints its reason to standard output.
unpack_archive() (
    local target="$TOOL_CACHE/$1" part="$TOOL_CACHE/.$1.part" download said
    fail() { echo "$*" && exit 1; }
    command -v wget >/dev/null || try_packages curl=curl || fail "$INSTALL_PROBLEM"
    ! can_install || try_packages /etc/ssl/certs/ca-certificates.crt=ca-certificates || fail "$INSTALL_PROBLEM"
    download=(curl --fail --location --silent --show-error --connect-timeout 30 --speed-time 60 --output)
    command -v curl >/dev/null || download=(wget --no-verbose --timeout 60 --tries 1 --output-document)
    { mkdir -p "$TOOL_CACHE" 2>/dev/null && [ -w "$TOOL_CACHE" ]; } || fail "cannot write to $TOOL_CACHE"
    exec 8<"$TOOL_CACHE"
    await_lock 8 "another download"
    [ ! -d "$target" ] || exit 0
    # shellcheck disable=SC2064  # the variable is local
    trap "rm -rf -- ${part@Q}" EXIT
    rm -rf -- "$part" && mkdir -p "$part/files"
    say "downloading $2"
    said="$(with_progress downloading "${download[@]}" "$part/archive" "$2")" || fail "the download failed: ${said##*$'\n'}"
    [ "$(sha256sum <"$part/archive")" = "$3  -" ] || fail "the download has a wrong SHA-256"
    said="$(with_progress unpacking tar -xzf "$part/archive" -C "$part/files" --strip-components 1 --no-same-owner)" ||
        fail "${said%%$'\n'*}"
    sync -f "$part/files"
    mv -T "$part/files" "$target"
)

# unpack_kubernetes: fills KUBERNETES_TOOLS with Kubernetes, Helm and etcd from conda-forge, and with Debian's container
# runtime. That is only unpacked, because its package would start a service. The directory is complete or missing.
# A failure prints what is lacking to standard output.
unpack_kubernetes() (
    local part="$TOOL_CACHE/.kubernetes.part" said package
    fail() { echo "$*" && exit 1; }
    [ ! -d "$KUBERNETES_TOOLS" ] || exit 0
    command -v micromamba >/dev/null || fail "micromamba, which installs Kubernetes from conda-forge"
    { mkdir -p "$TOOL_CACHE" 2>/dev/null && [ -w "$TOOL_CACHE" ]; } || fail "write access to $TOOL_CACHE"
    exec 8<"$TOOL_CACHE"
    await_lock 8 "another download"
    [ ! -d "$KUBERNETES_TOOLS" ] || exit 0
    # shellcheck disable=SC2064  # the variable is local
    trap "rm -rf -- ${part@Q}" EXIT
    rm -rf -- "$part" && mkdir "$part" && cd "$part" || exit
    say "installing Kubernetes in $KUBERNETES_TOOLS"
    said="$(with_progress installing micromamba create --yes --quiet --root-prefix "$part/mamba" --prefix "$part/files" \
        --override-channels --channel conda-forge "${KUBERNETES_CONDA_PACKAGES[@]}")" ||
        fail "Kubernetes from conda-forge (${said##*$'\n'})"
    download() { run_apt downloading download containerd runc containernetworking-plugins; }
    download || { run_apt "updating the package lists" update; download; } || fail "Debian's containerd ($APT_ERROR)"
    for package in ./*.deb; do dpkg-deb --extract "$package" debian || fail "an intact $package"; done
    { mv debian/usr/bin/{containerd,containerd-shim-runc-v2,ctr} debian/usr/sbin/runc files/bin && mv debian/usr/lib/cni files; } ||
        fail "the usual files in Debian's containerd"
    sync -f files
    mv -T files "$KUBERNETES_TOOLS"
)

# ---- the JDK and Maven ----

# jdk_version HOME: prints the feature version of the JDK in HOME, or nothing.
jdk_version() {
    [ -x "$1/bin/javac" ] || return 0
    if [ -r "$1/release" ]; then
        sed -n 's/^JAVA_VERSION="\([0-9]*\).*/\1/p' "$1/release"
    else
        "$1/bin/javac" -version 2>&1 | sed -n 's/^javac \([0-9]*\).*/\1/p'
    fi
}

# find_jdk: sets JAVA_HOME to a JDK that is new enough, or fails. Searches JAVA_HOME, PATH and JDK_DIRECTORIES.
find_jdk() {
    local home version homes=("${JAVA_HOME:-}")
    if home="$(command -v javac)"; then
        home="$(readlink -f "$home")"
        homes+=("${home%/bin/javac}")
    fi
    for home in "${JDK_DIRECTORIES[@]}"; do homes+=("$home"/*); done
    for home in "${homes[@]}"; do
        [ -n "$home" ] || continue
        version="$(jdk_version "$home")"
        if [ "${version:-0}" -ge "$JDK_MIN" ]; then
            export JAVA_HOME="$home"
            return 0
        fi
    done
    return 1
}

# ensure_jdk: sets JAVA_HOME to a JDK that is there, else to that of the distribution, else to Temurin.
ensure_jdk() {
    find_jdk && return 0
    if can_install; then
        install_packages "openjdk-$JDK_MIN-jdk-headless" || say "$INSTALL_PROBLEM"
        find_jdk && return 0
    fi
    local architecture="${HOSTTYPE/x86_64/x64}" remedy="install a JDK $JDK_MIN, and set JAVA_HOME" why
    [ -n "${TEMURIN_SHA256[$architecture]:-}" ] || die "$remedy"
    why="$(unpack_archive "temurin-$JDK_MIN" "${TEMURIN_URL/ARCH/$architecture}" "${TEMURIN_SHA256[$architecture]}")" ||
        die "$remedy ($why)"
    find_jdk || die "$TOOL_CACHE/temurin-$JDK_MIN is damaged: remove it"
}

# has_maven: whether the mvn on the PATH is new enough.
has_maven() {
    local version
    version="$(mvn --version --quiet 2>/dev/null)" && printf '%s\n' "$MAVEN_MIN" "$version" | sort --version-sort --check=quiet
}

# ensure_maven: puts mvn on the PATH: one that is there, else Apache's archive. Debian's package is too old.
ensure_maven() {
    local why name="maven-$MAVEN_MIN"
    has_maven && return 0
    [ -d "$TOOL_CACHE/$name" ] || why="$(unpack_archive "$name" "$MAVEN_URL" "$MAVEN_SHA256")" || die "install Maven $MAVEN_MIN ($why)"
    PATH="$TOOL_CACHE/$name/bin:$PATH"
}
