-- postrider:compatible_from 1

-- Applications insert their messages here. After the commit, a relay numbers each message and moves
-- it to its shard's table. Times are in UTC.
--
-- The checks refuse what could not be delivered. The server's error has only the name of the check.
-- Columns are one byte too long, because without a strict sql_mode the server cuts values to fit.
CREATE TABLE IF NOT EXISTS postrider_outbox (
	arrival      BIGINT          NOT NULL AUTO_INCREMENT PRIMARY KEY,
	id           VARBINARY(17)   NOT NULL DEFAULT (UNHEX(REPLACE(UUID(), '-', ''))),
	topic        VARBINARY(256)  NOT NULL,
	message_key  VARBINARY(1025) NOT NULL DEFAULT '',
	type         VARBINARY(256)  NOT NULL DEFAULT '',
	payload      LONGBLOB        NOT NULL,
	content_type VARBINARY(256)  NOT NULL DEFAULT 'application/json',
	headers      MEDIUMBLOB      NOT NULL DEFAULT ('{}'),
	not_before   DATETIME(6),
	expires      DATETIME(6),
	created_at   DATETIME(6)     NOT NULL DEFAULT (UTC_TIMESTAMP(6)),
	CONSTRAINT postrider_id_has_16_bytes CHECK (LENGTH(id) = 16),
	CONSTRAINT postrider_topic_is_text_of_1_to_255_bytes CHECK (LENGTH(topic) BETWEEN 1 AND 255
		AND LOCATE(x'00', topic) = 0 AND topic <=> CAST(CONVERT(topic USING utf8mb4) AS BINARY)),
	CONSTRAINT postrider_message_key_is_text_of_0_to_1024_bytes CHECK (LENGTH(message_key) BETWEEN 0 AND 1024
		AND LOCATE(x'00', message_key) = 0 AND message_key <=> CAST(CONVERT(message_key USING utf8mb4) AS BINARY)),
	CONSTRAINT postrider_type_is_text_of_0_to_255_bytes CHECK (LENGTH(type) BETWEEN 0 AND 255
		AND LOCATE(x'00', type) = 0 AND type <=> CAST(CONVERT(type USING utf8mb4) AS BINARY)),
	CONSTRAINT postrider_content_type_is_text_of_0_to_255_bytes CHECK (LENGTH(content_type) BETWEEN 0 AND 255
		AND LOCATE(x'00', content_type) = 0 AND content_type <=> CAST(CONVERT(content_type USING utf8mb4) AS BINARY)),
	CONSTRAINT postrider_payload_has_at_most_16777216_bytes CHECK (LENGTH(payload) <= 16777216),
	CONSTRAINT postrider_payload_has_at_most_67108864_bytes CHECK (LENGTH(payload) <= 67108864),
	CONSTRAINT postrider_headers_are_a_json_object_of_at_most_1048576_bytes CHECK (headers = '{}' OR LENGTH(headers) <= 1048576
		AND headers <=> CAST(CONVERT(headers USING utf8mb4) AS BINARY)
		AND JSON_VALID(CONVERT(headers USING utf8mb4)) AND JSON_TYPE(CONVERT(headers USING utf8mb4)) = 'OBJECT'),
	CONSTRAINT postrider_not_before_is_a_date_from_the_year_1 CHECK (YEAR(not_before) > 0 AND MONTH(not_before) > 0
		AND DAY(not_before) BETWEEN 1 AND DAY(LAST_DAY(not_before))),
	CONSTRAINT postrider_expires_is_a_date_from_the_year_1 CHECK (YEAR(expires) > 0 AND MONTH(expires) > 0
		AND DAY(expires) BETWEEN 1 AND DAY(LAST_DAY(expires))),
	CONSTRAINT postrider_created_at_is_a_date_from_the_year_1 CHECK (YEAR(created_at) > 0 AND MONTH(created_at) > 0
		AND DAY(created_at) BETWEEN 1 AND DAY(LAST_DAY(created_at)))
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

-- 16,384 rows that transactions lock in place of their keys.
CREATE TABLE IF NOT EXISTS postrider_key_lock (bucket INT NOT NULL PRIMARY KEY) ENGINE = InnoDB AS
	WITH RECURSIVE digit (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM digit WHERE n < 127)
	SELECT a.n * 128 + b.n AS bucket FROM digit a, digit b ORDER BY 1;

-- 4,096 rows that consumers lock before they write to the inbox.
CREATE TABLE IF NOT EXISTS postrider_inbox_lock (bucket INT NOT NULL PRIMARY KEY) ENGINE = InnoDB AS
	WITH RECURSIVE digit (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM digit WHERE n < 63)
	SELECT a.n * 64 + b.n AS bucket FROM digit a, digit b ORDER BY 1;

-- Which messages each consumer has handled.
CREATE TABLE IF NOT EXISTS postrider_inbox (
	consumer   VARBINARY(1025) NOT NULL,
	id         VARBINARY(17)   NOT NULL,
	handled_at DATETIME(6)     NOT NULL DEFAULT (UTC_TIMESTAMP(6)),
	PRIMARY KEY (consumer, id),
	KEY by_time (consumer, handled_at),
	CONSTRAINT postrider_consumer_has_at_most_1024_bytes CHECK (LENGTH(consumer) <= 1024),
	CONSTRAINT postrider_inbox_id_has_16_bytes CHECK (LENGTH(id) = 16)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

-- The tables of relays and operators have the same columns as on SQLite, and the same code uses them.
-- Their times are microseconds since 1970, by the server's clock. Texts are binary, because
-- collations ignore case or trailing blanks.

-- The last number that each shard's message table has given out.
CREATE TABLE IF NOT EXISTS postrider_counter (
	shard    INT    NOT NULL PRIMARY KEY,
	last_seq BIGINT NOT NULL
) ENGINE = InnoDB;

-- How far each route has read each shard, and who may read on.
CREATE TABLE IF NOT EXISTS postrider_cursor (
	route           VARBINARY(255)  NOT NULL,
	shard           INT             NOT NULL,
	token           BIGINT          NOT NULL,
	owner           VARBINARY(1024) NOT NULL,
	expires         BIGINT          NOT NULL,
	started         BIGINT          NOT NULL,
	pos             BIGINT          NOT NULL,
	unsettled       LONGBLOB        NOT NULL,
	deaths          INT             NOT NULL DEFAULT 0,
	topics          MEDIUMBLOB      NOT NULL,
	topics_from     BIGINT          NOT NULL DEFAULT 0,
	inbox_retention BIGINT          NOT NULL DEFAULT -1,
	destination     BLOB            NOT NULL DEFAULT (''),
	on_failure      VARBINARY(16)   NOT NULL DEFAULT '',
	described_by    VARBINARY(1024) NOT NULL DEFAULT '',
	PRIMARY KEY (route, shard)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

-- Messages that must wait or were given up. The primary key keeps the rows of each lease together,
-- so that its statements do not lock the rows of another.
CREATE TABLE IF NOT EXISTS postrider_parked (
	route        VARBINARY(255)  NOT NULL,
	shard        INT             NOT NULL,
	seq          BIGINT          NOT NULL,
	arrival      BIGINT          NOT NULL AUTO_INCREMENT,
	`key`        VARBINARY(1024) NOT NULL,
	state        VARBINARY(16)   NOT NULL,
	closes       BOOLEAN         NOT NULL DEFAULT 0,
	due          BIGINT,
	replay       BIGINT          NOT NULL DEFAULT 0,
	attempts     INT             NOT NULL,
	error        MEDIUMBLOB      NOT NULL,
	error_class  VARBINARY(64)   NOT NULL DEFAULT '',
	history      MEDIUMBLOB      NOT NULL DEFAULT ('[]'),
	changed_at   BIGINT          NOT NULL,
	id           BINARY(16),
	topic        VARBINARY(255),
	type         VARBINARY(255),
	payload      LONGBLOB,
	content_type VARBINARY(255),
	headers      MEDIUMBLOB,
	not_before   BIGINT,
	expires      BIGINT,
	created_at   BIGINT,
	PRIMARY KEY (route, shard, seq),
	KEY by_arrival (arrival),
	KEY by_key (route, shard, state, closes, `key`, arrival),
	KEY by_due (route, shard, due, arrival),
	KEY by_state (route, shard, state, seq),
	KEY by_id (id)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

-- The running relays.
CREATE TABLE IF NOT EXISTS postrider_member (
	owner    VARBINARY(1024) NOT NULL PRIMARY KEY,
	routes   MEDIUMBLOB      NOT NULL,
	joined   BIGINT          NOT NULL,
	expires  BIGINT          NOT NULL,
	report   MEDIUMBLOB,
	reported BIGINT,
	erased   BIGINT
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

-- Which routes are paused.
CREATE TABLE IF NOT EXISTS postrider_route (
	name        VARBINARY(255) NOT NULL PRIMARY KEY,
	paused_at   BIGINT,
	paused_by   BLOB           NOT NULL,
	paused_note MEDIUMBLOB     NOT NULL,
	updated_at  BIGINT         NOT NULL
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

-- What operators did, and to which messages.
CREATE TABLE IF NOT EXISTS postrider_audit (
	id     BIGINT         NOT NULL AUTO_INCREMENT PRIMARY KEY,
	at     BIGINT         NOT NULL,
	who    BLOB           NOT NULL,
	action VARBINARY(64)  NOT NULL,
	route  VARBINARY(255) NOT NULL,
	filter MEDIUMBLOB,
	count  BIGINT         NOT NULL,
	note   MEDIUMBLOB     NOT NULL
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

CREATE TABLE IF NOT EXISTS postrider_audit_part (
	audit_id  BIGINT         NOT NULL,
	route     VARBINARY(255) NOT NULL,
	shard     INT            NOT NULL,
	first_seq BIGINT         NOT NULL,
	last_seq  BIGINT         NOT NULL,
	seqs      MEDIUMBLOB     NOT NULL,
	PRIMARY KEY (audit_id, route, shard, last_seq),
	KEY by_seq (shard, last_seq, first_seq)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

-- Where sent messages are at the broker.
CREATE TABLE IF NOT EXISTS postrider_receipt (
	shard       INT            NOT NULL,
	slot        INT            NOT NULL,
	route       VARBINARY(255) NOT NULL,
	seq         BIGINT         NOT NULL,
	id          BINARY(16)     NOT NULL,
	sent_at     BIGINT         NOT NULL,
	destination BLOB           NOT NULL,
	broker_id   BLOB           NOT NULL,
	PRIMARY KEY (shard, slot, route)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;
