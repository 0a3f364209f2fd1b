-- postrider:compatible_from 1
-- postrider:locks parked cron
--
-- This migration changes no row, and can run again.

-- reason says why a message waits, and is NULL if no relay of this version has written the row. waits_for is its
-- destination, or the relay that runs its call. call_token and call_crashes describe that call. give_up_error is the
-- handler's last error while the give-up function is next. begun means that a call has begun.
-- Older relays write none of these, and change error without them.
ALTER TABLE {{.Schema}}.parked ADD COLUMN IF NOT EXISTS reason text, ADD COLUMN IF NOT EXISTS waits_for text,
	ADD COLUMN IF NOT EXISTS call_token text, ADD COLUMN IF NOT EXISTS call_crashes integer,
	ADD COLUMN IF NOT EXISTS give_up_error text, ADD COLUMN IF NOT EXISTS begun boolean NOT NULL DEFAULT false;

-- last_local is the time of a schedule's newest run, with the offset that its relay's zone data gave it.
ALTER TABLE {{.Schema}}.cron ADD COLUMN IF NOT EXISTS last_local text;

-- Operators have privileges on single columns. Whoever may erase an error must also clear the new ones.
-- Whoever may remove a route must also end its schedules.
DO $grants$
DECLARE
	role text;
BEGIN
	FOR role IN
		SELECT DISTINCT a.grantee::regrole::text FROM pg_attribute AS c, aclexplode(c.attacl) AS a
		WHERE c.attrelid = '{{.SchemaLiteral}}.parked'::regclass AND c.attname = 'error' AND a.privilege_type = 'UPDATE' AND a.grantee <> 0
	LOOP
		EXECUTE format('GRANT UPDATE (reason, waits_for, call_token, call_crashes, give_up_error) ON %s.parked TO %s', '{{.SchemaLiteral}}', role);
	END LOOP;
	FOR role IN
		SELECT DISTINCT a.grantee::regrole::text FROM pg_class AS c, aclexplode(c.relacl) AS a
		WHERE c.oid = '{{.SchemaLiteral}}.cursor'::regclass AND a.privilege_type = 'DELETE' AND a.grantee NOT IN (0, c.relowner)
	LOOP
		EXECUTE format('GRANT UPDATE (route) ON %s.cron TO %s', '{{.SchemaLiteral}}', role);
	END LOOP;
END
$grants$;
