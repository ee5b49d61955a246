# Alert rules for Parley. Severity "page" means that users are affected now, and "ticket" that
# they will be if nothing is done. The annotation "runbook_url" links to the action, and "runbook"
# is its section in the source tree.
groups:
  - name: parley
    rules:
      - alert: ParleyGone
        expr: absent(parley_build_info)
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Prometheus is not scraping any Parley server."
          description: Either no server is running or Prometheus cannot reach its admin port (--admin-listen).
          runbook: docs/reference/alerts.md#process-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleygone

      - alert: ParleyDiskHangs
        expr: parley_wal_writing_seconds > 4
        labels: {severity: page}
        annotations:
          summary: "A WAL write on {{ $labels.instance }} has been pending for {{ $value | humanizeDuration }}."
          description: Sends get no response and /readyz returns 503. Check the disk; restarting Parley does not help.
          runbook: docs/reference/alerts.md#disk-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleydiskhangs

      - alert: ParleySlowSync
        expr: parley_wal_slowest_sync_seconds > 1
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "WAL writes on {{ $labels.instance }} take up to {{ $value | humanizeDuration }}."
          description: Receipts are delayed by the same amount. Check disk latency.
          runbook: docs/reference/alerts.md#disk-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyslowsync

      - alert: ParleyReadOnly
        expr: parley_engine_disk_low == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full and sends are rejected."
          description: Reads and deletions continue. Enlarge the disk or delete conversations; sends resume without a restart.
          runbook: docs/reference/alerts.md#disk-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyreadonly

      - alert: ParleyDiskFills
        expr: parley_engine_disk_free_bytes < 10 * 1024 * 1024 * 1024 unless parley_engine_disk_free_bytes >= 0.4 * parley_engine_disk_size_bytes
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "The disk of {{ $labels.instance }} has {{ $value | humanize1024 }}B free."
          description: Uploads are rejected below --media-reserve (2 GiB by default) and sends below --disk-reserve. See "Full disk" in docs/operate/runbook.md.
          runbook: docs/reference/alerts.md#disk-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleydiskfills

      - alert: ParleyHeadsWait
        expr: parley_engine_heads_waiting >= parley_engine_heads_max - 1
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "All spare heads (memtables) on {{ $labels.instance }} are waiting to be flushed."
          description: The disk cannot keep up with writes, and sends are rejected as overloaded. Reduce the load or use a faster disk.
          runbook: docs/reference/alerts.md#disk-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyheadswait

      - alert: ParleyFlushesNeverRest
        expr: parley_engine_heads_waiting >= 1 and min_over_time(parley_engine_heads_waiting[10m]) >= 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The flush queue on {{ $labels.instance }} has not been empty for 10 minutes."
          description: The disk has no headroom, so sends will be rejected at the next peak.
          runbook: docs/reference/alerts.md#disk-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyflushesneverrest

      - alert: ParleyRefusesSends
        expr: rate(parley_engine_refused_full_total[5m]) > 0 or rate(parley_wal_refused_total[5m]) > 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is rejecting writes because the disk cannot keep up."
          runbook: docs/reference/alerts.md#disk-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyrefusessends

      - alert: ParleyRESTFailing
        expr: sum by (job, instance) (rate(parley_rest_responses_total{status=~"5.."}[5m])) / sum by (job, instance) (rate(parley_rest_responses_total[5m])) > 0.05
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} answers over 5% of REST requests with a 5xx status."
          runbook: docs/reference/alerts.md#process-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyrestfailing

      - alert: ParleyOverloaded
        expr: >-
          max by (job, instance) (parley_overloaded_connections > 0 or parley_overloaded_sockets > 0
          or parley_overloaded_log > 0 or parley_overloaded_workers > 0)
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is overloaded."
          description: Messages are late, and some requests or connections must be retried. /readyz names the cause.
          runbook: docs/reference/alerts.md#process-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyoverloaded

      - alert: ParleySessionsNearLimit
        expr: parley_gateway_sessions > 0.9 * (parley_gateway_sessions_max > 0)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize }} sessions, over 90% of the limit."
          description: At the limit, new clients are refused. Connected clients are not affected.
          runbook: docs/reference/alerts.md#process-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleysessionsnearlimit

      - alert: ParleyRowsNearBound
        expr: parley_engine_rows > 0.9 * parley_engine_rows_max
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize }} user rows, over 90% of the limit."
          description: At the limit, new users cannot sign in. Existing users are not affected. Raise --rows-max.
          runbook: docs/reference/alerts.md#process-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyrowsnearbound

      - alert: ParleyConversationsNearBound
        expr: parley_engine_waiting > 0.8 * parley_engine_waiting_max
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value | humanize }} commands on {{ $labels.instance }} are waiting for conversations to load, over 80% of the limit."
          description: At the limit, sends to conversations that are not in memory are rejected as overloaded. Raise --row-memory and check disk read latency.
          runbook: docs/reference/alerts.md#disk-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyconversationsnearbound

      - alert: ParleyFlushDebtGrows
        expr: parley_engine_flush_debt_bytes > 0.6 * parley_engine_flush_debt_bytes_max
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value | humanize1024 }}B of WAL on {{ $labels.instance }} is waiting to be flushed."
          description: The disk cannot keep up. Sends are rejected when the backlog reaches its limit.
          runbook: docs/reference/alerts.md#disk-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyflushdebtgrows

      - alert: ParleyMergeDebtGrows
        expr: parley_engine_merges_due > 16 and deriv(parley_engine_merges_due[30m]) > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value | humanize }} segments on {{ $labels.instance }} are waiting for compaction, and the backlog is growing."
          description: Reads of older conversations touch more and more files. Check disk throughput, free space and CPU.
          runbook: docs/reference/alerts.md#disk-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleymergedebtgrows

      - alert: ParleyLoadFails
        expr: increase(parley_engine_load_errors_total[10m]) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot load conversations from disk."
          description: Run parley segment verify on the file named in the log; the server may keep running. See "Repairing a damaged segment" in docs/operate/runbook.md.
          runbook: docs/reference/alerts.md#data-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyloadfails

      - alert: ParleySegmentDamaged
        expr: parley_engine_segments_damaged > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} segments on {{ $labels.instance }} are damaged."
          description: Data in the damaged blocks is unreadable. The log names the file and offset. Stop pruning backups and check the disk. See "Repairing a damaged segment" in docs/operate/runbook.md.
          runbook: docs/reference/alerts.md#data-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleysegmentdamaged

      - alert: ParleyScrubLate
        expr: parley_engine_scrub_every_seconds > 0 and parley_engine_scrub_began_seconds > 0 and time() - parley_engine_scrub_began_seconds > 1.5 * parley_engine_scrub_every_seconds
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "The scrub pass on {{ $labels.instance }} is taking longer than --scrub-every."
          description: Corruption could go unnoticed for longer than backups are kept. Raise --scrub-rate, or find out why the disk is never idle.
          runbook: docs/reference/alerts.md#data-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyscrublate

      - alert: ParleyEraseLate
        expr: parley_engine_erase_oldest_seconds > 0 and time() - parley_engine_erase_oldest_seconds > parley_engine_erase_within_seconds
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} still stores data that was deleted more than --erase-within ago."
          description: Check for a damaged segment, too little free space to rewrite a segment, or a saturated disk.
          runbook: docs/reference/alerts.md#data-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyeraselate

      - alert: ParleyExpireLate
        expr: parley_cluster_expire_late_seconds > 3 * 3600
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "Message expiry on {{ $labels.instance }} is more than 3 hours behind."
          description: The messages are hidden, but are still stored and count as unread. This is expected for a while after --retention is set. See docs/reference/alerts.md for other causes.
          runbook: docs/reference/alerts.md#data-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyexpirelate

      - alert: ParleyCertificateEnds
        expr: parley_tls_certificate_expires_seconds - time() < 14 * 86400 and parley_tls_certificate_expires_seconds > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "The TLS certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          description: Clients cannot connect after it expires. Check renewal, and that the new files are at --tls-cert and --tls-key.
          runbook: docs/reference/alerts.md#process-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleycertificateends

      - alert: ParleyCertificateFailing
        expr: parley_tls_certificate_failing > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "Automatic HTTPS on {{ $labels.instance }} is failing."
          description: The certificate is for another name, or requests to its authority keep failing. The log has the cause.
          runbook: docs/reference/alerts.md#process-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleycertificatefailing

      - alert: ParleyCertificateRefused
        expr: increase(parley_tls_certificate_errors_total[1h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} failed to load a new TLS certificate."
          description: The previous certificate stays in use. The log gives the cause; often the server's user cannot read the files.
          runbook: docs/reference/alerts.md#process-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleycertificaterefused

      - alert: ParleyPanics
        expr: increase(parley_gateway_panics_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "A connection handler on {{ $labels.instance }} panicked."
          description: The connection was closed. Please report a bug with the stack trace from the log.
          runbook: docs/reference/alerts.md#process-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleypanics

      - alert: ParleyGatewayGone
        # A rolling upgrade briefly runs one extra gateway. In a cluster, only the leader has gateways.
        expr: parley_link_gateways < max_over_time(min_over_time(parley_link_gateways[2m])[1h:1m]) unless on (job, instance, shard) parley_replica_leader == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} gateways, fewer than in the last hour."
          description: Clients of the missing gateway have moved to another one or cannot connect. The log says why it does not start. If you reduced --gateways, this alert clears in an hour.
          runbook: docs/reference/alerts.md#process-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleygatewaygone

      - alert: ParleyGatewayDoesNotRead
        expr: rate(parley_link_pushes_dropped_total[5m]) + rate(parley_link_cut_total[5m]) > 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "A gateway of {{ $labels.instance }} is too slow and pushes are being dropped."
          description: Its clients must sync instead, which adds load. The machine needs more CPU for its gateways.
          runbook: docs/reference/alerts.md#process-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleygatewaydoesnotread

      - alert: ParleyRestarts
        expr: changes(process_start_time_seconds[30m]) > 3 and on (job, instance) parley_build_info
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} restarted {{ $value }} times in 30 minutes."
          description: Check the log for the cause of each exit.
          runbook: docs/reference/alerts.md#process-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyrestarts

      - alert: ParleyRedisAway
        expr: parley_presence_away == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} cannot reach Redis."
          description: Messages are still delivered. Presence covers only users connected to this server.
          runbook: docs/reference/alerts.md#dependency-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyredisaway

      - alert: ParleyNATSUnreachable
        expr: parley_dependency_failing{dependency="nats"} == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot reach NATS."
          description: It cannot reach the nodes of other regions through it. Check the servers in --nats, and the credentials.
          runbook: docs/reference/alerts.md#dependency-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleynatsunreachable

      - alert: ParleyMisconfigured
        expr: parley_config_breaches > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} fails a configuration check."
          description: Its /readyz names the setting, and its log has the details.
          runbook: docs/reference/alerts.md#dependency-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleymisconfigured
      - alert: ParleyIdentityProviderUnreachable
        expr: parley_dependency_failing{dependency="identity_provider"} == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} cannot fetch the identity provider's keys."
          description: Only tokens with keys that it already has are accepted. The log names the cause.
          runbook: docs/reference/alerts.md#dependency-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyidentityproviderunreachable

      - alert: ParleyLiveKitUnreachable
        expr: parley_dependency_failing{dependency="livekit"} == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} cannot use LiveKit."
          description: Nobody can start or join a call. Chat is not affected. The log names the cause.
          runbook: docs/reference/alerts.md#dependency-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleylivekitunreachable

      - alert: ParleyRegistryFailing
        # The counter catches lookups that keep failing while the gauges are 0 at each scrape.
        expr: parley_registry_unreachable_buckets > 0 or parley_registry_impaired_shards > 0 or rate(parley_registry_lookups_failed_total[2m]) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} cannot use the connection registry in Redis."
          description: Messages are still delivered, some only by sync, and leaders hold more sessions. The log names the cause. Check Redis, its memory and its ACL, and that all processes have the same --redis and --redis-prefix.
          runbook: docs/reference/alerts.md#dependency-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyregistryfailing

      - alert: ParleyArchiveAway
        expr: parley_archive_failing == 1 or rate(parley_archive_reads_failed_total[5m]) > 0 or increase(parley_archive_sends_failed_total[1h]) > 2
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} cannot use its archive."
          description: Messages are still delivered. Archived history is unreadable, and segments due for upload accumulate on disk. The log and /readyz name the cause.
          runbook: docs/reference/alerts.md#dependency-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyarchiveaway

      - alert: ParleyMediaStoreAway
        expr: parley_media_store_failing == 1 or rate(parley_media_store_failed_total[5m]) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} cannot use its attachment object store."
          description: Messages are still delivered. Uploads, downloads or deletions fail. The log and /readyz name the cause.
          runbook: docs/reference/alerts.md#dependency-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleymediastoreaway

      - alert: ParleyMediaDiskFails
        expr: increase(parley_media_disk_failed_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} cannot read or write attachments on its disk."
          description: Messages are still delivered. Check that media/ in the data directory is mounted and writable. The log names the file.
          runbook: docs/reference/alerts.md#dependency-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleymediadiskfails

      - alert: ParleyBackupOld
        # A backup of any node covers its cluster. With a schedule, ParleyBackupLate applies instead.
        expr: time() - parley_backup_newest_seconds > 36 * 3600 unless on (job, instance) (parley_replica_term and on (job) time() - (parley_backup_newest_seconds and on (job, instance) parley_replica_term) <= 36 * 3600) unless on (job, instance) parley_backup_interval_seconds > 0
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has had no backup for more than 36 hours, or has never had one."
          description: If the disk fails, newer data is lost unless its WAL was shipped. Set --backup-location and --backup-every, or run parley backup create and check its output. See docs/operate/backup.md.
          runbook: docs/reference/alerts.md#backup-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleybackupold

      - alert: ParleyBackupLate
        expr: time() - parley_backup_newest_seconds > 1.5 * (parley_backup_interval_seconds > 0) + 600
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "The scheduled backup of {{ $labels.instance }} is overdue, or there has never been one."
          description: The log of the server, or in a cluster that of the leader of shard 0, names the cause. See docs/operate/backup.md.
          runbook: docs/reference/alerts.md#backup-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleybackuplate

      - alert: ParleyBackupLocationForeign
        expr: parley_backup_location_foreign > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The backup location of {{ $labels.instance }} belongs to another server or cluster."
          description: No backup is made, and a restore would give the other one's data. See "Backups from another store" in docs/reference/backups.md.
          runbook: docs/reference/alerts.md#backup-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleybackuplocationforeign

      - alert: ParleyPruneFailing
        expr: parley_backup_prune_failing > 0
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} cannot delete old backups."
          description: The location grows, and keeps deleted messages. Check that the server may delete there. The log names the cause.
          runbook: docs/reference/alerts.md#backup-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyprunefailing

      - alert: ParleyLogNotSent
        expr: parley_backup_log_sent_seconds > 0 and time() - parley_backup_log_sent_seconds > 300
        labels: {severity: ticket}
        annotations:
          summary: "WAL shipping on {{ $labels.instance }} is {{ $value | humanizeDuration }} behind."
          description: If the disk fails, unshipped data is lost. Check the server's log and --backup-location, or that parley backup log is running and can write to the destination.
          runbook: docs/reference/alerts.md#backup-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleylognotsent

      - alert: ParleyRevocationsNotUploaded
        expr: parley_backup_revocations_failing_seconds > 300
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has not uploaded erasures and revocations for {{ $value | humanizeDuration }}."
          description: A restore would undo those since the last backup. The node's log has the cause. Give it access to the location of its last backup.
          runbook: docs/reference/alerts.md#backup-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyrevocationsnotuploaded

      - alert: ParleyLogHasGap
        expr: increase(parley_backup_log_gaps_total[6h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Part of the WAL on {{ $labels.instance }} was gone before it was shipped."
          description: Nothing after the gap can be restored until the next backup. With --backup-every the server makes one within minutes; otherwise make one now. Then find out why shipping fell behind.
          runbook: docs/reference/alerts.md#backup-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyloghasgap

      - alert: ParleyClockJumped
        expr: parley_clock_jump_seconds != 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "The clock of {{ $labels.instance }} has jumped by {{ $value | humanizeDuration }}."
          description: Expiry and retention follow the jump after 24 hours. Correct the clock, or run parley clock confirm if it is right.
          runbook: docs/reference/alerts.md#clock-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyclockjumped

      - alert: ParleyTimestampsAhead
        expr: parley_clock_timestamps_ahead_seconds > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "The timestamps of {{ $labels.instance }} are {{ $value | humanizeDuration }} in the future."
          description: New messages share that time, and expire late. Correct the clock, and run parley clock repair.
          runbook: docs/reference/alerts.md#clock-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleytimestampsahead

      - alert: ParleyEventsLag
        expr: parley_events_consumer_lag_seconds > 300
        labels: {severity: ticket}
        annotations:
          summary: "Event consumer {{ $labels.consumer }} on {{ $labels.instance }} is {{ $value | humanizeDuration }} behind."
          description: Messages are still delivered, and its events are kept. Run parley admin events consumers to see its last error.
          runbook: docs/reference/alerts.md#event-and-notification-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyeventslag

      - alert: ParleyEventsFailing
        expr: parley_events_consumer_suspended == 1 or increase(parley_events_consumer_failures_total[15m]) > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "Event consumer {{ $labels.consumer }} on {{ $labels.instance }} keeps failing, or is suspended."
          description: Run parley admin events consumers to see its last error. A webhook that answered 410 needs parley admin events replay.
          runbook: docs/reference/alerts.md#event-and-notification-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyeventsfailing

      - alert: ParleyEventsBacklogFull
        expr: parley_events_consumer_backlog_bytes > on (job, instance, shard) group_left 0.8 * parley_events_bytes_max
        labels: {severity: page}
        annotations:
          summary: "Event consumer {{ $labels.consumer }} on {{ $labels.instance }} is about to lose events."
          description: Its backlog is near --events-backlog. Repair its destination, or raise the limit.
          runbook: docs/reference/alerts.md#event-and-notification-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyeventsbacklogfull

      - alert: ParleyEventsGap
        expr: increase(parley_events_consumer_gaps_total[6h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Event consumer {{ $labels.consumer }} on {{ $labels.instance }} has missed events."
          description: It was sent a gap event with the reason. Read the missing changes through the REST API.
          runbook: docs/reference/alerts.md#event-and-notification-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyeventsgap

      - alert: ParleyPushFailing
        expr: sum by (job, instance, provider) (rate(parley_push_notifications_total{result=~"rejected|expired|dropped"}[15m])) > 0.1 * sum by (job, instance, provider) (rate(parley_push_notifications_total[15m]))
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "More than a tenth of the {{ $labels.provider }} notifications of {{ $labels.instance }} fail."
          description: The log names the provider's response. See docs/operate/push-providers.md.
          runbook: docs/reference/alerts.md#event-and-notification-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleypushfailing

      - alert: ParleyNotifierLag
        expr: parley_notifier_lag_records > 10000 or rate(parley_notifier_failures_total[5m]) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is behind on Kafka's notification topic, or cannot read it."
          description: Notifications are late. Check Kafka, or start more parley notifier processes.
          runbook: docs/reference/alerts.md#event-and-notification-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleynotifierlag

      - alert: ParleyHookFailing
        expr: rate(parley_hook_failed_total[5m]) > 0.1 * rate(parley_hook_allowed_total[5m])
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "The moderation hook of {{ $labels.instance }} is failing."
          description: Senders are retrying or, with --hook-fail-open, messages are stored unchecked. The log names the cause.
          runbook: docs/reference/alerts.md#event-and-notification-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyhookfailing

  # These assume that each cluster is scraped as one job.
  - name: parley-cluster
    rules:
      - alert: ParleyNoLeader
        # The second part is for a shard of which no replica runs.
        expr: max by (job, shard) (parley_replica_leader) == 0 or on (job) min by (job) (parley_shards_leaderless) > 0
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "The cluster {{ $labels.job }} has no leader{{ with $labels.shard }} for shard {{ . }}{{ end }}."
          description: Nothing is acknowledged until a majority of the nodes runs and is connected. Run parley cluster status.
          runbook: docs/reference/alerts.md#cluster-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleynoleader

      - alert: ParleyShardUnavailable
        expr: max by (job, shard, cause) (parley_replica_unavailable) > 0
        for: 15s
        labels: {severity: page}
        annotations:
          summary: "{{ with $labels.shard }}Shard {{ . }}{{ else }}A shard{{ end }} of {{ $labels.job }} has a leader, but takes no sends: {{ $labels.cause }}."
          description: Run parley cluster status, which names the nodes at fault.
          runbook: docs/reference/alerts.md#cluster-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyshardunavailable

      - alert: ParleyMemberStuck
        expr: max by (job, member) (parley_replica_member_stuck == 1 and on (job, instance, shard) parley_replica_leader == 1)
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.job }} is connected, but takes no new log entries."
          description: The cluster tolerates one failure fewer. Check the node's disk and its log.
          runbook: docs/reference/alerts.md#cluster-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleymemberstuck

      - alert: ParleyMemberDown
        expr: max by (job, member) (parley_replica_member_reachable == 0 and on (job, instance, shard) parley_replica_leader == 1)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The leader of {{ $labels.job }} cannot reach {{ $labels.member }}."
          description: The cluster still serves, but tolerates one failure fewer. Restart or replace the node.
          runbook: docs/reference/alerts.md#cluster-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleymemberdown

      - alert: ParleyRepairWaiting
        expr: max by (job) (parley_repair_degraded_shards) > 0 and max by (job) (parley_repair_enabled) == 1 and max by (job) (parley_repair_moves) == 0
        for: 20m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} shards of {{ $labels.job }} lack a replica, and self-repair is not rebuilding any."
          description: It is paused, too many nodes are down, or no node can take the replicas. Run parley cluster status, which says why.
          runbook: docs/reference/alerts.md#cluster-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyrepairwaiting

      - alert: ParleyLayoutViolated
        expr: max by (job) (parley_repair_layout_violated) > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "The replicas of {{ $labels.job }} violate its layout over regions."
          description: The loss of one region may stop some shards. Run parley cluster status, which says what to do.
          runbook: docs/reference/alerts.md#cluster-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleylayoutviolated

      - alert: ParleyShardTooLarge
        expr: max by (job) (parley_repair_oversized_shards) > 0
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} shards of {{ $labels.job }} are above the size limit."
          description: A large shard takes long to rebuild. Run parley cluster status, which names them, and split them.
          runbook: docs/reference/alerts.md#cluster-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyshardtoolarge

      - alert: ParleyMemberLag
        expr: parley_replica_member_lag_entries > 10000 and on (job, instance, shard, member) parley_replica_member_reachable == 1 and on (job, instance, shard) parley_replica_leader == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.member }} is {{ $value | humanize }} log entries behind the leader."
          description: A failover to it would be slow, and it may need a snapshot. Check its disk, CPU and network.
          runbook: docs/reference/alerts.md#cluster-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleymemberlag

      - alert: ParleyReplicaDiverged
        expr: parley_replica_diverged > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has acknowledged messages that the cluster has lost."
          description: Another node's disk was probably rolled back. Read them with parley cluster lost; see docs/operate/rollbacks.md.
          runbook: docs/reference/alerts.md#cluster-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyreplicadiverged

      - alert: ParleyMemberNotVoting
        expr: parley_replica_voter == 0 or parley_replica_suspect == 1
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has not been able to vote for 30 minutes."
          description: It is joining, fetching a snapshot or recovering its log. /readyz and parley cluster status show its progress.
          runbook: docs/reference/alerts.md#cluster-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleymembernotvoting

      - alert: ParleyClockWrong
        expr: parley_clock_wrong == 1
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "The clock of {{ $labels.instance }} disagrees with the majority."
          description: The node does not lead. Correct its clock.
          runbook: docs/reference/alerts.md#clock-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyclockwrong

      - alert: ParleyClocksDisagree
        expr: parley_clock_no_majority == 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} hears no majority of clocks that agree."
          description: Expiry and retention are paused in the shards that it leads. Check the nodes' clocks and parley cluster status.
          runbook: docs/reference/alerts.md#clock-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyclocksdisagree

      - alert: ParleyFrequentElections
        expr: max by (job) (increase(parley_replica_leader_changes_total[15m])) > 5
        labels: {severity: ticket}
        annotations:
          summary: "The leader of {{ $labels.job }} changed {{ $value | humanize }} times in 15 minutes."
          description: Each change pauses acknowledgements and makes clients sync. Look for packet loss, CPU starvation, full disks and restarts.
          runbook: docs/reference/alerts.md#cluster-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyfrequentelections

      - alert: ParleyClusterCertificateEnds
        expr: parley_replica_certificate_expires_seconds - time() < 30 * 86400 and parley_replica_certificate_expires_seconds > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "The cluster certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          description: Nodes cannot connect to each other after it expires. Renew the credentials.
          runbook: docs/reference/alerts.md#cluster-alerts
          runbook_url: https://github.com/parleychat/parley/blob/main/docs/reference/alerts.md#parleyclustercertificateends
