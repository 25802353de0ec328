package org.keelfs.metadata.raft;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Assertions;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.MetadataLogContract;
import org.keelfs.security.pki.CertificateAuthority;

class RatisLogTest extends MetadataLogContract {
    private TestMember member;

    @Override
    protected MetadataLog open(Path directory) {
        try {
            if (member == null) {
                var authority = CertificateAuthority.create(scratch.resolve("pki"));
                member = new TestMember(authority, "m1", directory, fatal::add);
                return member.found();
            }
            member.close();
            member.start();
            return TestMember.awaitLeader(member).getValue();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    protected void release() {
        Assertions.assertDoesNotThrow(member::close);
    }
}
