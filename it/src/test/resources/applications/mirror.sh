# shellcheck shell=bash disable=SC2016,SC2154,SC2034
# The scenes of MirrorTest. $D is the first cluster and $E the second. Each scene mirrors a volume
# of its own, $N, which is mounted on ./a in the first cluster and on ./b in the second.
first() { "$KEELFS" "$@" --dir "$D"; }
second() { "$KEELFS" "$@" --dir "$E"; }
paused=()
cleanup() { kill -CONT "$(<"$E/pid/metadata1.pid")" "${paused[@]}"; tail -n 20 mirror.log >&2; umount -l a b; }

# attach a|b: mounts the volume, in place of an earlier mount.
attach() {
    local site=$D; [ "$1" = a ] || site=$E
    if mountpoint -q "$1"; then umount "$1"; fi
    mkdir -p "$1"; "$KEELFS" mount "$N" "$PWD/$1" --dir "$site" >>mount.log 2>&1 & mounter=$!; disown
    await "mountpoint -q $1"
}
run_mirror() { "$KEELFS" mirror run "$N" --dir "$D" >>mirror.log 2>&1 & mirror=$!; }
create() { first volume create "$N" --replicas 1; second volume create "$N" --replicas 1; attach a; }
add() { install -m 600 /dev/null token; second mirror invite "$N" >token; first mirror add --token-file token "$@"; }
begin() { create; add --every 1s --max-age 15s "$@"; }
# field NAME: prints a number of the mirror's status at the first site.
field() { { first mirror status "$N" --json || true; } | sed -n "s/.*\"$1\" *: *\([0-9]*\).*/\1/p"; }
# While the pack rules are damaged, each round fails between its stream and its commit.
damage_rules() { python3 -c 'import os; os.setxattr("a", "security.keelfs.pack", b"damaged")'; }
mend_rules() { python3 -c 'import os; os.removexattr("a", "security.keelfs.pack")'; }
# reports first|second TEXT: waits for a text in the mirror's status.
reports() { await "{ $1 mirror status || true; } | grep '^mirror $N ' >said; grep -q -- '$2' said" || { cat said >&2; return 1; }; }
listing() { (cd "$1" && find . -printf '%P %y %m %U %G %n %T@ %l\n' | sort && find . -type f -exec md5sum {} + | sort); }
base() { printf '%s\n' "$1"/.snapshots/keelfs-mirror-2* | tail -n 1; }
# follows FROM TO: waits until the newest snapshot at TO equals the tree at FROM.
follows() { listing "$1" >expected; await "listing \"\$(base $2)\" >found 2>&1; cmp -s expected found" || { diff expected found >&2; return 1; }; }
# The newest snapshot of the copy is complete, even if it lacks its commit.
is_whole() { diff <(listing "a/.snapshots/$(basename "$(base b)")") <(listing "$(base b)"); }
fill() {
    mkdir -p a/d/empty; head -c 40M /dev/urandom >a/image; echo one >a/d/file
    ln a/d/file a/link; ln -s d/file a/symlink; chown 12:34 a/d; chmod 700 a/d
}

guarded() {
    begin --exclude /scratch; fill; run_mirror; attach b; follows a b; diff expected <(listing b)
    exits 1 touch b/new
    exits 5 second snapshot remove "$(basename "$(base b)")" --volume "$N"
    exits 5 first snapshot remove "$(basename "$(base a)")" --volume "$N"; says 'belongs to'
    if second restore /link --to /new --from "$(basename "$(base b)")" --volume "$N"; then false; fi
    exits 6 first mirror run "$N"; says 'another process'
    echo changed | dd of=a/image bs=4096 seek=77 conv=notrunc status=none; follows a b
    await 'grep " sent in " mirror.log | tail -n 1 | grep -q " KiB sent"'
    truncate -s 20000001 a/image; mv a/d a/e; rm a/link; follows a b
    mkdir a/scratch; echo secret >a/scratch/x; touch a/after; await '[ -e "$(base b)/after" ]'
    [ ! -e "$(base b)/scratch/x" ]
    second mirror verify "$N"
    truncate -s 1T a/holes; echo end >>a/holes; await '[ -s b/holes ]'
    # Rounds neither wait for a verification nor take its snapshot, and the copy is never missing.
    second mirror verify "$N" >verified & local verifier=$!
    while [ ! -s verified ] && kill -0 $verifier; do date +%N >a/clock; is "$(<b/e/file)" one; sleep 0.05; done
    wait $verifier; rm a/holes; await '[ ! -e b/holes ]'
    # An idle round takes no snapshot.
    local idle; idle=$(base a); sleep 3; is "$(base a)" "$idle"
    exits 0 second mirror promote "$N" --rehearse
    attach b; echo junk | tee -a b/e/file b/e/empty/new >/dev/null; ln b/image b/e/other; mv b/after b/e; rm -r b/symlink; chmod 0 b/e/empty
    exits 8 first mirror verify "$N"; says rehearsal; exits 5 second mirror remove "$N"; says rehearsal
    second mirror demote "$N"; touch a/last; await '[ -e b/last ]'; second mirror verify "$N"
    second mirror remove "$N"; reports first 'no mirror any more'
    touch a/writable; attach b; touch b/writable; [ -e b/after ]
}

planned() {
    begin; fill; first quota set /d --files 9 --volume "$N"; first snapshot schedule --keep 1d:3 --volume "$N"
    # `pack rule` would ask for three nodes.
    python3 -c 'import os, sys; os.setxattr("a", "security.keelfs.pack", sys.argv[1].encode())' \
        '[{"directory": "/d", "afterMs": 0, "parity": "2+1", "lz4": false, "dedup": [], "minSizeBytes": 0}]'
    run_mirror; reports second holds
    # Each line that write(2) has accepted must arrive, although none is synced.
    perl -e 'open(F, ">a/log") or die; $n++, select(undef, undef, undef, 0.002) while syswrite(F, "line\n"); print $n' >accepted &
    local writer=$!
    await '[ -s a/log ]'; second mirror promote "$N"; wait $writer
    attach b; is "$(wc -l <b/log)" "$(<accepted)"
    exits 1 touch a/new
    exits 1 touch b/d/{1..20}; says 'quota exceeded'
    exits 0 second snapshot schedule --volume "$N"; says 1d:3
    exits 0 second pack rule list --volume "$N"; says 2+1
    echo more >b/new; follows b a
    first mirror promote "$N"; attach a; is "$(<a/new)" more
    echo again >a/new; follows a b
}

forced() {
    begin --rate 8M; echo one >a/file; run_mirror; attach b; follows a b
    kill $mirror; wait $mirror || true; cp expected complete
    echo two >a/file; head -c 200M /dev/urandom >a/large; run_mirror; reports second 'MiB so far'
    exits 0 second mirror promote "$N" --force; says 'lacks all later changes'
    attach b; diff complete <(listing b)
    echo three >b/file
    reports first 'other site was promoted'; exits 1 touch a/new
    is "$(<a/file)" two
    exits 0 first mirror demote "$N"; says large
    follows b a; is "$(cat a/.snapshots/unsent-*/file)" two
}

failures() {
    begin; echo one >a/file; run_mirror; attach b; follows a b
    exits 2 first mirror add nonsense; says 'not a complete token'
    exits 5 first mirror add --token-file token; is "$(wc -l <said)" 1
    install -m 600 /dev/null other; second cluster invite --client 2>/dev/null | sed 's/.* //' >other
    exits 5 first mirror add --token-file other; says 'not for a mirror'

    D=$E signal STOP metadata1; echo two >a/file
    reports first 'above the limit'; exits 8 first status; says "mirror $N"
    D=$E signal CONT metadata1; follows a b

    D=$E end KILL node1; echo three >a/file; reports first 'the round waits, and .* reports: '
    D=$E start node1; follows a b

    second quota set / --volume "$N" --size 8M
    head -c 30M /dev/urandom >a/large
    reports second 'cannot write the copy'; is_whole
    rm a/large; follows a b

    kill $mirror; wait $mirror || true; head -c 4M /dev/urandom >a/damaged; sync a/damaged
    end TERM node1
    local segment; segment=$(find "$D/data/node1" -name '*.segment' -printf '%T@ %p\n' | sort -n | sed -n '$s/^[^ ]* //p')
    echo rotten | dd of="$segment" bs=1 seek=$(($(stat -c %s "$segment") - 1000000)) conv=notrunc status=none
    start node1; run_mirror; reports first 'cannot read the source: .*damaged'; is_whole
    rm a/damaged; follows a b
}

resumed() {
    begin --rate 1M; mkdir a/d; attach b
    for i in {1..24}; do head -c 1M /dev/urandom >"a/d/$i"; ln "a/d/$i" "a/d/link$i"; done
    run_mirror; reports first 'sending, 1[2-9]'; is "$(ls -A b)" ''
    kill -9 $mirror; wait $mirror || true; [ ! -e "$(base b)" ]
    run_mirror; follows a b; await 'grep -q " sent in " mirror.log'
    [ "$(sed -n 's/.*: \([0-9]*\)\.. MiB sent.*/\1/p' mirror.log)" -lt 20 ]
}

uncommitted() {
    create; second snapshot create keelfs-mirror-uncommitted --volume "$N"
    add --every 1h; head -c 4M /dev/urandom >a/file; damage_rules; attach b
    run_mirror; reports first 'rules are damaged'
    local left; left=$(cd b/.snapshots && echo keelfs-mirror-*); is "$(ls -A b)" ''
    kill -9 $mirror; wait $mirror || true; mend_rules
    run_mirror; await 'grep -q " sent in " mirror.log'; reports first holds; cmp a/file b/file
    is "$left $(grep -c ' MiB sent' mirror.log)" 'keelfs-mirror-before 0'
    second mirror verify "$N"; await '! ls b/.snapshots | grep -q import'
}

retried() {
    begin --rate 1M; run_mirror; reports first holds
    damage_rules; head -c 5M /dev/urandom >a/file; reports first 'rules are damaged'
    reports first 'so far; the last round failed: .*rules are damaged'
}

added_again() {
    begin --rate 1M; head -c 6M /dev/urandom >a/file
    add; is "$(field maxAgeSeconds)" 15
    add --every 1m; is "$(field maxAgeSeconds)" 300
    run_mirror; await 'grep -q " sent in " mirror.log'
    [ "$(sed -n 's/.* sent in \([0-9]*\) ms.*/\1/p' mirror.log)" -gt 5000 ]
}

absent_mount() {
    begin; echo one >a/file; run_mirror; reports first holds
    mapfile -t paused < <(echo "$mounter"; pgrep -P "$mounter")
    unsent '>>a/file' two; kill -STOP "${paused[@]}"
    local stopped; stopped=$(date +%s%3N)
    await '(($(suspensions)))'; sleep 3
    local idle; idle=$(field holdsMs)
    echo new >new; first put new /new --volume "$N"; await 'second get /new - --volume "$N" 2>/dev/null'
    is "$((idle > stopped)) $(($(field holdsMs) > stopped))" '0 0'
    reports second 'is suspended'
    kill -CONT "${paused[@]}"; await '(($(field holdsMs) > stopped))'
    is "$(second get /file - --volume "$N" | xargs)" 'one two'
}

absent_reader() {
    begin; echo one >new; first put new /file --volume "$N"; is "$(<a/file)" one; run_mirror; reports first holds
    mapfile -t paused < <(echo "$mounter"; pgrep -P "$mounter")
    kill -STOP "${paused[@]}"
    echo two >new; first put new /file --volume "$N"; is "$(suspensions)" 1
    local stopped; stopped=$(date +%s%3N)
    await '(($(field holdsMs) > stopped))'
    kill -CONT "${paused[@]}"
}

slow_source() {
    begin; echo one >a/file; run_mirror; reports first holds
    second mirror promote "$N"; reports first '<- .* holds'
    D=$E signal STOP metadata1
    first mirror promote "$N" >promoted 2>&1 & local command=$!
    sleep 15; D=$E signal CONT metadata1
    wait $command || { cat promoted >&2; false; }
    reports first '-> .* holds'; await 'second mirror status "$N" | grep -q "<-"'
    second mirror promote "$N"; reports first '<- .* holds'
    D=$E signal STOP metadata1
    exits 1 first mirror promote "$N"; says 'for 30 s.*if the source is lost, add --force'
}

# Kills the mirror process and the servers of both sites while the source changes.
kills() {
    begin; fill; run_mirror; attach b; follows a b
    (while [ ! -e stop ]; do
        n=$((RANDOM % 9)); mkdir -p "a/w$n"; head -c $((RANDOM * 9)) /dev/urandom >"a/w$n/$((RANDOM % 9))"
        dd if=/dev/urandom of=a/image bs=4096 seek=$((RANDOM % 11000)) count=1 conv=notrunc status=none
        ((RANDOM % 9)) || rm -r "a/w$n"; sleep 0.1
    done) &
    local writer=$! i name site
    for ((i = 0; i < $1; i++)); do
        name=$(base b); await '[ "$(base b)" != "$name" ]'; sleep "0.$RANDOM"
        kill -9 $mirror; wait $mirror || true
        is_whole; run_mirror
        if ((i % 2)); then
            name=$(base b); await '[ "$(base b)" != "$name" ]'; sleep "0.$RANDOM"
            site=$D; ((RANDOM % 2)) || site=$E; name=node1; ((RANDOM % 2)) || name=metadata1
            D=$site end KILL $name; D=$site start $name
        fi
    done
    touch stop; wait $writer; follows a b; second mirror verify "$N"
}
