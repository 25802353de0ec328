package org.keelfs.report;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Release;
import org.keelfs.wire.proto.MetadataProto.StatusReply;

/** Which processes the status calls old. */
class UpgradeReportTest {
    private final StatusReply.Builder status = StatusReply.newBuilder();

    private void addMember(String name, String release) {
        status.addMembersBuilder()
                .setLeader(status.getMembersCount() == 1)
                .setRelease(release)
                .getMemberBuilder()
                .setName(name);
    }

    private List<List<String>> old() {
        return UpgradeReport.of(status.build()).stream().map(UpgradeReport::names).toList();
    }

    @Test
    void onlyEarlierVersionsAreNamed() {
        status.setFormat(12);
        for (String release : List.of(Release.VERSION, "0.1.0", "0.10.0", "", "nonsense")) {
            addMember("m" + release, release);
            status.addNodesBuilder().setName("n" + release).setRelease(release);
            status.addMountsBuilder().setHost("h" + release).setDirectory("/").setVersion(release);
        }
        assertEquals(List.of(List.of("m0.1.0"), List.of("n0.1.0"), List.of("h0.1.0:/")), old());
    }

    @Test
    void aSilentMemberIsNamedOnlyWhileTheFormatWaitsForIt() {
        addMember("leader", Release.VERSION);
        addMember("silent", "");
        assertEquals(List.of(List.of("silent")), old());
        status.setFormat(12);
        assertEquals(List.of(), old());
    }

    @Test
    void anOldLeaderSaysNothingOfTheOthers() {
        addMember("leader", "");
        addMember("other", "");
        assertEquals(List.of(List.of("leader")), old());
        assertTrue(UpgradeReport.of(status.build()).getFirst().summary().contains("cannot name"));
    }
}
