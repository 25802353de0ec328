package org.keelfs.client.vfs;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.util.function.Predicate;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.data.CacheControl;
import org.keelfs.client.disk.CacheCount;
import org.keelfs.client.disk.CacheRequest;
import org.keelfs.client.inode.InodeUse;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;

/**
 * Serves {@code keelfs cache}, whose requests are the names of extended attributes ({@link
 * CacheRequest}). Whoever may read a file may warm it, count it and drop it. Pins, and emptying the
 * cache, are for root and the owner of the mount. Thread-safe.
 */
final class CacheOperations {
    private final VfsParts parts;
    private final Predicate<Call> isOwner;
    private final ObjectMapper json = new ObjectMapper();

    CacheOperations(VfsParts parts, Predicate<Call> isOwner) {
        this.parts = parts;
        this.isOwner = isOwner;
    }

    /**
     * Answers a name that begins with {@link CacheRequest#STATUS}. The caller may read the inode.
     */
    byte[] answer(Call call, InodeId inode, String name) {
        if (!(parts.data().diskCache() instanceof CacheControl cache)) {
            throw new FsException(Errno.ENODATA);
        }
        call.beforeWait(WaitRank.OTHER_MOUNT);
        try {
            return json.writeValueAsBytes(
                    name.equals(CacheRequest.STATUS)
                            ? cache.disk().freshStatus()
                            : reply(call, inode, name, cache));
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("records always become JSON", e);
        }
    }

    private CacheRequest.Reply reply(Call call, InodeId inode, String name, CacheControl cache) {
        boolean isPrivileged = isOwner.test(call);
        try {
            if (CacheRequest.partOf(name) instanceof Integer part) {
                FsException.require(isPrivileged, Errno.EPERM, "not the owner of the mount");
                return new CacheRequest.Reply(
                        new CacheCount(0, cache.disk().dropPart(part), 0), 0, "");
            }
            if (!(CacheRequest.parse(name, isPrivileged) instanceof CacheRequest request)) {
                throw new FsException(Errno.ENODATA);
            }
            FsException.require(
                    isPrivileged || request.verb() != CacheRequest.Verb.PIN,
                    Errno.EPERM,
                    "not the owner of the mount");
            return apply(call, inode, request, cache);
        } catch (IOException e) {
            return new CacheRequest.Reply(CacheCount.NONE, 0, String.valueOf(e.getMessage()));
        }
    }

    private CacheRequest.Reply apply(
            Call call, InodeId inode, CacheRequest request, CacheControl cache) throws IOException {
        try (InodeUse use = parts.access().use(call, inode, LeaseMode.READ, false)) {
            Attributes file = use.attributes(call);
            long end = request.offset() + request.length();
            if (!file.isRegular()) {
                return new CacheRequest.Reply(CacheCount.NONE, Long.MAX_VALUE, "");
            }
            if (request.verb().fetches() && parts.data().isDirty(inode)) {
                parts.data().flush(inode);
            }
            CacheCount count = cache.apply(inode, file.size(), request);
            long next =
                    end >= file.size()
                            ? -1
                            : count.equals(CacheCount.NONE)
                                    ? parts.data().seek(inode, end, file.size(), true)
                                    : end;
            return new CacheRequest.Reply(count, next < 0 ? Long.MAX_VALUE : next, "");
        }
    }
}
