package org.keelfs.base;

import java.util.Locale;

/** Counts in messages, with the singular for one. Stateless. */
public final class Plural {
    private Plural() {}

    /** The count and a noun whose plural ends in s: {@code 1 chunk}, {@code 1,200 chunks}. */
    public static String of(long count, String noun) {
        return of(count, noun, noun + "s");
    }

    /** The count and the words that follow it: {@code 1 chunk has}, {@code 2 chunks have}. */
    public static String of(long count, String singular, String plural) {
        return String.format(Locale.ROOT, "%,d %s", count, form(count, singular, plural));
    }

    /** Only the words, for a verb or a pronoun that stands apart from its count. */
    public static String form(long count, String singular, String plural) {
        return count == 1 ? singular : plural;
    }
}
