-- postrider:compatible_from 1
--
-- This migration records the names of the partitions of captured tables. With them, status tells a partition
-- that was restored without its triggers from a new one. It locks no table.
--
-- It can run again, because 0.7.0 takes a schema-only dump of this version for version 17.

-- Keeps a copy of a record in meta, or deletes it. With the copy, status notices a capture of which
-- DROP ... CASCADE has left nothing.
--
-- A second row lists the oids of the partitions' row triggers. PostgreSQL creates such a trigger each time
-- that it attaches a partition. A third row has the partition's name for each oid.
CREATE OR REPLACE FUNCTION {{.Schema}}.capture_watch(qualified text, record jsonb) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $watch$
DECLARE
	prefix text := {{.Schema}}.capture_name(qualified);
	owner  oid := (SELECT relowner FROM pg_class JOIN pg_namespace AS n ON n.oid = relnamespace
		WHERE nspname = (parse_ident(qualified))[1]::name AND relname = (parse_ident(qualified))[2]::name);
	attached jsonb;
	names    jsonb;
	one      record;
BEGIN
	IF NOT coalesce(pg_has_role(session_user, owner, 'MEMBER'), record IS NULL) THEN
		RAISE insufficient_privilege USING MESSAGE = format('only the owner of %s may change its capture', qualified);
	END IF;
	SELECT jsonb_agg(t.oid::bigint ORDER BY t.oid), jsonb_object_agg(t.oid, ARRAY[nspname, relname]) INTO attached, names
	FROM pg_trigger AS t JOIN pg_class AS c ON c.oid = tgrelid JOIN pg_namespace AS n ON n.oid = relnamespace
	WHERE tgname = prefix::name AND tgparentid <> 0 AND record IS NOT NULL;
	FOR one IN SELECT * FROM (VALUES (prefix, record::text), ('partitions_' || prefix, attached::text), ('partition_names_' || prefix, names::text)) AS wanted (name, value) LOOP
		IF one.value IS NULL THEN
			DELETE FROM {{.Schema}}.meta WHERE name = one.name;
		ELSIF NOT EXISTS (SELECT FROM {{.Schema}}.meta WHERE name = one.name AND value = one.value) THEN
			INSERT INTO {{.Schema}}.meta VALUES (one.name, one.value) ON CONFLICT (name) DO UPDATE SET value = excluded.value;
		END IF;
	END LOOP;
END
$watch$;

-- A subscriber gets these rows from its publisher. Its own would stop the replication.
INSERT INTO {{.Schema}}.meta
SELECT 'partition_names_' || m.name, pg_catalog.jsonb_object_agg(t.oid, ARRAY[nspname, relname])::text
FROM {{.Schema}}.meta AS m JOIN pg_catalog.pg_trigger AS t ON t.tgname::text = m.name AND t.tgparentid <> 0
	JOIN pg_catalog.pg_class AS c ON c.oid = t.tgrelid JOIN pg_catalog.pg_namespace AS n ON n.oid = relnamespace
WHERE pg_catalog.starts_with(m.name, 'postrider_capture_') AND NOT EXISTS (SELECT FROM pg_catalog.pg_subscription_rel WHERE srrelid = m.tableoid)
GROUP BY m.name
ON CONFLICT (name) DO NOTHING;
