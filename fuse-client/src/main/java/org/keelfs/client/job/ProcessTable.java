package org.keelfs.client.job;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** The processes of this host, as far as the mount's PID namespace shows them. Thread-safe. */
public interface ProcessTable {
    /** An empty process table. */
    ProcessTable NONE =
            new ProcessTable() {
                @Override
                public int sessionOf(int thread) {
                    return 0;
                }

                @Override
                public @Nullable ProcessStatus status(int thread) {
                    return null;
                }

                @Override
                public List<Integer> all() {
                    return List.of();
                }

                @Override
                public List<Integer> children(int thread) {
                    return List.of();
                }
            };

    /**
     * A running process.
     *
     * @param pid the process ID, also when a thread was asked for
     * @param parent the parent's process ID; 0 if it is outside of this PID namespace
     * @param uid the real user ID
     * @param program the name of the program, as in /proc/PID/comm
     */
    record ProcessStatus(int pid, int parent, int uid, String program) {}

    /**
     * Returns the session ID of a process or thread, or 0 if it has exited or if the session began
     * outside this PID namespace. Fast enough to be called for every write.
     */
    int sessionOf(int thread);

    /** Returns the process of a thread, or null if it has exited or cannot be inspected. */
    @Nullable ProcessStatus status(int thread);

    /** The IDs of the processes that a thread has started, and that are still its children. */
    List<Integer> children(int thread);

    /** The IDs of all processes. */
    List<Integer> all();
}
