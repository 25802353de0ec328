package org.keelfs.cli.pack;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.base.FsException;

final class PackRuleSetTest {
    private static PackRule rule(String directory, String... dedup) {
        return new PackRule(
                PackRuleSet.normalize(directory), 0, "xor", false, List.of(dedup), 0, null);
    }

    @Test
    void theNearestRuleWinsAndEachTreeIsWalkedOnce() {
        var rules = new PackRuleSet(List.of(rule("a/b/"), rule("/a-b"), rule("./a"), rule("c//d")));
        assertEquals(rule("a/b"), rules.ruleFor("/a/b/file"));
        assertEquals(rule("a"), rules.ruleFor("/a/bc"));
        assertNull(rules.ruleFor("/c"));
        assertEquals(List.of("/a", "/a-b", "/c/d"), rules.treesWithin("/"));
        assertEquals(List.of("/a/x"), rules.treesWithin("/a/x"));
        assertEquals(List.of(rule("a")), rules.rulesWithin("/a/x"));
        assertEquals(List.of("/"), rules.with(rule("/")).treesWithin("/"));
    }

    @Test
    void aPatternChoosesTheFilesThatAreDeduplicated() {
        assertTrue(rule("a", "*.img", "*.iso").optionsFor("/a/b/c.iso").dedup());
        assertFalse(rule("a", "*.iso").optionsFor("/a/b.iso/c").dedup());
        assertThrows(FsException.class, () -> rule("a", "[a"));
        assertThrows(FsException.class, () -> rule("a", "b/*.iso"));
    }
}
