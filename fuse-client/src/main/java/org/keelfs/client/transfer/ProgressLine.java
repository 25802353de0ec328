package org.keelfs.client.transfer;

/** A single line of progress output that is repeatedly overwritten. */
public interface ProgressLine {
    /** For a process without a terminal. */
    ProgressLine HIDDEN =
            new ProgressLine() {
                @Override
                public boolean isShown() {
                    return false;
                }

                @Override
                public void show(String line) {}

                @Override
                public void show(long done, long total, String text) {}

                @Override
                public void end(String line) {}
            };

    /** Returns whether the line is visible to the user. */
    boolean isShown();

    /** Replaces the line. */
    void show(String line);

    /** Replaces the line by a bar and a text. */
    void show(long done, long total, String text);

    /** Replaces the line for the last time. */
    void end(String line);
}
