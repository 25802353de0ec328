package org.keelfs.client.changes;

import java.util.List;
import org.keelfs.model.Name;
import org.keelfs.wire.proto.ChangeProto.WatchEvent;

/**
 * A durable change to a volume, made by any host. A path is a list of decrypted names.
 *
 * @param target the other path of a rename or an exchange, and otherwise empty
 * @param directory whether the path is a directory
 * @param timeMs milliseconds since 1970, by the server's clock
 * @param client the name in the certificate of the host or user
 */
public record VolumeEvent(
        WatchEvent.Action action,
        List<Name> path,
        List<Name> target,
        boolean directory,
        long timeMs,
        int uid,
        String client) {
    /**
     * Returns whether the event affects a directory or anything below it. Renaming one of its
     * ancestors does, and a lost event may.
     */
    public boolean concerns(List<Name> top) {
        return switch (action) {
            case LOST -> true;
            case RENAME, EXCHANGE ->
                    startsWith(path, top)
                            || startsWith(target, top)
                            || startsWith(top, path)
                            || startsWith(top, target);
            default -> startsWith(path, top);
        };
    }

    private static boolean startsWith(List<Name> names, List<Name> first) {
        return names.size() >= first.size() && names.subList(0, first.size()).equals(first);
    }
}
