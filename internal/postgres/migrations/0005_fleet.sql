-- postrider:compatible_from 1

-- The roster of a fleet: relays that divide several databases among them. Only the fleet's home
-- database has rows. The table is logged, because a relay that finds it empty after a crash
-- would connect to all databases.
CREATE TABLE {{.Schema}}.fleet (
	relay     text        NOT NULL PRIMARY KEY,
	databases text[]      NOT NULL, -- the names in this relay's settings
	expires   timestamptz NOT NULL
) WITH (fillfactor = 50);
