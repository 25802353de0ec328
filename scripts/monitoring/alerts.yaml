# Rules for Prometheus. The metadata server sends the same alerts by itself (alert-webhook, alert-mail).
# `keelfs dashboard --metrics` prints the configuration that collects the metrics.
groups:
  - name: keelfs
    rules:
      - alert: KeelfsMetadataServerDown
        expr: up{job="keelfs"} == 0
        for: 1m
        annotations: { summary: "The metadata server {{ $labels.instance }} does not answer" }
      - alert: KeelfsNotHealthy
        expr: keelfs_cluster_problems > 0
        for: 10m
        annotations: { summary: "The cluster has {{ $value }} problems: keelfs status" }
      - alert: KeelfsNodeDown
        expr: keelfs_node_up == 0
        for: 1m
        annotations: { summary: "Storage node {{ $labels.node }} is silent: start it, or replace its disk" }
      - alert: KeelfsReplicasMissing
        expr: sum(keelfs_cluster_chunks_short) > 0
        for: 10m
        annotations: { summary: "{{ $value }} chunks have too few replicas" }
      - alert: KeelfsSpace
        expr: keelfs_cluster_space_bytes{kind="free"} / ignoring(kind) keelfs_cluster_space_bytes{kind="total"} < 0.2
        annotations: { summary: "{{ $value | humanizePercentage }} of all space is free" }
      - alert: KeelfsDiskErrors
        expr: keelfs_node_disk_errors > 0
        annotations: { summary: "The disk of {{ $labels.node }} returned {{ $value }} errors" }
      - alert: KeelfsSlowNode
        expr: >
          keelfs_node_sync_p99_seconds > 0.02
          and keelfs_node_sync_p99_seconds > 5 * scalar(quantile(0.5, keelfs_node_sync_p99_seconds))
        for: 2m
        annotations: { summary: "{{ $labels.node }} takes {{ $value | humanizeDuration }} to store data" }
      - alert: KeelfsCertificateEnds
        expr: keelfs_node_certificate_end_time > 0 and keelfs_node_certificate_end_time - time() < 14 * 86400
        annotations: { summary: "The certificate of {{ $labels.node }} was not renewed" }
      - alert: KeelfsClock
        expr: abs(keelfs_node_clock_ahead_seconds) > 2
        for: 1m
        annotations: { summary: "The clock of {{ $labels.node }} is {{ $value }} s ahead" }
      - alert: KeelfsProgramWaits
        expr: keelfs_client_longest_wait_seconds > 60
        annotations: { summary: "A program on {{ $labels.mount }} waits for {{ $value | humanizeDuration }}: keelfs waits DIR" }
