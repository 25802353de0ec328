package org.keelfs.it.posix;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.keelfs.it.cluster.Tags;

/** Programs that change a directory while they read it. */
@Tag(Tags.EXTENDED)
class ListingTest extends MountTest {
    /** More entries than one answer to the kernel holds. */
    private static final String CHANGE_EACH =
            """
            perl -MFile::Copy -e '
                my %change = (
                    rename => sub { rename($_[0], "$_[0].bak") or die "rename: $!" },
                    away => sub { rename($_[0], "d/TEMP") && rename("d/TEMP", $_[0]) or die "rename: $!" },
                    copy => sub { copy($_[0], "$_[0].bak") or die "copy: $!" },
                    remove => sub { unlink($_[0]) or die "unlink: $!" });
                sub names { grep { !/^\\.\\.?$/ } readdir($_[0]) }
                for my $what (sort keys %change) {
                    mkdir("d") or die; for (1..2000) { open(my $f, ">", "d/f$_") or die }
                    opendir(my $d, "d") or die; my $steps = 0;
                    while (defined(my $name = readdir($d))) {
                        next if $name =~ /^\\.\\.?$/;
                        last if ++$steps > 5000;
                        $change{$what}->("d/$name");
                    }
                    rewinddir($d); my @left = names($d);
                    print "$what: met $steps, left ", scalar(@left), "\\n";
                    unlink("d/$_") for @left; rmdir("d") or die "rmdir: $!";
                }'
            """;

    @Test
    void aLoopThatChangesEachEntryMeetsEachOnce() {
        assertEquals(
                """
                away: met 2000, left 2000
                copy: met 2000, left 4000
                remove: met 2000, left 0
                rename: met 2000, left 2000
                """,
                onMount(CHANGE_EACH, LONG));
    }

    @Test
    void aListingShowsTheParentsInode() {
        String make = "mkdir -p p/d q; mv p q; mv q/p .; cd p/d; ";
        String[] shown =
                onMount(make + "stat -c '%i ..' ..; ls -ai1 | grep ' \\.\\.$'", LONG).split("\n");
        assertEquals(shown[0], shown[1].strip());
    }
}
