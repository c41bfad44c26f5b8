# Prometheus alert rules for DAOS. They expect the scrape job "daos", as "dmg telemetry config" names it.
# Only the leader of a pool service reports the metrics pool_svc_* and pool_rebuild_*; a former leader reports zeros.
groups:
  - name: daos-availability
    rules:
      - alert: DaosServerDown
        expr: up{job="daos"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'The server at {{ $labels.instance }} does not respond. Run there: systemctl status daos_server'

      # A rank that stays away is forgotten after an hour; DaosPoolDegraded goes on while a pool needs it.
      - alert: DaosEngineDown
        expr: |
          (max by (job, rank) (max_over_time(engine_rank[1h]) and on (job, instance) up == 1))
            unless on (job, rank) engine_rank
            unless on (job, rank) engine_retired
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'Rank {{ $labels.rank }} is stopped or stalled. Run: dmg system query --verbose'

      - alert: DaosEngineRestarting
        expr: changes(engine_started_at[30m]) >= 3
        labels: {severity: warning}
        annotations:
          summary: 'Rank {{ $labels.rank }} restarted {{ $value }} times in 30 minutes. See the log of its engine.'

      - alert: DaosPoolServiceDown
        expr: count by (job, pool) (engine_pool_started_at) unless on (job, pool) engine_pool_svc_total_ranks > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'The service of pool {{ $labels.pool }} has no leader. Run: dmg system query'

      - alert: DaosPoolDataUnavailable
        expr: min by (job, pool) (engine_pool_svc_failures_tolerated) < 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'A container is unavailable. Run: dmg pool query {{ $labels.pool }}'

      - alert: DaosPoolDataLost
        expr: max by (job, pool) (engine_pool_svc_lost_objects) > 0
        labels: {severity: critical}
        annotations:
          summary: 'Pool {{ $labels.pool }} has data without an intact copy. For the files, run: daos health check'

  - name: daos-redundancy
    rules:
      - alert: DaosPoolDataDamaged
        expr: max by (job, pool) (engine_pool_svc_damaged_objects) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Pool {{ $labels.pool }} has corrupt copies, or copies that disagree. For the files, run: daos health check'

      - alert: DaosPoolDegraded
        expr: max by (job, pool) (engine_pool_svc_degraded) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A pool has lost redundancy. Run: dmg pool query {{ $labels.pool }}'

      - alert: DaosLinkBroken
        expr: max by (job, pool) (engine_pool_svc_broken_links) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Requests between ranks fail. Run: dmg pool query {{ $labels.pool }}'

      - alert: DaosRankStalled
        expr: max by (job, pool) (engine_pool_svc_stalled_ranks) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'A disk or a target does not respond. Run: dmg pool query {{ $labels.pool }}'

      - alert: DaosRankRolledBack
        expr: max by (job, pool) (engine_pool_svc_rolled_back_ranks) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'The storage of a rank has gone back in time. Run: dmg pool query {{ $labels.pool }}'

      - alert: DaosWritesHanging
        expr: max by (job, pool) (engine_pool_svc_slow_ranks) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'Writes take more than 5 s. Run: dmg pool query {{ $labels.pool }}'

      - alert: DaosWritesFailing
        expr: max by (job, pool) (engine_pool_svc_failing_ranks) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Writes fail. Run: dmg pool query {{ $labels.pool }}'

      - alert: DaosClientsFailing
        expr: max by (job, pool) (engine_pool_svc_client_complaints) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'Clients give up requests. Run: dmg pool query {{ $labels.pool }}'

      - alert: DaosRebuildFailed
        expr: max by (job, pool) (engine_pool_rebuild_errno) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'A rebuild failed or was stopped, with status -{{ $value }}. Run: dmg pool query {{ $labels.pool }}'

      - alert: DaosRebuildStalled
        expr: |
          max by (job, pool) (
            engine_pool_rebuild_state == 0
              and engine_pool_svc_total_ranks > 0
              and changes(engine_pool_rebuild_size[5m]) + changes(engine_pool_rebuild_toberb_obj_nr[5m]) == 0
          )
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A rebuild makes no progress. Run: dmg pool query {{ $labels.pool }}'

      - alert: DaosCorruptionDetected
        expr: sum by (job, pool, rank) (increase(engine_pool_scrubber_corruption_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: 'Pool {{ $labels.pool }} has corrupt data on rank {{ $labels.rank }}. Run: dmg storage query list-devices --health'

  # Writes fail when one tier of one target is full, so the fullest one counts.
  - name: daos-capacity
    rules:
      - record: job_pool:engine_pool_vos_space_used:max_ratio
        expr: |
          max by (job, pool) (
            engine_pool_vos_space_scm_used / engine_pool_vos_space_scm_total
              > engine_pool_vos_space_nvme_used / (engine_pool_vos_space_nvme_total > 0)
            or engine_pool_vos_space_nvme_used / (engine_pool_vos_space_nvme_total > 0)
            or engine_pool_vos_space_scm_used / engine_pool_vos_space_scm_total
          )

      - alert: DaosPoolAlmostFull
        expr: job_pool:engine_pool_vos_space_used:max_ratio >= 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A target is {{ $value | humanizePercentage }} full. Delete data, or run: dmg pool resize --size=SIZE {{ $labels.pool }}'

      - alert: DaosPoolFull
        expr: job_pool:engine_pool_vos_space_used:max_ratio >= 0.95
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'A target is {{ $value | humanizePercentage }} full. Delete data, or run: dmg pool resize --size=SIZE {{ $labels.pool }}'

  - name: daos-io
    rules:
      - alert: DaosTransactionStuck
        expr: max by (job, pool, rank) (engine_pool_dtx_oldest_age) > 300
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'A transaction on rank {{ $labels.rank }} has been open for over 5 minutes. Run: dmg pool query {{ $labels.pool }}'

      - alert: DaosErasureCodingBlocked
        expr: |
          sum by (job, pool) (increase(engine_pool_ec_agg_blocked[15m])) > 0
            and sum by (job, pool) (increase(engine_pool_ec_agg_stripes[15m])) == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'Partial writes are not being encoded, and use extra space. Run: dmg pool query {{ $labels.pool }}'

      - alert: DaosWritesSlow
        expr: |
          sum by (job, rank) (rate(engine_io_latency_update_sum[5m]))
            / sum by (job, rank) (rate(engine_io_latency_update_samples[5m])) / 1e6 > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Updates on rank {{ $labels.rank }} take {{ $value | humanizeDuration }} on average. Check its disks and its network.'

  - name: daos-devices
    rules:
      - alert: DaosSsdFailing
        expr: max by (job, rank, device) (engine_nvme_failing) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'SSD {{ $labels.device }} of rank {{ $labels.rank }} is about to fail. Run: dmg system query --verbose --ranks={{ $labels.rank }}'

      - alert: DaosSsdUnmonitored
        expr: max by (job, rank, device) (engine_nvme_smart_unreadable) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The SMART log of SSD {{ $labels.device }} cannot be read. Run: dmg storage query list-devices --health --rank={{ $labels.rank }}'

  - name: daos-security
    rules:
      - alert: DaosCertificateExpiring
        expr: min by (job, instance) (engine_certificate_expires_at) - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: 'A certificate of {{ $labels.instance }} expires within 30 days. Run: daos_server cert renew'
