package org.keelfs.cli.mount;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.client.job.StoppedJob;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs job}. */
@Command(
        name = "job",
        footer = "%nExample: keelfs job release /mnt/keelfs 4711",
        description = {
            "Lists and releases the jobs that a mount has stopped after a conflict.",
            "A job is a POSIX session, such as a terminal, a cron job or a service. If it has lost a change or a lock"
                    + " while its host was unreachable, all of its further changes fail with EIO."
        },
        subcommands = {JobCommand.ListJobs.class, JobCommand.ReleaseJob.class})
public final class JobCommand {
    /** Returns the stopped jobs that the caller may see. */
    static List<StoppedJob> stoppedOn(Path mountPoint) {
        return MountQueries.ask(mountPoint, MountInspector.JOBS, StoppedJob[].class);
    }

    static void print(StoppedJob job, Path mountPoint) {
        System.out.printf(
                "job %d (%s, uid %d) is stopped, because %s%n    end the programs that it ran during the outage, then: keelfs job release %s %d%n",
                job.job(),
                Printable.of(job.program()),
                job.uid(),
                job.reason(),
                mountPoint,
                job.job());
    }

    @Command(
            name = "list",
            description = {
                "Lists the stopped jobs of a mount.",
                "Users other than root see their own jobs."
            })
    static final class ListJobs implements Callable<Integer> {
        @Parameters(paramLabel = "DIR", description = "Any directory of the mount.")
        Path directory = Path.of("");

        @Mixin final JsonOption json = new JsonOption();

        @Override
        public Integer call() throws IOException {
            Path mountPoint = MountTable.mountOf(directory);
            List<StoppedJob> jobs = stoppedOn(mountPoint);
            if (json.isSet()) {
                JsonOutput.print(jobs);
            } else if (jobs.isEmpty()) {
                System.out.println("no job that you may see is stopped on " + mountPoint);
            } else {
                jobs.forEach(job -> print(job, mountPoint));
            }
            return ExitCode.OK;
        }
    }

    @Command(
            name = "release",
            description = {
                "Lets a stopped job make changes again.",
                "First terminate the job's processes that were running during the conflict,"
                        + " because they may overwrite another host's work. Root may release any job,"
                        + " and other users their own."
            })
    static final class ReleaseJob implements Callable<Integer> {
        @Parameters(index = "0", paramLabel = "DIR", description = "Any directory of the mount.")
        Path directory = Path.of("");

        @Parameters(
                index = "1",
                arity = "0..1",
                paramLabel = "JOB",
                description =
                        "ID of the job in `job list`. Default: the job that runs this command.")
        @Nullable String id;

        @Override
        public Integer call() throws IOException {
            if (id != null && !id.matches("[1-9][0-9]{0,8}")) {
                throw new CliException(
                        ExitCode.USAGE,
                        "JOB must be the number of a job, as `keelfs job list` shows it");
            }
            Path mountPoint = MountTable.mountOf(directory);
            String question = MountInspector.RELEASE_JOB + (id == null ? "0" : id);
            try {
                for (StoppedJob job : MountQueries.ask(mountPoint, question, StoppedJob[].class)) {
                    System.out.printf(
                            "job %d (%s) is released%n", job.job(), Printable.of(job.program()));
                }
            } catch (FsException e) {
                String job = id == null ? "this job" : "job " + id;
                throw switch (e.errno()) {
                    case ENOENT ->
                            new CliException(
                                    ExitCode.NOT_FOUND,
                                    job
                                            + " is not stopped on "
                                            + mountPoint
                                            + " (see keelfs job list)");
                    case EPERM ->
                            new CliException(
                                    ExitCode.REFUSED,
                                    "the stopped job belongs to another user: ask that user or root to release it");
                    default -> e;
                };
            }
            return ExitCode.OK;
        }
    }
}
