package org.keelfs.cli.pack;

import picocli.CommandLine.Command;

/** The command {@code keelfs pack}. */
@Command(
        name = "pack",
        description = "Stores cold files with parity instead of replicas, in about half the space.",
        subcommands = {PackRuleCommand.class, PackRunCommand.class, PackStatusCommand.class})
public final class PackCommand {}
