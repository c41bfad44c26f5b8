# For "promtool test rules". Each case has a subject that must fire, and a similar one that must not.
rule_files:
  - ../../../packaging/admin/usr/share/daos/monitoring/daos_alerts.yml

tests:
  - name: a server that is down does not also report its engines
    interval: 1m
    input_series:
      - {series: 'up{job="daos", instance="a"}', values: 1x4 0x20}
      - {series: 'up{job="daos", instance="b"}', values: 1x25}
      - {series: 'up{job="other", instance="c"}', values: 0x25}
      - {series: 'engine_rank{job="daos", instance="a", rank="0"}', values: 0x4 stale}
      - {series: 'engine_rank{job="daos", instance="b", rank="1"}', values: 1x4 stale}
      - {series: 'engine_rank{job="daos", instance="b", rank="2"}', values: 2x25}
      - {series: 'engine_rank{job="daos", instance="b", rank="4"}', values: 4x4 stale}
      - {series: 'engine_retired{job="daos", instance="d", rank="4"}', values: _x5 1x20}
      # It has moved to another address.
      - {series: 'engine_rank{job="daos", instance="b", rank="3"}', values: 3x4 stale}
      - {series: 'engine_rank{job="daos", instance="d", rank="3"}', values: _x5 3x20}
    alert_rule_test:
      - {eval_time: 6m, alertname: DaosServerDown}
      - eval_time: 10m
        alertname: DaosServerDown
        exp_alerts:
          - exp_labels: {severity: warning, job: daos, instance: a}
            exp_annotations: {summary: 'The server at a does not respond. Run there: systemctl status daos_server'}
      - eval_time: 10m
        alertname: DaosEngineDown
        exp_alerts:
          - exp_labels: {severity: warning, job: daos, rank: '1'}
            exp_annotations: {summary: 'Rank 1 is stopped or stalled. Run: dmg system query --verbose'}

  - name: one restart is no alert
    interval: 1m
    input_series:
      - {series: 'engine_started_at{rank="0"}', values: 100 100 200 200 300 300 400x4}
      - {series: 'engine_started_at{rank="1"}', values: 100 100 200x8}
    alert_rule_test:
      - eval_time: 10m
        alertname: DaosEngineRestarting
        exp_alerts:
          - exp_labels: {severity: warning, rank: '0'}
            exp_annotations: {summary: Rank 0 restarted 3 times in 30 minutes. See the log of its engine.}

  - name: the zeros of a former leader are neither a leader nor a rebuild
    interval: 1m
    input_series:
      - {series: 'engine_pool_started_at{pool="lost", rank="0"}', values: 1x30}
      - {series: 'engine_pool_svc_total_ranks{pool="lost", rank="0"}', values: 0x30}
      - {series: 'engine_pool_rebuild_state{pool="lost", rank="0"}', values: 0x30}
      - {series: 'engine_pool_rebuild_size{pool="lost", rank="0"}', values: 0x30}
      - {series: 'engine_pool_rebuild_toberb_obj_nr{pool="lost", rank="0"}', values: 0x30}
      - {series: 'engine_pool_started_at{pool="stalled", rank="0"}', values: 1x30}
      - {series: 'engine_pool_svc_total_ranks{pool="stalled", rank="0"}', values: 0x30}
      - {series: 'engine_pool_svc_total_ranks{pool="stalled", rank="1"}', values: 3x30}
      - {series: 'engine_pool_rebuild_state{pool="stalled", rank="1"}', values: 0x30}
      - {series: 'engine_pool_rebuild_size{pool="stalled", rank="1"}', values: 0+10x5 50x24}
      - {series: 'engine_pool_rebuild_toberb_obj_nr{pool="stalled", rank="1"}', values: 9x30}
      - {series: 'engine_pool_svc_total_ranks{pool="busy", rank="1"}', values: 3x30}
      - {series: 'engine_pool_rebuild_state{pool="busy", rank="1"}', values: 0x30}
      - {series: 'engine_pool_rebuild_size{pool="busy", rank="1"}', values: 0+10x30}
      - {series: 'engine_pool_rebuild_toberb_obj_nr{pool="busy", rank="1"}', values: 9x30}
    alert_rule_test:
      - eval_time: 30m
        alertname: DaosPoolServiceDown
        exp_alerts:
          - exp_labels: {severity: critical, pool: lost}
            exp_annotations: {summary: 'The service of pool lost has no leader. Run: dmg system query'}
      - eval_time: 30m
        alertname: DaosRebuildStalled
        exp_alerts:
          - exp_labels: {severity: warning, pool: stalled}
            exp_annotations: {summary: 'A rebuild makes no progress. Run: dmg pool query stalled'}

  - name: a pool that recovers in time is no alert
    interval: 1m
    input_series:
      - {series: 'engine_pool_svc_degraded{pool="bad", rank="0"}', values: 1x3 0x6}
      - {series: 'engine_pool_svc_degraded{pool="bad", rank="1"}', values: 0x3 1x6}
      - {series: 'engine_pool_svc_failures_tolerated{pool="bad", rank="0"}', values: 0x10}
      - {series: 'engine_pool_svc_failures_tolerated{pool="bad", rank="1"}', values: -1x10}
      - {series: 'engine_pool_rebuild_errno{pool="bad", rank="1"}', values: 1007x10}
      - {series: 'engine_pool_svc_degraded{pool="good", rank="0"}', values: 0 0 1 1 1 0x5}
      - {series: 'engine_pool_svc_failures_tolerated{pool="good", rank="0"}', values: 0x10}
      - {series: 'engine_pool_rebuild_errno{pool="good", rank="0"}', values: 0x10}
    alert_rule_test:
      - eval_time: 6m
        alertname: DaosPoolDegraded
        exp_alerts:
          - exp_labels: {severity: warning, pool: bad}
            exp_annotations: {summary: 'A pool has lost redundancy. Run: dmg pool query bad'}
      - eval_time: 6m
        alertname: DaosPoolDataUnavailable
        exp_alerts:
          - exp_labels: {severity: critical, pool: bad}
            exp_annotations: {summary: 'A container is unavailable. Run: dmg pool query bad'}
      - eval_time: 6m
        alertname: DaosRebuildFailed
        exp_alerts:
          - exp_labels: {severity: critical, pool: bad}
            exp_annotations: {summary: 'A rebuild failed or was stopped, with status -1007. Run: dmg pool query bad'}

  - name: the fullest tier of the fullest target counts, also without a data tier
    interval: 1m
    input_series:
      - {series: 'engine_pool_vos_space_scm_used{pool="data", target="0"}', values: 10x15}
      - {series: 'engine_pool_vos_space_scm_total{pool="data", target="0"}', values: 100x15}
      - {series: 'engine_pool_vos_space_nvme_used{pool="data", target="0"}', values: 850x15}
      - {series: 'engine_pool_vos_space_nvme_total{pool="data", target="0"}', values: 1000x15}
      - {series: 'engine_pool_vos_space_nvme_used{pool="data", target="1"}', values: 0x15}
      - {series: 'engine_pool_vos_space_nvme_total{pool="data", target="1"}', values: 1000x15}
      - {series: 'engine_pool_vos_space_scm_used{pool="index", target="0"}', values: 96x15}
      - {series: 'engine_pool_vos_space_scm_total{pool="index", target="0"}', values: 100x15}
      - {series: 'engine_pool_vos_space_nvme_used{pool="index", target="0"}', values: 100x15}
      - {series: 'engine_pool_vos_space_nvme_total{pool="index", target="0"}', values: 1000x15}
      - {series: 'engine_pool_vos_space_scm_used{pool="single", target="0"}', values: 50x15}
      - {series: 'engine_pool_vos_space_scm_total{pool="single", target="0"}', values: 100x15}
      - {series: 'engine_pool_vos_space_nvme_used{pool="single", target="0"}', values: 0x15}
      - {series: 'engine_pool_vos_space_nvme_total{pool="single", target="0"}', values: 0x15}
    promql_expr_test:
      - expr: sum(job_pool:engine_pool_vos_space_used:max_ratio{pool="single"})
        eval_time: 15m
        exp_samples: [{labels: '{}', value: 0.5}]
    alert_rule_test:
      - eval_time: 15m
        alertname: DaosPoolAlmostFull
        exp_alerts:
          - exp_labels: {severity: warning, pool: data}
            exp_annotations: {summary: 'A target is 85% full. Delete data, or run: dmg pool resize --size=SIZE data'}
          - exp_labels: {severity: warning, pool: index}
            exp_annotations: {summary: 'A target is 96% full. Delete data, or run: dmg pool resize --size=SIZE index'}
      - eval_time: 15m
        alertname: DaosPoolFull
        exp_alerts:
          - exp_labels: {severity: critical, pool: index}
            exp_annotations: {summary: 'A target is 96% full. Delete data, or run: dmg pool resize --size=SIZE index'}

  - name: old corruption, young transactions, encoding that goes on and idle ranks are no alert
    interval: 1m
    input_series:
      - {series: 'engine_pool_scrubber_corruption_total{pool="p", rank="0"}', values: 0x60 2x30}
      - {series: 'engine_pool_scrubber_corruption_total{pool="p", rank="1"}', values: 0 2x90}
      - {series: 'engine_pool_dtx_oldest_age{pool="p", rank="0"}', values: 0+60x90}
      - {series: 'engine_pool_dtx_oldest_age{pool="p", rank="1"}', values: 2x90}
      - {series: 'engine_pool_ec_agg_blocked{pool="p"}', values: 0+1x90}
      - {series: 'engine_pool_ec_agg_stripes{pool="p"}', values: 7x90}
      - {series: 'engine_pool_ec_agg_blocked{pool="q"}', values: 0+1x90}
      - {series: 'engine_pool_ec_agg_stripes{pool="q"}', values: 0+9x90}
      - {series: 'engine_io_latency_update_sum{rank="0"}', values: 0+120000000x90}
      - {series: 'engine_io_latency_update_samples{rank="0"}', values: 0+60x90}
      - {series: 'engine_io_latency_update_sum{rank="1"}', values: 0+120000x90}
      - {series: 'engine_io_latency_update_samples{rank="1"}', values: 0+60x90}
      - {series: 'engine_io_latency_update_sum{rank="2"}', values: 0x90}
      - {series: 'engine_io_latency_update_samples{rank="2"}', values: 0x90}
      - {series: 'engine_pool_svc_lost_objects{pool="p",rank="0"}', values: 1x90}
      - {series: 'engine_pool_svc_lost_objects{pool="q",rank="0"}', values: 0x90}
      - {series: 'engine_pool_svc_damaged_objects{pool="p",rank="0"}', values: 0x90}
      - {series: 'engine_pool_svc_damaged_objects{pool="q",rank="0"}', values: 2x90}
    alert_rule_test:
      - eval_time: 90m
        alertname: DaosCorruptionDetected
        exp_alerts:
          - exp_labels: {severity: warning, pool: p, rank: '0'}
            exp_annotations: {summary: 'Pool p has corrupt data on rank 0. Run: dmg storage query list-devices --health'}
      - eval_time: 90m
        alertname: DaosPoolDataLost
        exp_alerts:
          - exp_labels: {severity: critical, pool: p}
            exp_annotations: {summary: 'Pool p has data without an intact copy. For the files, run: daos health check'}
      - eval_time: 90m
        alertname: DaosPoolDataDamaged
        exp_alerts:
          - exp_labels: {severity: warning, pool: q}
            exp_annotations: {summary: 'Pool q has corrupt copies, or copies that disagree. For the files, run: daos health check'}
      - eval_time: 90m
        alertname: DaosTransactionStuck
        exp_alerts:
          - exp_labels: {severity: warning, pool: p, rank: '0'}
            exp_annotations: {summary: 'A transaction on rank 0 has been open for over 5 minutes. Run: dmg pool query p'}
      - eval_time: 90m
        alertname: DaosErasureCodingBlocked
        exp_alerts:
          - exp_labels: {severity: warning, pool: p}
            exp_annotations: {summary: 'Partial writes are not being encoded, and use extra space. Run: dmg pool query p'}
      - eval_time: 90m
        alertname: DaosWritesSlow
        exp_alerts:
          - exp_labels: {severity: warning, rank: '0'}
            exp_annotations: {summary: Updates on rank 0 take 2s on average. Check its disks and its network.}

  - name: reported faults
    interval: 1m
    input_series:
      - {series: 'engine_pool_svc_broken_links{pool="bad", rank="0"}', values: 1x10}
      - {series: 'engine_pool_svc_broken_links{pool="good", rank="0"}', values: 0x10}
      - {series: 'engine_pool_svc_stalled_ranks{pool="bad", rank="0"}', values: 1x10}
      - {series: 'engine_pool_svc_stalled_ranks{pool="good", rank="0"}', values: 0x10}
      - {series: 'engine_pool_svc_rolled_back_ranks{pool="bad", rank="0"}', values: 1x10}
      - {series: 'engine_pool_svc_rolled_back_ranks{pool="good", rank="0"}', values: 0x10}
      - {series: 'engine_pool_svc_slow_ranks{pool="bad", rank="0"}', values: 1x10}
      - {series: 'engine_pool_svc_slow_ranks{pool="good", rank="0"}', values: 0x10}
      - {series: 'engine_pool_svc_failing_ranks{pool="bad", rank="0"}', values: 1x10}
      - {series: 'engine_pool_svc_failing_ranks{pool="good", rank="0"}', values: 0x10}
      - {series: 'engine_pool_svc_client_complaints{pool="bad", rank="0"}', values: 1x10}
      - {series: 'engine_pool_svc_client_complaints{pool="good", rank="0"}', values: 0x10}
    alert_rule_test:
      - eval_time: 6m
        alertname: DaosLinkBroken
        exp_alerts:
          - exp_labels: {severity: critical, pool: bad}
            exp_annotations: {summary: 'Requests between ranks fail. Run: dmg pool query bad'}
      - eval_time: 6m
        alertname: DaosRankStalled
        exp_alerts:
          - exp_labels: {severity: critical, pool: bad}
            exp_annotations: {summary: 'A disk or a target does not respond. Run: dmg pool query bad'}
      - eval_time: 6m
        alertname: DaosRankRolledBack
        exp_alerts:
          - exp_labels: {severity: critical, pool: bad}
            exp_annotations: {summary: 'The storage of a rank has gone back in time. Run: dmg pool query bad'}
      - eval_time: 6m
        alertname: DaosWritesHanging
        exp_alerts:
          - exp_labels: {severity: warning, pool: bad}
            exp_annotations: {summary: 'Writes take more than 5 s. Run: dmg pool query bad'}
      - eval_time: 6m
        alertname: DaosWritesFailing
        exp_alerts:
          - exp_labels: {severity: critical, pool: bad}
            exp_annotations: {summary: 'Writes fail. Run: dmg pool query bad'}
      - eval_time: 6m
        alertname: DaosClientsFailing
        exp_alerts:
          - exp_labels: {severity: warning, pool: bad}
            exp_annotations: {summary: 'Clients give up requests. Run: dmg pool query bad'}

  - name: a certificate that expires in 29 days, and one in 31
    interval: 1m
    input_series:
      - {series: 'engine_certificate_expires_at{instance="a", file="server.crt"}', values: 2505600x5}
      - {series: 'engine_certificate_expires_at{instance="a", file="daosCA.crt"}', values: 99999999x5}
      - {series: 'engine_certificate_expires_at{instance="b", file="server.crt"}', values: 2678400x5}
    alert_rule_test:
      - eval_time: 2m
        alertname: DaosCertificateExpiring
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: 'A certificate of a expires within 30 days. Run: daos_server cert renew'}

  - name: a failing SSD, one whose SMART log cannot be read, and a healthy one
    interval: 1m
    input_series:
      - {series: 'engine_nvme_failing{rank="1", device="0000:81:00.0"}', values: 1x20}
      - {series: 'engine_nvme_failing{rank="1", device="0000:82:00.0"}', values: 0x20}
      - {series: 'engine_nvme_smart_unreadable{rank="1", device="0000:82:00.0"}', values: 0x20}
      - {series: 'engine_nvme_smart_unreadable{rank="2", device="0000:83:00.0"}', values: 1x20}
    alert_rule_test:
      - eval_time: 2m
        alertname: DaosSsdFailing
        exp_alerts:
          - exp_labels: {severity: critical, rank: '1', device: '0000:81:00.0'}
            exp_annotations: {summary: 'SSD 0000:81:00.0 of rank 1 is about to fail. Run: dmg system query --verbose --ranks=1'}
      - eval_time: 16m
        alertname: DaosSsdUnmonitored
        exp_alerts:
          - exp_labels: {severity: warning, rank: '2', device: '0000:83:00.0'}
            exp_annotations:
              summary: 'The SMART log of SSD 0000:83:00.0 cannot be read. Run: dmg storage query list-devices --health --rank=2'
