-- postrider:compatible_from 1
-- postrider:locks parked

-- error_class is the class of the last error. history has the last refused attempts, as a
-- JSON array of admin.Attempt. Older relays write neither.
ALTER TABLE {{.Schema}}.parked ADD COLUMN error_class text NOT NULL DEFAULT '', ADD COLUMN history jsonb NOT NULL DEFAULT '[]';

-- The messages that an action has changed. Each transaction of the action adds one row.
CREATE TABLE {{.Schema}}.audit_part (
	audit_id  bigint   NOT NULL,
	route     text     COLLATE "C" NOT NULL,
	shard     integer  NOT NULL,
	first_seq bigint   NOT NULL,
	last_seq  bigint   NOT NULL,
	seqs      bigint[] NOT NULL,
	PRIMARY KEY (audit_id, route, shard, last_seq)
);
CREATE INDEX audit_part_seq ON {{.Schema}}.audit_part (shard, last_seq, first_seq);

-- Where sent messages are at the broker, for routes with the setting receipts. slot is the
-- message's number modulo relay.ReceiptSlots. A newer message replaces an older one, so the
-- table needs no cleaning.
CREATE TABLE {{.Schema}}.receipt (
	shard       integer     NOT NULL,
	slot        integer     NOT NULL,
	route       text        NOT NULL,
	seq         bigint      NOT NULL,
	id          uuid        NOT NULL,
	sent_at     timestamptz NOT NULL,
	destination text        NOT NULL,
	broker_id   text        NOT NULL,
	PRIMARY KEY (shard, slot, route)
);
