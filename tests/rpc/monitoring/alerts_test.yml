# For promtool test rules: each alert fires for what it is about, and not for its neighbour.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: self checks
    interval: 1m
    input_series:
      - {series: 'blixard_has_leader{instance="a"}', values: '1x20'}
      - {series: 'blixard_ready{instance="a"}', values: '1x9 0x10'}
      - {series: 'blixard_audit_log_failing{instance="a"}', values: '0x9 1x10'}
      - {series: 'blixard_reload_failing_files{instance="a"}', values: '0x9 1x10'}
      - {series: 'blixard_stderr_lines_dropped_total{instance="a"}', values: '0x9 1x10'}
    alert_rule_test:
      - {eval_time: 9m, alertname: BlixardNotReady, exp_alerts: []}
      - eval_time: 17m
        alertname: BlixardNotReady
        exp_alerts:
          - exp_labels: {severity: page, instance: a}
            exp_annotations: {summary: "a knows the leader, but cannot serve reads"}
      - {eval_time: 9m, alertname: BlixardAuditLogFails, exp_alerts: []}
      - eval_time: 17m
        alertname: BlixardAuditLogFails
        exp_alerts:
          - exp_labels: {severity: page, instance: a}
            exp_annotations: {summary: "a cannot write its audit log"}
      - {eval_time: 9m, alertname: BlixardReloadFails, exp_alerts: []}
      - eval_time: 17m
        alertname: BlixardReloadFails
        exp_alerts:
          - exp_labels: {severity: ticket, instance: a}
            exp_annotations: {summary: "a cannot load a certificate, CRL or token file"}
      - {eval_time: 9m, alertname: BlixardDropsLogLines, exp_alerts: []}
      - eval_time: 17m
        alertname: BlixardDropsLogLines
        exp_alerts:
          - exp_labels: {severity: ticket, instance: a}
            exp_annotations: {summary: "a drops log lines: check the reader of its standard error"}
  - name: an upgrade that waits
    interval: 1m
    input_series:
      - {series: 'blixard_is_leader{job="vms", instance="a"}', values: '1x20'}
      - {series: 'blixard_is_leader{job="vms", instance="b"}', values: '0x20'}
      - {series: 'blixard_awaits_upgrade{job="vms", instance="a"}', values: '0x9 1x10'}
      - {series: 'blixard_awaits_upgrade{job="vms", instance="b"}', values: '1x20'}
    alert_rule_test:
      - {eval_time: 9m, alertname: BlixardAwaitsUpgrade, exp_alerts: []}
      - eval_time: 12m
        alertname: BlixardAwaitsUpgrade
        exp_alerts:
          - exp_labels: {severity: page, job: vms}
            exp_annotations: {summary: "Cluster vms refuses writes until its data is upgraded; see blixardctl cluster health"}
  - name: what pages
    interval: 1m
    input_series:
      - {series: 'up{job="vms", instance="a"}', values: '1x30'}
      - {series: 'up{job="vms", instance="b"}', values: '1x5 0x25'}
      - {series: 'up{job="others", instance="c"}', values: '0x30'}
      - {series: 'blixard_replica_info{job="vms", instance="a", replica_id="1"}', values: '1x30'}
      - {series: 'blixard_replica_info{job="vms", instance="b", replica_id="2"}', values: '1x5'}
      - {series: 'blixard_is_leader{job="vms", instance="a"}', values: '1x10 0x20'}
      - {series: 'blixard_peer_active{job="vms", instance="a", peer="2"}', values: '1x5 0x25'}
      - {series: 'blixard_peer_active{job="vms", instance="a", peer="3"}', values: '1x30'}
      - {series: 'blixard_lost_data{job="vms", instance="a"}', values: '0x5 1x25'}
      - {series: 'blixard_disk_free_bytes{job="vms", instance="a"}', values: '500x5 99x25'}
      - {series: 'blixard_disk_reserve_bytes{job="vms", instance="a"}', values: '100x30'}
    alert_rule_test:
      - {eval_time: 4m, alertname: BlixardReplicaDown, exp_alerts: []}
      - eval_time: 8m
        alertname: BlixardReplicaDown
        exp_alerts:
          - exp_labels: {severity: page, job: vms, instance: b}
            exp_annotations: {summary: "b is down or unreachable"}
      - {eval_time: 9m, alertname: BlixardNoLeader, exp_alerts: []}
      - eval_time: 13m
        alertname: BlixardNoLeader
        exp_alerts:
          - exp_labels: {severity: page, job: vms}
            exp_annotations: {summary: "Cluster vms has no leader: writes are unavailable"}
      - {eval_time: 4m, alertname: BlixardPeerSilent, exp_alerts: []}
      - eval_time: 10m
        alertname: BlixardPeerSilent
        exp_alerts:
          - exp_labels: {severity: page, job: vms, peer: 2}
            exp_annotations: {summary: "Replica 2 is unreachable from the leader"}
      - {eval_time: 4m, alertname: BlixardLostData, exp_alerts: []}
      - eval_time: 7m
        alertname: BlixardLostData
        exp_alerts:
          - exp_labels: {severity: page, job: vms, instance: a}
            exp_annotations: {summary: "a lost acknowledged log entries: replace it"}
      - {eval_time: 4m, alertname: BlixardDiskFull, exp_alerts: []}
      - eval_time: 8m
        alertname: BlixardDiskFull
        exp_alerts:
          - exp_labels: {severity: page, job: vms, instance: a}
            exp_annotations: {summary: "The disk of a is almost full: the replica rejects writes"}
      - {eval_time: 8m, alertname: BlixardDiskFillsUp, exp_alerts: []}
      - eval_time: 20m
        alertname: BlixardDiskFillsUp
        exp_alerts:
          - exp_labels: {severity: ticket, job: vms, instance: a}
            exp_annotations: {summary: "a has 99B of free disk space"}

  - name: what can wait
    interval: 1m
    input_series:
      # 60 batches a minute: 0.2 s each at a, 0.05 s at b.
      - {series: 'blixard_proposal_stage_seconds_count{stage="store", instance="a"}', values: '0+60x60'}
      - {series: 'blixard_proposal_stage_seconds_sum{stage="store", instance="a"}', values: '0+12x60'}
      - {series: 'blixard_proposal_stage_seconds_count{stage="store", instance="b"}', values: '0+60x60'}
      - {series: 'blixard_proposal_stage_seconds_sum{stage="store", instance="b"}', values: '0+3x60'}
      - {series: 'blixard_peer_lag_entries{peer="2"}', values: '100001x60'}
      - {series: 'blixard_peer_lag_entries{peer="3"}', values: '100000x60'}
      - {series: 'blixard_leader_changes_total{instance="a"}', values: '1+1x60'}
      - {series: 'blixard_leader_changes_total{instance="b"}', values: '3x60'}
      - {series: 'blixard_changes_refused_total{reason="overloaded", instance="a"}', values: '0+1x60'}
      - {series: 'blixard_changes_refused_total{reason="bad_input", instance="a"}', values: '0+1x60'}
      - {series: 'blixard_snapshots_total{event="failed", instance="a"}', values: '0x40 1x20'}
      - {series: 'blixard_snapshots_total{event="taken", instance="b"}', values: '0x40 1x20'}
      - {series: 'process_open_fds{instance="a"}', values: '81x60'}
      - {series: 'process_open_fds{instance="b"}', values: '80x60'}
      - {series: 'process_open_fds{instance="other"}', values: '99x60'}
      - {series: 'process_max_fds{instance="a"}', values: '100x60'}
      - {series: 'process_max_fds{instance="b"}', values: '100x60'}
      - {series: 'process_max_fds{instance="other"}', values: '100x60'}
      - {series: 'blixard_replica_info{instance="a"}', values: '1x60'}
      # At 30 minutes one has 14 days, the other a second less.
      - {series: 'blixard_certificate_expiry_time_seconds{instance="a"}', values: '1211399x60'}
      - {series: 'blixard_certificate_expiry_time_seconds{instance="b"}', values: '1211400x60'}
      - {series: 'blixard_replica_info{instance="b"}', values: '1x60'}
    alert_rule_test:
      - eval_time: 30m
        alertname: BlixardSlowDisk
        exp_alerts:
          - exp_labels: {severity: ticket, instance: a, stage: store}
            exp_annotations: {summary: "a takes 200ms per log write"}
      - eval_time: 30m
        alertname: BlixardFollowerFarBehind
        exp_alerts:
          - exp_labels: {severity: ticket, peer: 2}
            exp_annotations: {summary: "Replica 2 is 100001 entries behind the leader"}
      - eval_time: 30m
        alertname: BlixardLeaderChangesOften
        exp_alerts:
          - exp_labels: {severity: ticket, instance: a}
            exp_annotations: {summary: "a saw 15 leader changes in 15 minutes"}
      - eval_time: 30m
        alertname: BlixardOverloaded
        exp_alerts:
          - exp_labels: {severity: ticket, instance: a, reason: overloaded}
            exp_annotations: {summary: "a rejects writes: a queue or its disk is full"}
      - {eval_time: 30m, alertname: BlixardSnapshotsFail, exp_alerts: []}
      - eval_time: 45m
        alertname: BlixardSnapshotsFail
        exp_alerts:
          - exp_labels: {severity: ticket, instance: a, event: failed}
            exp_annotations: {summary: "a cannot write its snapshots"}
      - eval_time: 30m
        alertname: BlixardDescriptorsRunOut
        exp_alerts:
          - exp_labels: {severity: ticket, instance: a}
            exp_annotations: {summary: "a has 81% of its file descriptor limit in use"}
      - eval_time: 30m
        alertname: BlixardCertificateExpires
        exp_alerts:
          - exp_labels: {severity: ticket, instance: a}
            exp_annotations: {summary: "The certificate of a expires in 13d 23h 59m 59s"}
  - interval: 1m
    input_series:
      - {series: 'blixard_stalled{job="vms", instance="a"}', values: 0 1 0}
    alert_rule_test:
      - {eval_time: 0m, alertname: BlixardStalled, exp_alerts: []}
      - eval_time: 1m
        alertname: BlixardStalled
        exp_alerts:
          - exp_labels: {severity: page, job: vms, instance: a}
            exp_annotations: {summary: "a is stalled: a log write, plan, apply or controller does not finish"}
      - {eval_time: 2m, alertname: BlixardStalled, exp_alerts: []}
  - interval: 1m
    input_series:
      - {series: 'blixard_server_overloaded{job="vms", instance="a"}', values: 0 1 0 1 1 1 0}
    alert_rule_test:
      - {eval_time: 1m, alertname: BlixardRejectsClients, exp_alerts: []}
      - eval_time: 5m
        alertname: BlixardRejectsClients
        exp_alerts:
          - exp_labels: {severity: page, job: vms, instance: a}
            exp_annotations: {summary: "a rejects clients: no failed host is fenced meanwhile"}
      - {eval_time: 6m, alertname: BlixardRejectsClients, exp_alerts: []}
  - name: failure detection
    interval: 1m
    input_series:
      - {series: 'blixard_problems{job="vms", instance="a", kind="detection_paused"}', values: 0 1 1 1}
      - {series: 'blixard_ca_expiry_time_seconds{job="vms", instance="a"}', values: 60 9999999}
      - {series: 'blixard_node_certificate_expiry_time_seconds{job="vms", instance="a"}', values: 60 9999999}
    alert_rule_test:
      - {eval_time: 2m, alertname: BlixardFencingWaits, exp_alerts: []}
      - eval_time: 3m
        alertname: BlixardFencingWaits
        exp_alerts:
          - exp_labels: {severity: page, job: vms, kind: detection_paused}
            exp_annotations:
              summary: "detection_paused: automatic fencing waits; blixardctl cluster problems says why and since when"
      - eval_time: 0m
        alertname: BlixardCaExpires
        exp_alerts:
          - exp_labels: {severity: ticket, job: vms}
            exp_annotations: {summary: "A CA expires in 1m 0s"}
      - eval_time: 0m
        alertname: BlixardNodeCertificateExpires
        exp_alerts:
          - exp_labels: {severity: ticket, job: vms}
            exp_annotations: {summary: "A node's certificate expires in 1m 0s"}
      - {eval_time: 1m, alertname: BlixardCaExpires, exp_alerts: []}
      - {eval_time: 1m, alertname: BlixardNodeCertificateExpires, exp_alerts: []}
  - name: a crash loop, and a single crash
    interval: 1m
    input_series:
      - {series: 'blixard_problems{job="loop", instance="a", kind="failed_vm"}', values: '1x9 0 0 1x9 0 0 1x9'}
      - {series: 'blixard_problems{job="once", instance="a", kind="failed_vm"}', values: '1 1 0x30'}
    alert_rule_test:
      - eval_time: 16m
        alertname: BlixardNeedsAttention
        exp_alerts:
          - exp_labels: {severity: ticket, job: loop, kind: failed_vm}
            exp_annotations: {summary: "failed_vm: 1; see blixardctl cluster problems"}
  - name: storage that fills up
    interval: 1m
    input_series:
      - {series: 'blixard_problems{job="vms", instance="a", kind="low_storage_space"}', values: '0x5 3x30'}
    alert_rule_test:
      - {eval_time: 5m, alertname: BlixardVmStorageFull, exp_alerts: []}
      - eval_time: 8m
        alertname: BlixardVmStorageFull
        exp_alerts:
          - exp_labels: {severity: page, job: vms}
            exp_annotations:
              summary: "The storage of VMs is almost full, so guests may pause; see blixardctl cluster problems"
      - {eval_time: 30m, alertname: BlixardNeedsAttention, exp_alerts: []}
  - name: storage that hangs
    interval: 1m
    input_series:
      - {series: 'blixard_problems{job="vms", instance="a", kind="unhealthy_node"}', values: '0x5 3x30'}
      - {series: 'blixard_problems{job="vms", instance="a", kind="unusable_template"}', values: '0x5 1x30'}
    alert_rule_test:
      - {eval_time: 9m, alertname: BlixardVmsAtRisk, exp_alerts: []}
      - eval_time: 12m
        alertname: BlixardVmsAtRisk
        exp_alerts:
          - exp_labels: {severity: page, job: vms, kind: unhealthy_node}
            exp_annotations: {summary: "unhealthy_node: 3; see blixardctl cluster problems"}
      - eval_time: 30m
        alertname: BlixardNeedsAttention
        exp_alerts:
          - exp_labels: {severity: ticket, job: vms, kind: unusable_template}
            exp_annotations: {summary: "unusable_template: 1; see blixardctl cluster problems"}
  - name: problems of nodes and VMs
    interval: 1m
    input_series:
      - {series: 'blixard_problems{job="vms", instance="a", kind="silent_node"}', values: '0x5 2x65'}
      - {series: 'blixard_problems{job="vms", instance="b", kind="silent_node"}', values: '0x5 2x65'}
      - {series: 'blixard_problems{job="vms", instance="a", kind="failed_vm"}', values: '1x70'}
      - {series: 'blixard_problems{job="vms", instance="a", kind="down_vm"}', values: '0x5 1x65'}
      - {series: 'blixard_problems{job="vms", instance="a", kind="paused_vm"}', values: '0x70'}
      - {series: 'blixard_pending_vms{job="vms", instance="a"}', values: '3x70'}
    alert_rule_test:
      - {eval_time: 9m, alertname: BlixardVmsAtRisk, exp_alerts: []}
      - eval_time: 20m
        alertname: BlixardVmsAtRisk
        exp_alerts:
          - exp_labels: {severity: page, job: vms, kind: silent_node}
            exp_annotations: {summary: "silent_node: 2; see blixardctl cluster problems"}
          - exp_labels: {severity: page, job: vms, kind: down_vm}
            exp_annotations: {summary: "down_vm: 1; see blixardctl cluster problems"}
      - eval_time: 30m
        alertname: BlixardNeedsAttention
        exp_alerts:
          - exp_labels: {severity: ticket, job: vms, kind: failed_vm}
            exp_annotations: {summary: "failed_vm: 1; see blixardctl cluster problems"}
      - {eval_time: 50m, alertname: BlixardVmsPending, exp_alerts: []}
      - eval_time: 65m
        alertname: BlixardVmsPending
        exp_alerts:
          - exp_labels: {severity: ticket, job: vms}
            exp_annotations: {summary: "The pending queue has not been empty for an hour; see blixardctl vm pending"}
