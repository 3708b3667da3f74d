# Prometheus alerting rules for Blixard: list this file under rule_files. docs/monitoring.md describes each alert.
# Severity: page needs immediate action; ticket needs action within days.
groups:
  - name: blixard
    rules:
      - alert: BlixardReplicaDown
        # Covers replicas scraped in the last day, so a removed replica stops alerting after a day.
        expr: up == 0 and on (job, instance) max_over_time(blixard_replica_info[1d])
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} is down or unreachable"
      - alert: BlixardNoLeader
        expr: sum by (job) (blixard_is_leader) == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Cluster {{ $labels.job }} has no leader: writes are unavailable"
      - alert: BlixardAwaitsUpgrade
        # A follower may only be replaying an old log.
        expr: max by (job) (blixard_awaits_upgrade == 1 and blixard_is_leader == 1)
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Cluster {{ $labels.job }} refuses writes until its data is upgraded; see blixardctl cluster health"
      - alert: BlixardPeerSilent
        expr: min by (job, peer) (blixard_peer_active) == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "Replica {{ $labels.peer }} is unreachable from the leader"
      - alert: BlixardNotReady
        expr: blixard_ready == 0 and blixard_has_leader == 1
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} knows the leader, but cannot serve reads"
      - alert: BlixardAuditLogFails
        expr: blixard_audit_log_failing == 1 or increase(blixard_audit_records_dropped_total[15m]) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot write its audit log"
      - alert: BlixardLostData
        expr: blixard_lost_data == 1
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} lost acknowledged log entries: replace it"
      - alert: BlixardStalled
        # No delay: the stall timeout has passed already, and a watchdog may restart the replica soon.
        expr: blixard_stalled == 1
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} is stalled: a log write, plan, apply or controller does not finish"
      - alert: BlixardVmsAtRisk
        # By then, automatic fencing has had time to act on a silent node. Stalled guests make their node unhealthy.
        expr: max by (job, kind) (blixard_problems{kind=~"mass_failure|duplicated_vm|down_vm|silent_node|unheard_node|unhealthy_node"}) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.kind }}: {{ $value }}; see blixardctl cluster problems"
      - alert: BlixardFencingWaits
        expr: max by (job, kind) (blixard_problems{kind=~"detection_paused|refused_node"}) > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.kind }}: automatic fencing waits; blixardctl cluster problems says why and since when"
      - alert: BlixardDiskFull
        expr: blixard_disk_free_bytes < blixard_disk_reserve_bytes
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "The disk of {{ $labels.instance }} is almost full: the replica rejects writes"
      - alert: BlixardVmStorageFull
        expr: max by (job) (blixard_problems{kind="low_storage_space"}) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "The storage of VMs is almost full, so guests may pause; see blixardctl cluster problems"
      - alert: BlixardRejectsClients
        # A burst of handshakes after a failover ends sooner.
        expr: blixard_server_overloaded == 1
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} rejects clients: no failed host is fenced meanwhile"
      - alert: BlixardDiskFillsUp
        expr: blixard_disk_free_bytes < 4 * blixard_disk_reserve_bytes
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of free disk space"
      - alert: BlixardSlowDisk
        expr: >
          rate(blixard_proposal_stage_seconds_sum{stage="store"}[5m])
          / (rate(blixard_proposal_stage_seconds_count{stage="store"}[5m]) > 0) > 0.1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} takes {{ $value | humanizeDuration }} per log write"
      - alert: BlixardFollowerFarBehind
        expr: blixard_peer_lag_entries > 100000
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "Replica {{ $labels.peer }} is {{ $value }} entries behind the leader"
      - alert: BlixardLeaderChangesOften
        expr: increase(blixard_leader_changes_total[15m]) > 5
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} saw {{ $value | humanize }} leader changes in 15 minutes"
      - alert: BlixardOverloaded
        expr: rate(blixard_changes_refused_total{reason="overloaded"}[5m]) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} rejects writes: a queue or its disk is full"
      - alert: BlixardNeedsAttention
        # A VM that keeps crashing runs in between, which must not restart the wait.
        expr: >
          max by (job, kind) (
            max_over_time(blixard_problems{kind="failed_vm"}[5m])
            or blixard_problems{kind!~"detection_paused|refused_node|mass_failure|duplicated_vm|down_vm|silent_node|unheard_node|unhealthy_node|low_storage_space"}
          ) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.kind }}: {{ $value }}; see blixardctl cluster problems"
      - alert: BlixardVmsPending
        expr: max by (job) (blixard_pending_vms) > 0
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "The pending queue has not been empty for an hour; see blixardctl vm pending"
      - alert: BlixardReloadFails
        expr: blixard_reload_failing_files > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} cannot load a certificate, CRL or token file"
      - alert: BlixardDropsLogLines
        expr: increase(blixard_stderr_lines_dropped_total[15m]) > 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} drops log lines: check the reader of its standard error"
      - alert: BlixardSnapshotsFail
        expr: increase(blixard_snapshots_total{event="failed"}[1h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} cannot write its snapshots"
      - alert: BlixardDescriptorsRunOut
        expr: process_open_fds / process_max_fds > 0.8 and on (job, instance) blixard_replica_info
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its file descriptor limit in use"
      - alert: BlixardCaExpires
        expr: min by (job) (blixard_ca_expiry_time_seconds) - time() < 14 * 86400
        labels: {severity: ticket}
        annotations:
          summary: "A CA expires in {{ $value | humanizeDuration }}"
      - alert: BlixardNodeCertificateExpires
        expr: min by (job) (blixard_node_certificate_expiry_time_seconds) - time() < 14 * 86400
        labels: {severity: ticket}
        annotations:
          summary: "A node's certificate expires in {{ $value | humanizeDuration }}"
      - alert: BlixardCertificateExpires
        expr: blixard_certificate_expiry_time_seconds - time() < 14 * 86400
        labels: {severity: ticket}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
