#!/bin/bash
# Stands for the process of a mount. It appends its events to the file "events", and runs the commands that a test
# writes into the pipe "PID.in".
read -r purpose _ messages _ <<<"$KEELFS_SUPERVISOR"

tell() {
    printf '%s\0' "$@" >&"$messages"
}

mkfifo "$$.in"
exec {commands}<>"$$.in"
trap 'echo "TERM $$" >>events' TERM
echo "$purpose $$" >>events
while true; do
    if read -t 0 -u "$commands" && read -r -u "$commands" line; then
        eval "$line"
    else
        sleep 0.01
    fi
done
