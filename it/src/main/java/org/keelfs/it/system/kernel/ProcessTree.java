package org.keelfs.it.system.kernel;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.job.ProcessTable;

/** The processes that use one mount, each with one thread, as /proc would show them. */
final class ProcessTree implements ProcessTable {
    static final int INIT = 1;

    private record Member(int parent, int session) {}

    private final Map<Integer, Member> processes = new TreeMap<>();

    /** Starts above the highest process ID of Linux, so that the real /proc has no such process. */
    private int lastPid = 5_000_000;

    /** Adds a process, and returns its ID. */
    int start(int parent, boolean newSession) {
        int pid = ++lastPid;
        processes.put(pid, new Member(parent, newSession ? pid : sessionOf(parent)));
        return pid;
    }

    void exit(int pid) {
        processes.remove(pid);
    }

    @Override
    public int sessionOf(int thread) {
        return processes.get(thread) instanceof Member member ? member.session : 0;
    }

    @Override
    public @Nullable ProcessStatus status(int thread) {
        return processes.get(thread) instanceof Member member
                ? new ProcessStatus(thread, member.parent, 1000, "program")
                : null;
    }

    @Override
    public List<Integer> children(int thread) {
        return processes.entrySet().stream()
                .filter(process -> process.getValue().parent == thread)
                .map(Map.Entry::getKey)
                .toList();
    }

    @Override
    public List<Integer> all() {
        return List.copyOf(processes.keySet());
    }
}
