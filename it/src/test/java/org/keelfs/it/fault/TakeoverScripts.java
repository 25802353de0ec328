package org.keelfs.it.fault;

/** Parts of {@link HostScripts} scripts that replace the process of a mount. */
final class TakeoverScripts {
    static final String FUNCTIONS =
            """
            PATH=$PATH:/usr/sbin:/sbin; chmod 755 .; mkdir m
            cleanup() { [ -z "${mounter:-}" ] || { kill $mounter; wait $mounter; }; umount -l m; }
            restart() { exits 0 $KEELFS mount --restart ${1:-$D/mnt1}; says '^restarted '; }
            crash() { local old=$(<$D/pid/mount1.pid); kill -9 $old; await "! grep -qs . /proc/$old/cmdline"; }
            # Mounts on m. The supervisor is in $mounter.
            mount_here() {
                : >log; ${wrapper:-} $KEELFS mount "$@" $PWD/m >log 2>&1 & mounter=$!
                await "! kill -0 $mounter || grep -q 'is mounted at' log"; kill -0 $mounter || cat log
            }
            # Lists the JVMs of the supervisor, but not its short-lived helpers.
            children() {
                local child; for child in $(</proc/$mounter/task/$mounter/children); do
                    [[ "$(readlink /proc/$child/exe)" != */java ]] || echo $child
                done | xargs
            }
            # Succeeds if the supervisor has exactly one JVM, and that is not $1.
            has_replaced() { local now=$(children); [[ "$now" =~ ^[0-9]+$ && "$now" != "${1:-}" ]]; }
            """;

    /**
     * Arguments: a role, the directory, and the name of the host. A role repeats its step until the
     * file "stop" exists, and never calls fsync(2). "verify" then reads the results on a host.
     */
    private static final String APPLICATION =
            """
            import fcntl, itertools, mmap, os, random, sys, time
            role, top, host = sys.argv[1:]; here = os.getcwd(); os.chdir(top)
            PAGE, PAGES = 4096, 64
            def expect(what, got, wanted):
                if got != wanted: sys.exit(f"{role} on {host}: {what} is {got!r:.300}, not {wanted!r:.300}")
            def rounds(pause):
                for i in itertools.count(1):
                    yield i
                    if os.path.exists(here + "/stop"): break
                    time.sleep(random.random() * pause)
                with open(f"{here}/{role}-{host}.rounds", "w") as file: print(i, file=file)
            def done(role, host): return int(read(f"{here}/{role}-{host}.rounds"))
            def read(name):
                with open(name, "rb") as file: return file.read()
            def write(name, data):
                with open(name, "xb") as file: file.write(data)
            def line(host, i): return f"{host} {i} {'x' * (i * 37 % 300)}\\n".encode()
            def page(i): return b"%15d\\n" % i * (PAGE // 16)
            def last_pages(last): return b"".join(page(max(0, last - (last - at) % PAGES)) for at in range(PAGES))

            def append():
                logs = [os.open(name, os.O_CREAT | os.O_WRONLY | os.O_APPEND) for name in ("log", "log-" + host)]
                size = 0
                for i in rounds(0.02):
                    for log in logs[0 if i % 10 == 0 else 1:]: expect("a count", os.write(log, line(host, i)), len(line(host, i)))
                    size += len(line(host, i)); expect("the size", os.fstat(logs[1]).st_size, size)
            def mapped():
                write("mapped", last_pages(0)); file = os.open("mapped", os.O_RDWR); pages = mmap.mmap(file, 0)
                for i in rounds(0.02):
                    expect("the mapping", pages[:], last_pages(i - 1))
                    pages[i % PAGES * PAGE:(i % PAGES + 1) * PAGE] = page(i)
                    if i % 200 == 0: pages.flush()
                pages.close(); os.close(file)
            def count():
                for i in rounds(0.2):
                    for name, lock in ("flock", fcntl.flock), ("lockf", fcntl.lockf):
                        file = os.open(name, os.O_CREAT | os.O_RDWR); lock(file, fcntl.LOCK_EX)
                        os.pwrite(file, b"%9d" % (int(os.pread(file, 9, 0) or 0) + 1), 0); os.close(file)
            def nameless():
                for i in rounds(0.02):
                    if i % 500 == 1:
                        file = os.open("nameless", os.O_CREAT | os.O_EXCL | os.O_RDWR); os.unlink("nameless"); data = b""
                    os.write(file, line(host, i)); data += line(host, i)
                    expect("the file", os.pread(file, 1 << 20, 0), data)
                    if i % 500 == 0: os.close(file)
            # Each of these calls fails if it is executed twice, or if the previous one is lost.
            def names():
                own = "names-" + host; os.mkdir(own)
                for i in rounds(0.05):
                    os.mkdir(f"{own}/new"); write(f"{own}/new/a", line(host, i) + b"cut")
                    os.truncate(f"{own}/new/a", len(line(host, i))); os.link(f"{own}/new/a", f"{own}/new/b")
                    os.symlink("b", f"{own}/new/c"); os.unlink(f"{own}/new/a"); os.rename(f"{own}/new", f"{own}/old")
                    expect("the file", read(f"{own}/old/c"), line(host, i)); os.unlink(f"{own}/old/c")
                    os.rename(f"{own}/old/b", f"{own}/{i % 100}"); os.rmdir(f"{own}/old")
                    if i % 10 == 0: write("next-" + host, page(i)); os.rename("next-" + host, "latest-" + host)
            def watch():
                seen = 0
                for _ in rounds(0.5):
                    if seen or os.path.exists("latest-a"):
                        data = read("latest-a"); now = max(seen, int(data[:16] or 0))
                        expect("the renamed file", data, page(now)); seen = now
            def verify():
                for each in "ab":
                    lines = [line(each, i) for i in range(1, done("append", each) + 1)]
                    expect("the own log", read("log-" + each), b"".join(lines))
                    expect("the shared log", [l for l in read("log").splitlines(True) if l[:1] == each.encode()], lines[9::10])
                    last = done("names", each)
                    expect("the directory", {name: read(f"names-{each}/{name}") for name in os.listdir("names-" + each)},
                           {str(i % 100): line(each, i) for i in range(1, last + 1)})
                expect("the number of lines", len(read("log").splitlines()), sum(done("append", each) // 10 for each in "ab"))
                expect("the mapped file", read("mapped"), last_pages(done("mapped", "a")))
                for name in "flock", "lockf": expect(name, int(read(name)), sum(done("count", each) for each in "ab"))
            globals()[role]()
            """;

    private static final String START_LOAD =
            """
            loop() { local i=0; until [ -e stop ]; do i=$((i + 1)); eval "$2"; done; echo $i >$1.rounds; }
            job() { "$@" 7>&- & load[$!]="${*:1:5}"; }
            check_load() { local job; for job in ${!load[@]}; do kill -0 $job || { echo "has ended: ${load[$job]}" >&2; return 1; }; done; }
            sqlite3 $A/db 'create table t(n)'; git init -q $A/git; exec 7>$A/lock; flock 7
            flock $B/lock touch far 7>&- & far=$!; flock $A/lock touch near 7>&- & near=$!
            job loop fio "fio --name=v --directory=$A --size=8m --rw=randwrite --bsrange=4k-256k --verify=crc32c --randseed=\\$i --fsync=64 --verify_state_save=0 >fio.log"
            for m in $A $B; do
                job loop sql${m//\\//-} "sqlite3 -cmd '.timeout 120000' $m/db 'insert into t values (1)'; sleep 0.1"
            done
            job loop git "seq \\$i >$A/git/f\\$((i % 20)); git -C $A/git add .; git -C $A/git commit -qm \\$i; sleep 0.1"
            for role in append count names mapped nameless; do job python3 application.py $role $A a; done
            for role in append count names watch; do job python3 application.py $role $B b; done
            await "[ -e $A/latest-a ]"
            """;

    private static final String VERIFY_LOAD =
            """
            touch stop; for job in ${!load[@]}; do wait $job; done
            [ ! -e far ]; [ ! -e near ]; exec 7>&-; wait $far; wait $near
            python3 application.py verify $B b; python3 application.py verify $A a
            is "$(sqlite3 $B/db 'pragma integrity_check; select count(*) from t' | xargs)" "ok $(($(cat sql*.rounds | paste -sd +)))"
            git -C $B/git fsck --strict; is $(git -C $B/git rev-list --count HEAD) $(<git.rounds); is $(suspensions) 0
            exits 0 $KEELFS sync $A; exits 0 $KEELFS sync $B; is $(logged "Conflict at /$N/") 0
            """;

    private TakeoverScripts() {}

    /**
     * Returns a script that runs the faults while applications work on two hosts, and requires that
     * none sees an error and that nothing is lost or applied twice. The faults can call {@code
     * check_load} to fail early.
     */
    static String underLoad(String faults) {
        // With the descriptor of the lock, each command would wait for the mount when it exits.
        return "cat >application.py <<'END'\n%sEND\n%s(exec 7>&-; %s\n)\n%s"
                .formatted(APPLICATION, START_LOAD, faults, VERIFY_LOAD);
    }
}
