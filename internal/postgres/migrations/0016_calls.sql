-- postrider:compatible_from 1
-- postrider:locks parked

-- A call that outlives its shard's lease holds a lease on its message's row, which ends at due_at. That lease
-- must survive a discard or an erasure, so a discarded row may now have any due time. The check only becomes
-- wider, so the rows need no validation. The server has chosen the old check's name.
DO $calls$
DECLARE
	old_check name;
BEGIN
	FOR old_check IN SELECT conname FROM pg_catalog.pg_constraint
		WHERE conrelid = '{{.SchemaLiteral}}.parked'::pg_catalog.regclass AND contype = 'c' AND pg_catalog.pg_get_constraintdef(oid) ~ 'due_at'
	LOOP
		EXECUTE pg_catalog.format('ALTER TABLE %s DROP CONSTRAINT %I', '{{.SchemaLiteral}}.parked', old_check);
	END LOOP;
END
$calls$;
ALTER TABLE {{.Schema}}.parked ADD CONSTRAINT parked_due_check CHECK (CASE
	WHEN state IN ('pending', 'retrying', 'scheduled') THEN due_at IS NOT NULL
	WHEN state = 'blocked' THEN due_at IS NULL AND closes OR due_at IS NOT NULL AND due_at = '-infinity'
	WHEN state = 'discarded' THEN true
	ELSE due_at IS NULL OR due_at = '-infinity' AND closes END) NOT VALID;

-- The trigger no longer resets the due time of a row that stays discarded.
CREATE OR REPLACE TRIGGER keep_erased BEFORE INSERT OR UPDATE ON {{.Schema}}.parked FOR EACH ROW
	WHEN (NEW.content_type OPERATOR(pg_catalog.=) 'application/x.postrider.erased' AND NEW.state OPERATOR(pg_catalog.<>) 'discarded')
	EXECUTE FUNCTION {{.Schema}}.keep_erased();
