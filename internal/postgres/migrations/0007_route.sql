-- postrider:compatible_from 1
-- postrider:locks cursor

-- The route's settings, as the relay described_by had them when it took the lease. Older relays
-- change only owner. So the settings are known only while described_by equals owner.
ALTER TABLE {{.Schema}}.cursor
	ADD COLUMN destination text NOT NULL DEFAULT '', -- without secrets; empty: not known
	ADD COLUMN on_failure text NOT NULL DEFAULT '',
	ADD COLUMN described_by text NOT NULL DEFAULT '';
