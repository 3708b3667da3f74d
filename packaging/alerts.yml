# Alerts of Blixard for Prometheus: name this file under rule_files. docs/monitoring.md says what to do about each.
# Severity: page, somebody has to come now; ticket, within days.
groups:
  - name: blixard
    rules:
      - alert: BlixardReplicaDown
        # Every replica that was scraped within the last day; a removed one is forgotten then.
        expr: up == 0 and on (job, instance) max_over_time(blixard_replica_info[1d])
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
      - alert: BlixardNoLeader
        expr: sum by (job) (blixard_is_leader) == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "No replica of {{ $labels.job }} leads: nothing can be placed"
      - alert: BlixardPeerSilent
        expr: min by (job, peer) (blixard_peer_active) == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "Replica {{ $labels.peer }} does not answer the leader"
      - alert: BlixardLostData
        expr: blixard_lost_data == 1
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} lacks what it had acknowledged: replace it"
      - alert: BlixardStalled
        # No delay: the stall timeout has passed already, and a watchdog may restart the replica soon.
        expr: blixard_stalled == 1
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} is stalled: a log write, plan or apply does not finish"
      - alert: BlixardDiskFull
        expr: blixard_disk_free_bytes < blixard_disk_reserve_bytes
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "The disk of {{ $labels.instance }} is short of room: it refuses changes"
      - alert: BlixardDiskFillsUp
        expr: blixard_disk_free_bytes < 4 * blixard_disk_reserve_bytes
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B left on its disk"
      - alert: BlixardSlowDisk
        expr: >
          rate(blixard_proposal_stage_seconds_sum{stage="store"}[5m])
          / (rate(blixard_proposal_stage_seconds_count{stage="store"}[5m]) > 0) > 0.1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} takes {{ $value | humanizeDuration }} to store a batch of its log"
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
          summary: "{{ $labels.instance }} saw {{ $value | humanize }} new leaders within 15 minutes"
      - alert: BlixardOverloaded
        expr: rate(blixard_changes_refused_total{reason="overloaded"}[5m]) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} refuses changes: a queue or its disk is full"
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
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its descriptors open"
      - alert: BlixardCertificateExpires
        expr: blixard_certificate_expiry_time_seconds - time() < 14 * 86400
        labels: {severity: ticket}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
