# shellcheck shell=bash
# Functions for the scripts of HostScripts that need jobs. A job is a POSIX session, the unit that a
# mount stops after a conflict. The script's own session must have no unsent changes when A leaves.
export A B C KEELFS
export -f await unsent

# as_user UID: prints the first words of a command of that user, who can use this checkout and cluster.
as_user() { echo "setpriv --reuid=$1 --regid=$1 --clear-groups --inh-caps=+dac_override --ambient-caps=+dac_override"; }

# job NAME...: starts shells in new sessions, behind the words of $job_prefix. NAME.id has the job's number.
job() {
    local name
    for name; do
        mkfifo "$name.in"
        setsid ${job_prefix:-} bash -c 'exec 9<>$0.in; echo $$ >$0.id
            while read -r -d "" line <&9; do eval "$line" >$0.out 2>&1; echo $? >$0.code; done' "$name" &
        await "[ -s $name.id ]"
    done
}

# begin NAME COMMAND: gives the job a command. result NAME: waits for its output and exit code.
begin() { rm -f "$1.code"; printf '%s\0' "$2" >"$1.in"; }
result() {
    await "[ -s $1.code ]" || return
    if [ "$(<"$1.code")" = 0 ]; then cat "$1.out"; else cat "$1.out" >&2; return "$(<"$1.code")"; fi
}
as() { begin "$1" "$2"; result "$1"; }
quit() { begin "$1" exit; wait "$(<"$1.id")" || true; }

# gets_eio NAME COMMAND
gets_eio() {
    ! as "$1" "$2" >said 2>&1 || { echo "no EIO for job $1: $2" >&2; return 1; }
    says 'Input/output error'
}

# block_queue: the commands that A queues next stay in its queue, until `leave`. A mount has one batch
# in flight, so the paused server keeps all commands behind the first one in the queue. Names are queued
# only in a directory under construction, so make that directory just before.
block_queue() {
    mkdir "$A/in-flight"
    signal STOP metadata1
    setsid -w mktemp -p "$A/in-flight" >/dev/null
    sleep 0.3
}

leave() { resumptions=$(logged 'has resumed'); signal STOP mount1; signal CONT metadata1; }

# Fails unless the server has suspended A meanwhile.
come_back() { signal CONT mount1; await '[ $(logged "has resumed") -gt $resumptions ]'; }

restart_server() { end KILL metadata1; start metadata1; mkdir "$C/restarted"; sync "$C"; }

nothing_is_lost() { is "$(grep "Conflict at /$N" "$D/log/mount1.log")" ''; exits 0 "$KEELFS" sync "$A"; }

# `keelfs sync` reports each loss once. This call takes the losses of earlier tests.
forget_losses() { "$KEELFS" sync "$A" >/dev/null 2>&1 || true; }
