# Prometheus alert rules. Each `runbook` annotation is the section of this repository's manual that
# explains how to respond. `quorlite help ALERT` prints its page.
groups:
  - name: quorlite
    rules:
      - alert: QuorliteNodeDown
        expr: up{job="quorlite"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Prometheus cannot scrape {{ $labels.instance }}'
          runbook: docs/runbook/bring-a-node-back.md#quorlitenodedown
      - alert: QuorliteProblem
        # All nodes list a loss, so their series are joined.
        expr: max by (job, kind, level) (quorlite_problems) > 0
        for: 1m
        labels:
          severity: '{{ if eq $labels.level "error" }}critical{{ else }}warning{{ end }}'
        annotations:
          summary: 'The cluster has the problem {{ $labels.kind }}. Run: quorlite status'
          runbook: docs/runbook/find-the-cause.md#quorliteproblem
      - alert: QuorliteNoLeader
        expr: quorlite_raft_has_leader == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has no leader for database {{ $labels.database }}'
          runbook: docs/runbook/bring-a-node-back.md#quorlitenoleader
      - alert: QuorliteDataAtRisk
        # A node that is cut off misses all others, so the lowest count is taken.
        expr: min by (job) (sum without (state) (quorlite_redundancy_databases{state=~"at-risk|damaged|unavailable"})) > 0
        labels: { severity: critical }
        annotations:
          summary: '{{ $value }} databases or volumes are at risk, damaged or unavailable'
          runbook: docs/runbook/save-the-data.md#quorlitedataatrisk
      - alert: QuorliteDiskFull
        expr: quorlite_disk_low == 1
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} refuses writes: its disk is full'
          runbook: docs/runbook/free-space.md#quorlitediskfull
      - alert: QuorliteDiskSick
        expr: quorlite_disk_sick == 1 or quorlite_disk_wait_seconds > 10
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: 'The disk of {{ $labels.instance }} hangs, or is far slower than the others'
          runbook: docs/runbook/speed-up-a-node.md#quorlitedisksick
      - alert: QuorliteIdentityProblem
        expr: quorlite_identity_problem == 1
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has seen a second cluster or a restored disk ({{ $labels.kind }}: {{ $labels.subject }})'
          runbook: docs/runbook/save-the-data.md#quorliteidentityproblem
      - alert: QuorliteRequestsFail
        expr: |
          sum by (instance) (rate(quorlite_http_request_duration_seconds_count{route!~"/active|/readyz|/healthz",outcome="failed"}[5m]))
            / sum by (instance) (rate(quorlite_http_request_duration_seconds_count{route!~"/active|/readyz|/healthz"}[5m])) > 0.05
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} fails {{ $value | humanizePercentage }} of its requests'
          runbook: docs/runbook/find-the-cause.md#quorliterequestsfail
      - alert: QuorliteDiskFillsUp
        expr: |
          predict_linear(quorlite_disk_free_bytes[6h], 24 * 3600)
            < (quorlite_disk_keep_free_bytes or 0 * quorlite_disk_free_bytes)
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'The disk of {{ $labels.instance }} will be full, or below --keep-free, within a day'
          runbook: docs/runbook/free-space.md#quorlitediskfillsup
      - alert: QuorliteSlowDisk
        expr: |
          histogram_quantile(0.99,
            sum by (instance, le) (rate(quorlite_journal_sync_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Disk syncs on {{ $labels.instance }} take {{ $value | humanizeDuration }} (p99)'
          runbook: docs/runbook/speed-up-a-node.md#quorliteslowdisk
      - alert: QuorliteMemberMissing
        expr: quorlite_members_connected < quorlite_members - 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot reach at least one other cluster member'
          runbook: docs/runbook/bring-a-node-back.md#quorlitemembermissing
      - alert: QuorliteMemberBehind
        expr: quorlite_replication_lag_entries > 10000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.member }} is {{ $value }} log entries behind in database {{ $labels.database }}'
          runbook: docs/runbook/bring-a-node-back.md#quorlitememberbehind
      - alert: QuorliteLeaderChanges
        expr: increase(quorlite_raft_leader_changes_total{database="main"}[30m]) > 3
        labels: { severity: warning }
        annotations:
          summary: 'The leader changed {{ $value | humanize }} times within half an hour'
          runbook: docs/runbook/speed-up-a-node.md#quorliteleaderchanges
      - alert: QuorliteEventLoopHeldUp
        expr: |
          histogram_quantile(0.99,
            sum by (instance, le) (rate(nodejs_eventloop_delay_seconds_bucket{job="quorlite"}[5m]))) > 0.25
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Event loop delay on {{ $labels.instance }} is {{ $value | humanizeDuration }} (p99)'
          runbook: docs/runbook/speed-up-a-node.md#quorliteeventloopheldup
      - alert: QuorliteBackupsFail
        expr: max by (database) (quorlite_backup_failing) == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'No automatic backup of database {{ $labels.database }} has succeeded for an hour'
          runbook: docs/runbook/mend-the-archive.md#quorlitebackupsfail
      - alert: QuorliteArchiveBehind
        expr: max(quorlite_archive_lag_seconds) > 60 or max(quorlite_archive_writer) == 0 or max(quorlite_archive_unshared_nodes) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The archive lacks recent writes, or no node writes it'
          runbook: docs/runbook/mend-the-archive.md#quorlitearchivebehind
      - alert: QuorliteArchiveGap
        expr: sum(increase(quorlite_archive_gaps_total[1h])) > 0 or sum(increase(quorlite_archive_losses_total[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: 'The archive has a period that cannot be restored'
          runbook: docs/runbook/mend-the-archive.md#quorlitearchivegap
      - alert: QuorliteChainMemberMissing
        expr: min by (database) (quorlite_chain_members_missing) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The replication chain of database {{ $labels.database }} is missing {{ $value }} of its members'
          runbook: docs/runbook/bring-a-node-back.md#quorlitechainmembermissing
      - alert: QuorliteApplicationDown
        expr: max by (job) (quorlite_application_serving) == 0 unless min by (job) (quorlite_application_stopped) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'No node serves the application'
          runbook: docs/runbook/start-the-application.md#quorliteapplicationdown
      - alert: QuorliteApplicationStopped
        expr: min by (job) (quorlite_application_stopped) == 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: 'The application was stopped, and has not been started again'
          runbook: docs/runbook/start-the-application.md#quorliteapplicationstopped
      - alert: QuorliteApplicationRestarts
        expr: increase(quorlite_application_failures_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: 'The application has crashed, or failed its health check, on {{ $labels.instance }}'
          runbook: docs/runbook/start-the-application.md#quorliteapplicationrestarts
      - alert: QuorliteApplicationBlocked
        expr: quorlite_application_blocked == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} could not start the application'
          runbook: docs/runbook/start-the-application.md#quorliteapplicationblocked
      - alert: QuorliteFileUnprotected
        expr: quorlite_unprotected_files > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The application on {{ $labels.instance }} has {{ $value }} files that are not protected'
          runbook: docs/runbook/change-the-set-up.md#quorlitefileunprotected
      - alert: QuorliteKubernetesProblem
        expr: quorlite_kubernetes_problems > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The CSI driver on {{ $labels.instance }} cannot serve or move pods'
          runbook: docs/runbook/start-the-application.md#quorlitekubernetesproblem
      - alert: QuorliteVolumeFillsUp
        expr: max by (job, volume, resource) (max_over_time(quorlite_volume_used[5m]) / quorlite_volume_limit) >= 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The volume {{ $labels.volume }} is at {{ $value | humanizePercentage }} of its limit on {{ $labels.resource }}'
          runbook: docs/runbook/free-space.md#quorlitevolumefillsup
      - alert: QuorliteVolumeHolderLost
        expr: avg by (job, volume) (quorlite_volume_holder_lost) > 0.5
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'The holder of the volume {{ $labels.volume }} was lost, and no node has taken over'
          runbook: docs/runbook/start-the-application.md#quorlitevolumeholderlost
      - alert: QuorliteCertificateExpires
        expr: >-
          quorlite_certificate_expiry_timestamp_seconds{kind="certificate"} - time() < 14 * 86400
          or quorlite_certificate_expiry_timestamp_seconds{kind="ca"} - time() < 60 * 86400
        labels: { severity: warning }
        annotations:
          summary: 'The {{ $labels.kind }} for the {{ $labels.port }} port of {{ $labels.instance }} ends soon, or has ended'
          runbook: docs/runbook/change-the-set-up.md#quorlitecertificateexpires
      - alert: QuorliteClockWrong
        expr: abs(quorlite_clock_offset_seconds) > 2 or increase(quorlite_clock_steps_back_total[1h]) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The clock of {{ $labels.instance }} disagrees with the others, or has jumped back'
          runbook: docs/runbook/change-the-set-up.md#quorliteclockwrong
      - alert: QuorliteCopyMissing
        expr: quorlite_database_copy_missing > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} lacks a current copy of database {{ $labels.database }}'
          runbook: docs/runbook/bring-a-node-back.md#quorlitecopymissing
      - alert: QuorliteTooFewCopies
        # A node that is cut off misses all others, so the lowest count is taken.
        expr: min by (job) (quorlite_placement_lacking) > 0
        for: 20m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} databases have fewer copies than their setting asks for'
          runbook: docs/runbook/bring-a-node-back.md#quorlitetoofewcopies
      - alert: QuorliteMoveStuck
        # A move does not count as stuck while it tries its next target.
        expr: max by (job) (max_over_time(quorlite_placement_stuck[5m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} databases cannot move to the nodes that they need'
          runbook: docs/runbook/bring-a-node-back.md#quorlitemovestuck
      - alert: QuorliteSinkLostChanges
        expr: sum by (database, sink) (increase(quorlite_sink_lost_total[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: 'The sink {{ $labels.sink }} of database {{ $labels.database }} has lost changes'
          runbook: docs/runbook/mend-the-archive.md#quorlitesinklostchanges
      - alert: QuorliteSinkFails
        expr: max by (database, sink) (quorlite_sink_failing) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The sink {{ $labels.sink }} of database {{ $labels.database }} fails'
          runbook: docs/runbook/mend-the-archive.md#quorlitesinkfails
      - alert: QuorliteSinkBehind
        expr: max by (database, sink) (quorlite_sink_lag_seconds) > 600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The sink {{ $labels.sink }} of database {{ $labels.database }} is {{ $value | humanizeDuration }} behind'
          runbook: docs/runbook/mend-the-archive.md#quorlitesinkbehind
      - alert: QuorliteDataDamaged
        expr: quorlite_scrub_damaged > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot repair some of its files ({{ $labels.state }})'
          runbook: docs/runbook/save-the-data.md#quorlitedatadamaged
      - alert: QuorliteWorkOverdue
        expr: quorlite_background_overdue > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Background work ({{ $labels.work }}) is overdue for {{ $value }} databases on {{ $labels.instance }}'
          runbook: docs/runbook/mend-the-archive.md#quorliteworkoverdue
      - alert: QuorliteSidecarStopped
        expr: quorlite_sidecar_stopped > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'The sidecar on {{ $labels.instance }} has stopped replicating {{ $value }} tables or other objects'
          runbook: docs/runbook/mend-a-sidecar.md#quorlitesidecarstopped
      - alert: QuorliteSidecarBehind
        expr: quorlite_sidecar_lag_seconds > 60 or quorlite_sidecar_failing > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'The sidecar on {{ $labels.instance }} fails to replicate, or is over a minute behind'
          runbook: docs/runbook/mend-a-sidecar.md#quorlitesidecarbehind
      - alert: QuorliteSidecarConflicts
        expr: quorlite_sidecar_conflicts > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The sidecar on {{ $labels.instance }} has set aside {{ $value }} conflicts'
          runbook: docs/runbook/mend-a-sidecar.md#quorlitesidecarconflicts
      - alert: QuorliteSidecarOrphans
        expr: quorlite_sidecar_orphans > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The file on {{ $labels.instance }} has {{ $value }} references to missing rows'
          runbook: docs/runbook/mend-a-sidecar.md#quorlitesidecarorphans
      - alert: QuorliteSidecarKeysCollide
        expr: quorlite_sidecar_unprotected > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Two nodes can generate the same key in {{ $value }} tables of {{ $labels.instance }}'
          runbook: docs/runbook/mend-a-sidecar.md#quorlitesidecarkeyscollide
