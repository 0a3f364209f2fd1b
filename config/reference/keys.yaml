# Descriptions of the configuration keys, by table of settings.md.tmpl. Run `make reference` after a change.
#
# Flags, variables, ranges and choices come from the code. Write "values" only for a key that has neither
# a range nor choices. A test compares each default in backticks with the real one.

relay:
  - key: lease
    default: '`15s`'
    description: Maximum time until another relay takes over after a crash.
  - key: max_poll_interval
    default: '`250ms`'
    description: Longest pause between two polls. The pause reaches it only [after a silence](../operate/idle.md). In a fleet, and while PostgreSQL's notifications wake the relay, the default is 1 s.

database:
  - key: database
    default: required
    values: '`postgres://user@host:5432/name`, [`mysql://user@host:3306/name`](../operate/mysql.md#the-url) or `sqlite:PATH`'
    description: The outbox database. The password can come from `PGPASSWORD`, `~/.pgpass` or `MYSQL_PWD`.
  - key: database_file
    values: a file name
    description: A file that contains the URL. Replaces `database`.
  - key: direct_database
    values: '`postgres://user@host:5432/name`'
    description: Bypasses a connection pooler such as PgBouncer, for migrations and streaming.
  - key: direct_database_file
    values: a file name
    description: A file that contains that URL.
  - key: schema
    default: '`postrider`'
    values: up to 63 bytes, not `pg_…`
    description: 'PostgreSQL only: the schema of the tables.'

fleet:
  - key: databases
    values: 'lines of `NAME: URL`'
    description: The PostgreSQL databases. Names follow the rules for route names.
  - key: databases_folder
    values: a directory
    description: One file per database, named after it and containing its URL. Dotfiles are ignored.
  - key: home_database
    default: required for a fleet
    values: the name of a database
    description: Stores the fleet's membership.
  - key: relays_per_database
    default: '`1`'
    description: Relays that share each database's shards.

wal:
  - key: source
    default: '`auto`'
    description: '`auto` streams if the publication exists and the server and role allow it, and polls otherwise. `wal` fails at startup if it cannot stream.'
  - key: wal.slot
    default: '`postrider_` and the database''s name, and the schema''s unless that is the default'
    values: '1 to 63 of `a-z`, `0-9` and `_`'
    description: The replication slot that the relay creates.
  - key: wal.publication
    default: the schema's name
    values: up to 63 bytes
    description: The publication of Postrider's tables.
  - key: wal.max_retained
    default: '`1GiB`'
    description: If the slot retains more WAL, the relay drops it, polls for a while, and creates a new one.

routes:
  - key: name
    default: required
    values: up to 63 letters, digits, `_`, `.` and `-`
    description: Progress is stored under this name. To change it, [rename the route](../operate/routes.md#rename-a-route).
  - key: topics
    default: required
    values: a list of topics and patterns
    description: '`*` matches any text without a dot, and `**` any text. See [changing topics](../operate/topics.md).'
  - key: to
    default: required
    values: a [destination](#destinations)
    description: Where the messages go.
  - key: start
    default: '`beginning`, but a route that [looks renamed](../operate/routes.md#rename-a-route) waits'
    description: Whether a new route sends all stored messages or only new ones.
  - key: continue
    values: the route's previous name
    description: Renames a route. Both names then lead to the same position, and the same pending and failed messages.
  - key: order
    default: '`key`'
    description: '`key` preserves the order within each key.'
  - key: on_failure
    default: '`hold`'
    description: Whether a failed (poison) message holds the later messages of its key until an operator acts, or lets them pass.
  - key: tenant_header
    values: the name of a message header, in any case
    description: '[Schedules tenants fairly](../guide/fairness.md), preserving key order. Messages without the header form one tenant.'
  - key: fair_queue
    default: '`false`'
    description: 'Standard SQS and SNS: sends the tenant as the message group, for [fair queues](../brokers/aws.md#fair-queues). Requires `tenant_header`.'
  - key: encoding
    default: '`raw`'
    description: SQS, SNS and [EventBridge](messages.md#eventbridge) accept only text. `base64` encodes binary payloads.
  - key: format
    default: '`plain`'
    description: Sends messages as enqueued, or as [CloudEvents](../brokers/cloudevents.md).
  - key: content_mode
    default: '`binary` where the broker has it'
    description: The CloudEvents [content mode](../brokers/cloudevents.md#modes).
  - key: source_uri
    default: '`/postrider/` and the schema'
    values: a URI reference
    description: The CloudEvents `source` attribute.
  - key: json_data
    default: '`false`'
    description: 'Structured CloudEvents: puts `+json` payloads in `data` instead of `data_base64`.'
  - key: dataref
    default: '`false`'
    description: 'For CloudEvents: the event of a [large payload](../brokers/cloudevents.md#large-payloads) has `dataref` and no data.'
  - key: rate
    default: '`0`'
    description: Rate limit per relay, in messages per second. `0` means unlimited.
  - key: total_rate
    default: '`0`'
    description: Rate limit across all relays, per database.
  - key: receipts
    default: '`false`'
    description: Stores [the broker's id or offset](../operate/dashboard.md#one-message), at the cost of one row per message.
  - key: delete_printed
    default: '`false`'
    description: 'For `stdout:` with named topics: retention [deletes the printed messages](../operate/topics.md#printed-messages) that no other route takes.'
  - key: concurrency
    default: '`8`'
    description: Concurrent publish calls per destination. Webhooks use `max_calls` instead.
  - key: publish_timeout
    default: half of the lease; none for a webhook
    description: Timeout of one publish call.
  - key: inbox_retention
    default: '`keep`'
    description: The shortest deduplication window of the route's consumers; `0s` if one has no inbox. `replay` [skips older messages](../operate/data.md#inbox-retention).

retry:
  - key: retry.max_attempts
    default: '`10`'
    description: Attempts, including the first, before a message fails. If no `retry` setting is given, a message whose failure would block its key gets 25, with delays of up to an hour.
  - key: retry.initial
    default: '`1s`'
    description: Delay after the first attempt.
  - key: retry.factor
    default: '`2`'
    description: Multiplier of each further delay.
  - key: retry.max
    default: '`5m`'
    description: Maximum delay, at least `retry.initial`. The default rises to match it.
  - key: retry.jitter
    default: '`0.2`'
    description: 'Random variation of each delay: `0.2` is ±20%.'

large_payloads:
  - key: large_payloads.to
    default: 'none: all payloads stay in their messages'
    values: '`s3://BUCKET/PREFIX`'
    description: Where the payloads go.
  - key: large_payloads.above
    default: '`128KiB`'
    description: Larger payloads are uploaded. The default fits every broker.
  - key: large_payloads.keep
    default: '`720h`'
    description: How long objects are kept.
  - key: large_payloads.region
    default: that of the AWS SDK
    values: a region
    description: The bucket's region.
  - key: large_payloads.encryption
    default: the bucket's default; `aws:kms` with a `kms_key`
    description: Server-side encryption of uploads.
  - key: large_payloads.kms_key
    default: the key that AWS manages for S3
    values: an ID, ARN or alias
    description: KMS key of uploads. Not valid with `AES256`.

consumers:
  - key: consumers.name
    default: required
    values: text
    description: The name that the consumer uses in its inbox.
  - key: consumers.inbox
    default: required
    values: '[the URL of an inbox](../operate/verify.md#the-inbox)'
    description: Use a variable such as `${BILLING_URL}` if it contains a password.
  - key: consumers.inbox_file
    values: a path
    description: A file with the URL, instead of `inbox`. Reloaded without a restart.
  - key: consumers.inbox_schema
    default: the schema `postrider`
    values: a name
    description: The inbox's schema on PostgreSQL.
  - key: consumers.inbox_retention
    default: that of the route
    description: This inbox's deduplication window. Required if the route's is `0s`. If shorter, it also applies to the route.
  - key: consumers.topics
    default: all of the route
    values: a list of topics and patterns
    description: The topics that the consumer subscribes to.
  - key: consumers.ignore
    values: a list of event types
    description: The types that the consumer [ignores](../guide/event-types.md#ignore-a-type). They are not expected in the inbox.
  - key: consumers.since
    values: a day in UTC, or a time such as 2026-11-30T16:00:00Z
    description: Messages enqueued earlier are not expected in the inbox.

retention:
  - key: retention.sent
    default: '`24h`'
    description: How long sent messages are kept; `0s` means until every route has sent them. The default never shortens another route's value.
  - key: retention.failed
    default: '`keep`'
    description: How long failed messages are kept. A duration requires one in `retention.sent`, too.

telemetry:
  - key: http
    default: '`127.0.0.1:8080`'
    values: '`host:port`, `off`'
    description: Listen address for health checks, metrics and the dashboard. If it is in use, the default causes a warning and an explicit value an error.
  - key: log_format
    default: '`text`'
    description: Format of the log on standard error.
  - key: log_level
    default: '`info`'
    description: Lowest level that is logged.

schedules:
  - key: schedules.topic
    default: required
    values: a topic
    description: The topic and the key of the runs. A topic can have only one schedule.
  - key: schedules.cron
    default: required
    values: five fields, or a shorthand such as `"@daily"`
    description: Minute, hour, day of month, month and day of week. Put it in quotes.
  - key: schedules.time_zone
    default: '`UTC`'
    values: a place of the IANA database, such as `Europe/Berlin`, or `UTC`
    description: The zone of those times.
  - key: schedules.type
    values: text
    description: The event type of the runs.

dashboard:
  - key: dashboard.http
    default: '`127.0.0.1:8090`'
    values: '`host:port`'
    description: Listen address (`--http`) of `postrider dashboard`.
  - key: dashboard.in_relay
    default: '`true`'
    description: Whether relays serve the dashboard, under `/dashboard/`. They do so only with a token or a user header.
  - key: dashboard.read_only
    default: '`false`'
    description: Makes every user a viewer.
  - key: dashboard.max_age
    default: '`1m`'
    description: A longer wait is shown as a problem.
  - key: dashboard.hide_payloads
    values: routes, or `"*"`
    description: '[Hides the payloads](../operate/dashboard.md#hide-payloads) and errors of these routes'' topics.'
  - key: dashboard.token
    values: '16 characters or more'
    description: The operator token.
  - key: dashboard.token_file
    values: a file name
    description: A file with that token, read at startup.
  - key: dashboard.viewer_token
    values: '16 characters or more'
    description: The read-only token.
  - key: dashboard.viewer_token_file
    values: a file name
    description: A file with that token.
  - key: dashboard.user_header
    values: the name of a header
    description: Carries the user name from an authenticating proxy.
  - key: dashboard.proxies
    values: addresses or networks
    description: The proxies that are trusted to set that header.
  - key: dashboard.operators
    values: names, or `"*"`
    description: Users who may run actions. All others are viewers.

limits:
  - key: limits.in_flight_bytes
    default: '`64MiB`'
    description: Size of the messages in memory, including headers and keys.
  - key: limits.in_flight_messages
    default: '`10000`'
    description: Number of messages in memory.
  - key: limits.parked_pending
    default: '`100000`'
    description: Messages of hot keys, tenants and destinations that are set aside so that others can pass.
  - key: limits.connections
    default: '`8`'
    description: Size of the database connection pool.
  - key: limits.server_connections
    default: '`0`'
    description: A whole fleet's [connection budget](../operate/fleet.md#the-connection-budget) per server. `0` means up to half of `max_connections`.
