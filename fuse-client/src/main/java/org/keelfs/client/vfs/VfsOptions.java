package org.keelfs.client.vfs;

import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.keelfs.client.api.AtimePolicy;
import org.keelfs.client.api.Call;
import org.keelfs.client.job.Jobs;
import org.keelfs.client.pack.TruncatedChunks;
import org.keelfs.client.restart.MountRecord;

/**
 * The mount options that affect {@link Vfs}.
 *
 * @param syncClose whether close(2) writes back a modified file
 * @param jobs identifies the job of each caller, and whether it is stopped
 * @param record keeps what a successor of this process needs to know
 * @param truncated is told of each chunk that a truncation has shortened
 * @param isOwner whether a caller is root or the user who runs the mount, and not in a container
 */
public record VfsOptions(
        AtimePolicy atimePolicy,
        BooleanSupplier syncClose,
        Jobs jobs,
        MountRecord record,
        TruncatedChunks truncated,
        Predicate<Call> isOwner) {}
