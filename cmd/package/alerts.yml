# Prometheus alert rules for mosaik. Scrape the --metrics port of every daemon in a job named mosaik.
# For each alert, 'mosaik status' names the cause and the remedy. mosaik-reference(7) describes the metrics.
#
# Only alerts about a host have the label instance. Those about a store or a backlog combine all daemons, so that each fires
# once, and keeps its time when the leader changes. A rule that tests ALERTS is silent while a more specific alert fires.
groups:
- name: mosaik
  rules:
  - alert: MosaikNodeDown
    expr: up{job="mosaik"} == 0
    for: 1m
    labels: {severity: warning}
    annotations: {summary: "The daemon {{ $labels.instance }} does not answer."}
  # One daemon that has seen a goodbye or a dismissal ends the alert.
  - alert: MosaikAbsent
    expr: min by (kind, name, id) (mosaik_absent) == 1
    for: 1m
    labels: {severity: warning}
    annotations: {summary: "The {{ $labels.kind }} {{ $labels.name }} has vanished or was replaced."}
  - alert: MosaikNoQuorum
    expr: max by (kind, store) (2 * mosaik_store_voters_up - mosaik_store_voters) <= 0
    for: 1m
    labels: {severity: critical}
    annotations: {summary: "The {{ $labels.kind }} {{ $labels.store }} has no quorum, and refuses writes."}
  - alert: MosaikStoreOffline
    expr: >
      max by (kind, store) (mosaik_store_online) == 0
      unless on (kind, store) ALERTS{alertname="MosaikNoQuorum", alertstate="firing"}
    for: 1m
    labels: {severity: critical}
    annotations: {summary: "The {{ $labels.kind }} {{ $labels.store }} has no leader."}
  # One alert for all stores, because a dead host affects every store that it holds.
  - alert: MosaikVoterDown
    expr: >
      count(
        min by (kind, store) (mosaik_store_voters_up - mosaik_store_voters) < 0
        unless on (kind, store) ALERTS{alertname="MosaikNoQuorum", alertstate="firing"}
      )
    for: 5m
    labels: {severity: warning}
    annotations: {summary: "Stores with a voter that is down: {{ $value }}."}
  # Remove this rule if you run stores with one replica on purpose.
  - alert: MosaikTooFewVoters
    expr: count(max by (kind, store) (mosaik_store_voters) < 3)
    for: 5m
    labels: {severity: warning}
    annotations: {summary: "Stores with fewer than three voters, which survive no crash: {{ $value }}."}
  - alert: MosaikDiskLow
    expr: min by (instance) (mosaik_store_disk_free_bytes) < 1e9
    for: 5m
    labels: {severity: warning}
    annotations: {summary: "{{ $labels.instance }} has {{ $value | humanize }}B of free disk space."}
  - alert: MosaikDiskFault
    expr: max by (instance) (mosaik_store_disk_fault) == 1
    labels: {severity: critical}
    annotations: {summary: "The disk of {{ $labels.instance }} is full or stalled."}
  # 'mosaik status' shows nothing until a write takes 6 seconds. Check the disk of that host, and what else uses it.
  - alert: MosaikSlowSyncs
    expr: >
      max by (instance) (
        rate(mosaik_sync_seconds_total[5m]) / rate(mosaik_syncs_total[5m]) > 0.25
        or avg_over_time(mosaik_spool_write_seconds[5m]) > 0.5
      )
    for: 10m
    labels: {severity: warning}
    annotations: {summary: "Writes to the disk of {{ $labels.instance }} take {{ $value | humanizeDuration }}."}
  # At 100% of a budget or a quota, writes that add data are refused.
  - alert: MosaikMemoryLow
    expr: >
      topk by (instance) (1, mosaik_store_memory_bytes)
      and on (instance) mosaik_memory_used_bytes > 0.8 * mosaik_memory_budget_bytes
    labels: {severity: warning}
    annotations: {summary: "{{ $labels.instance }} uses over 80% of its memory budget, most for {{ $labels.store }}."}
  - alert: MosaikQuotaLow
    expr: max by (kind, store) (mosaik_store_memory_bytes / mosaik_store_quota_bytes) > 0.8
    labels: {severity: warning}
    annotations: {summary: "The {{ $labels.kind }} {{ $labels.store }} uses {{ $value | humanizePercentage }} of its quota."}
  - alert: MosaikFault
    expr: mosaik_troubles > 0
    labels: {severity: warning}
    annotations: {summary: "{{ $labels.instance }} reports a fault, such as a damaged store or an invalid configuration."}
  # Scrape the gateways too, in any job. Status 503 includes full queues and stores that do not exist.
  - alert: MosaikGatewayErrors
    expr: >
      sum by (instance) (rate(mosaik_gateway_requests_total{code=~"5.."}[5m]))
      / sum by (instance) (rate(mosaik_gateway_requests_total[5m])) > 0.05
      unless on (instance) mosaik_gateway_connected == 0
    for: 5m
    labels: {severity: warning}
    annotations: {summary: "The gateway {{ $labels.instance }} fails {{ $value | humanizePercentage }} of its requests."}
  - alert: MosaikGatewayTokens
    expr: mosaik_gateway_token_fault == 1
    labels: {severity: warning}
    annotations: {summary: "The gateway {{ $labels.instance }} has an invalid token file, and keeps its old tokens."}
  - alert: MosaikGatewayCutOff
    expr: mosaik_gateway_connected == 0
    for: 1m
    labels: {severity: critical}
    annotations: {summary: "The gateway {{ $labels.instance }} does not reach its network."}
  # The next five last until the records are retried or dismissed.
  - alert: MosaikRecordsLost
    expr: max by (stream, group, kind, id) (last_over_time(mosaik_backlog_lost_records[1m])) > 0
    labels: {severity: critical}
    annotations: {summary: "Records of {{ $labels.stream }} {{ $labels.group }} were deleted unfinished: {{ $value }}."}
  - alert: MosaikDeadLetters
    expr: max by (stream, group, kind, id) (last_over_time(mosaik_backlog_failed_records[1m])) > 0
    labels: {severity: warning}
    annotations: {summary: "Failed records of {{ $labels.stream }} {{ $labels.group }}: {{ $value }}."}
  - alert: MosaikKeysBlocked
    expr: max by (stream, group, kind, id) (last_over_time(mosaik_backlog_blocked_keys[1m])) > 0
    labels: {severity: warning}
    annotations: {summary: "Keys of {{ $labels.stream }} {{ $labels.group }} that failed records block: {{ $value }}."}
  - alert: MosaikJobsLost
    expr: max by (store) (mosaik_store_jobs_lost) > 0
    labels: {severity: critical}
    annotations: {summary: "Jobs that the queue {{ $labels.store }} has evicted: {{ $value }}."}
  - alert: MosaikJobsFailed
    expr: max by (store) (mosaik_store_jobs_failed > 0 or mosaik_store_schedules_failed > 0)
    labels: {severity: warning}
    annotations: {summary: "Failed jobs in the queue {{ $labels.store }}: {{ $value }}."}
  # A spool cannot write or send, a followed file cannot be read, their publisher has vanished, or a group is paused.
  - alert: MosaikStalled
    expr: max by (stream, group, kind, id) (last_over_time(mosaik_backlog_stalled[1m])) == 1
    for: 1m
    labels: {severity: critical}
    annotations: {summary: "The records of {{ $labels.stream }} {{ $labels.group }} cannot move."}
  # For 'mosaik status', the remaining states are notes or figures, because they may be intended.
  - alert: MosaikNoFile
    expr: max by (stream, group, kind, id) (mosaik_backlog_no_file) == 1
    for: 10m
    labels: {severity: warning}
    annotations: {summary: "The follower {{ $labels.group }} of {{ $labels.stream }} finds no file."}
  - alert: MosaikNoSource
    expr: max by (stream, group, kind, id) (mosaik_backlog_no_source) == 1
    for: 10m
    labels: {severity: warning}
    annotations: {summary: "The collector {{ $labels.group }} of {{ $labels.stream }} finds no producer."}
  # A hold ('pause') silences the rest. A replica without a leader may have missed the 'resume'.
  - alert: MosaikJobsWaiting
    expr: >
      max by (store) (mosaik_store_jobs_ready) > 0 and max by (store) (mosaik_store_jobs_running) == 0
      unless on (store) mosaik_store_on_hold * mosaik_store_online == 1
    for: 10m
    labels: {severity: warning}
    annotations: {summary: "No worker takes the jobs of the queue {{ $labels.store }}."}
  - alert: MosaikJobsOld
    expr: >
      max by (store) (mosaik_store_jobs_oldest_age_seconds) > 600
      unless on (store) ALERTS{alertname="MosaikJobsWaiting", alertstate="firing"}
      unless on (store) mosaik_store_on_hold * mosaik_store_online == 1
    for: 1m
    labels: {severity: warning}
    annotations: {summary: "A job of the queue {{ $labels.store }} has waited for {{ $value | humanizeDuration }}."}
  - alert: MosaikJobsRetrying
    expr: >
      max by (store) (mosaik_store_jobs_retrying) > 0
      unless on (store) mosaik_store_on_hold * mosaik_store_online == 1
    for: 10m
    labels: {severity: warning}
    annotations: {summary: "Jobs of the queue {{ $labels.store }} keep failing."}
  # A retained stream without a consumer group is an archive, so its unread records are normal.
  - alert: MosaikBacklogOld
    expr: >
      max by (stream, group, kind, id) (
        last_over_time(mosaik_backlog_oldest_age_seconds[1m]) unless last_over_time(mosaik_backlog_archive[1m]) == 1
      ) > 600
      unless on (stream, group) last_over_time(mosaik_backlog_on_hold[1m]) == 1
    labels: {severity: warning}
    annotations: {summary: "A record of {{ $labels.stream }} {{ $labels.group }} has waited for {{ $value | humanizeDuration }}."}
  - alert: MosaikBacklogGrowing
    expr: >
      delta(max by (stream, group, kind, id) (mosaik_backlog_records unless mosaik_backlog_archive == 1)[10m:]) > 0
      and max by (stream, group, kind, id) (last_over_time(mosaik_backlog_oldest_age_seconds[1m])) > 60
      unless on (stream, group, kind, id) ALERTS{alertname="MosaikBacklogOld", alertstate="firing"}
      unless on (stream, group) last_over_time(mosaik_backlog_on_hold[1m]) == 1
    for: 10m
    labels: {severity: warning}
    annotations: {summary: "The backlog of {{ $labels.stream }} {{ $labels.group }} grows."}
