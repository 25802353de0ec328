package org.keelfs.client.job;

/**
 * A stopped job, as {@code keelfs job list} shows it.
 *
 * @param job the session ID
 * @param uid the user of the session leader; -1 if the mount may not inspect the process
 * @param program the name of the session leader
 * @param reason what the job has lost
 */
public record StoppedJob(int job, int uid, String program, String reason) {}
