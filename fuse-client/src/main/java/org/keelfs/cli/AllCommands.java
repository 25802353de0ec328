package org.keelfs.cli;

import picocli.CommandLine.Command;

/** The command line with all its commands. */
@Command(
        subcommands = {
            ClusterCommand.class,
            UpCommand.class,
            DownCommand.class,
            MountCommand.class,
            UmountCommand.class,
            ServerCommand.RunMetadataServer.class,
            ServerCommand.RunStorageNode.class,
            PkiCommand.class,
            NfsCommand.class,
            VolumeCommand.class,
            PutCommand.class,
            GetCommand.class,
            LsCommand.class,
            StatusCommand.class,
            DashboardCommand.class,
            DebugCommand.class,
            TopCommand.class,
            WaitsCommand.class,
            NodeCommand.class,
            HealCommand.class,
            FsckCommand.class,
            BenchCommand.class,
            ConfigCommand.class
        })
final class AllCommands extends Keelfs {}
