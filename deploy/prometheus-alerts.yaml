# Prometheus alert rules for Ringlet. List this file under rule_files in prometheus.yml.
# RingletNodeDown assumes that the scrape job is named "ringlet". See docs/operations/monitoring.md#finding-slow-commands.
#
# The timer of `for` restarts whenever the labels of a result change. A rule whose condition can move
# from one series to another therefore removes the labels in which they differ.
groups:
  - name: ringlet-nodes
    rules:
      - alert: RingletNodeDown
        expr: up{job="ringlet"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."
      - alert: RingletMemberProcessFailing
        expr: ringlet_local_member_up == 0 or increase(ringlet_local_member_restarts_total[10m]) > 2
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Member {{ $labels.local_member }} of {{ $labels.instance }} is down or keeps restarting. See /readyz."
      - alert: RingletCertificateNeedsRenewal
        expr: ringlet_certificate_needs_renewal == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The certificate in --{{ $labels.setting }} of {{ $labels.instance }} expires soon or is not valid. If you have renewed it, see the log."
      - alert: RingletCertificateExpired
        expr: ringlet_certificate_expiry_timestamp_seconds < time()
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The certificate in --{{ $labels.setting }} of {{ $labels.instance }} has expired, so new connections fail."
      - alert: RingletHighLatency
        expr: histogram_quantile(0.99, rate(ringlet_command_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "More than 1% of the commands at {{ $labels.instance }} take over 100 ms. See SLOWLOG GET."
      - alert: RingletSlowCommands
        expr: rate(ringlet_commandlog_entries_total{type="slow"}[5m]) > 1
        for: 15m
        labels:
          severity: info
        annotations:
          summary: "{{ $labels.instance }} logs more than one slow command per second. See SLOWLOG GET."
      # The second condition also covers a node that could evict keys, but does not.
      - alert: RingletMemoryNearLimit
        expr: >-
          ringlet_memory_nearly_full == 1
          or (ringlet_memory_used_bytes / (ringlet_memory_limit_bytes > 0) > 0.9 unless rate(ringlet_evicted_keys_total[10m]) > 0)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is near its memory capacity, and is not evicting keys. See ringlet status."
      # The average covers a node that hovers at its limit, and has no clients of its own.
      - alert: RingletOutOfMemory
        expr: >-
          ringlet_memory_full == 1
          or avg_over_time(ringlet_memory_full[5m]) > 0.25
          or sum without (code) (rate(ringlet_error_replies_total{code="OOM"}[5m])) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} refuses writes because its memory is full."
      - alert: RingletDiskNearlyFull
        expr: ringlet_disk_nearly_full == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is low on disk space, so its next snapshot or rewrite may not fit. Enlarge its volume, or delete keys."
      - alert: RingletDiskRewriteFailing
        expr: ringlet_disk_rewrite_failing == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The snapshots or rewrites of {{ $labels.instance }} keep failing, so its data files only grow. See its log."
      - alert: RingletDiskRefusesWrites
        expr: ringlet_disk_refusing == 1 or avg_over_time(ringlet_disk_refusing[5m]) > 0.25
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} refuses writes because its disk is full or failing, or its data directory is gone."
      - alert: RingletBucketUnhealthy
        expr: ringlet_bucket_healthy == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The bucket of {{ $labels.instance }} lags, fails, has a gap or has another writer. See ringlet status."
      - alert: RingletHomeUnavailable
        expr: max without (state) (ringlet_bucket_state{role="home",state=~"no-lease|refusing-writes|refused"}) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Commands fail at {{ $labels.instance }}, because it cannot use its bucket. See its log."
      # The window bridges the time between rare writes, and the instant value that between rare scrapes.
      - alert: RingletWritesSlow
        expr: max_over_time(ringlet_slow_writes[1m]) == 1 or ringlet_slow_writes == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Writes at {{ $labels.instance }} take seconds or time out. Cause: {{ $labels.cause }}. See ringlet status."
      - alert: RingletDiskSlow
        expr: ringlet_bottleneck{resource="disk"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow. Check the limits of its volume."
      - alert: RingletMaxClientsReached
        expr: >-
          max_over_time(ringlet_clients_limit_reached[1m]) == 1
          or ringlet_clients_limit_reached == 1
          or max_over_time(ringlet_instance_clients_limit_reached[1m]) == 1
          or ringlet_instance_clients_limit_reached == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has reached maxclients, and refuses new connections. See CLIENT LIST."
      - alert: RingletClientsRejected
        expr: rate(ringlet_clients_rejected_total[5m]) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} refuses connections. Check the limits on clients, TLS and protected mode."
  - name: ringlet-health
    rules:
      - alert: RingletClusterUnavailable
        expr: ringlet_cluster_health{status="unavailable"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Some or all commands fail at {{ $labels.instance }}. See ringlet status."
      # Also covers members that Prometheus does not scrape, such as Durable Objects.
      - alert: RingletClusterDegraded
        # The window bridges short outages, during which the status is "unavailable". The instant
        # value bridges the time between scrapes that are further apart than the window.
        expr: >-
          max_over_time(ringlet_cluster_health{status="degraded"}[90s]) == 1
          or ringlet_cluster_health{status="degraded"} == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "A member is down, slow, full or cannot store writes, as {{ $labels.instance }} sees the cluster. See ringlet status."
      - alert: RingletQuorumLost
        expr: ringlet_cluster_failure_tolerance{of="availability",unit="members"} < 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Keys, a Raft group or membership changes have no quorum, as {{ $labels.instance }} sees the cluster. See ringlet status."
      # Fires once per server, and not for a server with --members that is the whole cluster.
      - alert: RingletNoFailureTolerance
        expr: >-
          min without (local_member) (ringlet_cluster_failure_tolerance{of="availability",unit="machines"}) == 0
          unless ignoring (of, unit)
          count without (local_member) (ringlet_local_member_up)
          >= max without (local_member) (sum without (state) (ringlet_ring_members))
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The cluster of {{ $labels.instance }} cannot lose another machine. See ringlet status."
      - alert: RingletHealthUnknown
        expr: ringlet_cluster_health{status="unknown"} == 1
        for: 1h
        labels:
          severity: info
        annotations:
          summary: "{{ $labels.instance }} has no health report from some members. See ringlet status."
  - name: ringlet-instances
    rules:
      # Assumes one cluster per job and namespace. A ready standby has an owner, which may be too old to export its role.
      - alert: RingletNoOwner
        expr: max by (job, namespace) (ringlet_instance_role{role="owner"}) + max by (job, namespace) (ringlet_instance_ready) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "No instance of {{ $labels.job }} is an owner, so all commands fail. See /readyz of any instance."
      - alert: RingletInstanceNotReady
        expr: ringlet_instance_ready == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is not ready. Its /readyz has the reason."
  - name: ringlet-ring
    rules:
      - alert: RingletMembersDown
        expr: ringlet_ring_members{state="down"} > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} sees members that are down. See ringlet status."
      - alert: RingletMemberFenced
        expr: ringlet_ring_fenced == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot copy its ranges from the other replicas."
      - alert: RingletRequestsFailing
        expr: rate(ringlet_ring_quorums_refused_total[5m]) + rate(ringlet_ring_requests_expired_total[5m]) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Requests at {{ $labels.instance }} fail for lack of a quorum, or time out."
      - alert: RingletDatacenterLagging
        expr: ringlet_ring_datacenter_lag_seconds > 30
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Replication between {{ $labels.instance }} and the datacenter {{ $labels.remote_datacenter }} lags by more than 30 seconds. See ringlet status."
      - alert: RingletDatacenterLinkTooSlow
        expr: avg_over_time(ringlet_ring_datacenter_link_too_slow[5m]) > 0.5
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "The link between {{ $labels.instance }} and the datacenter {{ $labels.remote_datacenter }} is slower than the write rate. Add bandwidth, or write less."
      - alert: RingletHintsDropped
        expr: increase(ringlet_ring_hints_dropped_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has dropped writes for a member that is down. Run ringlet repair when the member returns."
      - alert: RingletTombstonesOverdue
        expr: ringlet_repair_tombstones_overdue_seconds > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot free tombstones, so its memory use grows."
      - alert: RingletClockOffset
        expr: abs(ringlet_ring_peer_clock_offset_seconds) > 3
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The clocks of {{ $labels.instance }} and {{ $labels.peer }} differ. Members refuse to connect beyond 10 seconds."
  - name: ringlet-strict
    rules:
      - alert: RingletNoLeader
        expr: ringlet_strict_has_leader == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "The strict databases at {{ $labels.instance }} have no leader and are rejecting commands."
      - alert: RingletVotersMissing
        expr: ringlet_strict_voters_missing > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The strict databases at {{ $labels.instance }} are at risk of losing their majority."
      - alert: RingletMemberLagging
        expr: ringlet_strict_member_lag_seconds > 10
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.member }} is falling behind the leader."
      - alert: RingletStrictTimeWrong
        expr: abs(ringlet_strict_time_offset_seconds) >= 10
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The time of the strict databases at {{ $labels.instance }} differs from the system clock, so keys expire at the wrong time. Check that the clock is right, then run CONFIG SET strict-clock step."
      - alert: RingletDataDiverged
        expr: increase(ringlet_strict_differences_total[1h]) > 0
        labels:
          severity: critical
        annotations:
          summary: "The data of {{ $labels.instance }} differed from the other members' data."
