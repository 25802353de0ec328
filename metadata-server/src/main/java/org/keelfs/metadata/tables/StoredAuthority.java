package org.keelfs.metadata.tables;

import com.google.protobuf.ByteString;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.schema.AuthorityTables;
import org.keelfs.schema.CertificateRow;
import org.keelfs.schema.InvitationRow;
import org.keelfs.schema.proto.Rows;

/**
 * Implements {@link AuthorityTables}, the tables of the CA, over a key space. As thread-safe as the
 * key space.
 */
record StoredAuthority(KeySpace keys) implements AuthorityTables {
    @Override
    public byte @Nullable [] backupKey() {
        return keys.get(Family.CLUSTER, new byte[] {Keys.BACKUP_KEY});
    }

    @Override
    public void putBackupKey(byte[] text) {
        keys.put(Family.CLUSTER, new byte[] {Keys.BACKUP_KEY}, text);
    }

    @Override
    public @Nullable CertificateRow certificate(String name) {
        byte[] key = keyOf(name);
        byte[] value = keys.get(Family.CLUSTER, key);
        return value == null ? null : certificateOf(key, value);
    }

    @Override
    public List<CertificateRow> certificatesAfter(String name, int limit) {
        List<CertificateRow> rows = new ArrayList<>();
        keys.scan(
                Family.CLUSTER,
                new byte[] {Keys.CERTIFICATE},
                keyOf(name + '\0'),
                (key, value) -> rows.size() < limit && rows.add(certificateOf(key, value)));
        return rows;
    }

    @Override
    public void putCertificate(CertificateRow row) {
        var value =
                Rows.Certificate.newBuilder()
                        .setRole(row.role())
                        .setAccount(row.account())
                        .setIssuedMs(row.issuedMs())
                        .setUntilMs(row.untilMs())
                        .setKeyHash(ByteString.copyFrom(row.keyHash()));
        keys.put(Family.CLUSTER, keyOf(row.name()), value.build().toByteArray());
    }

    @Override
    public @Nullable InvitationRow invitation(byte[] id) {
        byte[] key = Keys.of(Keys.INVITATION, id);
        byte[] value = keys.get(Family.CLUSTER, key);
        return value == null ? null : invitationOf(key, value);
    }

    @Override
    public List<InvitationRow> invitations() {
        List<InvitationRow> rows = new ArrayList<>();
        byte[] prefix = {Keys.INVITATION};
        keys.scan(
                Family.CLUSTER, prefix, prefix, (key, value) -> rows.add(invitationOf(key, value)));
        return rows;
    }

    @Override
    public void putInvitation(InvitationRow row) {
        var value =
                Rows.Invitation.newBuilder()
                        .setRequest(ByteString.copyFrom(row.request()))
                        .setInviter(row.inviter())
                        .setInviterIssuedMs(row.inviterIssuedMs())
                        .setExpiresMs(row.expiresMs())
                        .setUsedBy(ByteString.copyFrom(row.usedBy()))
                        .setReply(ByteString.copyFrom(row.reply()));
        keys.put(Family.CLUSTER, Keys.of(Keys.INVITATION, row.id()), value.build().toByteArray());
    }

    @Override
    public void deleteInvitation(InvitationRow row) {
        keys.delete(Family.CLUSTER, Keys.of(Keys.INVITATION, row.id()));
    }

    private static byte[] keyOf(String name) {
        return Keys.of(Keys.CERTIFICATE, name.getBytes(StandardCharsets.UTF_8));
    }

    private static CertificateRow certificateOf(byte[] key, byte[] value) {
        var in = RowMessages.parse(Rows.Certificate.parser(), value);
        return new CertificateRow(
                new String(Keys.from(key, 1), StandardCharsets.UTF_8),
                in.getRole(),
                in.getIssuedMs(),
                in.getUntilMs(),
                in.getKeyHash().toByteArray(),
                in.getAccount());
    }

    private static InvitationRow invitationOf(byte[] key, byte[] value) {
        var in = RowMessages.parse(Rows.Invitation.parser(), value);
        return new InvitationRow(
                Keys.from(key, 1),
                in.getRequest().toByteArray(),
                in.getInviter(),
                in.getInviterIssuedMs(),
                in.getExpiresMs(),
                in.getUsedBy().toByteArray(),
                in.getReply().toByteArray());
    }
}
