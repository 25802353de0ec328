# shellcheck shell=bash disable=SC2154,SC2034
# Fills a cluster with all features, and checks them, for kept-stores and upgrade-check. The caller provides the command
# `keelfs`, and sets `run` (the cluster), `mnt` (a mount) and `work` (for scratch files).

# The lines that `has` has missed.
unseen=""

admin() { keelfs "$@" --dir "$run"; }

# as PERSON COMMAND...: runs a command on the person's device, with her password on standard input.
as() { XDG_CONFIG_HOME="$run/devices/$1" keelfs "${@:2}" <<<"test-password-of-$1"; }

# has PATTERN COMMAND...: the command must succeed, and print a line with this pattern. The check goes on without the line.
has() {
    local output
    output="$("${@:2}")" || die "${*:2} failed: $output"
    grep -qE -- "$1" <<<"$output" || unseen+="${*:2} does not print '$1': $output. "
}

# describe: prints names, attributes and contents of the live tree and of its snapshots.
describe() (
    cd "$mnt" || exit
    local trees=(tree .snapshots/{first,second}/tree)
    find "${trees[@]}" -printf '%p %y %m %n %U:%G %s %T@ %l\n' | sort
    find "${trees[@]}" block-devices/{single,shared} -type f -print0 | sort -z | xargs -0 sha256sum
    find "${trees[@]}" -print0 | sort -z | xargs -0 getfattr -h -d -m - -e hex
)

compare() {
    describe >"$work/found"
    diff "$run/expected" "$work/found" >&2 || die "the files differ $1"
}

fill_files() (
    mkdir -p "$mnt/tree"/{a/b,shared,cold}
    cd "$mnt/tree" || exit
    seq 3000 >a/numbers
    printf 'first\n' | tee changed removed 'näme with spaces' >/dev/null
    ln a/numbers a/b/hard-link
    ln -s ../numbers a/b/symbolic-link
    mkfifo fifo
    mknod device c 1 3
    printf end | dd of=sparse bs=1M seek=65 status=none
    cp a/numbers copy
    chown 1234:5678 copy
    chmod 4750 copy
    setfattr -n user.colour -v blue a/numbers
    setfacl -m u:1234:rwx,d:g:5678:r-x shared
    touch shared/inherits
    find . -type f -exec sync {} +
)

fill_packs() {
    local cold="$mnt/tree/cold"
    seq 4000 | admin put - tree/plain.pack --parity xor
    printf 'a line that repeats %.0s\n' {1..1500} | tee "$cold/one.iso" "$cold/two.iso" >/dev/null
    seq 20 >"$cold/small"
    sync "$cold"/*
    admin pack rule tree/cold --after 0s --parity 2+1 --lz4 --dedup '*.iso' --min-size 4K
    admin pack run
    # These bytes get replicas that lie over the pack.
    printf over | dd of="$mnt/tree/plain.pack" conv=notrunc,fsync status=none
}

fill_people() {
    as alice login "$(admin user add alice --volume main)"
    as bob login "$(admin user add bob)"
    admin group add staff
    admin group join staff alice
    admin role grant staff main writer
    [[ "$(keelfs quota set --help)" != *--new-private-volumes* ]] ||
        admin quota set --new-private-volumes --size 100G --files 1000000
    as alice volume create diary --private
    seq 500 >"$work/secret"
    as alice put "$work/secret" notes/secret --volume diary
    as bob volume accept "$(as alice volume grant diary bob --role reader)"
    as alice access grant / bob read --volume diary
    as alice volume rekey diary
    as alice put "$work/secret" notes/later --volume diary
    admin cluster invite --client --role writer --uids 1000-1999
    keelfs pki issue --pki "$run/pki" stolen=client
    admin cluster revoke stolen
}

# fill_features: follows fill_files, and a snapshot "first".
fill_features() {
    echo second | tee -a "$mnt/tree"/{changed,copy}
    rm "$mnt/tree/removed"
    admin snapshot create second
    admin snapshot schedule --keep 1d:30
    fill_packs
    admin quota set /tree/shared --size 10M --files 100
    admin quota set --user 1234 --size 1G
    admin block create single --size 1M
    admin block create shared --size 1M --shared
    echo one | admin block write single 3
    echo two | admin block write shared 5
    admin volume create gone --password-file "$run/secret/volume.pass"
    admin volume remove gone --yes
    fill_people
    describe >"$run/expected"
}

check_features() {
    has 'first' admin snapshot list
    has '1d:30' admin snapshot schedule
    has '/tree/shared.*10(\.0)? ?M' admin quota list
    has 'tree/cold.*2\+1.*\*\.iso' admin pack rule list
    has '2\+1, lz4' admin layout tree/cold/two.iso
    has '^two' tr -d '\0' < <(admin block read shared 5)
    has 'staff.*alice' admin group list
    has 'stolen.*revoked' admin cluster certificates
    has 'alice' admin audit show
    # A login ends after 30 days. A new one needs the kept password, wallet and key slots.
    as alice login
    as bob login
    seq 500 >"$work/secret"
    as bob get notes/secret - --volume diary | cmp - "$work/secret"
    as alice get notes/later - --volume diary | cmp - "$work/secret"
    as alice get tree/a/numbers - --volume main | cmp - <(seq 3000)
    admin audit verify
}
