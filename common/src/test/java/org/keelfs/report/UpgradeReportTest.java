package org.keelfs.report;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Release;
import org.keelfs.schema.MetadataFormat;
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
        status.setFormat(MetadataFormat.NEWEST);
        for (String release : List.of(Release.VERSION, "0.3.0", "0.10.0", "", "nonsense")) {
            addMember("m" + release, release);
            status.addNodesBuilder().setName("n" + release).setRelease(release);
            status.addMountsBuilder().setHost("h" + release).setDirectory("/").setVersion(release);
        }
        assertEquals(List.of(List.of("m0.3.0"), List.of("n0.3.0"), List.of("h0.3.0:/")), old());
    }

    @Test
    void aSilentMemberIsNamedOnlyWhileTheFormatWaitsForIt() {
        addMember("leader", Release.VERSION);
        addMember("silent", "");
        status.setFormat(MetadataFormat.PREVIOUS);
        assertEquals(List.of(List.of("silent")), old());
        status.setFormat(MetadataFormat.NEWEST);
        assertEquals(List.of(), old());
    }

    @Test
    void theLinesGiveTheOrderOfTheRestarts() {
        addMember("m1", "0.3.0");
        status.addNodesBuilder().setName("n1").setRelease("0.3.0");
        status.addMountsBuilder().setHost("h1").setDirectory("/mnt").setVersion("0.3.0");
        assertEquals(
                List.of(
                        "not upgraded yet: metadata server m1. Next to restart with the new release.",
                        "not upgraded yet: storage node n1. To restart after the metadata servers.",
                        "not upgraded yet: mount h1:/mnt. To restart after the storage nodes."),
                UpgradeReport.of(status.build()).stream().map(UpgradeReport::summary).toList());
    }
}
