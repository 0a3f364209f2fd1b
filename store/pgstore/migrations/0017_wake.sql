-- postrider:compatible_from 1
--
-- This migration can run again, because earlier releases take a schema-only dump of this version for an older one.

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
