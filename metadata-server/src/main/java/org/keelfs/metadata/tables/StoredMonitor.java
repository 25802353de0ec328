package org.keelfs.metadata.tables;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.schema.MonitorTables;
import org.keelfs.schema.proto.Rows;

/** {@link MonitorTables} over a key space. As thread-safe as the key space. */
record StoredMonitor(KeySpace keys) implements MonitorTables {
    @Override
    public @Nullable String metricsKey() {
        byte[] value = keys.get(Family.CLUSTER, new byte[] {Keys.METRICS_KEY});
        return value == null ? null : new String(value, StandardCharsets.UTF_8);
    }

    @Override
    public void putMetricsKey(String key) {
        keys.put(
                Family.CLUSTER,
                new byte[] {Keys.METRICS_KEY},
                key.getBytes(StandardCharsets.UTF_8));
    }

    @Override
    public List<SentAlert> sentAlerts() {
        byte[] value = keys.get(Family.CLUSTER, new byte[] {Keys.SENT_ALERTS});
        if (value == null) {
            return List.of();
        }
        return RowMessages.parse(Rows.SentAlerts.parser(), value).getAlertsList().stream()
                .map(in -> new SentAlert(in.getKey(), in.getText(), in.getSinceMs()))
                .toList();
    }

    @Override
    public void putSentAlerts(List<SentAlert> alerts) {
        var out = Rows.SentAlerts.newBuilder();
        for (SentAlert alert : alerts) {
            out.addAlerts(
                    Rows.SentAlerts.Alert.newBuilder()
                            .setKey(alert.key())
                            .setText(alert.text())
                            .setSinceMs(alert.sinceMs()));
        }
        keys.put(Family.CLUSTER, new byte[] {Keys.SENT_ALERTS}, out.build().toByteArray());
    }

    @Override
    public List<SpacePoint> spaceHistory() {
        List<SpacePoint> points = new ArrayList<>();
        byte[] prefix = {Keys.SPACE};
        keys.scan(Family.CLUSTER, prefix, prefix, (key, value) -> points.add(pointOf(key, value)));
        return points;
    }

    private static SpacePoint pointOf(byte[] key, byte[] value) {
        var in = RowMessages.parse(Rows.Space.parser(), value);
        return new SpacePoint(Keys.longAt(key, 1), in.getUsedBytes(), in.getTotalBytes());
    }

    @Override
    public void putSpacePoint(SpacePoint point) {
        var out =
                Rows.Space.newBuilder()
                        .setUsedBytes(point.usedBytes())
                        .setTotalBytes(point.totalBytes());
        keys.put(Family.CLUSTER, Keys.of(Keys.SPACE, point.atS()), out.build().toByteArray());
    }

    @Override
    public void deleteSpacePoint(SpacePoint point) {
        keys.delete(Family.CLUSTER, Keys.of(Keys.SPACE, point.atS()));
    }
}
