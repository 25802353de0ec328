package org.keelfs.cli;

import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.UnmatchedArgumentException;

/**
 * Explains a mistyped command or option, and suggests the nearest name. Picocli's own suggestions
 * compare pairs of letters, so they miss swapped letters and offer unrelated commands. Stateless.
 */
final class Typos {
    /** With more edits than these, a suggestion is rarely what the user has meant. */
    private static final int EDITS_MAX = 2;

    /** Words that users know from other programs, with the commands that they may mean here. */
    private static final Map<String, String> SYNONYMS =
            Map.of("ls", "list", "rm", "remove", "delete", "remove");

    private Typos() {}

    /** Returns the message for an unknown command or option, or nothing for any other mistake. */
    static Optional<String> explain(ParameterException failure) {
        CommandLine command = failure.getCommandLine();
        // A mistyped option that is required fails as a missing option.
        List<String> unknown =
                failure instanceof UnmatchedArgumentException e
                        ? e.getUnmatched()
                        : command.getUnmatchedArguments();
        boolean isGroup =
                !command.getSubcommands().isEmpty()
                        && command.getCommandSpec().positionalParameters().isEmpty();
        if (unknown.isEmpty()) {
            return isGroup && String.valueOf(failure.getMessage()).contains("subcommand")
                    ? Optional.of("add one of " + String.join(", ", commands(command)))
                    : Optional.empty();
        }
        String word = unknown.getFirst();
        if (isGroup && word.matches("--(dir|config)(=.*)?")) {
            return Optional.of(word.split("=", 2)[0] + " belongs after the command");
        }
        if (command.getParent() == null && word.equals("version")) {
            return Optional.of("unknown command 'version'; did you mean '--version'?");
        }
        if (word.startsWith("-")) {
            Stream<String> options =
                    command.getCommandSpec().options().stream()
                            .filter(option -> !option.hidden())
                            .flatMap(option -> Stream.of(option.names()));
            return Optional.of(message("option", word.split("=", 2)[0], options));
        }
        return isGroup
                ? Optional.of(message("command", word, commands(command).stream()))
                : Optional.empty();
    }

    private static List<String> commands(CommandLine group) {
        return group.getSubcommands().values().stream()
                .filter(each -> !each.getCommandSpec().usageMessage().hidden())
                .map(CommandLine::getCommandName)
                .distinct()
                .toList();
    }

    private static String message(String kind, String word, Stream<String> names) {
        // Two edits would turn a short word into almost any other.
        int allowed = Math.min(EDITS_MAX, word.length() / 3);
        return "unknown %s '%s'".formatted(kind, word)
                + names.filter(
                                name ->
                                        edits(word, name) <= allowed
                                                || name.equals(SYNONYMS.get(word)))
                        .min(Comparator.comparingInt(name -> edits(word, name)))
                        .map(name -> "; did you mean '" + name + "'?")
                        .orElse("");
    }

    /** The edit distance, in which a swap of two adjacent letters counts as one edit. */
    private static int edits(String from, String to) {
        int[][] cost = new int[from.length() + 1][to.length() + 1];
        for (int i = 0; i <= from.length(); i++) {
            for (int j = 0; j <= to.length(); j++) {
                if (i == 0 || j == 0) {
                    cost[i][j] = i + j;
                    continue;
                }
                int replace = cost[i - 1][j - 1] + (from.charAt(i - 1) == to.charAt(j - 1) ? 0 : 1);
                cost[i][j] = Math.min(replace, Math.min(cost[i - 1][j], cost[i][j - 1]) + 1);
                if (i > 1
                        && j > 1
                        && from.charAt(i - 1) == to.charAt(j - 2)
                        && from.charAt(i - 2) == to.charAt(j - 1)) {
                    cost[i][j] = Math.min(cost[i][j], cost[i - 2][j - 2] + 1);
                }
            }
        }
        return cost[from.length()][to.length()];
    }
}
