package org.keelfs.client.transfer;

/** One line of progress that is written again and again. */
public interface ProgressLine {
    /** Whether anybody sees the line. */
    boolean isShown();

    /** Replaces the line. */
    void show(String line);

    /** Replaces the line by a bar and a text. */
    void show(long done, long total, String text);

    /** Replaces the line for the last time. */
    void end(String line);
}
