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
    public SentAlerts sentAlerts() {
        byte[] value = keys.get(Family.CLUSTER, new byte[] {Keys.SENT_ALERTS});
        var row =
                value == null
                        ? Rows.SentAlerts.getDefaultInstance()
                        : RowMessages.parse(Rows.SentAlerts.parser(), value);
        return new SentAlerts(decode(row.getAlertsList()), decode(row.getUndeliveredList()));
    }

    private static List<Alert> decode(List<Rows.SentAlerts.Alert> alerts) {
        return alerts.stream()
                .map(in -> new Alert(in.getKey(), in.getText(), in.getSinceMs(), in.getOver()))
                .toList();
    }

    @Override
    public void putSentAlerts(SentAlerts alerts) {
        var row = Rows.SentAlerts.newBuilder();
        alerts.open().forEach(alert -> row.addAlerts(encode(alert)));
        alerts.undelivered().forEach(alert -> row.addUndelivered(encode(alert)));
        keys.put(Family.CLUSTER, new byte[] {Keys.SENT_ALERTS}, row.build().toByteArray());
    }

    private static Rows.SentAlerts.Alert.Builder encode(Alert alert) {
        return Rows.SentAlerts.Alert.newBuilder()
                .setKey(alert.key())
                .setText(alert.text())
                .setSinceMs(alert.sinceMs())
                .setOver(alert.over());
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
