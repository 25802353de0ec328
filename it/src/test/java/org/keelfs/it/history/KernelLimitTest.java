package org.keelfs.it.history;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Each limit of the kernel is accepted, and the wrong answers closest to it are found. */
class KernelLimitTest {
    private static final int MOUNTS = 2;
    private static final long MS = 1_000_000;

    private final List<RecordedCall> calls = new ArrayList<>();

    /**
     * @param text the object, the kind of call and its arguments
     */
    private void call(int mount, long begunMs, long endedMs, String text, String answer) {
        List<String> words = List.of(text.split(" "));
        calls.add(
                new RecordedCall(
                        mount,
                        mount,
                        words.get(1),
                        words.getFirst(),
                        words.subList(2, words.size()),
                        begunMs * MS,
                        endedMs * MS,
                        0,
                        answer,
                        0));
    }

    private ExcusingChecker.Verdict verdict() {
        return HistoryCheck.verdict(calls.getFirst().object(), calls, MOUNTS);
    }

    private void excused(
            KernelLimit by, int mount, long begunMs, long endedMs, String text, String answer) {
        call(mount, begunMs, endedMs, text, answer);
        assertNull(verdict().problem());
        assertEquals(List.of(by + ": " + calls.getLast()), verdict().excused());
        calls.removeLast();
    }

    private void found(int mount, long begunMs, long endedMs, String text, String answer) {
        call(mount, begunMs, endedMs, text, answer);
        assertNotNull(verdict().problem(), calls.getLast()::toString);
        calls.removeLast();
    }

    @Test
    void zerosBesideATruncationAreNotExcused() {
        call(1, 1, 2, "l0 append 7", "");
        call(1, 3, 6, "l0 empty opened", "");
        found(1, 4, 5, "l0 read opened", "0");
    }

    @Test
    void zerosStandOnlyForRecordsThatTheSameMountIsAppending() {
        call(2, 1, 2, "l0 append 7", "");
        call(1, 3, 6, "l0 append 8", "");
        excused(KernelLimit.ZEROS_BESIDE_APPEND, 1, 4, 5, "l0 read opened", "7,0");
        found(2, 4, 5, "l0 read opened", "7,0");
        found(1, 7, 8, "l0 read opened", "7,0");
        found(1, 4, 5, "l0 read opened", "0");
        found(1, 4, 5, "l0 read opened", "7,0,0");
    }

    @Test
    void statShowsAnOldSizeOnlyBesideATruncationOnTheSameMount() {
        call(2, 1, 2, "s0 resize 50", "");
        call(1, 3, 4, "s0 resize 100", "");
        call(2, 5, 6, "s0 resize 200", "");
        call(1, 7, 8, "s0 grow 5", "");
        call(1, 10, 13, "s0 resize 300", "");
        excused(KernelLimit.OLD_SIZE_BESIDE_TRUNCATION, 1, 11, 12, "s0 size", "100");
        excused(KernelLimit.OLD_SIZE_BESIDE_TRUNCATION, 1, 11, 12, "s0 size", "105");
        found(2, 11, 12, "s0 size", "100");
        found(1, 14, 15, "s0 size", "100");
        found(1, 11, 12, "s0 size", "106");
        found(1, 11, 12, "s0 size", "0");
    }

    @Test
    void noCallMayShowAnOldSizeBesideARecall() {
        call(2, 1, 2, "s0 resize 100", "");
        call(2, 3, 4, "s0 resize 200", "");
        call(2, 5, 8, "s0 resize 300", "");
        found(1, 6, 7, "s0 size sought", "100");
        found(1, 6, 7, "s0 size", "100");
        found(1, 6, 7, "s0 size sought", "150");
        found(1, 9, 10, "s0 size sought", "200");
    }

    @Test
    void aCachedReadBesideARecallNeitherEndsEarlyNorShowsOldBytes() {
        call(2, 1, 2, "l0 append 6", "");
        call(2, 3, 4, "l0 empty", "");
        call(2, 5, 6, "l0 append 7", "");
        call(2, 7, 8, "l0 append 8", "");
        call(2, 9, 12, "l0 append 9", "");
        found(1, 10, 11, "l0 read opened", "7");
        found(1, 10, 11, "l0 read", "7");
        found(1, 10, 11, "l0 read opened", "6");
        found(1, 13, 14, "l0 read opened", "7");
    }

    @Test
    void aLookupFindsTheOldFileOnlyJustAfterAnotherMountChangedTheName() {
        call(1, 1, 2, "n create d0/a", "5");
        call(1, 3, 4, "n create d0/b", "6");
        call(2, 5, 6, "n exchange d0/a d0/b", "");
        excused(KernelLimit.OLD_NAME, 1, 20, 21, "n lookup d0/a", "5");
        found(2, 20, 21, "n lookup d0/a", "5");
        found(1, 20, 21, "n lookup d0/a", "7");
        found(1, 20, 21, "n list d0", "d0/a:5,d0/b:6");
        found(1, 1_300, 1_301, "n lookup d0/a", "5");
    }

    @Test
    void aMountThatIsStaleOftenIsFoundAlthoughARuleCoversEachCall() {
        for (int round = 1; round <= 3; round++) {
            long at = 20L * round;
            call(2, at, at + 1, "s0 resize " + at, "");
            call(2, at + 2, at + 3, "s0 resize " + (at + 1), "");
            call(1, at + 4, at + 9, "s0 resize 1", "");
            call(1, at + 5, at + 6, "s0 size", Long.toString(at));
            call(1, at + 7, at + 8, "s0 size", "1");
            assertEquals(round < 3, verdict().problem() == null, verdict()::toString);
        }
    }
}
