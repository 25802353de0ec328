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
 * Atomically consumes an invitation and records the certificates of its host. Fails with EAGAIN if
 * the invitation or a name was taken while the certificates were being signed.
 *
 * @param used the invitation with the request and the reply
 * @param issued certificates with new names
 * @param hosts the permissions of an unprivileged client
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
        hosts.forEach(tables.users()::putHost);
        return new RecordTransaction(renewed).apply(tables);
    }
}
