# Prometheus rules for Postrider. `postrider status` shows the cause of an alert, and the command
# that helps. Only the metrics of a fleet have the label database.
groups:
  - name: postrider
    rules:
      - alert: PostriderLate
        expr: max by (namespace, database, route) (postrider_oldest_pending_age_seconds) > 60 unless on (namespace, database, route) max by (namespace, database, route) (postrider_route_paused) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A message has waited for more than a minute, on a route that is not paused.
      - alert: PostriderFailed
        expr: max by (namespace, database, route) (postrider_parked_messages{state="failed"}) > 0
        labels: {severity: warning}
        annotations:
          summary: Messages have failed. They stay until you retry or discard them.
      - alert: PostriderMustAct
        expr: max by (namespace, database, route) (postrider_alarm) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Messages cannot be sent because credentials, a permission or a queue is missing.
      - alert: PostriderDestinationAway
        expr: max by (namespace, database, route, destination) (postrider_destination_away_seconds) > 300
        labels: {severity: critical}
        annotations:
          summary: A destination has been unavailable for more than 5 minutes.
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
          summary: An adopted table no longer produces messages.
      - alert: PostriderShardFailing
        expr: max by (namespace, database, route) (postrider_shards_failing) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A relay cannot read messages because of a database error.
      - alert: PostriderOrphaned
        expr: max by (namespace, database, route) (postrider_route_orphaned) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: No running relay is configured with this route.
      - alert: PostriderCleanFails
        expr: sum by (namespace, database) (increase(postrider_clean_failures_total[15m])) > 3
        labels: {severity: warning}
        annotations:
          summary: Retention cleanup is failing, so the tables keep growing.
      - alert: PostriderPauseForgotten
        expr: max by (namespace, database, route) (postrider_route_paused) > 0 and on (namespace, database, route) max by (namespace, database, route) (postrider_oldest_pending_age_seconds) > 3600
        labels: {severity: warning}
        annotations:
          summary: A route is paused, and a message has waited for more than an hour.
      - alert: PostriderUnrouted
        expr: max by (namespace, database) (postrider_unrouted_messages) > 0
        labels: {severity: warning}
        annotations:
          summary: Some messages will not be sent by any route. They stay until you replay or discard them.
      - alert: PostriderBlind
        expr: max by (namespace, database) (postrider_store_up) < 1 or absent(postrider_store_up)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The relays cannot read their metrics from the database, or no relay reports any.
      - alert: PostriderHalfBlind
        expr: min by (namespace, database) (postrider_unknown_figures) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Some metrics are missing because their database queries time out.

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
        expr: max by (namespace) (postrider_wal_retained_bytes) > 0.8 * max by (namespace) (postrider_wal_retained_limit_bytes)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The replication slot retains over 80% of wal.max_retained. At the limit, the relay drops the slot.
      - alert: PostriderSlotGivenUp
        expr: sum by (namespace) (increase(postrider_wal_given_up_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: The relay dropped its replication slot because it retained too much write-ahead log.

      # These need a fleet.
      - alert: PostriderNotStarted
        expr: max by (namespace, database) (postrider_database_started) < 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No relay can start on this database. Check their logs and /readyz.
      - alert: PostriderHomeAway
        expr: max by (namespace) (postrider_fleet_home_up) < 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The fleet cannot read its membership from the home database. If a relay stops now, no other takes over its databases.
