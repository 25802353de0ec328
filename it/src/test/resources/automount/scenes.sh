#!/bin/bash
# scenes.sh FUNCTION [ARGUMENT...]: runs one function of this file on the client of host.sh.
set -Eeuo pipefail
trap 'echo "line $LINENO failed: $BASH_COMMAND" >&2; tail -n 8 /var/log/keelfs/* >&2' ERR

await() {
    local end=$((SECONDS + 180))
    until "$@"; do
        [ $SECONDS -lt $end ] || return 1
        sleep 1
    done
}
is() { [ "$1" = "$2" ] || { echo "expected '$2', got '$1'" >&2 && return 1; }; }
fails() { ! "$@" >/dev/null 2>/run/said; }
says() { grep -q -- "$1" /run/said || { cat /run/said >&2 && return 1; }; }

# has DIR TYPES: whether exactly these file systems are mounted on DIR, from the bottom up. Does not trigger a mount.
has() { [ "$(awk -v dir="$1" '$2 == dir { print $3 }' /proc/mounts | xargs)" = "$2" ]; }
daemon_of() { pgrep -f "Keelfs mount [^ ]* $1( |$)"; }
supervisor_of() { ps -o ppid= -p "$(daemon_of "$1")" | xargs; }
is_idle() { has "$1" "$2" && fails daemon_of "$1"; }

# write DIR TEXT: does not sync, so only a clean unmount saves the text.
write() { echo "$2" >"$1/file"; }
reads() { is "$(cat "$1/file")" "$2"; }

# expires DIR TYPES: the next access follows at once, while the process of the expired mount may still run.
expires() {
    write "$1" "expiry of $1"
    await has "$1" "$2"
    reads "$1" "expiry of $1"
    await is_idle "$1" "$2"
}

unmounts_and_keeps_the_trigger() {
    write "$1" unmounted
    has "$1" "autofs $2"
    umount "$1"
    is_idle "$1" autofs

    reads "$1" unmounted
    keelfs umount "$1"
    is_idle "$1" autofs
    fails keelfs umount "$1"
    says 'nothing of Keelfs is mounted'
    has "$1" autofs
}

kill_mount() {
    kill -9 "$(supervisor_of "$1")" "$(daemon_of "$1")"
    await fails stat --file-system "$1"
    fails ls "$1"
    says 'not connected'
}

recovers_from_a_crash() {
    write "$1" crashed
    sync "$1/file"
    kill_mount "$1"
    umount "$1"
    has "$1" autofs
    reads "$1" crashed
}

# mount(8) runs outside the automounter here: first on the bare trigger, as "mount -a" may, and then on a dead mount.
replaces_a_dead_mount() {
    mount "$1"
    has "$1" "autofs $2"
    write "$1" replaced
    sync "$1/file"
    kill_mount "$1"
    mount "$1"
    has "$1" "autofs $2"
    reads "$1" replaced
    kill "$(daemon_of "$1")"
    await is_idle "$1" autofs
}

# A retry in the background would be a timer, a job of systemd, or a process.
fails_without_a_retry() {
    fails cat "$1/file"
    says 'No such'
    grep -q '^keelfs mount: .*\(metadata\|session\|answer\)' "/var/log/keelfs/mount-$(systemd-escape --path "$1").log"
    is "$(systemctl list-units --all --no-legend 'run-*.timer' 'run-*.service')$(systemctl list-jobs --no-legend)" ''
    fails pgrep -f 'mount\.keelfs|mount --target'
    is_idle "$1" "$2"
}

start_automount() {
    printf '%s\n' '/mnt/home /etc/auto.home --timeout=5 --negative-timeout=1' '/- /etc/auto.direct --timeout=0' >/etc/auto.master
    printf '%s\n' 'down -fstype=keelfs,operation_timeout=3s :main' 'sync -fstype=keelfs,syncfs :main' \
        '* -fstype=keelfs :main:/home/&' >/etc/auto.home
    echo '/mnt/direct -fstype=keelfs :main' >/etc/auto.direct
    systemctl start autofs
    await has /mnt/direct autofs
}

# The caller of mount(8) has a terminal. Its process group gets Ctrl-C and SIGTERM, and then the terminal ends.
outlives_its_terminal() {
    mkdir "$1"
    python3 - "$1" <<'END'
import os, pty, signal, sys
pid, terminal = pty.fork()
if pid == 0:
    os.execvp("sh", ["sh", "-ec", f"mount -t keelfs main {sys.argv[1]}; trap 'echo interrupted' INT; echo mounted; while :; do sleep 1 || :; done"])
def await_output(word):
    output = b""
    while word not in output.split():
        output += os.read(terminal, 1000).replace(b"^C", b"")
await_output(b"mounted")
os.write(terminal, b"\x03")
await_output(b"interrupted")
os.killpg(pid, signal.SIGTERM)
os.close(terminal)
os.waitpid(pid, 0)
END
    local daemon
    daemon="$(daemon_of "$1")"
    is "$(ps -o sid=,tty= -p "$daemon" | xargs)" "$(supervisor_of "$1") ?"
    write "$1" detached
    sync "$1/file"
    umount "$1"
}

"$@"
