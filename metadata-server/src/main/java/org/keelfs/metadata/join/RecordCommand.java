package org.keelfs.metadata.join;

import java.util.List;
import org.keelfs.metadata.log.MetadataCommand;
import org.keelfs.schema.CertificateRow;
import org.keelfs.schema.Tables;

/** Records certificates. A row stays if its certificate is the later one. */
record RecordCommand(List<CertificateRow> certificates) implements MetadataCommand<Boolean> {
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
