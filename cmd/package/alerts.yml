# Prometheus alert rules for mosaik. Scrape the --metrics port of every daemon in a job named mosaik.
# For each alert, 'mosaik status' names the cause and the remedy. mosaik-reference(7) describes the metrics.
groups:
- name: mosaik
  rules:
  - alert: MosaikNodeDown
    expr: up{job="mosaik"} == 0
    for: 1m
  # A daemon, a store or a producer's spool has vanished. One daemon that has seen a goodbye or a dismissal ends the alert.
  - alert: MosaikAbsent
    expr: min by (kind, name, id) (mosaik_absent) == 1
    for: 1m
  - alert: MosaikStoreOffline
    expr: mosaik_store_online == 0
    for: 1m
  - alert: MosaikNoQuorum
    expr: 2 * mosaik_store_voters_up <= mosaik_store_voters
    for: 1m
  - alert: MosaikVoterDown
    expr: mosaik_store_voters_up < mosaik_store_voters
    for: 5m
  # The store survives no crash. Remove this rule if you run stores with one replica on purpose.
  - alert: MosaikTooFewVoters
    expr: mosaik_store_voters < 3
    for: 5m
  - alert: MosaikDiskLow
    expr: min by (instance) (mosaik_store_disk_free_bytes) < 1e9
    for: 5m
  # At 100%, writes that add data are refused. The labels name the largest store of the daemon.
  - alert: MosaikMemoryLow
    expr: >
      topk by (instance) (1, mosaik_store_memory_bytes)
      and on (instance) mosaik_memory_used_bytes > 0.8 * mosaik_memory_budget_bytes
  - alert: MosaikQuotaLow
    expr: mosaik_store_memory_bytes > 0.8 * mosaik_store_quota_bytes
  - alert: MosaikDiskFault
    expr: mosaik_store_disk_fault == 1
  # 'mosaik status' shows nothing until a write takes 6 seconds. Check the disk of that host, and what else uses it.
  - alert: MosaikSlowSyncs
    expr: >
      rate(mosaik_sync_seconds_total[5m]) / rate(mosaik_syncs_total[5m]) > 0.25
      or avg_over_time(mosaik_spool_write_seconds[5m]) > 0.5
    for: 10m
  # Any other fault of a daemon, such as a damaged store, an invalid configuration or a duplicate identity.
  - alert: MosaikFault
    expr: mosaik_troubles > 0
  # The next five last until the records are retried or dismissed.
  - alert: MosaikRecordsLost
    expr: mosaik_backlog_lost_records > 0
  - alert: MosaikDeadLetters
    expr: mosaik_backlog_failed_records > 0
  - alert: MosaikKeysBlocked
    expr: mosaik_backlog_blocked_keys > 0
  - alert: MosaikJobsLost
    expr: max by (store) (mosaik_store_jobs_lost) > 0
  - alert: MosaikJobsFailed
    expr: max by (store) (mosaik_store_jobs_failed) > 0
  # A spool cannot write or send, a followed file cannot be read, their publisher has vanished, or a group is paused.
  - alert: MosaikStalled
    expr: mosaik_backlog_stalled == 1
    for: 1m
  # For 'mosaik status', the remaining states are notes or figures, because they may be intended.
  - alert: MosaikNoFile
    expr: mosaik_backlog_no_file == 1
    for: 10m
  - alert: MosaikNoSource
    expr: mosaik_backlog_no_source == 1
    for: 10m
  - alert: MosaikJobsWaiting
    expr: max by (store) (mosaik_store_jobs_ready) > 0 and max by (store) (mosaik_store_jobs_running) == 0
    for: 10m
  - alert: MosaikJobsRetrying
    expr: max by (store) (mosaik_store_jobs_retrying) > 0
    for: 10m
  # A retained stream without a consumer group is an archive, so its unread records are normal.
  - alert: MosaikBacklogGrowing
    expr: >
      delta(mosaik_backlog_records[10m]) > 0
      and mosaik_backlog_oldest_age_seconds > 60
      unless mosaik_backlog_archive == 1
    for: 10m
  - alert: MosaikBacklogOld
    expr: >
      mosaik_backlog_oldest_age_seconds > 600
      unless mosaik_backlog_archive == 1
