package org.keelfs.cli.transfer;

import org.keelfs.cli.output.InterruptNotice;
import org.keelfs.cli.output.TerminalLine;
import org.keelfs.client.transfer.TransferReport;

/** Makes the reports of export, import and restore, which go to standard error. */
final class TerminalReports {
    private TerminalReports() {}

    /**
     * Creates the report of a command. It prints nothing after Ctrl-C, because every entry in
     * progress then fails as the session closes.
     */
    static TransferReport of(String command) {
        return new TransferReport(
                line -> {
                    if (!InterruptNotice.isEnding()) {
                        System.err.println("keelfs " + command + ": " + line);
                    }
                },
                new TerminalLine());
    }
}
