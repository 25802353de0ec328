package org.keelfs.cli;

import org.keelfs.cli.admin.AuditLogCommand;
import org.keelfs.cli.admin.DashboardCommand;
import org.keelfs.cli.admin.DebugCommand;
import org.keelfs.cli.admin.FsckCommand;
import org.keelfs.cli.admin.HealCommand;
import org.keelfs.cli.admin.MetadataServersCommand;
import org.keelfs.cli.admin.PkiCommand;
import org.keelfs.cli.admin.QuotaCommand;
import org.keelfs.cli.admin.SessionCommand;
import org.keelfs.cli.admin.StatusCommand;
import org.keelfs.cli.block.BlockCommand;
import org.keelfs.cli.cluster.ClusterCommand;
import org.keelfs.cli.cluster.CoordCommand;
import org.keelfs.cli.cluster.DownCommand;
import org.keelfs.cli.cluster.NodeRunCommand;
import org.keelfs.cli.cluster.UpCommand;
import org.keelfs.cli.csi.CsiCommand;
import org.keelfs.cli.doctor.DoctorCommand;
import org.keelfs.cli.files.AccessCommand;
import org.keelfs.cli.files.DuCommand;
import org.keelfs.cli.files.GetCommand;
import org.keelfs.cli.files.LsCommand;
import org.keelfs.cli.files.PutCommand;
import org.keelfs.cli.mirror.MirrorCommand;
import org.keelfs.cli.mount.BenchCommand;
import org.keelfs.cli.mount.CacheCommand;
import org.keelfs.cli.mount.JobCommand;
import org.keelfs.cli.mount.MountCommand;
import org.keelfs.cli.mount.NfsCommand;
import org.keelfs.cli.mount.SyncCommand;
import org.keelfs.cli.mount.TopCommand;
import org.keelfs.cli.mount.TraceCommand;
import org.keelfs.cli.mount.UmountCommand;
import org.keelfs.cli.mount.WaitsCommand;
import org.keelfs.cli.pack.LayoutCommand;
import org.keelfs.cli.pack.PackCommand;
import org.keelfs.cli.snapshot.SnapshotCommand;
import org.keelfs.cli.snapshot.WatchCommand;
import org.keelfs.cli.transfer.BatchCommand;
import org.keelfs.cli.transfer.ExportCommand;
import org.keelfs.cli.transfer.ImportCommand;
import org.keelfs.cli.transfer.RestorePathCommand;
import org.keelfs.cli.transfer.VersionsCommand;
import org.keelfs.cli.users.GroupCommand;
import org.keelfs.cli.users.HostCommand;
import org.keelfs.cli.users.LogInCommand;
import org.keelfs.cli.users.LogOutCommand;
import org.keelfs.cli.users.RoleCommand;
import org.keelfs.cli.users.UserCommand;
import org.keelfs.cli.users.WhoAmICommand;
import org.keelfs.cli.volume.VolumeCommand;
import picocli.CommandLine.Command;

/** The command line with all its commands. */
@Command(
        subcommands = {
            ClusterCommand.class,
            UpCommand.class,
            DownCommand.class,
            MountCommand.class,
            UmountCommand.class,
            SyncCommand.class,
            CacheCommand.class,
            ServerCommand.RunMetadataServer.class,
            ServerCommand.RunStorageNode.class,
            PkiCommand.class,
            NfsCommand.class,
            CsiCommand.class,
            VolumeCommand.class,
            UserCommand.class,
            GroupCommand.class,
            RoleCommand.class,
            HostCommand.class,
            AccessCommand.class,
            LogInCommand.class,
            LogOutCommand.class,
            WhoAmICommand.class,
            PutCommand.class,
            GetCommand.class,
            LsCommand.class,
            ExportCommand.class,
            ImportCommand.class,
            BatchCommand.class,
            DuCommand.class,
            QuotaCommand.class,
            SnapshotCommand.class,
            VersionsCommand.class,
            RestorePathCommand.class,
            WatchCommand.class,
            MirrorCommand.class,
            PackCommand.class,
            LayoutCommand.class,
            BlockCommand.class,
            StatusCommand.class,
            DoctorCommand.class,
            DashboardCommand.class,
            DebugCommand.class,
            TopCommand.class,
            WaitsCommand.class,
            TraceCommand.class,
            NodeRunCommand.class,
            CoordCommand.class,
            MetadataServersCommand.class,
            HealCommand.class,
            SessionCommand.class,
            JobCommand.class,
            FsckCommand.class,
            AuditLogCommand.class,
            BenchCommand.class,
            ConfigCommand.class
        })
final class AllCommands extends Keelfs {}
