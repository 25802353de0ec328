package org.keelfs.process;

import java.nio.file.Path;

/**
 * A server process that the command line can start. The command line finds implementations by
 * {@link java.util.ServiceLoader}, so it does not need their modules at compile time. Each
 * implementation has a public constructor without parameters that does nothing.
 */
public interface Daemon {
    /** The command that starts it, for example {@code storage-node}. */
    String name();

    /** The record of its settings, for {@code keelfs config describe}. */
    Class<? extends Record> settings();

    /**
     * Runs until a signal or a fatal error stops the process. The calling thread waits here.
     *
     * @param config configuration file of this process
     * @return exit code of the process; 0 after an orderly stop
     * @throws Exception with a one-line message for the user who started the process
     */
    int run(Path config) throws Exception;
}
