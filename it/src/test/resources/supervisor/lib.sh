# shellcheck shell=bash
# Runs scripts/mount-supervisor over child.sh, in the current directory. ROOT is the checkout.
set -Eeuo pipefail
trap 'echo "failed: $BASH_COMMAND"; cat events log' ERR
trap 'kill -KILL -- "-$supervisor" 2>/dev/null || true' EXIT

await() {
    local end=$((SECONDS + 30))
    until "$@"; do
        ((SECONDS < end)) || return
        sleep 0.01
    done
}

has_event() {
    read -r event pid < <(tail -n "+$((seen + 1))" events)
}

# next EVENT: waits for the next event, which must be this one. Its process is then in $pid.
next() {
    await has_event
    seen=$((seen + 1))
    [ "$event" = "$1" ]
}

# child COMMANDS: has the process $pid run them.
child() {
    echo "$1" >"$pid.in"
}

# mounted [MESSAGE...]: starts a supervisor, whose first child sends these messages.
mounted() {
    : >events
    seen=0
    KEELFS_FUSE_DEVICE=/dev/null setsid "$ROOT/scripts/mount-supervisor" "$ROOT/it/src/test/resources/supervisor/child.sh" >log 2>&1 &
    supervisor=$!
    next first
    child "tell 'mounted $PWD/point' 'abort $PWD/abort' $*; touch told"
    await test -e told
}

# crash [MESSAGE...]: the process $pid sends these messages, and is killed.
crash() {
    child "tell \"running \$\$\" $*; kill -KILL \$\$"
}

is_gone() {
    ! kill -0 "$1" 2>/dev/null
}

# ends CODE: the supervisor aborts the connection and exits, without any further event.
ends() {
    local code=0
    await is_gone "$supervisor"
    wait "$supervisor" || code=$?
    [[ "$code" == "$1" && "$(<abort)" == 1 && "$(wc -l <events)" == "$seen" ]]
}

logged() {
    grep -q -- "$1" log
}
