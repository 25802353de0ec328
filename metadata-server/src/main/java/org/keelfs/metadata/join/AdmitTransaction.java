package org.keelfs.metadata.join;

import java.util.List;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.AuthorityTables;
import org.keelfs.schema.CertificateRow;
import org.keelfs.schema.HostRow;
import org.keelfs.schema.InvitationRow;
import org.keelfs.schema.Tables;

/**
 * Uses an invitation up, and records the certificates of its host, all or nothing. EAGAIN when the
 * invitation or a name was taken while the certificates were signed.
 *
 * @param used the invitation with the request and the reply
 * @param issued certificates with new names
 * @param hosts the rights of a limited client
 */
record AdmitTransaction(
        InvitationRow used,
        List<CertificateRow> issued,
        List<CertificateRow> renewed,
        List<HostRow> hosts)
        implements Transaction<Boolean> {
    @Override
    public Boolean apply(Tables tables) {
        AuthorityTables rows = tables.authority();
        InvitationRow present = rows.invitation(used.id());
        if (present == null
                || !present.isOpen()
                || issued.stream().anyMatch(each -> rows.certificate(each.name()) != null)) {
            throw new FsException(Errno.EAGAIN, "another host has joined meanwhile");
        }
        rows.putInvitation(used);
        issued.forEach(rows::putCertificate);
        hosts.forEach(tables.people()::putHost);
        return new RecordTransaction(renewed).apply(tables);
    }
}
