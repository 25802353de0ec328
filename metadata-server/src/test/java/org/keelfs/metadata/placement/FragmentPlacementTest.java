package org.keelfs.metadata.placement;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.NodeId;

final class FragmentPlacementTest {
    private static final ErasureCode CODE = new ErasureCode(4, 2);

    /** A node for each word "rack/host". */
    private static List<Candidate> nodes(String places, long freeBytes) {
        var all = new ArrayList<Candidate>();
        Stream.of(places.split(" "))
                .forEach(
                        place ->
                                all.add(
                                        new Candidate(
                                                new NodeId(all.size() + 1),
                                                "node" + (all.size() + 1),
                                                place.substring(0, 1),
                                                place,
                                                freeBytes,
                                                1L << 40,
                                                0,
                                                true)));
        return all;
    }

    private static long most(
            List<Candidate> all, List<NodeId> chosen, Function<Candidate, String> domain) {
        return Collections.max(
                all.stream()
                        .filter(each -> chosen.contains(each.node()))
                        .collect(Collectors.groupingBy(domain, Collectors.counting()))
                        .values());
    }

    @Test
    void noHostAndNoRackWithoutNeedGetsMoreThanTheParityCount() {
        List<Candidate> racks = nodes("a/1 a/1 a/2 a/2 a/3 b/1 b/1 b/1 c/1 c/2", 1L << 39);
        List<Candidate> uneven = nodes("a/1 a/1 a/1 a/1 b/1 b/1 b/2 b/2", 1L << 39);
        for (long seed = 0; seed < 200; seed++) {
            assertEquals(
                    2, most(racks, FragmentPlacement.choose(racks, CODE, seed), Candidate::rack));
            assertEquals(
                    2,
                    most(
                            uneven,
                            FragmentPlacement.choose(uneven, CODE, seed),
                            Candidate::hostname));
        }
    }

    @Test
    void aRefusalSaysWhatIsMissing() {
        FsException few =
                assertThrows(
                        FsException.class,
                        () ->
                                FragmentPlacement.choose(
                                        nodes("a/1 a/1 a/1 a/2 a/2 a/2", 1L << 39), CODE, 1));
        assertEquals(Errno.ENXIO, few.errno());
        assertEquals(
                "parity 4+2 needs 6 storage nodes on 3 hosts, at most 2 on each host; alive: 6 nodes on 2 hosts",
                few.getMessage());
        assertEquals(
                Errno.ENOSPC,
                assertThrows(
                                FsException.class,
                                () ->
                                        FragmentPlacement.choose(
                                                nodes("a/1 a/2 a/3", 1), ErasureCode.XOR, 1))
                        .errno());
    }
}
