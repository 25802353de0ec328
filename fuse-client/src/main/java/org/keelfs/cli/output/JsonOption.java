package org.keelfs.cli.output;

import picocli.CommandLine.Option;

/** The option {@code --json} of a command that prints one result. {@link JsonOutput} prints it. */
public final class JsonOption {
    @Option(names = "--json", description = "Print the result as JSON.")
    private boolean isSet;

    /** Whether the user has asked for JSON instead of text. */
    public boolean isSet() {
        return isSet;
    }

    /** The option {@code --json} of a command that prints a stream of results, as JSON Lines. */
    public static final class Lines {
        @Option(names = "--json", description = "Print each result as one line of JSON.")
        private boolean isSet;

        /** Whether the user has asked for JSON instead of text. */
        public boolean isSet() {
            return isSet;
        }
    }
}
