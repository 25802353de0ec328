package org.keelfs.cli.pack;

import picocli.CommandLine.Command;

/** The command {@code keelfs pack}. */
@Command(
        name = "pack",
        footer = "%nExample: keelfs pack rule /archive --after 7d --parity 4+2 --lz4",
        description =
                "Stores cold files with erasure coding instead of replicas, in about half the space.",
        subcommands = {PackRuleCommand.class, PackRunCommand.class, PackStatusCommand.class})
public final class PackCommand {}
