package org.keelfs.cli.files;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import org.junit.jupiter.api.Test;
import org.keelfs.cli.output.CliException;

final class CopyTargetTest {
    /** Without its end, such a path names a file, which the command would replace. */
    @Test
    void putAndGetRefuseATargetThatNamesADirectory() {
        for (String target : new String[] {"iso/f/", "iso/f/."}) {
            var put = new PutCommand();
            put.file = "source";
            put.nameOption = target;
            var get = new GetCommand();
            get.name = "source";
            get.file = target;

            String refusal = target + " names a directory: add the name of the file";
            assertEquals(refusal, assertThrows(CliException.class, put::call).getMessage());
            assertEquals(refusal, assertThrows(CliException.class, get::call).getMessage());
        }
    }
}
