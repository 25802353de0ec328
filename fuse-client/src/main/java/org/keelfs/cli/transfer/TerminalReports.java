package org.keelfs.cli.transfer;

import org.keelfs.cli.output.InterruptNotice;
import org.keelfs.cli.output.TerminalLine;
import org.keelfs.client.transfer.TransferReport;

/** Makes the reports of export, import and restore, which go to standard error. */
final class TerminalReports {
    private TerminalReports() {}

    /** After Ctrl-C the report is silent: each entry that was begun fails with the session. */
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
