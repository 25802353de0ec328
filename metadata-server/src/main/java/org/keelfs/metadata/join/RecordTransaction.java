package org.keelfs.metadata.join;

import java.util.List;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.CertificateRow;
import org.keelfs.schema.Tables;

/** Records certificates. An existing row is kept if its certificate is the later one. */
record RecordTransaction(List<CertificateRow> certificates) implements Transaction<Boolean> {
    @Override
    public Boolean apply(Tables tables) {
        for (CertificateRow each : certificates) {
            CertificateRow last = tables.authority().certificate(each.name());
            if (last == null || each.isLaterThan(last)) {
                tables.authority().putCertificate(each);
            }
        }
        return true;
    }
}
