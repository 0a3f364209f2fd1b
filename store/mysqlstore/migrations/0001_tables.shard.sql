-- The numbered messages of one shard.
CREATE TABLE IF NOT EXISTS postrider_log_{shard} (
	seq          BIGINT          NOT NULL PRIMARY KEY,
	id           BINARY(16)      NOT NULL,
	topic        VARBINARY(255)  NOT NULL,
	`key`        VARBINARY(1024) NOT NULL,
	type         VARBINARY(255)  NOT NULL,
	payload      LONGBLOB        NOT NULL,
	content_type VARBINARY(255)  NOT NULL,
	headers      MEDIUMBLOB      NOT NULL,
	not_before   BIGINT,
	expires      BIGINT,
	created_at   BIGINT          NOT NULL
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;
INSERT IGNORE INTO postrider_counter (shard, last_seq) VALUES ({shard}, 0);
