openapi: 3.0.3
info:
  title: Postrider dashboard
  version: "1"
  description: >-
    Everything that the pages can do. Later releases may add fields and paths, but change none.
    POST needs the role operator. The header Postrider-User gives a program's name for the audit.
    Times are by the database's clock.
servers:
  - {url: /api/v1, description: postrider dashboard}
  - {url: /dashboard/api/v1, description: postrider relay}
security: [{token: []}, {}]  # {} is for a proxy or a Go program that logs users in

paths:
  /status:
    get:
      operationId: getStatus
      summary: The problems, the routes and the relays
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Status"}}}}
        default: {$ref: "#/components/responses/Error"}
  /samples:
    get:
      operationId: listSamples
      summary: Throughput, backlog and age of the last hour
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Samples"}}}}
        default: {$ref: "#/components/responses/Error"}
  /failures:
    get:
      operationId: listFailures
      summary: Count failed and retrying messages by cause
      parameters:
        - $ref: "#/components/parameters/state"
        - $ref: "#/components/parameters/route"
        - $ref: "#/components/parameters/topic"
        - $ref: "#/components/parameters/key"
        - $ref: "#/components/parameters/no_key"
        - $ref: "#/components/parameters/type"
        - $ref: "#/components/parameters/since"
        - $ref: "#/components/parameters/until"
        - $ref: "#/components/parameters/error"
        - $ref: "#/components/parameters/cause"
        - $ref: "#/components/parameters/dropped"
        - $ref: "#/components/parameters/message"
        - $ref: "#/components/parameters/key_prefix"
        - $ref: "#/components/parameters/header"
        - $ref: "#/components/parameters/payload"
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Groups"}}}}
        default: {$ref: "#/components/responses/Error"}
  /keys:
    get:
      operationId: listBlockedKeys
      summary: The keys whose messages wait for an earlier one
      parameters:
        - $ref: "#/components/parameters/route"
        - $ref: "#/components/parameters/key"
        - $ref: "#/components/parameters/limit"
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/BlockedKeys"}}}}
        default: {$ref: "#/components/responses/Error"}
  /messages:
    get:
      operationId: listMessages
      summary: One page of the messages that match
      parameters:
        - $ref: "#/components/parameters/state"
        - $ref: "#/components/parameters/route"
        - $ref: "#/components/parameters/topic"
        - $ref: "#/components/parameters/key"
        - $ref: "#/components/parameters/no_key"
        - $ref: "#/components/parameters/type"
        - $ref: "#/components/parameters/since"
        - $ref: "#/components/parameters/until"
        - $ref: "#/components/parameters/error"
        - $ref: "#/components/parameters/cause"
        - $ref: "#/components/parameters/dropped"
        - $ref: "#/components/parameters/message"
        - $ref: "#/components/parameters/key_prefix"
        - $ref: "#/components/parameters/header"
        - $ref: "#/components/parameters/payload"
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/limit"
        - $ref: "#/components/parameters/preview"
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Messages"}}}}
        default: {$ref: "#/components/responses/Error"}
  /message:
    get:
      operationId: getMessage
      summary: Everything about one message
      parameters:
        - $ref: "#/components/parameters/id"
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Message"}}}}
        default: {$ref: "#/components/responses/Error"}
  /payload:
    get:
      operationId: getPayload
      summary: The payload of a message, byte for byte
      parameters:
        - $ref: "#/components/parameters/id"
      responses:
        "200": {description: OK, content: {application/octet-stream: {schema: {type: string, format: binary}}}}
        default: {$ref: "#/components/responses/Error"}
  /audit:
    get:
      operationId: listAudit
      summary: What operators did, the newest first
      parameters:
        - $ref: "#/components/parameters/before"
        - $ref: "#/components/parameters/limit"
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Audit"}}}}
        default: {$ref: "#/components/responses/Error"}
  /audit/{id}:
    get:
      operationId: getAuditEntry
      summary: An action and the messages that it changed
      parameters:
        - $ref: "#/components/parameters/entry"
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/limit"
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Changes"}}}}
        default: {$ref: "#/components/responses/Error"}
  /doctor:
    get:
      operationId: runChecks
      summary: Check the setup
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Checks"}}}}
        default: {$ref: "#/components/responses/Error"}
  /actions:
    get:
      operationId: listActions
      summary: The last 50 actions of this process
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Actions"}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: prepareAction
      summary: Count the messages of an action. This changes nothing
      description: >-
        A filter field that is null, "" or [] gives status 400, unless the filter names ids or places. A retry ignores
        such a field if another one selects, and reports it in warnings. A key of "" selects the messages without a key.
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/Order"}}}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Action"}}}}
        default: {$ref: "#/components/responses/Error"}
  /actions/{id}:
    get:
      operationId: getAction
      summary: The state and the progress of an action
      parameters:
        - $ref: "#/components/parameters/action"
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Action"}}}}
        default: {$ref: "#/components/responses/Error"}
  /actions/{id}/start:
    post:
      operationId: startAction
      summary: Start an action that is ready. A second call does nothing
      parameters:
        - $ref: "#/components/parameters/action"
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/Reason"}}}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Action"}}}}
        default: {$ref: "#/components/responses/Error"}
  /actions/{id}/stop:
    post:
      operationId: stopAction
      summary: Stop an action after its present transaction
      parameters:
        - $ref: "#/components/parameters/action"
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Action"}}}}
        default: {$ref: "#/components/responses/Error"}
  /routes/{name}/pause:
    post:
      operationId: pauseRoute
      summary: Pause a route
      parameters:
        - $ref: "#/components/parameters/name"
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/Reason"}}}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /routes/{name}/resume:
    post:
      operationId: resumeRoute
      summary: Resume a route
      parameters:
        - $ref: "#/components/parameters/name"
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/Reason"}}}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Changed"}}}}
        default: {$ref: "#/components/responses/Error"}
  /openapi.yaml:
    get:
      operationId: getDescription
      summary: This description
      responses:
        "200": {description: OK, content: {application/octet-stream: {schema: {type: string, format: binary}}}}
        default: {$ref: "#/components/responses/Error"}

components:
  securitySchemes:
    token: {type: http, scheme: bearer}
  responses:
    Error:
      description: >-
        400 a wrong request, 401 no token, 403 not allowed, 404 not found, 409 not in this state,
        429 too many actions, 503 an error of the database.
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
  parameters:
    state: {name: state, in: query, description: "Any of these states", schema: {type: array, items: {$ref: "#/components/schemas/State"}}}
    route: {name: route, in: query, description: "A route's name", schema: {type: string}}
    topic: {name: topic, in: query, description: 'Topics or patterns, separated by commas. \, is a comma within a topic', schema: {type: string}}
    key: {name: key, in: query, description: "Exactly this key", schema: {type: string}}
    no_key: {name: no_key, in: query, description: "Give true for messages without a key", schema: {type: boolean}}
    type: {name: type, in: query, description: "Exactly this type", schema: {type: string}}
    since: {name: since, in: query, description: "Enqueued at this time or later: 90m, 2d or a date", schema: {type: string}}
    until: {name: until, in: query, description: "Enqueued before this time", schema: {type: string}}
    error: {name: error, in: query, description: "A part of the last error", schema: {type: string}}
    cause: {name: cause, in: query, description: "The cause of a group", schema: {type: string}}
    message: {name: message, in: query, description: "Ids or references", schema: {type: array, items: {type: string}}}
    dropped: {name: dropped, in: query, description: "Messages whose topic was removed from a route, by what other routes have done with them", schema: {$ref: "#/components/schemas/Fate"}}
    key_prefix: {name: key_prefix, in: query, description: "The beginning of the key", schema: {type: string}}
    header: {name: header, in: query, description: "NAME=VALUE, or NAME for any value. Hidden messages never match", schema: {type: string}}
    payload: {name: payload, in: query, description: "A part of the payload. Hidden messages never match", schema: {type: string}}
    preview: {name: preview, in: query, description: "Give true for a short part of each payload", schema: {type: boolean}}
    after: {name: after, in: query, description: "From the previous page", schema: {type: string}}
    before: {name: before, in: query, description: "From the previous page", schema: {type: integer, format: int64}}
    limit: {name: limit, in: query, description: "1 to 10000. The default is 50", schema: {type: integer, format: int64}}
    id: {name: id, in: query, required: true, description: "An id, or a reference such as 2/4711", schema: {type: string}}
    entry: {name: id, in: path, required: true, schema: {type: integer, format: int64}}
    action: {name: id, in: path, required: true, schema: {type: string}}
    name: {name: name, in: path, required: true, schema: {type: string}}
  schemas:
    Fate: {type: string, enum: [sent, waiting, unsent]}
    State: {type: string, enum: [pending, retrying, blocked, scheduled, failed, expired, discarded, sent, unknown, skipped, unrouted, timer], description: "If a filter names unrouted and no route, such messages have an empty route. Only the state timer, alone and without a route, selects timers. They have an empty route, and shard and seq 0"}
    Error:
      type: object
      required: [error]
      properties:
        error: {type: string}
    Reason:
      type: object
      properties:
        note: {type: string, description: "For the audit. Spaces around it are removed"}
    Changed:
      type: object
      required: [changed]
      properties:
        changed: {type: boolean, description: "False if the route already was in that state"}
    Place:
      type: object
      required: [shard, seq]
      properties:
        shard: {type: integer, format: int64}
        seq: {type: integer, format: int64}
    Status:
      type: object
      required: [at, shards, problems, routes, relays, unrouted, stored, timers]
      properties:
        at: {type: string, format: date-time}
        shards: {type: integer, format: int64}
        problems: {type: array, items: {$ref: "#/components/schemas/Problem"}}
        routes: {type: array, items: {$ref: "#/components/schemas/Route"}}
        relays: {type: array, items: {$ref: "#/components/schemas/Relay"}}
        backlogs: {type: array, items: {$ref: "#/components/schemas/Backlog"}}
        unrouted: {type: array, items: {$ref: "#/components/schemas/Unrouted"}}
        stored: {$ref: "#/components/schemas/Stored"}
        timers: {$ref: "#/components/schemas/TimerStatus"}
        schedules: {type: array, items: {$ref: "#/components/schemas/Schedule"}}
        captured: {type: array, items: {$ref: "#/components/schemas/CapturedTable"}}
        slots: {type: array, items: {$ref: "#/components/schemas/Slot"}}
        log: {type: array, items: {$ref: "#/components/schemas/LogProblem"}}
        unknown: {type: array, items: {type: string}, description: "Values that took too long to read"}
    Problem:
      type: object
      required: [kind, bad, title, text, advice]
      properties:
        kind: {type: string}
        bad: {type: boolean, description: "Somebody must act"}
        catching_up: {type: boolean, description: "The messages are late, but the backlog shrinks"}
        title: {type: string}
        text: {type: string}
        advice: {type: string}
        route: {type: string}
        topic: {type: string}
        since: {type: string, format: date-time}
        error: {type: string, description: "The error of the destination or the database"}
        mend: {type: string, description: "SQL"}
        next: {type: array, items: {type: string}}
    Route:
      type: object
      required: [name, topics, paused, orphaned, shards, backlog, pending, parked]
      properties:
        name: {type: string}
        earlier_names: {type: array, items: {type: string}, description: "Other names that lead to a renamed route"}
        topics: {type: array, items: {type: string}}
        destinations: {type: array, items: {type: string}, description: "Without secrets. Missing if not known"}
        on_failure: {type: string, description: "release or hold. Missing if not known"}
        retention_sent: {type: string, description: "A duration or keep. Missing for the default"}
        paused: {type: boolean}
        paused_at: {type: string, format: date-time}
        paused_by: {type: string}
        paused_note: {type: string}
        orphaned: {type: boolean, description: "No relay serves it"}
        shards: {type: array, items: {$ref: "#/components/schemas/Shard"}}
        backlog: {type: integer, format: int64, description: "All unsent messages that should be sent: pending, retrying, blocked, and scheduled ones that are due"}
        backlog_at_least: {type: boolean, description: "The backlog is larger than was counted"}
        pending: {type: integer, format: int64, description: "Messages of its topics that wait for their first attempt"}
        pending_estimated: {type: integer, format: int64, description: "The part of pending that is an estimate. Missing if all were counted"}
        pending_at_least: {type: boolean, description: "More messages wait than were counted"}
        trend: {$ref: "#/components/schemas/Trend"}
        oldest_pending_at: {type: string, format: date-time}
        oldest_due_at: {type: string, format: date-time}
        parked: {type: array, items: {$ref: "#/components/schemas/StateCount"}}
        held:
          type: object
          description: "What failed messages block until an operator acts. Missing if they block no key"
          required: [keys, messages]
          properties:
            keys: {type: integer, format: int64, description: "Also those for which no message waits yet"}
            messages: {type: integer, format: int64, description: "The blocked messages of these keys"}
            at_least: {type: boolean, description: "More messages may wait than were counted"}
        dropped:
          type: object
          description: "The failed messages whose topic was removed from the route"
          required: [sent, waiting, unsent, skipped]
          properties:
            sent: {type: integer, format: int64, description: "By another route"}
            waiting: {type: integer, format: int64, description: "On another route"}
            unsent: {type: integer, format: int64, description: "No route has sent them"}
            sent_by: {type: array, items: {type: string}}
            skipped: {type: integer, format: int64, description: "The part of unsent that other routes can replay"}
            skipped_by: {type: array, items: {type: string}}
            at_least: {type: boolean}
        last_error: {type: string}
        last_error_at: {type: string, format: date-time}
        troubles: {type: array, items: {$ref: "#/components/schemas/Trouble"}}
        traffic: {type: array, items: {$ref: "#/components/schemas/Traffic"}}
    Trend:
      type: object
      description: "How a backlog changes. Missing if no message has waited for 5 seconds, or if it is not known yet"
      required: [per_second]
      properties:
        per_second: {type: number, description: "Negative if the backlog shrinks"}
        seconds_left: {type: integer, format: int64, description: "Missing unless the route is catching up"}
    Shard:
      type: object
      required: [shard, owner, topics, position, tail, unsettled]
      properties:
        shard: {type: integer, format: int64}
        owner: {type: string}
        topics: {type: array, items: {type: string}}
        lease_until: {type: string, format: date-time}
        position: {type: integer, format: int64}
        tail: {type: integer, format: int64}
        unsettled: {type: integer, format: int64}
        to: {type: string}
        on_failure: {type: string}
    StateCount:
      type: object
      required: [state, count]
      properties:
        state: {$ref: "#/components/schemas/State"}
        count: {type: integer, format: int64}
        at_least: {type: boolean}
        oldest_at: {type: string, format: date-time}
        queued: {type: integer, format: int64, description: "Retrying messages that an operator has retried, and no relay has attempted since"}
        queued_at: {type: string, format: date-time, description: "The oldest of these retries"}
        snoozed: {type: integer, format: int64, description: "Retrying messages that are snoozed"}
        due: {type: integer, format: int64, description: "Scheduled messages that are due"}
        recent: {type: integer, format: int64, description: "Messages that have expired in the last hour"}
        recent_at_least: {type: boolean}
        last_at: {type: string, format: date-time, description: "When the last message expired"}
    Trouble:
      type: object
      required: [relay, class, alarm, error, since, last_at, count]
      properties:
        relay: {type: string}
        destination: {type: string}
        shard: {type: integer, format: int64}
        class: {type: string}
        alarm: {type: boolean}
        recording: {type: boolean, description: "A write of results has failed, and not a read"}
        error: {type: string}
        since: {type: string, format: date-time}
        last_at: {type: string, format: date-time}
        count: {type: integer, format: int64}
        total: {type: integer, format: int64, description: "The relay's number of destinations with this class of errors, if it does not report each"}
    Backlog:
      type: object
      required: [route]
      properties:
        route: {type: string}
        keys: {type: array, items: {$ref: "#/components/schemas/BacklogEntry"}}
        tenants: {type: array, items: {$ref: "#/components/schemas/BacklogEntry"}}
        tenant_header: {type: string, description: "The header whose values the tenants are"}
        limit_reached: {type: boolean, description: "Newer messages wait behind the backlog"}
        suggest_order_none: {type: boolean, description: "The keys are sent in order to a destination that keeps no order"}
    BacklogEntry:
      type: object
      required: [name, messages]
      properties:
        name: {type: string, description: "Empty for the messages without the tenant header"}
        messages: {type: integer, format: int64, description: "A lower bound"}
    Traffic:
      type: object
      required: [relay, sent, rate, at]
      properties:
        relay: {type: string}
        to: {type: string}
        sent: {type: integer, format: int64, description: "Since the relay started"}
        rate: {type: number, description: "Messages a second"}
        max_attempts: {type: integer, format: int64, description: "After these a message fails"}
        unordered: {type: boolean, description: "The route has order: none"}
        stalled: {type: string, description: "Why the handler makes no progress"}
        given_up: {type: integer, format: int64, description: "Messages that the handler's give-up function has ended since the worker started"}
        given_up_at: {type: string, format: date-time, description: "When it ended the last one"}
        first_wait_seconds: {type: number, description: "The wait after the first attempt"}
        longest_wait_seconds: {type: number, description: "The limit of the wait between two attempts"}
        at: {type: string, format: date-time}
    Relay:
      type: object
      required: [owner, routes, joined_at, expires_at]
      properties:
        owner: {type: string}
        routes: {type: array, items: {type: string}}
        joined_at: {type: string, format: date-time}
        expires_at: {type: string, format: date-time}
        timers: {type: string, description: "firing, behind, denied or failing. Absent if the relay fires no timers"}
        timer_error: {type: string}
        schedule_error: {type: string, description: "Why the relay fails to enqueue the runs of its schedules"}
    Schedule:
      type: object
      required: [topic, cron, time_zone, relays]
      properties:
        topic: {type: string}
        cron: {type: string}
        time_zone: {type: string}
        last_run_at: {type: string, format: date-time, description: "The time for which the newest run was enqueued. Absent before the first run"}
        next_run_at: {type: string, format: date-time, description: "The first time that has no run yet. It is in the past if the schedule is overdue"}
        relays: {type: array, items: {type: string}, description: "The running relays that have the schedule"}
    CapturedTable:
      type: object
      required: [table, topic, key, columns]
      properties:
        table: {type: string}
        topic: {type: string}
        key: {type: array, items: {type: string}}
        columns: {type: array, items: {type: string}}
        problem: {type: string, description: "Absent if each change makes a message"}
    TimerStatus:
      type: object
      required: [waiting, overdue, broken]
      properties:
        waiting: {type: integer, format: int64}
        at_least: {type: boolean, description: "Counts stop at 100,000"}
        overdue: {type: integer, format: int64, description: "Timers that should have fired more than a minute ago"}
        overdue_since: {type: string, format: date-time}
        broken: {type: integer, format: int64, description: "Timers whose message could not be enqueued"}
        denied: {type: boolean, description: "The role may not read timers"}
        error: {type: string, description: "Why the timers could not be read"}
    Unrouted:
      type: object
      required: [topic, messages, newest_at]
      properties:
        topic: {type: string}
        messages: {type: integer, format: int64}
        newest_at: {type: string, format: date-time}
        at_least: {type: boolean, description: "There may be more messages"}
        route: {type: string, description: "A route that now subscribes to the topic, and can replay them"}
    Stored:
      type: object
      required: [bytes]
      properties:
        bytes: {type: integer, format: int64}
        oldest_at: {type: string, format: date-time}
    Slot:
      type: object
      required: [name, active, retained_bytes]
      properties:
        name: {type: string}
        active: {type: boolean}
        retained_bytes: {type: integer, format: int64}
    LogProblem:
      type: object
      required: [shard, stops, text, mend]
      properties:
        shard: {type: integer, format: int64}
        route: {type: string}
        stops: {type: boolean}
        text: {type: string}
        mend: {type: string}
    Samples:
      type: object
      required: [samples]
      properties:
        samples: {type: array, items: {$ref: "#/components/schemas/Sample"}}
    Sample:
      type: object
      required: [at, enqueued_per_second, sent_per_second, oldest_seconds, backlog]
      properties:
        at: {type: string, format: date-time}
        enqueued_per_second: {type: number}
        sent_per_second: {type: number}
        oldest_seconds: {type: number}
        backlog: {type: integer, format: int64, description: "The sum of all routes"}
        backlog_at_least: {type: boolean, description: "The backlog is larger than was counted"}
    Groups:
      type: object
      required: [groups, messages, other, partial]
      properties:
        groups: {type: array, items: {$ref: "#/components/schemas/Group"}}
        messages: {type: integer, format: int64}
        other: {type: integer, format: int64, description: "In no group, because there are more than 1000"}
        partial: {type: boolean}
    Group:
      type: object
      required: [route, state, cause, text, count, latest, error]
      properties:
        route: {type: string}
        state: {$ref: "#/components/schemas/State"}
        cause: {type: string}
        dropped: {$ref: "#/components/schemas/Fate"}
        class: {type: string}
        queued: {type: boolean, description: "An operator has retried these messages"}
        text: {type: string, description: "The error without ids and numbers"}
        count: {type: integer, format: int64}
        first_at: {type: string, format: date-time}
        last_at: {type: string, format: date-time}
        latest: {$ref: "#/components/schemas/Place"}
        error: {type: string, description: "Of the latest message"}
    BlockedKeys:
      type: object
      required: [keys, total]
      properties:
        keys: {type: array, items: {$ref: "#/components/schemas/BlockedKey"}}
        total: {type: integer, format: int64}
    BlockedKey:
      type: object
      required: [route, key, waiting]
      properties:
        route: {type: string}
        key: {type: string}
        waiting: {type: integer, format: int64}
        since: {type: string, format: date-time}
        head: {$ref: "#/components/schemas/Item"}
    Messages:
      type: object
      required: [messages, newest_first, looked_at]
      properties:
        messages: {type: array, items: {$ref: "#/components/schemas/Item"}}
        after: {type: string, description: "Missing on the last page. A page may be empty and not the last"}
        newest_first: {type: boolean, description: "Otherwise by route, shard and number. Timers are sorted by key, topic and type"}
        looked_at: {type: integer, format: int64}
        not_found: {type: array, items: {$ref: "#/components/schemas/NotFound"}}
    NotFound:
      type: object
      required: [message, why]
      properties:
        message: {type: string}
        why: {type: string}
    Item:
      type: object
      required: [route, shard, seq, id, topic, key, type, created_at, state, attempts]
      properties:
        dropped: {$ref: "#/components/schemas/Fate"}
        preview: {type: string, description: "A short part of the payload, on request. Missing if it is hidden"}
        route: {type: string}
        shard: {type: integer, format: int64}
        seq: {type: integer, format: int64}
        id: {type: string}
        topic: {type: string}
        key: {type: string}
        type: {type: string}
        created_at: {type: string, format: date-time}
        not_before: {type: string, format: date-time}
        expires: {type: string, format: date-time}
        state: {$ref: "#/components/schemas/State"}
        attempts: {type: integer, format: int64, description: "The attempts on record. A sent message keeps none, so it has 0"}
        error: {type: string}
        class: {type: string}
        due_at: {type: string, format: date-time}
        changed_at: {type: string, format: date-time}
        latest: {type: string, format: date-time, description: "Replacements cannot postpone the timer beyond this time"}
        holds_key: {type: boolean}
        queued: {type: boolean, description: "An operator has retried it. The error is from before that"}
        replay: {type: integer, format: int64}
        changed: {type: boolean, description: "Only in Action.skipped"}
        left: {type: string, description: "Only in Action.skipped: the reason"}
        order: {type: string, enum: [overtaken, unknown, racing], description: "Only in Action.skipped of a retry"}
    Message:
      type: object
      required: [id, place, topic, key, type, content_type, headers, created_at, in_log, payload, routes, history]
      properties:
        id: {type: string}
        place: {$ref: "#/components/schemas/Place"}
        topic: {type: string}
        key: {type: string}
        type: {type: string}
        content_type: {type: string}
        headers: {type: object, additionalProperties: {type: string}}
        created_at: {type: string, format: date-time}
        not_before: {type: string, format: date-time}
        expires: {type: string, format: date-time}
        in_log: {type: boolean, description: "It can be replayed"}
        payload: {type: string, format: byte}
        payload_text: {type: string, description: "If the payload is UTF-8"}
        hidden: {type: string, description: "Why payload and header values are empty"}
        routes: {type: array, items: {$ref: "#/components/schemas/Standing"}}
        timer: {$ref: "#/components/schemas/Timer"}
        same_id: {type: array, items: {$ref: "#/components/schemas/Place"}}
        history: {$ref: "#/components/schemas/History"}
        history_error: {type: string}
    Timer:
      type: object
      description: "Present if no message has the id, but a timer does. It has no place and no routes"
      required: [state, attempts, due_at]
      properties:
        state: {$ref: "#/components/schemas/State"}
        attempts: {type: integer, format: int64, description: "Always 0"}
        due_at: {type: string, format: date-time}
        latest: {type: string, format: date-time, description: "Replacements cannot postpone it beyond this time"}
        error: {type: string, description: "Why it could not fire"}
    Standing:
      type: object
      required: [route, state, attempts]
      properties:
        route: {type: string}
        state: {$ref: "#/components/schemas/State"}
        attempts: {type: integer, format: int64, description: "The attempts on record. A sent message keeps none, so it has 0"}
        error: {type: string}
        class: {type: string}
        due_at: {type: string, format: date-time}
        changed_at: {type: string, format: date-time}
        holds_key: {type: boolean}
        queued: {type: boolean, description: "An operator has retried it. The error is from before that"}
        replay: {type: integer, format: int64}
    History:
      type: object
      properties:
        committed_at: {type: string, format: date-time}
        attempts: {type: array, items: {$ref: "#/components/schemas/Attempt"}}
        receipts: {type: array, items: {$ref: "#/components/schemas/Receipt"}}
        actions: {type: array, items: {$ref: "#/components/schemas/Entry"}}
    Attempt:
      type: object
      required: [route, number, at, class, error]
      properties:
        route: {type: string}
        number: {type: integer, format: int64}
        at: {type: string, format: date-time}
        class: {type: string}
        error: {type: string}
    Receipt:
      type: object
      required: [route, at, destination, broker_id]
      properties:
        route: {type: string}
        at: {type: string, format: date-time}
        destination: {type: string}
        broker_id: {type: string}
    Audit:
      type: object
      required: [entries]
      properties:
        entries: {type: array, items: {$ref: "#/components/schemas/Entry"}}
        before: {type: integer, format: int64, description: "Missing on the last page"}
    Entry:
      type: object
      required: [id, by, action, route, count]
      properties:
        id: {type: integer, format: int64}
        at: {type: string, format: date-time}
        by: {type: string}
        action: {type: string}
        route: {type: string}
        filter: {$ref: "#/components/schemas/Filter"}
        count: {type: integer, format: int64}
        counts: {$ref: "#/components/schemas/Counts"}
        note: {type: string}
    Changes:
      type: object
      required: [entry, messages]
      properties:
        entry: {$ref: "#/components/schemas/Entry"}
        messages: {type: array, items: {$ref: "#/components/schemas/Change"}}
        after: {type: string, description: "Missing on the last page"}
    Change:
      type: object
      required: [route, shard, seq]
      properties:
        route: {type: string}
        shard: {type: integer, format: int64}
        seq: {type: integer, format: int64}
        now: {$ref: "#/components/schemas/Item"}
    Checks:
      type: object
      required: [checks]
      properties:
        checks: {type: array, items: {$ref: "#/components/schemas/Check"}}
    Check:
      type: object
      required: [name, level, text]
      properties:
        name: {type: string}
        level: {type: string, enum: [ok, warning, error]}
        text: {type: string}
        mend: {type: array, items: {type: string}}
    Filter:
      type: object
      properties:
        route: {type: string}
        states: {type: array, items: {$ref: "#/components/schemas/State"}}
        topic: {type: string}
        topics: {type: array, items: {type: string}, description: "Several topics or patterns, instead of topic"}
        key: {type: string, description: "Empty for messages without a key"}
        type: {type: string}
        ids: {type: array, items: {type: string}}
        places: {type: array, items: {$ref: "#/components/schemas/Place"}}
        since: {type: string, format: date-time}
        until: {type: string, format: date-time}
        error: {type: string}
        cause: {type: string}
        cause_text: {type: string, description: "The cause in words, in actions and in the audit. It selects nothing"}
        key_prefix: {type: string}
        dropped: {$ref: "#/components/schemas/Fate"}
        header: {type: string, description: "NAME=VALUE, or NAME. The audit has … for the value"}
        payload: {type: string, description: "A part of the payload. The audit has … instead"}
    Order:
      type: object
      required: [action, filter]
      properties:
        action: {type: string, enum: [retry, release, discard, replay]}
        filter: {$ref: "#/components/schemas/Filter"}
        force: {type: boolean, description: "Also replay what consumers may have forgotten, or discard what counts.failed_elsewhere reports"}
        now: {type: boolean, description: "Retry discarded messages at once, even if they are not yet due"}
        include_expired: {type: boolean, description: "Also retry or replay messages that are past their expiry"}
    Counts:
      type: object
      description: The counted messages, and after the start the changed ones. Zero counts are omitted
      properties:
        states: {type: object, additionalProperties: {type: integer, format: int64}, description: "By state before the action"}
        routes: {type: object, additionalProperties: {type: integer, format: int64}, description: "By route. The empty name stands for unrouted messages"}
        failed_elsewhere:
          type: object
          additionalProperties: {type: integer, format: int64}
          description: >-
            By route, the messages that a discard cancels although that route would still send them, and that have failed on
            another route. Unless the order has force or filter.states, starting such an action gives status 409
        unsent: {type: integer, format: int64, description: "Discarded before they were sent"}
        not_due: {type: integer, format: int64, description: "Discarded before they were due"}
        rescheduled: {type: integer, format: int64, description: "Scheduled for their original time"}
        early: {type: integer, format: int64, description: "Sent before they are due"}
        expired: {type: integer, format: int64, description: "Sent after their expiry"}
        out_of_order: {type: integer, format: int64, description: "May arrive after later messages of their key"}
        overtaken: {type: integer, format: int64, description: "Retried after later messages of their key were sent, so they can overwrite newer data"}
        order_unknown: {type: integer, format: int64, description: "Retried, and perhaps overtaken: later messages are deleted, or too many to search"}
    Actions:
      type: object
      required: [actions]
      properties:
        actions: {type: array, items: {$ref: "#/components/schemas/Action"}}
    Action:
      type: object
      required: [id, action, filter, force, state, matched, forgotten, changed]
      properties:
        id: {type: string}
        action: {type: string, enum: [retry, release, discard, replay]}
        filter: {$ref: "#/components/schemas/Filter"}
        force: {type: boolean}
        now: {type: boolean}
        include_expired: {type: boolean}
        skipped_expired: {type: integer, format: int64, description: "Left out without include_expired"}
        counts: {$ref: "#/components/schemas/Counts"}
        state: {type: string, enum: [counting, ready, running, done, stopped, failed]}
        matched: {type: integer, format: int64, description: "The action changes no other messages"}
        forgotten: {type: integer, format: int64, description: "Left out of a replay without force"}
        behind: {type: integer, format: int64, description: "The blocked messages that a release or a discard lets go"}
        changed: {type: integer, format: int64}
        audit_id: {type: integer, format: int64}
        by: {type: string}
        error: {type: string}
        warnings: {type: array, items: {type: string}, description: "Such as overtaken messages, or an empty filter field that was ignored"}
        examples: {type: array, items: {$ref: "#/components/schemas/Item"}}
        skipped: {type: array, items: {$ref: "#/components/schemas/Item"}, description: "The first 100"}
