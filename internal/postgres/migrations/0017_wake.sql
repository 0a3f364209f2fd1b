-- postrider:compatible_from 1
--
-- This migration locks no table. It can run again, because earlier releases take a schema-only dump of this version for an older one.

-- For workers: records messages in the inbox, and returns the ids that were new. It returns NULL if another worker
-- is handling the first message. Workers that do not call this function take the same advisory lock.
--
-- A lock for each message would fill the server's lock table, so lock_timeout ends the wait for any other record.
-- The caller gets its own setting back. Names are qualified, because setting search_path would cost each call.
CREATE OR REPLACE FUNCTION {{.Schema}}.inbox_claim(consumer text, ids uuid[]) RETURNS uuid[]
LANGUAGE plpgsql VOLATILE SET lock_timeout = '250ms' AS $claim$
#variable_conflict use_variable
DECLARE
	added pg_catalog.uuid[];
BEGIN
	IF NOT pg_catalog.pg_try_advisory_xact_lock(pg_catalog.hashtextextended(
		pg_catalog.concat('postrider inbox ', {{.SchemaText}}, ' ', consumer, ' ', ids[1]), 0))
	THEN
		RETURN NULL;
	END IF;
	-- The server keeps the plan of this statement, but plans the one for an array anew.
	IF pg_catalog.cardinality(ids) OPERATOR(pg_catalog.=) 1 THEN
		INSERT INTO {{.Schema}}.inbox (consumer, id) VALUES (consumer, ids[1]) ON CONFLICT DO NOTHING;
		RETURN CASE WHEN FOUND THEN ids ELSE '{}' END;
	END IF;
	WITH inserted AS (
		INSERT INTO {{.Schema}}.inbox AS i (consumer, id) SELECT consumer, pg_catalog.unnest(ids) ON CONFLICT DO NOTHING RETURNING i.id)
	SELECT ARRAY(TABLE inserted) INTO added;
	RETURN added;
END
$claim$;

-- Everybody may call it, so that earlier grants still suffice. It writes nothing without a consumer's privileges.
GRANT EXECUTE ON FUNCTION {{.Schema}}.inbox_claim(text, uuid[]) TO PUBLIC;

-- How many more messages notify. A relay sets this when it falls asleep, and each message lowers it. So under
-- load no commit notifies, and none waits for the lock that notifying commits share. A sequence ignores
-- snapshots, and takes no row lock. Everybody may set it, which does no more than NOTIFY can.
CREATE SEQUENCE IF NOT EXISTS {{.Schema}}.wake_budget MINVALUE 0 MAXVALUE 16;
GRANT SELECT, UPDATE ON SEQUENCE {{.Schema}}.wake_budget TO PUBLIC;

-- A check of the topic's domain notifies. It sees every form of INSERT, and COPY. Unlike a default or a trigger,
-- it is added without a lock on any table.
--
-- It is always true, and must never fail. So it calls only built-in functions: the server checks the privilege for
-- each function, even in a branch that is not taken. A transaction that has notified cannot be prepared, and
-- cannot commit if the queue is full (PostgreSQL documentation, "NOTIFY"). It would also keep the shared lock
-- while it waits for a synchronous standby. nextval would change lastval().
DO $wake$
DECLARE
	topic pg_catalog.pg_type := (SELECT t FROM pg_catalog.pg_type AS t WHERE oid = '{{.SchemaLiteral}}.message_topic'::pg_catalog.regtype);
BEGIN
	-- Relays can poll, so a missing privilege must not stop the upgrade.
	IF NOT pg_catalog.pg_has_role(topic.typowner, 'USAGE') AND NOT pg_catalog.pg_has_role(session_user, topic.typowner, 'USAGE')
		OR EXISTS (SELECT FROM pg_catalog.pg_proc WHERE pronamespace = 'pg_catalog'::pg_catalog.regnamespace
		AND proname IN ('has_sequence_privilege', 'pg_sequence_last_value', 'current_setting', 'pg_notification_queue_usage', 'setval', 'pg_notify')
		AND NOT pg_catalog.has_function_privilege('public', oid, 'EXECUTE'))
		OR EXISTS (SELECT FROM pg_catalog.pg_constraint WHERE contypid = topic.oid AND conname = 'wake_relays')
	THEN
		RETURN;
	END IF;
	ALTER DOMAIN {{.Schema}}.message_topic ADD CONSTRAINT wake_relays CHECK (CASE
		WHEN NOT pg_catalog.has_sequence_privilege('{{.SchemaLiteral}}.wake_budget'::pg_catalog.regclass, 'SELECT') THEN true
		WHEN coalesce(pg_catalog.pg_sequence_last_value('{{.SchemaLiteral}}.wake_budget'), 0) = 0 THEN true
		WHEN NOT pg_catalog.has_sequence_privilege('{{.SchemaLiteral}}.wake_budget'::pg_catalog.regclass, 'UPDATE') THEN true
		WHEN pg_catalog.current_setting('transaction_read_only') = 'on' THEN true
		WHEN pg_catalog.current_setting('max_prepared_transactions') <> '0' THEN true
		WHEN pg_catalog.current_setting('synchronous_standby_names') <> '' THEN true
		WHEN pg_catalog.pg_notification_queue_usage() > 0.5 THEN true
		WHEN pg_catalog.setval('{{.SchemaLiteral}}.wake_budget', greatest(pg_catalog.pg_sequence_last_value('{{.SchemaLiteral}}.wake_budget') - 1, 0)) IS NULL THEN true
		ELSE pg_catalog.pg_notify('postrider_wake', {{.SchemaText}}) IS NOT NULL
	END) NOT VALID;
END
$wake$;

-- For the polls of a relay in a silence. budget is 0 unless every producer's next message would notify.
--
-- With look, digest changes whenever the relay has to read the roster or the timers. So it need not ask for them
-- itself. digest is NULL if the answer is expensive or fails, because neither may delay messages.
CREATE OR REPLACE FUNCTION {{.Schema}}.idle_state(look boolean) RETURNS TABLE (budget bigint, digest bigint)
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp SET lock_timeout = '20ms' AS $idle$
DECLARE
	counter CONSTANT regclass := '{{.SchemaLiteral}}.wake_budget';
BEGIN
	IF has_sequence_privilege('public', counter, 'SELECT') AND has_sequence_privilege('public', counter, 'UPDATE')
		AND current_setting('synchronous_standby_names') = ''
	THEN
		budget := pg_sequence_last_value(counter);
	END IF;
	IF look THEN
		SELECT hashtextextended(ROW(
			ARRAY(SELECT ROW(owner, routes, joined_at) FROM {{.Schema}}.member WHERE expires > clock_timestamp() ORDER BY owner),
			ARRAY(SELECT name FROM {{.Schema}}.route WHERE paused_at IS NOT NULL ORDER BY name),
			(SELECT value FROM {{.Schema}}.meta WHERE name = 'compatible_from'),
			CASE WHEN t.due < clock_timestamp() + interval '2 seconds' THEN clock_timestamp() END)::text, 0)
		INTO digest FROM {{.Schema}}.next_timer('-infinity', '-infinity') AS t WHERE t.pages <= 500;
	END IF;
	RETURN NEXT;
EXCEPTION WHEN OTHERS THEN
	RETURN NEXT;
END
$idle$;
GRANT EXECUTE ON FUNCTION {{.Schema}}.idle_state(boolean) TO PUBLIC;
