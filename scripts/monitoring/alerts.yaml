# Rules for Prometheus. The metadata server sends the same alerts by itself (alert-webhook, alert-mail).
# `keelfs dashboard --metrics` prints the configuration that collects the metrics.
groups:
  - name: keelfs
    rules:
      - alert: KeelfsMetadataServerDown
        expr: up{job="keelfs"} == 0
        for: 1m
        annotations: { summary: "The metadata server {{ $labels.instance }} does not respond" }
      - alert: KeelfsNoLeader
        expr: max by (job) (keelfs_metadata_leader) == 0
        for: 1m
        annotations: { summary: "No metadata server leads: start a majority of them" }
      - alert: KeelfsMetadataServerSilent
        expr: keelfs_metadata_member_up == 0
        for: 1m
        annotations: { summary: "Metadata server {{ $labels.server }} does not respond to the leader" }
      - alert: KeelfsMetadataServerBehind
        expr: keelfs_metadata_member_lag_entries >= 5000
        for: 10m
        annotations: { summary: "Metadata server {{ $labels.server }} is {{ $value }} log entries behind" }
      - alert: KeelfsNotHealthy
        expr: keelfs_cluster_problems > 0
        for: 10m
        annotations: { summary: "The cluster is not healthy (problems: {{ $value }}): keelfs status" }
      - alert: KeelfsNodeDown
        expr: keelfs_node_up == 0
        for: 1m
        annotations: { summary: "Storage node {{ $labels.node }} is down: start it, or replace its disk" }
      - alert: KeelfsUnderReplicated
        expr: sum(keelfs_cluster_under_replicated_chunks) > 0
        for: 10m
        annotations: { summary: "Under-replicated chunks: {{ $value }}" }
      - alert: KeelfsPacksMissFragments
        expr: keelfs_cluster_packs{kind=~"degraded|unreadable"} > 0
        for: 10m
        annotations: { summary: "Packs that are {{ $labels.kind }}: {{ $value }}" }
      - alert: KeelfsSpace
        expr: keelfs_cluster_space_bytes{kind="free"} / ignoring(kind) keelfs_cluster_space_bytes{kind="total"} < 0.2
        annotations: { summary: "{{ $value | humanizePercentage }} of all space is free" }
      - alert: KeelfsDiskErrors
        expr: keelfs_node_disk_errors > 0
        annotations: { summary: "Disk errors of {{ $labels.node }}: {{ $value }}" }
      - alert: KeelfsNodeLogError
        expr: time() - keelfs_node_last_error_timestamp_seconds < 600
        annotations: { summary: "Storage node {{ $labels.node }} logged an error: look for ERROR in its log" }
      - alert: KeelfsMetadataServerLogError
        expr: time() - keelfs_metadata_member_last_error_timestamp_seconds < 600
        annotations: { summary: "Metadata server {{ $labels.server }} logged an error: look for ERROR in its log" }
      - alert: KeelfsSlowNode
        expr: >
          keelfs_node_fsync_p99_seconds > 0.02
          and keelfs_node_fsync_p99_seconds > 5 * scalar(quantile(0.5, keelfs_node_fsync_p99_seconds))
        for: 2m
        annotations: { summary: "The p99 fsync latency of {{ $labels.node }} is {{ $value | humanizeDuration }}" }
      - alert: KeelfsCertificateExpires
        expr: >
          keelfs_node_certificate_expiry_timestamp_seconds > 0
          and keelfs_node_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        annotations: { summary: "The certificate of {{ $labels.node }} was not renewed" }
      - alert: KeelfsClockSkew
        expr: abs(keelfs_node_clock_ahead_seconds) > 2
        for: 1m
        annotations: { summary: "The clock of {{ $labels.node }} is {{ $value }} s ahead" }
      - alert: KeelfsOperationBlocked
        expr: keelfs_client_longest_wait_seconds > 60
        annotations: { summary: "A program on {{ $labels.mount }} waits for {{ $value | humanizeDuration }}: keelfs waits DIR" }
