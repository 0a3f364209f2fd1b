-- postrider:compatible_from 1

-- error_class is the class of the last error. history has the last refused attempts, as a
-- JSON array of admin.Attempt. Older relays write neither.
ALTER TABLE postrider_parked ADD COLUMN error_class TEXT NOT NULL DEFAULT '';
ALTER TABLE postrider_parked ADD COLUMN history TEXT NOT NULL DEFAULT '[]';

-- The messages that an action has changed. Each transaction of the action adds one row.
CREATE TABLE postrider_audit_part (
	audit_id  INTEGER NOT NULL,
	route     TEXT    NOT NULL,
	shard     INTEGER NOT NULL,
	first_seq INTEGER NOT NULL,
	last_seq  INTEGER NOT NULL,
	seqs      TEXT    NOT NULL -- a JSON array
) STRICT;
CREATE UNIQUE INDEX postrider_audit_part_id ON postrider_audit_part (audit_id, route, shard, last_seq);
CREATE INDEX postrider_audit_part_seq ON postrider_audit_part (shard, last_seq, first_seq);

-- Where sent messages are at the broker, for routes with the setting receipts. slot is the
-- message's number modulo relay.ReceiptSlots. A newer message replaces an older one, so the
-- table needs no cleaning.
CREATE TABLE postrider_receipt (
	shard       INTEGER NOT NULL,
	slot        INTEGER NOT NULL,
	route       TEXT    NOT NULL,
	seq         INTEGER NOT NULL,
	id          BLOB    NOT NULL,
	sent_at     INTEGER NOT NULL,
	destination TEXT    NOT NULL,
	broker_id   TEXT    NOT NULL,
	PRIMARY KEY (shard, slot, route)
) STRICT, WITHOUT ROWID;
