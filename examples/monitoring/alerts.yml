# Alert rules for Prometheus. Each says what to do.
groups:
  - name: ringkv
    rules:
      - alert: RingKVNodeUnreachable
        expr: up{job="ringkv"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          action: Look at its process, disk and log. If the machine is lost, replace it as docs/cluster.md says.
      - alert: RingKVMemberDown
        expr: max(ringkv_members{state="down"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} members are down for the others"
          action: "`ringkv status` names them. No data is lost while fewer than W copies of a key are gone."
      - alert: RingKVOutOfService
        expr: ringkv_in_service == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reaches too few nodes that can vote"
          action: "`ringkv status` on that node says which are missing, and what to do."
      - alert: RingKVMemberCannotVote
        expr: min by (member) (ringkv_member_votes) == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.member }} has a new or restored disk, and cannot vote yet"
          action: It must catch up with the other nodes. Start those that are down, with empty folders if their data is lost.
      - alert: RingKVQuorumFails
        expr: rate(ringkv_timeouts_total[5m]) > 0.1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not get answers from enough replicas"
          action: Look for members that are down or slow, and at the network between them.
      - alert: RingKVWritesFail
        expr: increase(ringkv_store_failed_commits_total[10m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "the disk of {{ $labels.instance }} refuses writes"
          action: Its log says why. Free some space, or replace the disk.
      - alert: RingKVDiskFull
        expr: ringkv_disk_full == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "the disk of {{ $labels.instance }} is full"
          action: Delete keys, or add disk space. New data is refused while too few replicas have room.
      - alert: RingKVDiskFillsUp
        expr: ringkv_disk_free_bytes / ringkv_disk_size_bytes < 0.2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left"
          action: Add a node, or a larger disk. The database needs room to compact.
      - alert: RingKVDamagedRecords
        expr: ringkv_unrepaired_corrupt_records > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} damaged records on {{ $labels.instance }} are not replaced yet"
          action: All replicas have to be up for it. If it happens again, the disk is dying.
      - alert: RingKVMemberFallsBehind
        expr: max by (member) (ringkv_member_lag_seconds) > 3600
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.member }} has missed writes for {{ $value | humanizeDuration }}"
          action: Bring it back, or replace it. After `hint-window` only repair brings it up to date.
      - alert: RingKVCopiesNotCompared
        expr: time() - ringkv_member_compared_timestamp_seconds > 86400 and on (instance) ringkv_uptime_seconds > 86400
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} and {{ $labels.member }} have not compared their copies for a day"
          action: "`KV.REPAIR` says why, and `KV.REPAIR ALL` tries again. With `repair-interval 0` leave this rule out."
      - alert: RingKVSlow
        expr: histogram_quantile(0.99, sum by (instance, kind, le) (rate(ringkv_command_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "1 of 100 {{ $labels.kind }}s on {{ $labels.instance }} takes {{ $value | humanizeDuration }}"
          action: "`SLOWLOG GET` and `LATENCY DOCTOR` show where the time goes."
      - alert: RingKVBackupFails
        expr: increase(ringkv_backup_failures_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "a backup at {{ $labels.instance }} has failed"
          action: Its log says why. The backup before it is untouched.
      - alert: RingKVBackupTooOld
        # Silent where no backup was ever taken. A restarted node may have forgotten its last one.
        expr: time() - max(max_over_time(ringkv_backup_last_success_timestamp_seconds[30d]) > 0) > 26 * 3600
        labels: { severity: warning }
        annotations:
          summary: "the newest backup is {{ $value | humanizeDuration }} old"
          action: Look at the job or the node that takes them. If backups are not daily, change the 26 hours.
