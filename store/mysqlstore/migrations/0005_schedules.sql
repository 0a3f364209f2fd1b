-- postrider:compatible_from 1

-- How far each topic's schedule has come. Relays compute the next time themselves. route is one route of the relay
-- that has declared the schedule, or empty if that route has since been started without it.
CREATE TABLE IF NOT EXISTS postrider_cron (
	topic      VARBINARY(255) NOT NULL PRIMARY KEY,
	id         BINARY(16)     NOT NULL,
	expression BLOB           NOT NULL,
	time_zone  BLOB           NOT NULL,
	route      BLOB           NOT NULL,
	reached    BIGINT         NOT NULL,
	last_run   BIGINT
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;
