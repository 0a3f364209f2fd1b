-- Run this as an administrator, after each migration. It takes no privilege away.
-- Nobody logs in with these roles. Grant one to a user, and make it that user's default role.

-- This fails if the tables have another number of shards.
UPDATE `shop`.postrider_meta SET value = -1 WHERE name = 'shards' AND value <> 2;

-- This adds the table postrider_timer if no migration has. In that case, run postrider migrate up afterwards.
SET @postrider_change = IF(EXISTS (SELECT 1 FROM `shop`.postrider_meta WHERE name = 'timers_skipped' OR name = 'version' AND value < 3), 'CREATE TABLE IF NOT EXISTS `shop`.postrider_timer (
	message_key  VARBINARY(1025) NOT NULL,
	topic        VARBINARY(256)  NOT NULL,
	type         VARBINARY(256)  NOT NULL DEFAULT '''',
	id           VARBINARY(17)   NOT NULL DEFAULT (UNHEX(REPLACE(UUID(), ''-'', ''''))),
	payload      LONGBLOB        NOT NULL,
	content_type VARBINARY(256)  NOT NULL DEFAULT ''application/json'',
	headers      MEDIUMBLOB      NOT NULL DEFAULT (''{}''),
	not_before   DATETIME(6)     NOT NULL,
	latest       DATETIME(6),
	expires      DATETIME(6),
	created_at   DATETIME(6)     NOT NULL DEFAULT (UTC_TIMESTAMP(6)),
	due          DATETIME(6)     AS (IF(latest < not_before, latest, not_before)) STORED,
	payload_size INT             AS (LENGTH(payload)) STORED,
	headers_size INT             AS (LENGTH(headers)) STORED,
	changes      BIGINT          NOT NULL DEFAULT 0,
	retry_at     DATETIME(6),
	error        BLOB,
	PRIMARY KEY (message_key, topic, type),
	KEY by_due (retry_at, due, created_at),
	CONSTRAINT postrider_timer_id_has_16_bytes CHECK (LENGTH(id) = 16),
	CONSTRAINT postrider_timer_topic_is_text_of_1_to_255_bytes CHECK (LENGTH(topic) BETWEEN 1 AND 255
		AND LOCATE(x''00'', topic) = 0 AND topic <=> CAST(CONVERT(topic USING utf8mb4) AS BINARY)),
	CONSTRAINT postrider_timer_message_key_is_text_of_1_to_1024_bytes CHECK (LENGTH(message_key) BETWEEN 1 AND 1024
		AND LOCATE(x''00'', message_key) = 0 AND message_key <=> CAST(CONVERT(message_key USING utf8mb4) AS BINARY)),
	CONSTRAINT postrider_timer_type_is_text_of_0_to_255_bytes CHECK (LENGTH(type) BETWEEN 0 AND 255
		AND LOCATE(x''00'', type) = 0 AND type <=> CAST(CONVERT(type USING utf8mb4) AS BINARY)),
	CONSTRAINT postrider_timer_content_type_is_text_of_0_to_255_bytes CHECK (LENGTH(content_type) BETWEEN 0 AND 255
		AND LOCATE(x''00'', content_type) = 0 AND content_type <=> CAST(CONVERT(content_type USING utf8mb4) AS BINARY)),
	CONSTRAINT postrider_timer_payload_has_at_most_16777216_bytes CHECK (LENGTH(payload) <= 16777216),
	CONSTRAINT postrider_timer_payload_has_at_most_67108864_bytes CHECK (LENGTH(payload) <= 67108864),
	CONSTRAINT postrider_timer_headers_are_a_json_object_of_at_most_1_mib CHECK (headers = ''{}'' OR LENGTH(headers) <= 1048576
		AND headers <=> CAST(CONVERT(headers USING utf8mb4) AS BINARY)
		AND JSON_VALID(CONVERT(headers USING utf8mb4)) AND JSON_TYPE(CONVERT(headers USING utf8mb4)) = ''OBJECT''),
	CONSTRAINT postrider_timer_not_before_is_a_date_from_the_year_1 CHECK (YEAR(not_before) > 0 AND MONTH(not_before) > 0
		AND DAY(not_before) BETWEEN 1 AND DAY(LAST_DAY(not_before))),
	CONSTRAINT postrider_timer_latest_is_a_date_from_the_year_1 CHECK (YEAR(latest) > 0 AND MONTH(latest) > 0
		AND DAY(latest) BETWEEN 1 AND DAY(LAST_DAY(latest))),
	CONSTRAINT postrider_timer_expires_is_a_date_from_the_year_1 CHECK (YEAR(expires) > 0 AND MONTH(expires) > 0
		AND DAY(expires) BETWEEN 1 AND DAY(LAST_DAY(expires))),
	CONSTRAINT postrider_timer_created_at_is_a_date_from_the_year_1 CHECK (YEAR(created_at) > 0 AND MONTH(created_at) > 0
		AND DAY(created_at) BETWEEN 1 AND DAY(LAST_DAY(created_at)))
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC', 'DO 0');
PREPARE postrider_change FROM @postrider_change;
EXECUTE postrider_change;
DEALLOCATE PREPARE postrider_change;

-- This fails if that table is an application's.
SET @postrider_error = (SELECT CONCAT('table ', table_name, ' is not the outbox''s, which needs this name: rename it, or give the outbox a database of its own')
	FROM information_schema.columns WHERE table_schema = 'shop' AND table_name = 'postrider_timer'
	GROUP BY table_name HAVING SUM(column_name IN ('message_key', 'topic', 'type', 'id')) < 4 LIMIT 1);
SET sql_notes = COALESCE(@postrider_error, IF(@@sql_notes, 'ON', 'OFF'));

-- This adds the table postrider_cron if no migration has. In that case, run postrider migrate up afterwards.
SET @postrider_change = IF(EXISTS (SELECT 1 FROM `shop`.postrider_meta WHERE name = 'timers_skipped' OR name = 'version' AND value < 5), 'CREATE TABLE IF NOT EXISTS `shop`.postrider_cron (
	topic      VARBINARY(255) NOT NULL PRIMARY KEY,
	id         BINARY(16)     NOT NULL,
	expression BLOB           NOT NULL,
	time_zone  BLOB           NOT NULL,
	route      BLOB           NOT NULL,
	reached    BIGINT         NOT NULL,
	last_run   BIGINT
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC', 'DO 0');
PREPARE postrider_change FROM @postrider_change;
EXECUTE postrider_change;
DEALLOCATE PREPARE postrider_change;

-- This fails if that table is an application's.
SET @postrider_error = (SELECT CONCAT('table ', table_name, ' is not the outbox''s, which needs this name: rename it, or give the outbox a database of its own')
	FROM information_schema.columns WHERE table_schema = 'shop' AND table_name = 'postrider_cron'
	GROUP BY table_name HAVING SUM(column_name IN ('topic', 'id', 'expression', 'time_zone')) < 4 LIMIT 1);
SET sql_notes = COALESCE(@postrider_error, IF(@@sql_notes, 'ON', 'OFF'));

-- The owner changes these tables, and none of the application's.
CREATE ROLE IF NOT EXISTS `postrider_owner`;
GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, INDEX, DROP ON `shop`.postrider_meta TO `postrider_owner`;
GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, INDEX, DROP ON `shop`.postrider_outbox TO `postrider_owner`;
GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, INDEX, DROP ON `shop`.postrider_counter TO `postrider_owner`;
GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, INDEX, DROP ON `shop`.postrider_log_0 TO `postrider_owner`;
GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, INDEX, DROP ON `shop`.postrider_log_1 TO `postrider_owner`;
GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, INDEX, DROP ON `shop`.postrider_cursor TO `postrider_owner`;
GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, INDEX, DROP ON `shop`.postrider_parked TO `postrider_owner`;
GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, INDEX, DROP ON `shop`.postrider_member TO `postrider_owner`;
GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, INDEX, DROP ON `shop`.postrider_route TO `postrider_owner`;
GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, INDEX, DROP ON `shop`.postrider_receipt TO `postrider_owner`;
GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, INDEX, DROP ON `shop`.postrider_timer TO `postrider_owner`;
GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, INDEX, DROP ON `shop`.postrider_cron TO `postrider_owner`;
GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, INDEX, DROP ON `shop`.postrider_audit TO `postrider_owner`;
GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, INDEX, DROP ON `shop`.postrider_audit_part TO `postrider_owner`;
GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, INDEX, DROP ON `shop`.postrider_inbox TO `postrider_owner`;
GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, INDEX, DROP ON `shop`.postrider_key_lock TO `postrider_owner`;
GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, INDEX, DROP ON `shop`.postrider_inbox_lock TO `postrider_owner`;

-- An application enqueues, schedules and cancels. It reads no message and chooses no number.
CREATE ROLE IF NOT EXISTS `postrider_writer`;
GRANT INSERT (id, topic, message_key, type, payload, content_type, headers, not_before, expires) ON `shop`.postrider_outbox TO `postrider_writer`;
GRANT SELECT, INSERT, UPDATE ON `shop`.postrider_key_lock TO `postrider_writer`;
GRANT SELECT (message_key, topic, type, latest, changes), INSERT (message_key, topic, type, id, payload, content_type, headers, not_before, latest, expires), UPDATE (message_key, topic, type, id, payload, content_type, headers, not_before, latest, expires, created_at, changes, retry_at), DELETE ON `shop`.postrider_timer TO `postrider_writer`;

-- A relay numbers and reads messages, keeps its state, and deletes what is old.
CREATE ROLE IF NOT EXISTS `postrider_relay`;
GRANT SELECT ON `shop`.postrider_meta TO `postrider_relay`;
GRANT SELECT ON `shop`.postrider_outbox TO `postrider_relay`;
GRANT SELECT ON `shop`.postrider_counter TO `postrider_relay`;
GRANT SELECT ON `shop`.postrider_log_0 TO `postrider_relay`;
GRANT SELECT ON `shop`.postrider_log_1 TO `postrider_relay`;
GRANT SELECT ON `shop`.postrider_cursor TO `postrider_relay`;
GRANT SELECT ON `shop`.postrider_parked TO `postrider_relay`;
GRANT SELECT ON `shop`.postrider_member TO `postrider_relay`;
GRANT SELECT ON `shop`.postrider_route TO `postrider_relay`;
GRANT SELECT ON `shop`.postrider_receipt TO `postrider_relay`;
GRANT SELECT ON `shop`.postrider_timer TO `postrider_relay`;
GRANT SELECT ON `shop`.postrider_cron TO `postrider_relay`;
GRANT SELECT (route, action, at) ON `shop`.postrider_audit TO `postrider_relay`;
GRANT INSERT ON `shop`.postrider_counter TO `postrider_relay`;
GRANT INSERT ON `shop`.postrider_log_0 TO `postrider_relay`;
GRANT INSERT ON `shop`.postrider_log_1 TO `postrider_relay`;
GRANT INSERT ON `shop`.postrider_cursor TO `postrider_relay`;
GRANT INSERT ON `shop`.postrider_parked TO `postrider_relay`;
GRANT INSERT ON `shop`.postrider_member TO `postrider_relay`;
GRANT INSERT ON `shop`.postrider_receipt TO `postrider_relay`;
GRANT INSERT ON `shop`.postrider_cron TO `postrider_relay`;
GRANT UPDATE ON `shop`.postrider_meta TO `postrider_relay`;
GRANT UPDATE ON `shop`.postrider_counter TO `postrider_relay`;
GRANT UPDATE ON `shop`.postrider_cursor TO `postrider_relay`;
GRANT UPDATE ON `shop`.postrider_parked TO `postrider_relay`;
GRANT UPDATE ON `shop`.postrider_member TO `postrider_relay`;
GRANT UPDATE ON `shop`.postrider_cron TO `postrider_relay`;
GRANT DELETE ON `shop`.postrider_outbox TO `postrider_relay`;
GRANT DELETE ON `shop`.postrider_log_0 TO `postrider_relay`;
GRANT DELETE ON `shop`.postrider_log_1 TO `postrider_relay`;
GRANT DELETE ON `shop`.postrider_parked TO `postrider_relay`;
GRANT DELETE ON `shop`.postrider_member TO `postrider_relay`;
GRANT DELETE ON `shop`.postrider_receipt TO `postrider_relay`;
GRANT DELETE ON `shop`.postrider_timer TO `postrider_relay`;
GRANT UPDATE (retry_at, error) ON `shop`.postrider_timer TO `postrider_relay`;
GRANT INSERT (id, topic, message_key, type, payload, content_type, headers, not_before, expires) ON `shop`.postrider_outbox TO `postrider_relay`;

-- A viewer looks at everything.
CREATE ROLE IF NOT EXISTS `postrider_viewer`;
GRANT SELECT ON `shop`.postrider_meta TO `postrider_viewer`;
GRANT SELECT ON `shop`.postrider_outbox TO `postrider_viewer`;
GRANT SELECT ON `shop`.postrider_counter TO `postrider_viewer`;
GRANT SELECT ON `shop`.postrider_log_0 TO `postrider_viewer`;
GRANT SELECT ON `shop`.postrider_log_1 TO `postrider_viewer`;
GRANT SELECT ON `shop`.postrider_cursor TO `postrider_viewer`;
GRANT SELECT ON `shop`.postrider_parked TO `postrider_viewer`;
GRANT SELECT ON `shop`.postrider_member TO `postrider_viewer`;
GRANT SELECT ON `shop`.postrider_route TO `postrider_viewer`;
GRANT SELECT ON `shop`.postrider_receipt TO `postrider_viewer`;
GRANT SELECT ON `shop`.postrider_timer TO `postrider_viewer`;
GRANT SELECT ON `shop`.postrider_cron TO `postrider_viewer`;
GRANT SELECT ON `shop`.postrider_audit TO `postrider_viewer`;
GRANT SELECT ON `shop`.postrider_audit_part TO `postrider_viewer`;
GRANT SELECT ON `shop`.postrider_inbox TO `postrider_viewer`;

-- An operator also numbers, changes and erases messages, and acts on routes.
CREATE ROLE IF NOT EXISTS `postrider_operator`;
GRANT SELECT ON `shop`.postrider_meta TO `postrider_operator`;
GRANT SELECT ON `shop`.postrider_outbox TO `postrider_operator`;
GRANT SELECT ON `shop`.postrider_counter TO `postrider_operator`;
GRANT SELECT ON `shop`.postrider_log_0 TO `postrider_operator`;
GRANT SELECT ON `shop`.postrider_log_1 TO `postrider_operator`;
GRANT SELECT ON `shop`.postrider_cursor TO `postrider_operator`;
GRANT SELECT ON `shop`.postrider_parked TO `postrider_operator`;
GRANT SELECT ON `shop`.postrider_member TO `postrider_operator`;
GRANT SELECT ON `shop`.postrider_route TO `postrider_operator`;
GRANT SELECT ON `shop`.postrider_receipt TO `postrider_operator`;
GRANT SELECT ON `shop`.postrider_timer TO `postrider_operator`;
GRANT SELECT ON `shop`.postrider_cron TO `postrider_operator`;
GRANT SELECT ON `shop`.postrider_audit TO `postrider_operator`;
GRANT SELECT ON `shop`.postrider_audit_part TO `postrider_operator`;
GRANT SELECT ON `shop`.postrider_inbox TO `postrider_operator`;
GRANT INSERT ON `shop`.postrider_meta TO `postrider_operator`;
GRANT INSERT ON `shop`.postrider_counter TO `postrider_operator`;
GRANT INSERT ON `shop`.postrider_log_0 TO `postrider_operator`;
GRANT INSERT ON `shop`.postrider_log_1 TO `postrider_operator`;
GRANT INSERT ON `shop`.postrider_parked TO `postrider_operator`;
GRANT INSERT ON `shop`.postrider_route TO `postrider_operator`;
GRANT INSERT ON `shop`.postrider_audit TO `postrider_operator`;
GRANT INSERT ON `shop`.postrider_audit_part TO `postrider_operator`;
GRANT UPDATE ON `shop`.postrider_meta TO `postrider_operator`;
GRANT UPDATE ON `shop`.postrider_counter TO `postrider_operator`;
GRANT UPDATE ON `shop`.postrider_log_0 TO `postrider_operator`;
GRANT UPDATE ON `shop`.postrider_log_1 TO `postrider_operator`;
GRANT UPDATE ON `shop`.postrider_cursor TO `postrider_operator`;
GRANT UPDATE ON `shop`.postrider_parked TO `postrider_operator`;
GRANT UPDATE ON `shop`.postrider_member TO `postrider_operator`;
GRANT UPDATE ON `shop`.postrider_route TO `postrider_operator`;
GRANT UPDATE (count, filter, note) ON `shop`.postrider_audit TO `postrider_operator`;
GRANT DELETE ON `shop`.postrider_outbox TO `postrider_operator`;
GRANT DELETE ON `shop`.postrider_cursor TO `postrider_operator`;
GRANT DELETE ON `shop`.postrider_parked TO `postrider_operator`;
GRANT DELETE ON `shop`.postrider_route TO `postrider_operator`;
GRANT DELETE ON `shop`.postrider_receipt TO `postrider_operator`;
GRANT DELETE ON `shop`.postrider_audit_part TO `postrider_operator`;
GRANT DELETE ON `shop`.postrider_timer TO `postrider_operator`;

-- A consumer keeps its inbox here.
CREATE ROLE IF NOT EXISTS `postrider_consumer`;
GRANT SELECT, INSERT, DELETE ON `shop`.postrider_inbox TO `postrider_consumer`;
GRANT SELECT, INSERT, UPDATE ON `shop`.postrider_inbox_lock TO `postrider_consumer`;
