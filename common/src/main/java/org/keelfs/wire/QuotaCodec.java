package org.keelfs.wire;

import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.QuotaUse;
import org.keelfs.schema.Usage;
import org.keelfs.wire.proto.QuotaProto.QuotaValue;
import org.keelfs.wire.proto.QuotaProto.UsageValue;

/** Converts quotas and usage to messages and back. Stateless. */
public final class QuotaCodec {
    private QuotaCodec() {}

    public static UsageValue encode(Usage usage) {
        return UsageValue.newBuilder().setBlocks(usage.blocks()).setFiles(usage.files()).build();
    }

    public static Usage decode(UsageValue value) {
        return new Usage(value.getBlocks(), value.getFiles());
    }

    public static QuotaValue encode(QuotaUse use) {
        QuotaAccount account = use.quota().account();
        return QuotaValue.newBuilder()
                .setKindValue(account.kind().ordinal())
                .setId(account.id())
                .setUsed(encode(use.used()))
                .setLimit(encode(use.quota().limit()))
                .build();
    }

    public static QuotaAccount account(int volume, QuotaValue value) {
        return new QuotaAccount(
                volume, QuotaAccount.Kind.values()[value.getKind().getNumber()], value.getId());
    }
}
