package org.keelfs.cli.pack;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.session.VolumeSession;
import org.keelfs.client.api.Call;
import org.keelfs.client.volume.VolumeFiles;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.Xattrs;

/**
 * The erasure coding rules of a volume. They are stored as JSON in the extended attribute {@link
 * Xattrs#PACK_RULES} of its root directory.
 *
 * @param all the rules, sorted by directory, with at most one for each directory
 */
public record PackRuleSet(List<PackRule> all) {
    public PackRuleSet {
        all = all.stream().sorted(Comparator.comparing(PackRule::directory)).toList();
    }

    /** Normalizes a path so that exactly one slash precedes each component. The root is "/". */
    public static String normalize(String path) {
        return VolumeFiles.components(path).stream()
                .map(Name::toString)
                .collect(Collectors.joining("/", "/", ""));
    }

    public static PackRuleSet read(VolumeSession session) {
        try {
            byte[] json =
                    session.fileSystem().getXattr(session.call(), InodeId.ROOT, Xattrs.PACK_RULES);
            return new PackRuleSet(List.of(new ObjectMapper().readValue(json, PackRule[].class)));
        } catch (FsException e) {
            if (e.errno() != Errno.ENODATA) {
                throw e;
            }
            return new PackRuleSet(List.of());
        } catch (IOException _) {
            throw new CliException(
                    ExitCode.FAILURE,
                    "the pack rules are damaged: run `setfattr -x "
                            + Xattrs.PACK_RULES
                            + "` on the mount point");
        }
    }

    /** Stores these rules, durably. */
    public void write(VolumeSession session) {
        byte[] json = JsonOutput.lines().apply(all).getBytes(StandardCharsets.UTF_8);
        FsException.require(
                json.length <= Xattrs.VALUE_BYTES_MAX,
                Errno.E2BIG,
                "the rules of a volume may take 64 KiB");
        // The role in the volume decides, not the local user, because the owner of a cluster need
        // not be root.
        Call call =
                session.fileSystem().privileges().isUnprivileged()
                        ? session.call()
                        : session.call().as(Caller.ROOT);
        try {
            if (all.isEmpty()) {
                session.fileSystem().removeXattr(call, InodeId.ROOT, Xattrs.PACK_RULES);
            } else {
                session.fileSystem()
                        .setXattr(call, InodeId.ROOT, Xattrs.PACK_RULES, json, 0, false);
            }
        } catch (FsException e) {
            throw e.errno() == Errno.EPERM
                    ? new FsException(
                            Errno.EPERM,
                            "only the role root, or the owner of a private volume, changes pack rules",
                            e)
                    : e;
        }
        session.fileSystem().fsyncDirectory(session.call(), InodeId.ROOT, 0, false);
    }

    public PackRuleSet without(String directory) {
        return new PackRuleSet(
                all.stream().filter(rule -> !rule.directory().equals(directory)).toList());
    }

    /** Returns these rules with one added, which replaces any older rule for its directory. */
    public PackRuleSet with(PackRule rule) {
        return new PackRuleSet(
                Stream.concat(without(rule.directory()).all.stream(), Stream.of(rule)).toList());
    }

    /** The nearest rule at or above a path, or null. */
    public @Nullable PackRule ruleFor(String path) {
        return all.reversed().stream()
                .filter(rule -> contains(rule.directory(), path))
                .findFirst()
                .orElse(null);
    }

    /** Returns the rules that apply to some file at or below a path. */
    public List<PackRule> rulesWithin(String path) {
        PackRule nearest = ruleFor(path);
        return all.stream()
                .filter(rule -> rule.equals(nearest) || contains(path, rule.directory()))
                .toList();
    }

    /**
     * Returns the smallest set of subtrees that contains all files at or below a path to which a
     * rule applies.
     */
    public List<String> treesWithin(String path) {
        if (ruleFor(path) != null) {
            return List.of(path);
        }
        var trees = new ArrayList<String>();
        for (PackRule rule : rulesWithin(path)) {
            if (trees.stream().noneMatch(tree -> contains(tree, rule.directory()))) {
                trees.add(rule.directory());
            }
        }
        return trees;
    }

    private static boolean contains(String directory, String path) {
        return directory.equals("/") || path.equals(directory) || path.startsWith(directory + "/");
    }
}
