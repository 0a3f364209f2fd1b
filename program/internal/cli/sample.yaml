# Only database and routes (name, topics, to) are required.
# Everything else shows its default.
database: ${DATABASE_URL}    # postgres://user@host/name, mysql://… or sqlite:PATH
#database_file: url.txt      # a file with the URL, instead of database
#direct_database: ${DIRECT}  # the same database without its pooler
#direct_database_file: direct.txt
schema: postrider            # PostgreSQL schema of the tables
lease: 15s                   # takeover time after a crash
#max_poll_interval: 250ms    # longest pause between polls, after a silence
http: 127.0.0.1:8080         # health, metrics and dashboard, or off
log_format: text             # text or json
log_level: info              # debug, info, warn or error

#databases: {shop: "${DATABASE_URL}"} # a fleet, instead of database
#databases_folder: urls      # or a directory of URL files
#home_database: shop         # stores the fleet's membership
#relays_per_database: 1

source: auto                 # auto, wal (write-ahead log) or poll
# For PostgreSQL only. max_retained limits the WAL that the slot retains.
#wal: {slot: postrider_shop, publication: postrider, max_retained: 1GiB}

retention:                   # a duration, or keep (forever)
  #sent: 24h                 # if unset: 24h, or longer if another route has that
  failed: keep

limits:
  in_flight_bytes: 64MiB     # messages in memory
  in_flight_messages: 10000
  #parked_pending: 100000    # postponed; if unset, also 1,000,000 deferred
  connections: 8             # to PostgreSQL or MySQL
  server_connections: 0      # per server, for a fleet; 0: up to half

dashboard:
  http: 127.0.0.1:8090       # for "postrider dashboard"
  in_relay: true             # with a login, under /dashboard/
  read_only: false
  max_age: 1m                # report messages that wait longer
  #hide_payloads: [orders]   # routes, or "*"
  #token: ${TOKEN}           # for operators
  #token_file: token.txt
  #viewer_token: ${VIEWER}
  #viewer_token_file: viewer.txt
  #user_header: X-User       # set by an authenticating proxy
  #proxies: [10.0.0.7]
  #operators: [anna]         # the other users are viewers

# Recurring messages. Keep the quotes around cron.
#schedules: [{topic: cleanup, cron: "0 3 * * *", time_zone: Europe/Berlin, type: nightly}]

routes:
  - name: orders             # keep it: progress is stored under this name
    topics: [orders, "billing.*"]
    to: sqs://orders
    #start: beginning        # for a new route: beginning or now
    #continue: default       # continue from that route's position
    order: key               # key or none
    on_failure: hold         # hold or release later messages of the key
    #tenant_header: tenant   # fair scheduling by this header
    fair_queue: false        # standard SQS, SNS: the tenant is the group
    encoding: raw            # on AWS: raw, or base64 if not text
    format: plain            # plain or cloudevents
    #content_mode: binary    # CloudEvents: binary or structured
    #source_uri: /shop       # CloudEvents: the source
    #json_data: true         # CloudEvents: types with +json are in data
    #dataref: true           # CloudEvents: a large payload's event has no data
    #large_payloads: {to: s3://shop/payloads, above: 128KiB, keep: 720h}
    #large_payloads: {to: s3://shop, region: eu-west-1, encryption: aws:kms, kms_key: KEY_ARN}
    rate: 0                  # messages per second per relay; 0: no limit
    total_rate: 0            # the same for all relays together
    concurrency: 8           # concurrent publish calls
    #publish_timeout: 7.5s   # half of the lease; none for a webhook
    inbox_retention: keep    # how long consumers remember messages
    receipts: false          # store the broker's message id or offset
    delete_printed: false    # stdout: delete messages that no other route sends
    #consumers: [{name: billing, inbox: "sqlite:billing.db", since: 2026-11-30}]
    #consumers: [{name: mail, inbox_file: url.txt, topics: [orders], ignore: [order.refunded]}]
    #consumers: [{name: tax, inbox_file: url.txt, inbox_schema: tax, inbox_retention: 720h}]
    # Without retry, a message gets 25 attempts in 13 hours before it blocks its key.
    # Without max_attempts, 401 and 403 count only after a day.
    #retry: {max_attempts: 10, initial: 1s, factor: 2, max: 5m, jitter: 0.2}
  - {name: audit, topics: ["**"], to: sns://audit.fifo}
