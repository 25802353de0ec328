package org.keelfs.metadata.quota;

import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.access.QuotaBound;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.GroupRow;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.QuotaRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.Usage;
import org.keelfs.schema.UsageTables;
import org.keelfs.schema.UserRow;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.proto.QuotaProto.SetQuotaRequest;

/**
 * Sets or removes a quota for an administrator, and returns the quota's account. A repetition
 * changes nothing but the recorded usage.
 */
public record SetQuotaTransaction(SetQuotaRequest request) implements Transaction<QuotaAccount> {
    /** 1 PiB: a quarter of what one file counts at most. */
    private static final long BYTES_MAX = 1L << 50;

    private static final long FILES_MAX = 1L << 40;

    @Override
    public QuotaAccount apply(Tables tables) {
        QuotaAccount account = account(tables);
        UsageTables usage = tables.usage();
        boolean exists = usage.quota(account) != null;
        if (request.getRemove()) {
            FsException.require(exists, Errno.ENOENT, QuotaRow.MISSING);
            usage.deleteQuota(account);
        } else {
            FsException.require(
                    exists || usage.quotas().size() < QuotaRow.COUNT_MAX,
                    Errno.ENOSPC,
                    "a cluster has up to " + QuotaRow.COUNT_MAX + " quotas");
            usage.putQuota(
                    new QuotaRow(
                            account, limit(usage.quota(account)), usage.sum(account).capped()));
            QuotaBound.countSessions(tables, account.volume());
        }
        return account;
    }

    private Usage limit(@Nullable QuotaRow old) {
        long bytes = request.getSize();
        long files = request.getFiles();
        FsException.require(
                bytes == 0 || (bytes >= Usage.BLOCK_BYTES && bytes <= BYTES_MAX),
                Errno.EINVAL,
                "the size of a quota is from 4K to 1024T");
        FsException.require(
                files >= 0 && files <= FILES_MAX,
                Errno.EINVAL,
                "the files of a quota are from 1 to " + FILES_MAX);
        Usage before = old == null ? Usage.UNLIMITED : old.limit();
        long otherBlocks = request.getKeepsSize() ? before.blocks() : Usage.NO_LIMIT;
        long otherFiles = request.getKeepsFiles() ? before.files() : Usage.NO_LIMIT;
        var limit =
                new Usage(
                        bytes == 0 ? otherBlocks : bytes / Usage.BLOCK_BYTES,
                        files == 0 ? otherFiles : files);
        FsException.require(
                !limit.equals(Usage.UNLIMITED),
                Errno.EINVAL,
                "a quota needs --size or --files; `quota remove` ends it");
        return limit;
    }

    private QuotaAccount account(Tables tables) {
        long named =
                Stream.of(request.getDirectory(), request.getUser(), request.getGroup())
                        .filter(name -> !name.isEmpty())
                        .count();
        if (request.getVolume().isEmpty() && named == 0) {
            return QuotaAccount.NEW_PRIVATE_VOLUMES;
        }
        FsException.require(named == 1, Errno.EINVAL, "name one directory, user or group");
        VolumeRow volume =
                tables.volumes().stream()
                        .filter(row -> row.name().equals(request.getVolume()))
                        .findFirst()
                        .orElseThrow(
                                () ->
                                        new FsException(
                                                Errno.ENOENT,
                                                "there is no volume '"
                                                        + request.getVolume()
                                                        + "'"));
        if (!request.getUser().isEmpty()) {
            return QuotaAccount.ofUser(volume.id(), idOf(tables, request.getUser(), false));
        }
        if (!request.getGroup().isEmpty()) {
            return QuotaAccount.ofGroup(volume.id(), idOf(tables, request.getGroup(), true));
        }
        InodeId directory = directory(tables, volume);
        return directory.equals(volume.root())
                ? QuotaAccount.ofVolume(volume.id())
                : QuotaAccount.ofDirectory(volume.id(), directory);
    }

    /**
     * Resolves a user or group name to its id. A user's primary group has the same name and id as
     * the user.
     */
    private static int idOf(Tables tables, String name, boolean isGroup) {
        if (tables.users().user(name) instanceof UserRow user) {
            return user.uid();
        }
        if (isGroup && tables.users().group(name) instanceof GroupRow group) {
            return group.gid();
        }
        try {
            return Integer.parseUnsignedInt(name);
        } catch (NumberFormatException e) {
            throw new FsException(
                    Errno.ENOENT,
                    "the cluster has no %s '%s': give a name or a number"
                            .formatted(isGroup ? "group" : "user", name),
                    e);
        }
    }

    private InodeId directory(Tables tables, VolumeRow volume) {
        InodeId at = volume.root();
        for (String name : request.getDirectory().split("/", -1)) {
            if (name.isEmpty() || name.equals(".")) {
                continue;
            }
            FsException.require(
                    !volume.isPrivate(),
                    Errno.EINVAL,
                    "the names of a private volume are encrypted: set the quota on / or on a user");
            EntryRow entry = tables.entry(at, Name.of(name));
            if (entry == null || entry.type() != FileType.DIRECTORY) {
                throw new FsException(
                        entry == null ? Errno.ENOENT : Errno.ENOTDIR,
                        "volume '%s' has no directory %s"
                                .formatted(volume.name(), request.getDirectory()));
            }
            at = entry.inode();
        }
        return at;
    }
}
