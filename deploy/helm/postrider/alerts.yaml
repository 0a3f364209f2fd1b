# Prometheus rules for Postrider. `postrider status` shows the cause of an alert, and the command
# that helps. Only the metrics of a fleet have the label database.
#
# postrider_problems counts the problems that `status` reports. The term that ends with
# "unless on (...) postrider_problems" applies while no relay can read the status from the database.
# A rule that reads ALERTS is silent while the alert for its cause fires, so keep their order.
groups:
  - name: postrider
    rules:
      - alert: PostriderMustAct
        expr: max by (namespace, database, route) (postrider_alarm) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Messages cannot be sent until you fix the relay's credentials, a permission or a missing queue. They wait, and none is lost.
      - alert: PostriderDestinationAway
        expr: |-
          (
            max by (namespace, database, route, destination) (postrider_destination_away_seconds) > 0
              and on (namespace, database, route) postrider_problems{kind="away",level="error"}
            or on (namespace, database, route) max by (namespace, database, route) (postrider_problems{kind="away",level="error"})
            or max by (namespace, database, route, destination) (postrider_destination_away_seconds) > 60
              unless on (namespace, database) postrider_problems
          )
          unless on (namespace, database, route) ALERTS{alertname="PostriderMustAct",alertstate="firing"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A destination has been unavailable for more than 2 minutes. Its messages wait, and are sent automatically when it recovers.
      - alert: PostriderShardFailing
        expr: |-
          max by (namespace, database) (postrider_problems{kind=~"locked|hidden|read_only|disk",level="error",route=""})
          or on (namespace, database) (
            max by (namespace, database, route) (postrider_problems{kind=~"stopped|locked",level="error"})
            or max by (namespace, database, route) (postrider_shards_failing) > 0
          )
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Delivery is stalled by a database problem, such as a lock, a missing privilege or a full disk. Messages wait, and none is lost.
      - alert: PostriderLate
        expr: |-
          (
            max by (namespace, database, route) (postrider_problems{kind=~"stuck|away|stopped",level=~"error|late"})
            or max by (namespace, database, route) (postrider_oldest_pending_age_seconds) > 60
              and on (namespace, database, route) postrider_problems{kind="orphaned",level="error"}
            or max by (namespace, database, route) (postrider_oldest_parked_age_seconds{state="blocked"}) > 60
              and on (namespace, database, route) postrider_problems{kind="orphaned",level="error"}
              unless on (namespace, database, route) postrider_problems{kind=~"failed|retrying",level="error"}
          )
          unless on (namespace, database, route) ALERTS{alertname=~"PostriderMustAct|PostriderDestinationAway|PostriderShardFailing",alertstate="firing"}
          unless on (namespace, database) ALERTS{alertname="PostriderShardFailing",alertstate="firing",route=""}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Messages have been waiting to be sent for more than a minute, on a route that is not paused. A handler's long call, and the later messages of its key, get the handler's timeout in addition.
      - alert: PostriderKeyBlocked
        expr: |-
          (
            max by (namespace, database, route) (postrider_held_messages)
            or max by (namespace, database, route) (last_over_time(postrider_held_messages[10m]))
              and on (namespace, database, route) postrider_problems{kind=~"failed|retrying"}
          ) > 0
        labels: {severity: critical}
        annotations:
          summary: Messages that have failed, or keep failing their attempts, block their keys. Later messages of those keys wait until they are sent, or you release or discard them. Other keys continue.
      - alert: PostriderFailed
        expr: |-
          max by (namespace, database, route) (postrider_problems{kind="failed",level="error"})
          unless on (namespace, database, route) ALERTS{alertname="PostriderKeyBlocked",alertstate="firing"}
        labels: {severity: warning}
        annotations:
          summary: Messages have failed, and are not retried automatically. They stay until you retry or discard them.
      - alert: PostriderTimersOverdue
        expr: |-
          max by (namespace, database) (postrider_problems{kind="timers_overdue"})
          unless on (namespace, database) ALERTS{alertname="PostriderShardFailing",alertstate="firing",route=""}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Timers have been due for more than a minute, and have not fired. They wait, and none is lost.
      - alert: PostriderTimersBroken
        expr: max by (namespace, database) (postrider_problems{kind="timers_broken"})
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The messages of some timers cannot be enqueued. Those timers stay until they fire, or you replace or discard them.
      - alert: PostriderTimersUnwatched
        expr: |-
          max by (namespace, database) (max_over_time(postrider_waiting_timers[7d])) > 0
            and on (namespace, database) postrider_store_up > 0
            unless on (namespace, database) postrider_waiting_timers
            unless on (namespace, database) postrider_unknown_figures > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Timers were in use in the last week, but no running relay reports them, so they probably do not fire. The relays may have lost a privilege.
      - alert: PostriderYielded
        expr: max by (namespace, database, route) (postrider_route_yielded) > 0 or max by (namespace) (postrider_fleet_yielded) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A relay cannot send, and other relays have taken over. Check its log and /readyz.
      - alert: PostriderSourceBroken
        expr: max by (namespace, database, route) (postrider_route_source_broken) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Writes to an adopted or captured table may not become messages. Run postrider status for the repair.
      - alert: PostriderOrphaned
        expr: |-
          max by (namespace, database, route) (postrider_problems{kind="orphaned"})
          unless on (namespace, database, route) ALERTS{alertname="PostriderLate",alertstate="firing"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: No running relay or worker serves this route. Its messages are not sent, and retention cannot delete them.
      - alert: PostriderCleanFails
        expr: sum by (namespace, database) (increase(postrider_clean_failures_total[15m])) > 3
        labels: {severity: warning}
        annotations:
          summary: Retention cleanup is failing, so the tables keep growing. The relay's log has the error.
      - alert: PostriderPauseForgotten
        expr: max by (namespace, database, route) (postrider_problems{kind="paused",level="error"})
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: A route is paused, and its messages have waited for more than an hour. They are sent when you resume it.
      - alert: PostriderUnrouted
        expr: max by (namespace, database) (postrider_problems{kind="unrouted",level="error"})
        labels: {severity: warning}
        annotations:
          summary: Some messages will not be sent by any route. They stay until you replay or discard them.
      - alert: PostriderProblem
        expr: |-
          max by (namespace, database, route, kind) (
            postrider_problems{level="error",kind!~"away|stopped|locked|hidden|read_only|disk|stuck|failed|orphaned|paused|unrouted|unknown|slot|timers_overdue|timers_broken"}
          )
          unless on (namespace, database, route) (
            ALERTS{alertname="PostriderSourceBroken",alertstate="firing"} and on (namespace, database, route) postrider_problems{kind="adopted"}
          )
          unless on (namespace, database, kind) (
            postrider_problems{kind="captured"} and on (namespace, database) ALERTS{alertname="PostriderSourceBroken",alertstate="firing"}
          )
          unless on (namespace, database, route, kind) (
            postrider_problems{kind="retrying"} and on (namespace, database, route) ALERTS{alertname="PostriderKeyBlocked",alertstate="firing"}
          )
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: postrider status reports an error that has no alert of its own, such as messages that keep failing their attempts. Run it to see the cause and the fix.
      - alert: PostriderBlind
        expr: max by (namespace, database) (postrider_store_up) < 1 or absent(postrider_store_up)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No relay is running, or none can query the database. Messages may not be sent, and most other alerts cannot fire.
      - alert: PostriderHalfBlind
        expr: min by (namespace, database) (postrider_unknown_figures) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Some metrics are missing because their database queries time out. Alerts that need them cannot fire.

      # These need consumers in a route's configuration.
      - alert: PostriderConsumerLate
        expr: max by (namespace, database, route, consumer) (postrider_consumer_delay_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A consumer has not handled a sent message that is more than 5 minutes old.
      - alert: PostriderInboxAway
        expr: max by (namespace, database, route, consumer) (postrider_consumer_inbox_up) < 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: No relay can read a consumer's inbox, so its lag is unknown. Delivery is not affected.

      # These need a relay that may stream the write-ahead log.
      - alert: PostriderPolls
        expr: max by (namespace) (postrider_wal_streaming) < 1 and max by (namespace) (max_over_time(postrider_wal_begun_total[1d])) > 0
        for: 15m
        labels: {severity: info}
        annotations:
          summary: The relays have stopped streaming the write-ahead log. Delivery continues by polling.
      - alert: PostriderSlotGrows
        expr: |-
          max by (namespace) (postrider_problems{kind="slot",level="error"})
          or max by (namespace) (postrider_wal_retained_bytes) > 0.5 * max by (namespace) (postrider_wal_retained_limit_bytes)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A replication slot retains more than half of wal.max_retained, and the database's disk can fill up. At the limit, a running relay drops its slot.
      - alert: PostriderSlotGivenUp
        expr: sum by (namespace) (increase(postrider_wal_given_up_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: The relay dropped its replication slot because the slot retained too much write-ahead log. Delivery continues by polling, and no message is lost.

      # These need a fleet.
      - alert: PostriderNotStarted
        expr: max by (namespace, database) (postrider_database_started) < 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No relay can start on this database, so its messages are not sent. Check the relays' logs and /readyz.
      - alert: PostriderHomeAway
        expr: max by (namespace) (postrider_fleet_home_up) < 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The fleet cannot read its membership from the home database. If a relay stops now, no other takes over its databases.
