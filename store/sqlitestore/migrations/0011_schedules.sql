-- postrider:compatible_from 1

-- How far each topic's schedule has come. Relays compute the next time themselves. route is one route of the relay
-- that has declared the schedule, or empty if that route has since been started without it.
CREATE TABLE postrider_cron (
	topic      TEXT    NOT NULL PRIMARY KEY,
	id         BLOB    NOT NULL CHECK (length(id) = 16),
	expression TEXT    NOT NULL,
	time_zone  TEXT    NOT NULL,
	route      TEXT    NOT NULL,
	reached    INTEGER NOT NULL,
	last_run   INTEGER
) STRICT, WITHOUT ROWID;
