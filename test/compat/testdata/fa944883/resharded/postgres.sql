--
-- PostgreSQL database dump
--


-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: postrider; Type: SCHEMA; Schema: -; Owner: -
--

CREATE SCHEMA postrider;


--
-- Name: adopted_shipments_afe92f_message; Type: TYPE; Schema: postrider; Owner: -
--

CREATE TYPE postrider.adopted_shipments_afe92f_message AS (
	id uuid,
	topic text,
	key text,
	type text,
	payload bytea,
	content_type text,
	headers json,
	not_before timestamp with time zone,
	status text,
	state text,
	problem text
);


--
-- Name: key_of_2_shards; Type: DOMAIN; Schema: postrider; Owner: -
--

CREATE DOMAIN postrider.key_of_2_shards AS text
	CONSTRAINT "a key has at most 1024 bytes" CHECK ((octet_length(VALUE) <= 1024));


--
-- Name: message_headers; Type: DOMAIN; Schema: postrider; Owner: -
--

CREATE DOMAIN postrider.message_headers AS json
	CONSTRAINT "headers are one JSON object" CHECK ((json_typeof(VALUE) = 'object'::text));


--
-- Name: message_payload; Type: DOMAIN; Schema: postrider; Owner: -
--

CREATE DOMAIN postrider.message_payload AS bytea
	CONSTRAINT "a payload has at most 16777216 bytes" CHECK ((octet_length(VALUE) <= 16777216));


--
-- Name: message_time; Type: DOMAIN; Schema: postrider; Owner: -
--

CREATE DOMAIN postrider.message_time AS timestamp with time zone
	CONSTRAINT "a time is finite" CHECK (isfinite(VALUE));


--
-- Name: message_topic; Type: DOMAIN; Schema: postrider; Owner: -
--

CREATE DOMAIN postrider.message_topic AS text
	CONSTRAINT "a topic has 1 to 255 bytes" CHECK (((VALUE <> ''::text) AND (octet_length(VALUE) <= 255)));


--
-- Name: message_type; Type: DOMAIN; Schema: postrider; Owner: -
--

CREATE DOMAIN postrider.message_type AS text
	CONSTRAINT "a type or content type has at most 255 bytes" CHECK ((octet_length(VALUE) <= 255));


--
-- Name: split_into_8_shards; Type: DOMAIN; Schema: postrider; Owner: -
--

CREATE DOMAIN postrider.split_into_8_shards AS text;


--
-- Name: adopted_shipments_afe92f_attached(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_shipments_afe92f_attached() RETURNS SETOF text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
DECLARE
	one record;
BEGIN
	FOR one IN SELECT p.oid::regproc AS read, i.inhrelid::regclass::text AS name, age(i.xmin) AS age, i.cmin::text::bigint AS command
		FROM pg_proc AS p JOIN pg_class AS c ON c.reltype = p.proargtypes[0], pg_partition_tree(c.oid) AS t JOIN pg_inherits AS i ON i.inhrelid = t.relid
		WHERE p.oid = '"postrider"."adopted_shipments_afe92f_read"'::regproc AND age(i.xmin) < age(p.xmin)
	LOOP
		RETURN QUERY EXECUTE format('SELECT $1 FROM (SELECT age(xmin), cmin::text::bigint, (%s(r.*)).state FROM %s AS r LIMIT 1000) AS s
			WHERE (age > $2 OR age = $2 AND cmin < $3) AND state = ''pending'' LIMIT 1', one.read, one.name) USING one.name, one.age, one.command;
	END LOOP;
END
$_$;


--
-- Name: adopted_shipments_afe92f_headers(jsonb); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_shipments_afe92f_headers(object jsonb) RETURNS jsonb
    LANGUAGE plpgsql IMMUTABLE STRICT
    AS $$
BEGIN
	IF jsonb_strip_nulls(object) = object THEN
		RETURN object;
	END IF;
	RETURN object - ARRAY(SELECT key FROM jsonb_each(object) WHERE value = 'null');
END
$$;


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: adopted_shipments_afe92f_ids; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.adopted_shipments_afe92f_ids (
    n bigint,
    salt text
);


--
-- Name: adopted_shipments_afe92f_moved; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.adopted_shipments_afe92f_moved (
    id text NOT NULL,
    status text NOT NULL
);


--
-- Name: shipments; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.shipments (
    id bigint NOT NULL,
    aggregate_id text NOT NULL,
    event_type text DEFAULT ''::text NOT NULL,
    payload jsonb NOT NULL,
    status text DEFAULT 'pending'::text NOT NULL,
    sent_at timestamp with time zone,
    CONSTRAINT shipments_status_check CHECK ((status = ANY (ARRAY['pending'::text, 'sent'::text, 'failed'::text])))
);


--
-- Name: adopted_shipments_afe92f_mark(uuid[], text[], boolean[]); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_shipments_afe92f_mark(uuid[], text[], boolean[]) RETURNS void
    LANGUAGE sql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'public', 'pg_temp'
    SET row_security TO 'off'
    BEGIN ATOMIC
 UPDATE public.shipments r SET status = 'sent'::text, sent_at = now()
   WHERE ((r.id IN ( SELECT (m.row_id)::bigint AS row_id
            FROM UNNEST($1, $2, $3) m(id, row_id, sent)
           WHERE (m.sent AND ("right"((m.id)::text, 12) IN ( SELECT "right"(((OVERLAY(OVERLAY("left"(encode(sha256(convert_to((salt.salt || m.row_id), 'UTF8'::name)), 'hex'::text), 32) PLACING '8'::text FROM 13) PLACING '8'::text FROM 17))::uuid)::text, 12) AS "right"
                    FROM unnest(ARRAY( SELECT 'adopted_shipments_afe92f/'::text
                         UNION
                          SELECT adopted_shipments_afe92f_ids.salt
                            FROM postrider.adopted_shipments_afe92f_ids)) salt(salt))))
          OFFSET 0)) AND ((
         CASE COALESCE(r.status, 'NULL'::text)
             WHEN 'pending'::text THEN 'pending'::text
             WHEN 'sent'::text THEN 'sent'::text
             WHEN 'failed'::text THEN 'failed'::text
             ELSE 'other'::text
         END = ANY (ARRAY['pending'::text, 'failed'::text])) OR ((
         CASE COALESCE(r.status, 'NULL'::text)
             WHEN 'pending'::text THEN 'pending'::text
             WHEN 'sent'::text THEN 'sent'::text
             WHEN 'failed'::text THEN 'failed'::text
             ELSE 'other'::text
         END = 'other'::text) AND (EXISTS ( SELECT
            FROM postrider.adopted_shipments_afe92f_moved o
           WHERE ((o.id = (r.id)::text) AND (o.status = COALESCE(r.status, ''::text))))))) AND (NOT (EXISTS ( SELECT
            FROM pg_trigger t
           WHERE ((t.tgrelid = r.tableoid) AND (t.tgname = 'postrider_adopted_shipments_afe92f'::name) AND (t.tgenabled = 'D'::"char") AND (age(t.xmin) >= age(r.xmin)))))));
 UPDATE public.shipments r SET status = 'failed'::text
   WHERE ((r.id IN ( SELECT (m.row_id)::bigint AS row_id
            FROM UNNEST($1, $2, $3) m(id, row_id, sent)
           WHERE ((NOT m.sent) AND ("right"((m.id)::text, 12) IN ( SELECT "right"(((OVERLAY(OVERLAY("left"(encode(sha256(convert_to((salt.salt || m.row_id), 'UTF8'::name)), 'hex'::text), 32) PLACING '8'::text FROM 13) PLACING '8'::text FROM 17))::uuid)::text, 12) AS "right"
                    FROM unnest(ARRAY( SELECT 'adopted_shipments_afe92f/'::text
                         UNION
                          SELECT adopted_shipments_afe92f_ids.salt
                            FROM postrider.adopted_shipments_afe92f_ids)) salt(salt))))
          OFFSET 0)) AND ((
         CASE COALESCE(r.status, 'NULL'::text)
             WHEN 'pending'::text THEN 'pending'::text
             WHEN 'sent'::text THEN 'sent'::text
             WHEN 'failed'::text THEN 'failed'::text
             ELSE 'other'::text
         END = ANY (ARRAY['pending'::text, 'failed'::text])) OR ((
         CASE COALESCE(r.status, 'NULL'::text)
             WHEN 'pending'::text THEN 'pending'::text
             WHEN 'sent'::text THEN 'sent'::text
             WHEN 'failed'::text THEN 'failed'::text
             ELSE 'other'::text
         END = 'other'::text) AND (EXISTS ( SELECT
            FROM postrider.adopted_shipments_afe92f_moved o
           WHERE ((o.id = (r.id)::text) AND (o.status = COALESCE(r.status, ''::text))))))) AND (NOT (EXISTS ( SELECT
            FROM pg_trigger t
           WHERE ((t.tgrelid = r.tableoid) AND (t.tgname = 'postrider_adopted_shipments_afe92f'::name) AND (t.tgenabled = 'D'::"char") AND (age(t.xmin) >= age(r.xmin)))))));
END;


--
-- Name: adopted_shipments_afe92f_salt(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_shipments_afe92f_salt() RETURNS text
    LANGUAGE plpgsql STABLE
    AS $$
BEGIN -- PL/pgSQL keeps the plan for later transactions
	RETURN coalesce((SELECT salt FROM "postrider"."adopted_shipments_afe92f_ids" ORDER BY n DESC LIMIT 1), 'adopted_shipments_afe92f/');
END
$$;


--
-- Name: adopted_shipments_afe92f_read(public.shipments); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_shipments_afe92f_read(r public.shipments) RETURNS postrider.adopted_shipments_afe92f_message
    LANGUAGE sql STABLE
    RETURN ROW((OVERLAY(OVERLAY("left"(encode(sha256(convert_to((postrider.adopted_shipments_afe92f_salt() || ((r).id)::text), 'UTF8'::name)), 'hex'::text), 32) PLACING '8'::text FROM 13) PLACING '8'::text FROM 17))::uuid, 'shipments'::text, COALESCE((r).aggregate_id, ''::text), COALESCE((r).event_type, ''::text), COALESCE(convert_to(((r).payload)::text, 'UTF8'::name), '\x'::bytea), 'application/json'::text, (jsonb_build_object('outbox-id', ((r).id)::text))::json, NULL::timestamp with time zone, (r).status, CASE COALESCE((r).status, 'NULL'::text) WHEN 'pending'::text THEN 'pending'::text WHEN 'sent'::text THEN 'sent'::text WHEN 'failed'::text THEN 'failed'::text ELSE 'other'::text END, CASE WHEN (COALESCE(((r).id)::text, ''::text) = ''::text) THEN 'the id is empty'::text ELSE NULL::text END)::postrider.adopted_shipments_afe92f_message;


--
-- Name: adopted_shipments_afe92f_take(public.shipments, boolean); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_shipments_afe92f_take(r public.shipments, unsent boolean DEFAULT false) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
	m "postrider"."adopted_shipments_afe92f_message" := "postrider"."adopted_shipments_afe92f_read"(r);
BEGIN
	IF m.state IN ('sent', 'failed') AND NOT unsent THEN
		IF pg_trigger_depth() > 0 THEN
			PERFORM nextval('"postrider"."adopted_shipments_afe92f_skipped"');
		END IF;
		RETURN;
	END IF;
	m.problem := coalesce(m.problem, CASE
		WHEN m.state = 'other' AND NOT unsent THEN 'the status is not pending, sent or failed'
		WHEN coalesce(m.topic, '') = '' THEN 'the topic is empty'
		WHEN octet_length(m.content_type) > 255 THEN 'more than 255 bytes in the content_type'
		WHEN octet_length(m.headers::text) > 65536 THEN 'more than 65536 bytes in the headers'
		WHEN octet_length(m.key) > 1024 THEN 'more than 1024 bytes in the key'
		WHEN octet_length(m.payload) > 16777216 THEN 'more than 16777216 bytes in the payload'
		WHEN octet_length(m.topic) > 255 THEN 'more than 255 bytes in the topic'
		WHEN octet_length(m.type) > 255 THEN 'more than 255 bytes in the type' END);
	IF m.problem IS NULL THEN
		IF strpos(lower(m.headers::text), m.id::text) = 0 THEN -- the headers have the row's id, so this is its hash
			m.id := left(gen_random_uuid()::text, -12) || right(m.id::text, 12); -- a row's id can come again, as after a restore
		END IF;
		IF m.state = 'other' THEN
			INSERT INTO "postrider"."adopted_shipments_afe92f_moved" VALUES (m.headers ->> 'outbox-id', coalesce(m.status, '')) ON CONFLICT DO NOTHING;
		END IF;
		m.id := "postrider".enqueue(m.topic, m.payload, m.key, m.type, m.headers, m.content_type, m.not_before, NULL, m.id);
	ELSE
		INSERT INTO "postrider"."adopted_shipments_afe92f_refused" (id, reason, content) VALUES (m.id, m.problem, r::text);
	END IF;
END
$$;


--
-- Name: adopted_shipments_afe92f_text(anyelement); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_shipments_afe92f_text(value anyelement) RETURNS text
    LANGUAGE plpgsql STABLE STRICT
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET "DateStyle" TO 'ISO, MDY'
    SET "TimeZone" TO 'UTC'
    SET "IntervalStyle" TO 'postgres'
    SET extra_float_digits TO '1'
    SET bytea_output TO 'hex'
    SET lc_monetary TO 'C'
    SET quote_all_identifiers TO 'off'
    AS $$
BEGIN
	RETURN value::text;
END
$$;


--
-- Name: adopted_shipments_afe92f_trigger(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_shipments_afe92f_trigger() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
	before bigint;
	unused bigint;
BEGIN
	-- The messages may arrive with the rows: by a subscription, or from a copy that has not yet set its sequences.
	IF current_setting('session_replication_role') = 'replica' THEN
		IF EXISTS (SELECT FROM pg_subscription_rel WHERE srrelid = '"postrider".log_0'::regclass) THEN
			RETURN NULL;
		END IF;
	END IF;
	IF pg_sequence_last_value('"postrider"."adopted_shipments_afe92f_last"') IS NULL THEN
		IF (current_setting('session_replication_role') = 'replica' AND NOT EXISTS (SELECT FROM pg_subscription_rel)) OR current_setting('check_function_bodies') = 'off' THEN
			RETURN NULL;
		END IF;
		unused := setval('"postrider"."adopted_shipments_afe92f_last"', 0);
	END IF;
	BEGIN -- the block writes nothing, so it needs no transaction id
		before := lastval();
	EXCEPTION WHEN object_not_in_prerequisite_state OR insufficient_privilege THEN
	END;
	IF TG_OP = 'UPDATE' THEN
		INSERT INTO "postrider"."adopted_shipments_afe92f_refused" (reason, content) VALUES ('an UPDATE changed a pending row or made it pending again, but only an INSERT makes a message', NEW::text);
	ELSE
		PERFORM "postrider"."adopted_shipments_afe92f_take"(NEW);
	END IF;
	IF before IS NOT NULL THEN -- each session has its own lastval, so others may use the sequence meanwhile
		unused := nextval('"postrider"."adopted_shipments_afe92f_last"');
		unused := setval('"postrider"."adopted_shipments_afe92f_last"', before);
	END IF;
	RETURN NULL;
END
$$;


--
-- Name: adopted_shipments_afe92f_utf8(bytea); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_shipments_afe92f_utf8(value bytea) RETURNS text
    LANGUAGE plpgsql STABLE STRICT
    AS $$
BEGIN
	RETURN convert_from(value, 'UTF8');
EXCEPTION WHEN data_exception THEN
	RETURN chr(92) || 'x' || encode(value, 'hex');
END
$$;


--
-- Name: await_timer(timestamp with time zone, timestamp with time zone, timestamp with time zone); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.await_timer(from_due timestamp with time zone, from_created timestamp with time zone, due_by timestamp with time zone) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET lock_timeout TO '200ms'
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET row_security TO 'off'
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET jit TO 'off'
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
	one record;
BEGIN
	SELECT t.key, t.topic, t.type INTO one FROM "postrider".timer AS t
	WHERE (coalesce(t.retry_at, t.not_before), t.created_at) >= (from_due, from_created) AND coalesce(t.retry_at, t.not_before) <= due_by
	ORDER BY t.xmax <> '0'::xid, age(t.xmax) LIMIT 1;
	PERFORM FROM "postrider".timer AS t WHERE t.key = one.key AND t.topic = one.topic AND t.type = one.type FOR UPDATE;
	RETURN FOUND;
EXCEPTION WHEN lock_not_available THEN
	RETURN false;
END
$$;


--
-- Name: cancel(text, anyelement, text); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.cancel(topic text, key anyelement, type text DEFAULT ''::text) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
BEGIN
	RETURN "postrider".cancel(topic, key::pg_catalog.text, type);
END
$$;


--
-- Name: cancel(text, text, text); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.cancel(topic text, key text, type text DEFAULT ''::text) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET row_security TO 'off'
    SET enable_seqscan TO 'off'
    AS $$
#variable_conflict use_variable
DECLARE
	probe tid;
BEGIN
	IF coalesce(octet_length(key), 0) = 0 THEN
		RAISE 'a timer needs a key' USING ERRCODE = 'check_violation', COLUMN = 'key',
			HINT = 'Give the key with which it was scheduled.';
	END IF;
	type := coalesce(type, '');
	LOOP
		DELETE FROM "postrider".timer AS t WHERE t.key = key COLLATE "C" AND t.topic = topic COLLATE "C" AND t.type = type COLLATE "C";
		IF FOUND THEN
			RETURN true;
		END IF;
		-- retry_at keeps the dead row out of the range of timer_due that relays read.
		INSERT INTO "postrider".timer AS t (id, not_before, retry_at, key, topic, type, payload)
		VALUES (gen_random_uuid(), now(), 'infinity', key, topic, type, '')
		ON CONFLICT ON CONSTRAINT timer_pkey DO NOTHING RETURNING t.ctid INTO probe;
		IF FOUND THEN
			DELETE FROM "postrider".timer AS t WHERE t.ctid = probe;
			RETURN false;
		END IF;
	END LOOP;
END
$$;


--
-- Name: capture(regclass, text, text[]); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.capture("table" regclass, topic text, columns text[]) RETURNS void
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET quote_all_identifiers TO 'off'
    SET client_min_messages TO 'warning'
    AS $_$
DECLARE
	c          pg_class;
	prefix     text;
	object     text;
	tree       regclass[];
	key        text[];
	definition jsonb;
	swapped    boolean;
	fired      regproc;
	step       text;
	-- pg_trigger.tgtype
	after_each_row  CONSTANT int := 29;
	before_truncate CONSTANT int := 34;
BEGIN
	PERFORM "postrider".capture_check("table", topic, columns); -- before any lock, so that a refusal keeps nobody waiting
	PERFORM pg_advisory_xact_lock(hashtextextended('postrider capture ' || "table"::oid, 0));
	EXECUTE format('LOCK TABLE %s IN ACCESS SHARE MODE', "table");
	PERFORM "postrider".capture_check("table", topic, columns);

	SELECT * INTO c FROM pg_class WHERE oid = "table";
	prefix := "postrider".capture_name("table"::text);
	object := format('%s.%s', c.relnamespace::regnamespace, prefix);
	tree := ARRAY(SELECT "table" UNION SELECT relid FROM pg_partition_tree("table"));
	key := ARRAY(SELECT attname FROM pg_constraint, unnest(conkey) WITH ORDINALITY AS k (number, n), pg_attribute
		WHERE conrelid = "table" AND contype = 'p' AND attrelid = conrelid AND attnum = number ORDER BY n);
	columns := ARRAY(SELECT name FROM unnest(columns) WITH ORDINALITY AS l (name, n) WHERE name <> ALL (key) GROUP BY name ORDER BY min(n));
	definition := jsonb_build_object('outbox', 'postrider'::text, 'table', "table"::text, 'topic', topic, 'key', key, 'columns', columns,
		'partitions', (SELECT count(*) FROM pg_partition_tree("table") WHERE isleaf), 'version', 2);

	IF EXISTS (SELECT FROM "postrider".capture_list() WHERE CASE WHEN source = "table"
		THEN key IS DISTINCT FROM ARRAY(SELECT present ->> n::text FROM generate_series(1, jsonb_array_length(record::jsonb -> 'key')) AS n)
		WHEN source IS NULL AND name = prefix THEN to_jsonb(key) <> record::jsonb -> 'key' END)
	THEN
		RAISE WARNING 'the messages of % get other keys, and the old keys get no deleted message', "table"
			USING HINT = 'Empty each copy of the table, and run a backfill.';
	END IF;

	-- The record is the same if other columns have taken the fields' names. Then nothing is kept, so that this
	-- call waits for writers and a backfill begins again.
	swapped := EXISTS (SELECT FROM "postrider".capture_list() WHERE source = "table" AND record = definition::text
		AND present IS DISTINCT FROM (SELECT jsonb_object_agg(n, field) FROM unnest(key || columns) WITH ORDINALITY AS f (field, n)));
	PERFORM "postrider".capture_drop("table"::text, CASE WHEN NOT swapped THEN object END);
	IF NOT EXISTS (SELECT FROM "postrider".capture_list() WHERE source = "table" AND record = definition::text) THEN
		-- This waits for open transactions that have written to the table. All later ones use the new definition.
		EXECUTE format('LOCK TABLE %s IN SHARE ROW EXCLUSIVE MODE', "table");
		EXECUTE format('DROP SEQUENCE IF EXISTS %s_last', object); -- the first version of the trigger had one
	END IF;
	FOREACH step IN ARRAY "postrider".capture_functions("table", object, definition) LOOP
		EXECUTE step;
	END LOOP;
	FOR step IN SELECT format('DROP FUNCTION %s_field%s', object, n::int) FROM "postrider".capture_list(), jsonb_object_keys(present) AS n
		WHERE source = "table" AND n::int > cardinality(key || columns)
	LOOP
		EXECUTE step;
	END LOOP;
	fired := object || '_trigger';

	-- Only the trigger's function has the owner's privileges, so nobody else may use it, whatever the
	-- default privileges are. The others can do nothing that their caller could not.
	FOR step IN
		SELECT format('ALTER FUNCTION %s OWNER TO %s', oid::regprocedure, c.relowner::regrole) FROM pg_proc
			WHERE pronamespace = c.relnamespace AND proname ~ ('^' || prefix || '_(key|deleted|same|read|send|trigger|field[0-9]+)$') AND proowner <> c.relowner
		UNION ALL SELECT format('ALTER SEQUENCE %s OWNER TO %s', oid::regclass, c.relowner::regrole) FROM pg_class
			WHERE oid = to_regclass(object || '_last') AND relowner <> c.relowner
	LOOP
		EXECUTE step;
	END LOOP;
	EXECUTE format('GRANT EXECUTE ON FUNCTION %1$s_key, %1$s_deleted, %1$s_same, %1$s_read, %1$s_send TO PUBLIC', object);
	EXECUTE format('REVOKE ALL ON FUNCTION %s_trigger FROM PUBLIC', object);
	FOR step IN SELECT format('REVOKE ALL ON FUNCTION %s FROM %s CASCADE', fired, grantee::regrole) FROM pg_proc, aclexplode(proacl) WHERE oid = fired AND grantee <> proowner LOOP
		EXECUTE step;
	END LOOP;

	-- Partitions inherit the row trigger, but not the one for TRUNCATE. A detached one keeps only the latter.
	FOR step IN
		SELECT format('DROP TRIGGER %I ON %s', tgname, tgrelid::regclass) FROM pg_trigger
			WHERE tgfoid = fired AND tgparentid = 0 AND (tgrelid <> ALL (tree) OR tgname NOT IN (prefix, prefix || '_truncate'))
	LOOP
		EXECUTE step;
	END LOOP;
	IF cardinality(tree) <> (SELECT count(*) FROM pg_trigger WHERE tgfoid = fired AND tgtype = after_each_row AND tgqual IS NULL AND tgattr = '') THEN
		EXECUTE format('CREATE OR REPLACE TRIGGER %I AFTER INSERT OR UPDATE OR DELETE ON %s FOR EACH ROW EXECUTE FUNCTION %s()', prefix, "table", fired);
	END IF;
	FOR step IN
		SELECT format('CREATE OR REPLACE TRIGGER %I BEFORE TRUNCATE ON %s EXECUTE FUNCTION %s()', prefix || '_truncate', relation, fired) FROM unnest(tree) AS relation
			WHERE NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = relation AND tgfoid = fired AND tgtype = before_truncate AND tgqual IS NULL)
	LOOP
		EXECUTE step;
	END LOOP;
	FOR step IN SELECT format('ALTER TABLE ONLY %s ENABLE ALWAYS TRIGGER %I', tgrelid::regclass, tgname) FROM pg_trigger WHERE tgfoid = fired AND tgenabled <> 'A' LOOP
		EXECUTE step;
	END LOOP;
	-- With the oid, status notices a table that was restored alone. A schema dump must not depend on it.
	PERFORM "postrider".capture_watch("table"::text, definition || jsonb_build_object('oid', c.oid::bigint));
END
$_$;


--
-- Name: capture_check(regclass, text, text[]); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.capture_check(source regclass, topic text, columns text[]) RETURNS void
    LANGUAGE plpgsql STABLE
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
DECLARE
	c       pg_class := (SELECT t FROM pg_class AS t WHERE t.oid = source);
	pk      pg_constraint := (SELECT k FROM pg_constraint AS k WHERE k.conrelid = source AND k.contype = 'p');
	enqueue pg_proc := (SELECT p FROM pg_proc AS p WHERE p.oid = '"postrider".enqueue'::regproc);
	refusal record;
BEGIN
	WITH RECURSIVE used (attname, is_key, type) AS ( -- with the types inside domains, arrays, ranges and composite types
		SELECT attname, attnum = ANY (pk.conkey), atttypid FROM pg_attribute
			WHERE attrelid = source AND (attnum = ANY (pk.conkey) OR attname::text = ANY (columns))
		UNION SELECT u.attname, u.is_key, part.type FROM used AS u JOIN pg_type AS t ON t.oid = u.type, LATERAL (
			VALUES (t.typbasetype), (t.typelem)
			UNION ALL SELECT atttypid FROM pg_attribute WHERE attrelid = t.typrelid AND attnum > 0
			UNION ALL SELECT rngsubtype FROM pg_range WHERE t.oid IN (rngtypid, rngmultitypid)) AS part (type)
	)
	SELECT * INTO refusal FROM (
		SELECT 0, 'invalid_parameter_value', 'there is no such table', 'Pass the name of a table, such as ''orders''.'
			WHERE c.oid IS NULL
		UNION ALL SELECT 1, 'wrong_object_type', 'it is not an ordinary or partitioned table', 'Capture the tables that hold the rows.'
			WHERE c.relkind NOT IN ('r', 'p')
		UNION ALL SELECT 2, 'wrong_object_type', 'it belongs to Postrider or to PostgreSQL', 'Capture a table of your application.'
			WHERE c.relnamespace = 'pg_catalog'::regnamespace OR (
				c.relname ~ '^(log_[0-9]+|adopted_.*|inbox|inbox_handled|meta|cursor|gap|mark|parked|retention|member|fleet|route|audit|audit_part|receipt|timer|backfill)$'
				AND EXISTS (SELECT FROM pg_type WHERE typnamespace = c.relnamespace AND typname ~ '^key_of_[0-9]+_shards$'))
		UNION ALL SELECT 3, 'insufficient_privilege', format('role %I does not own it', current_user), format('Call capture as role %s.', c.relowner::regrole)
			WHERE NOT pg_has_role(c.relowner, 'USAGE')
		UNION ALL SELECT 4, 'feature_not_supported', format('%s is temporary or unlogged, so it can lose its rows without a message', oid::regclass),
				'Use a permanent table. ALTER TABLE ... SET LOGGED converts an unlogged one.'
			FROM pg_class WHERE relpersistence <> 'p' AND oid IN (SELECT source UNION ALL SELECT relid FROM pg_partition_tree(source))
		UNION ALL SELECT 5, 'feature_not_supported', 'it is a partition, and rows can move to other partitions', format('Capture %s.', pg_partition_root(source))
			WHERE c.relispartition
		UNION ALL SELECT 6, 'feature_not_supported', 'it takes part in table inheritance, where a primary key is not unique', 'Use declarative partitioning, or separate tables.'
			FROM pg_inherits WHERE source IN (inhrelid, inhparent) AND c.relkind = 'r'
		UNION ALL SELECT 7, 'object_not_in_prerequisite_state', 'it has no primary key, which would be the key of its messages', 'Add a primary key.'
			WHERE pk.oid IS NULL
		UNION ALL SELECT 8, 'feature_not_supported', 'its primary key is deferrable, so two rows can have the same key for a while', 'Create the primary key again without DEFERRABLE.'
			WHERE pk.condeferrable
		UNION ALL SELECT 9, 'feature_not_supported', 'its primary key uses WITHOUT OVERLAPS', 'Use an ordinary primary key, and a UNIQUE constraint for the periods.'
			WHERE pk.conexclop IS NOT NULL
		UNION ALL SELECT 10, 'feature_not_supported', 'it forces row security on its owner, so a policy could hide changes from the trigger',
				format('Run ALTER TABLE %s NO FORCE ROW LEVEL SECURITY. The policies then still apply to all other roles.', source)
			FROM pg_roles WHERE oid = c.relowner AND c.relrowsecurity AND c.relforcerowsecurity AND NOT rolsuper AND NOT rolbypassrls
		UNION ALL SELECT 11, 'invalid_parameter_value', 'the topic must have 1 to 255 bytes', 'Pass a topic, such as topic => ''orders''.'
			WHERE coalesce(octet_length(topic), 0) NOT BETWEEN 1 AND 255
		UNION ALL SELECT 12, 'invalid_parameter_value', 'the list of columns is NULL', 'List the columns that consumers may see. An empty list sends only the primary key.'
			WHERE columns IS NULL
		UNION ALL SELECT 13, 'undefined_column', format('it has no column %s', quote_nullable(listed)), format('Names are case-sensitive. Its columns are %s.',
				(SELECT string_agg(attname, ', ' ORDER BY attnum) FROM pg_attribute WHERE attrelid = source AND attnum > 0 AND NOT attisdropped))
			FROM unnest(columns) AS listed
			WHERE NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = source AND attnum > 0 AND NOT attisdropped AND attname::text = listed)
		UNION ALL SELECT 14, 'feature_not_supported', format('column %I is a virtual generated column, whose changes a trigger cannot see', attname),
				'List the columns that it is computed from, or create it as STORED.'
			FROM pg_attribute WHERE attrelid = source AND attgenerated = 'v' AND attname::text = ANY (columns)
		UNION ALL SELECT 15, 'feature_not_supported', format('column %I uses the type money, whose value depends on the session''s lc_monetary', attname),
				'Change it to numeric, or leave it out.'
			FROM used WHERE type = 'money'::regtype
		UNION ALL SELECT 16, 'feature_not_supported', format('key column %I uses jsonb or an array, so two rows could get the same message key', attname),
				'Use a primary key of scalar columns.'
			FROM used JOIN pg_type AS t ON t.oid = type WHERE is_key AND (type = 'jsonb'::regtype OR t.typcategory = 'A')
		UNION ALL SELECT 17, 'insufficient_privilege', format('its owner %s may not enqueue, and the trigger runs as that role', c.relowner::regrole),
				format('Grant it the writer role, such as GRANT postrider_writer TO %s.', c.relowner::regrole)
			WHERE NOT has_schema_privilege(c.relowner, enqueue.pronamespace, 'USAGE') OR NOT has_function_privilege(c.relowner, enqueue.oid, 'EXECUTE')
				OR NOT (enqueue.prosecdef OR has_column_privilege(c.relowner, '"postrider".log_0', 'payload', 'INSERT'))
		UNION ALL SELECT 18, 'insufficient_privilege', format('its owner %s may not create the trigger''s functions in its schema', c.relowner::regrole),
				format('Run GRANT USAGE, CREATE ON SCHEMA %s TO %s.', c.relnamespace::regnamespace, c.relowner::regrole)
			WHERE NOT has_schema_privilege(c.relowner, c.relnamespace, 'CREATE') OR NOT has_schema_privilege(c.relowner, c.relnamespace, 'USAGE')
		UNION ALL SELECT 19, 'duplicate_object', format('table %s was captured under this name, and was then renamed', l.source::regclass),
				format('First call uncapture(%L), or capture that table again under its new name.', l.source::regclass)
			FROM "postrider".capture_list() AS l WHERE l.name = "postrider".capture_name(c.oid::regclass::text) AND l.source <> c.oid
		UNION ALL SELECT 20, 'insufficient_privilege', format('its present capture belongs to role %s', l.owner::regrole),
				format('Call capture as a member of both %s and %s.', l.owner::regrole, c.relowner::regrole)
			FROM "postrider".capture_list() AS l WHERE l.source = c.oid AND NOT pg_has_role(l.owner, 'USAGE')
	) AS refusals (step, code, why, hint) ORDER BY step LIMIT 1;
	IF FOUND THEN
		RAISE 'cannot capture %: %', source, refusal.why USING ERRCODE = refusal.code, HINT = refusal.hint;
	END IF;
END
$_$;


--
-- Name: capture_drop(text, text); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.capture_drop(qualified text, keep text) RETURNS void
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET client_min_messages TO 'warning'
    AS $_$
DECLARE
	prefix text := "postrider".capture_name(qualified);
	one    record;
	field  text;
BEGIN
	FOR one IN SELECT *, format('%I.%s', home, name) AS object FROM "postrider".capture_list()
		WHERE source = to_regclass(qualified) OR (source IS NULL AND name = prefix)
	LOOP
		CONTINUE WHEN one.object = keep;
		-- A writer locks the table before the sequence. The first statement does that too.
		EXECUTE format('DROP FUNCTION %1$s_trigger() CASCADE; DROP FUNCTION IF EXISTS %1$s_send, %1$s_read, %1$s_same, %1$s_deleted, %1$s_key; DROP SEQUENCE IF EXISTS %1$s_last', one.object);
		FOR field IN SELECT jsonb_object_keys(one.present) LOOP
			EXECUTE format('DROP FUNCTION %s_field%s', one.object, field::int);
		END LOOP;
		PERFORM "postrider".capture_watch(one.record::jsonb ->> 'table', NULL);
	END LOOP;
	IF keep IS NULL AND NOT EXISTS (SELECT FROM "postrider".capture_list() WHERE name = prefix) THEN
		PERFORM "postrider".capture_watch(qualified, NULL);
	END IF;
END
$_$;


--
-- Name: capture_functions(regclass, text, jsonb); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.capture_functions(source regclass, object text, record jsonb) RETURNS text[]
    LANGUAGE plpgsql STABLE
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
DECLARE
	-- Without enable_seqscan, a plan that was made for an empty table would make a bulk insert quadratic.
	settings text := 'SET search_path = pg_catalog, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off SET TimeZone = ''UTC''';
	outbox   CONSTANT text := '"postrider"';
	plain_values boolean; -- their JSON depends on no other setting
	plain_key    boolean; -- equal keys are spelled alike
	key_sql      text;
	deleted_sql  text;
	columns_sql  text;
	same_sql     text;
	match_sql    text;
BEGIN
	WITH field AS (
		SELECT name, n, n <= jsonb_array_length(record -> 'key') AS is_key, format('to_json(t.%I)', name) AS value,
			atttypid = ANY ('{int2,int4,int8,uuid}'::regtype[]) AS is_id,
			atttypid = ANY ('{bool,numeric,text,varchar,json,jsonb,date,timestamp,timestamptz}'::regtype[]) AS is_plain
		FROM jsonb_array_elements_text((record -> 'key') || (record -> 'columns')) WITH ORDINALITY AS f (name, n)
		JOIN pg_attribute ON attrelid = source AND attname::text = name
	)
	SELECT bool_and(is_id OR is_plain), bool_and(is_id) FILTER (WHERE is_key),
		CASE WHEN count(*) FILTER (WHERE is_key) > 1 THEN format('''['' || %s || '']''', string_agg(value || '::text', ' || '','' || ' ORDER BY n) FILTER (WHERE is_key))
			WHEN bool_and(is_id) FILTER (WHERE is_key) THEN format('t.%I::text', record -> 'key' ->> 0)
			-- Messages with an empty key would have no order.
			ELSE format('CASE %1$s::text WHEN ''""'' THEN ''""'' ELSE %1$s #>> ARRAY[]::text[] END', min(value) FILTER (WHERE is_key)) END,
		format('''{'' || %s || ''}''', string_agg(format('%L || %s::text', to_json(name) || ':', value), ' || '','' || ' ORDER BY n) FILTER (WHERE is_key)),
		string_agg(format('t.%1$I AS %1$I', name), ', ' ORDER BY n),
		-- This compares bytes, so it needs no equality operator, and 1.0 differs from 1.00.
		format('record_image_eq(ROW(%s), ROW(%s))', string_agg(format('a.%I', name), ', ' ORDER BY n), string_agg(format('b.%I', name), ', ' ORDER BY n))
	INTO plain_values, plain_key, key_sql, deleted_sql, columns_sql, same_sql FROM field;
	-- A message must not depend on the session. Each setting costs time in each call.
	IF NOT plain_values THEN
		settings := settings || ' SET DateStyle = ISO, MDY SET IntervalStyle = iso_8601 SET extra_float_digits = 1 SET bytea_output = hex SET quote_all_identifiers = off';
	END IF;

	-- The operators are those of the primary key's index. That of enums does not take a domain.
	SELECT string_agg(format('t.%1$I%2$s OPERATOR(%3$s.%4$s) ($1).%1$I%2$s', a.attname,
		CASE WHEN o.oprleft = 'anyenum'::regtype THEN '::' || (
			WITH RECURSIVE base AS (SELECT oid, typbasetype FROM pg_type WHERE oid = a.atttypid
				UNION ALL SELECT t.oid, t.typbasetype FROM pg_type AS t JOIN base ON t.oid = base.typbasetype)
			SELECT oid::regtype::text FROM base WHERE typbasetype = 0) END,
		o.oprnamespace::regnamespace, o.oprname), ' AND ' ORDER BY n)
	INTO match_sql
	FROM pg_index AS i CROSS JOIN generate_series(0, i.indnkeyatts - 1) AS n
	JOIN pg_attribute AS a ON a.attrelid = i.indrelid AND a.attnum = i.indkey[n]
	JOIN pg_opclass AS c ON c.oid = i.indclass[n]
	JOIN pg_amop ON amopfamily = c.opcfamily AND amoplefttype = c.opcintype AND amoprighttype = c.opcintype AND amopstrategy = 3 -- equality
	JOIN pg_operator AS o ON o.oid = amopopr
	WHERE i.indrelid = source AND i.indisprimary;
	IF NOT plain_key THEN
		match_sql := format('%s AND %s = %s_key($1)', match_sql, key_sql, object);
	END IF;

	-- A function for each field remembers its column through a rename, a restore and the drop of another
	-- column. Nothing calls them.
	RETURN ARRAY(
		SELECT format('CREATE OR REPLACE FUNCTION %s_field%s(t %s) RETURNS boolean LANGUAGE sql STABLE RETURN t.%I IS NULL', object, n, source, name)
		FROM jsonb_array_elements_text((record -> 'key') || (record -> 'columns')) WITH ORDINALITY AS f (name, n)
	) || ARRAY[
		format('CREATE OR REPLACE FUNCTION %s_key(t %s) RETURNS text LANGUAGE sql STABLE RETURN %s', object, source, key_sql),
		format('CREATE OR REPLACE FUNCTION %s_deleted(t %s) RETURNS text LANGUAGE sql STABLE RETURN %s', object, source, deleted_sql),
		format('CREATE OR REPLACE FUNCTION %s_same(a %s, b %2$s) RETURNS boolean LANGUAGE sql STABLE RETURN %s', object, source, same_sql),
		-- The payload of the row that has this key now, in the same spelling. PostgreSQL inlines a function
		-- that returns a set, so the trigger keeps its plan.
		format('CREATE OR REPLACE FUNCTION %s_read(%s) RETURNS SETOF text LANGUAGE sql STABLE BEGIN ATOMIC SELECT to_json(r.*)::text FROM (SELECT %s FROM %s %2$s AS t WHERE %5$s) AS r; END',
			object, source, columns_sql, (SELECT 'ONLY' FROM pg_class WHERE oid = source AND relkind = 'r'), match_sql),

		-- For postrider backfill: enqueues the present state of a row that the caller has locked.
		format('CREATE OR REPLACE FUNCTION %s_send(r %s, type text, topic text, headers json) RETURNS uuid LANGUAGE plpgsql %s AS %L', object, source, settings, format($body$
DECLARE
	payload text := (SELECT * FROM %1$s_read(r));
BEGIN
	IF payload IS NULL THEN
		RETURN NULL;
	END IF;
	RETURN %2$s.enqueue(coalesce(topic, %3$L), convert_to(payload, 'UTF8'), %1$s_key(r), type, headers);
END
$body$, object, outbox, record ->> 'topic')),

		format('CREATE OR REPLACE FUNCTION %s_trigger() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER %s AS %L', object, settings, "postrider".capture_trigger(object, record))];
END
$_$;


--
-- Name: capture_lastval(bigint); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.capture_lastval(before bigint) RETURNS bigint
    LANGUAGE plpgsql SECURITY DEFINER
    AS $$
DECLARE
	unused pg_catalog.int8;
BEGIN
	IF before IS NOT NULL THEN
		unused := pg_catalog.nextval('"postrider".capture_last');
		unused := pg_catalog.setval('"postrider".capture_last', before);
	ELSIF pg_catalog.pg_sequence_last_value('"postrider".capture_last') IS NULL THEN
		unused := pg_catalog.setval('"postrider".capture_last', 0);
	END IF;
	RETURN before;
END
$$;


--
-- Name: capture_list(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.capture_list() RETURNS TABLE(name text, home text, owner oid, source oid, record text, present jsonb)
    LANGUAGE plpgsql STABLE
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
BEGIN
	RETURN QUERY SELECT left(p.proname, -length('_trigger')) COLLATE "default", n.nspname::text COLLATE "default", p.proowner, captured.relation,
		substr(split_part(p.prosrc, chr(10), 1), 4) COLLATE "default",
		(SELECT jsonb_object_agg(split_part(f.proname, '_field', -1), attname) FROM pg_depend
			JOIN pg_proc AS f ON f.oid = objid JOIN pg_attribute ON attrelid = refobjid AND attnum = refobjsubid
			WHERE classid = 'pg_proc'::regclass AND refclassid = 'pg_class'::regclass AND refobjid = captured.relation
				AND f.pronamespace = n.oid AND starts_with(f.proname, left(p.proname, -length('trigger')) || 'field'))
	FROM pg_proc AS p JOIN pg_namespace AS n ON n.oid = p.pronamespace, LATERAL (SELECT coalesce(
			(SELECT min(t.typrelid) FROM pg_proc AS s JOIN pg_type AS t ON t.oid = s.proargtypes[0]
				WHERE s.pronamespace = n.oid AND s.proname = (left(p.proname, -length('trigger')) || 'send')::name),
			(SELECT min(tgrelid) FROM pg_trigger WHERE tgfoid = p.oid AND tgparentid = 0 AND tgtype & 1 = 1))) AS captured (relation)
	WHERE p.proname ~ '^postrider_capture_[a-z0-9_]+_trigger$' AND NOT starts_with(n.nspname, 'pg_')
		AND strpos(split_part(p.prosrc, chr(10), 1), '"outbox": ' || to_json('postrider'::text)) > 0;
END
$_$;


--
-- Name: capture_name(text); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.capture_name(qualified text) RETURNS text
    LANGUAGE plpgsql STABLE
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
	RETURN concat('postrider_capture_', left(regexp_replace(lower((parse_ident(qualified))[2] COLLATE "C"), '[^a-z0-9]+', '_', 'g'), 27), '_',
		left(encode(sha256(convert_to('postrider' || '/' || qualified, 'UTF8')), 'hex'), 8));
END
$$;


--
-- Name: capture_trigger(text, jsonb); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.capture_trigger(object text, record jsonb) RETURNS text
    LANGUAGE plpgsql STABLE
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
DECLARE
	outbox CONSTANT text := '"postrider"';
	-- A comment with the record. A literal with two dashes would not survive tools that strip comments.
	first_line CONSTANT text := repeat('-', 2) || ' ' || record::text;
BEGIN
	RETURN format($body$%4$s
DECLARE
	topic    CONSTANT text := %3$L;
	works    boolean;
	before   bigint;
	old_key  text;
	new_key  text;
	deleted  text;
	payloads text[];
	source   regclass;
	leaf     regclass;
	id       uuid;
	unused   bigint;
BEGIN
	BEGIN -- the block writes nothing, so it needs no transaction id
		IF TG_OP = 'UPDATE' THEN
			IF %1$s_same(OLD, NEW) THEN
				RETURN NULL;
			END IF;
		END IF;
		-- The messages may arrive with the rows: by a subscription, or from a copy that has not yet set its sequences.
		-- A dump turns check_function_bodies off. Other tools that copy work as a replica, but have no subscription.
		IF current_setting('session_replication_role') = 'replica' OR current_setting('check_function_bodies') = 'off' THEN
			IF current_setting('session_replication_role') = 'replica' AND EXISTS (SELECT FROM pg_subscription_rel WHERE srrelid = %5$L::regclass) THEN
				RETURN NULL;
			END IF;
			IF pg_sequence_last_value(%7$L) IS NULL AND (current_setting('check_function_bodies') = 'off' OR NOT EXISTS (SELECT FROM pg_subscription_rel)) THEN
				RETURN NULL;
			END IF;
		END IF;
		-- Other triggers, or the same statement, may have changed the row again. So both keys are read
		-- again. If one is not as this change has left it, the later change sends its message.
		IF TG_OP IN ('INSERT', 'UPDATE') THEN
			new_key := %1$s_key(NEW);
			payloads := ARRAY(SELECT * FROM %1$s_read(NEW));
		END IF;
		IF TG_OP IN ('UPDATE', 'DELETE') THEN
			old_key := %1$s_key(OLD);
			IF old_key IS DISTINCT FROM new_key THEN
				deleted := (SELECT %1$s_deleted(OLD) WHERE NOT EXISTS (SELECT FROM %1$s_read(OLD)));
			END IF;
		ELSIF TG_OP = 'TRUNCATE' THEN
			source := (SELECT typrelid FROM pg_proc AS p JOIN pg_type AS t ON t.oid = p.proargtypes[0] WHERE p.oid = %6$L::regproc);
		END IF;
		-- This fails if the session has no such value, or one that we may not read. A block of its own would cost time.
		works := true;
		before := lastval();
	EXCEPTION WHEN undefined_function OR undefined_table OR invalid_schema_name OR insufficient_privilege OR object_not_in_prerequisite_state THEN
		IF works IS NOT TRUE THEN
			RAISE object_not_in_prerequisite_state USING MESSAGE = format('the capture of table %%s is broken: %%s', TG_RELID::regclass, SQLERRM),
				HINT = 'A migration has dropped a captured column, renamed the schema, changed the owner or forced row security. Call capture again, or uncapture.';
		END IF;
	END;
	IF new_key IS NULL AND TG_OP IN ('INSERT', 'UPDATE') THEN
		RAISE not_null_violation USING MESSAGE = format('a row of captured table %%s has no key', TG_RELID::regclass),
			HINT = 'The primary key was dropped or changed. Call capture again, or uncapture.';
	END IF;
	IF cardinality(payloads) > 1 THEN
		IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN -- the snapshot still has a deleted row
			RAISE serialization_failure USING MESSAGE = format('could not serialize access due to concurrent delete in captured table %%s', TG_RELID::regclass),
				HINT = 'Retry the transaction. If the primary key was changed, call capture again.';
		END IF;
		RAISE unique_violation USING MESSAGE = format('two rows of captured table %%s have the same key', TG_RELID::regclass),
			HINT = 'The primary key was dropped or changed. Call capture again, or uncapture.';
	END IF;

	IF deleted IS NOT NULL THEN
		id := %2$s.enqueue(topic, convert_to(deleted, 'UTF8'), old_key, 'deleted');
	END IF;
	IF cardinality(payloads) = 1 THEN
		id := %2$s.enqueue(topic, convert_to(payloads[1], 'UTF8'), new_key, CASE WHEN new_key = old_key THEN 'updated' ELSE 'created' END);
	END IF;
	IF source IS NOT NULL THEN
		IF source <> TG_RELID AND source NOT IN (SELECT pg_partition_ancestors(TG_RELID)) THEN -- a detached partition
			RETURN NULL;
		END IF;
		IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
			RAISE feature_not_supported USING MESSAGE = format('cannot truncate captured table %%s at this isolation level: rows that the snapshot does not see would get no message', source),
				HINT = 'Use READ COMMITTED, or DELETE.';
		END IF;
		-- Each partition has this trigger, except those that were attached later.
		FOR leaf IN WITH RECURSIVE tree (relation) AS (SELECT TG_RELID UNION ALL SELECT inhrelid FROM tree
				JOIN pg_inherits ON inhparent = relation JOIN pg_class AS c ON c.oid = inhrelid AND c.relispartition
				WHERE NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = inhrelid AND tgname = TG_NAME AND tgenabled = 'A'))
			SELECT relation FROM tree
		LOOP
			EXECUTE format('SELECT count(%%s.enqueue($1, convert_to(%%s_deleted(t.*), ''UTF8''), %%2$s_key(t.*), ''deleted'')) FROM ONLY %%s AS t', %2$L, %1$L, leaf) USING topic;
		END LOOP;
	END IF;
	unused := %2$s.capture_lastval(before);
	RETURN NULL;
END
$body$, object, outbox, record ->> 'topic', first_line, outbox || '.log_0', object || '_key', outbox || '.capture_last');
END
$_$;


--
-- Name: capture_upgrade(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.capture_upgrade() RETURNS SETOF text
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET quote_all_identifiers TO 'off'
    AS $_$
DECLARE
	outbox     CONSTANT text := '"postrider"';
	replica    CONSTANT text := 'current_setting(''session_replication_role'') = ''replica''';
	subscribed CONSTANT text := format($body$BEGIN
	IF %s THEN
		IF EXISTS (SELECT FROM pg_subscription_rel WHERE srrelid = %L::regclass) THEN
			RETURN NULL;
		END IF;
	END IF;$body$, replica, outbox || '.log_0');
	one        record;
	body       text;
	definition text;
	quote      text;
	ending     text;
	unchanged  text;
BEGIN
	FOR one IN
		WITH fired AS (
			SELECT p.oid, nspname, proname, prosrc FROM pg_proc AS p JOIN pg_namespace AS n ON n.oid = pronamespace
			WHERE prorettype = 'trigger'::regtype AND prolang = (SELECT oid FROM pg_language WHERE lanname = 'plpgsql')
				AND strpos(prosrc, 'FROM pg_subscription_rel') = 0)
		-- A function that no longer sends has missed changes. status must go on reporting it.
		SELECT f.oid, f.prosrc, l.name, l.home, l.source, l.record FROM "postrider".capture_list() AS l
			JOIN fired AS f ON f.nspname = l.home::name AND f.proname = (l.name || '_trigger')::name WHERE strpos(f.prosrc, '_read(NEW)') > 0
		UNION ALL SELECT f.oid, f.prosrc, left(f.proname, -length('_trigger')), NULL, NULL, NULL FROM fired AS f
			WHERE f.nspname = 'postrider' AND f.proname ~ '^adopted_[a-z0-9_]+_trigger$' AND strpos(f.prosrc, '_refused') > 0
		ORDER BY name
	LOOP
		BEGIN
			IF one.record IS NULL THEN
				body := overlay(one.prosrc PLACING subscribed FROM strpos(one.prosrc, 'BEGIN') FOR length('BEGIN'));
				body := replace(body, replica || ' OR', format('(%s AND NOT EXISTS (SELECT FROM pg_subscription_rel)) OR', replica));
			ELSE
				body := "postrider".capture_trigger(format('%I.%s', one.home, one.name), one.record::jsonb || '{"version": 2}');
			END IF;

			-- This changes nothing, but nobody else can replace or drop the function from now on.
			EXECUTE format('ALTER FUNCTION %s VOLATILE', one.oid::regprocedure);
			definition := pg_get_functiondef(one.oid);
			quote := substring(definition FROM '([$]functionx*[$]).$');
			ending := concat(quote, one.prosrc, quote, chr(10));
			IF right(definition, length(ending)) <> ending THEN
				RAISE 'another transaction has just replaced its function';
			END IF;
			EXECUTE left(definition, -length(ending)) || quote_literal(body);

			-- An unfinished backfill knows its capture by this hash. With the old one it would begin again.
			IF has_table_privilege(outbox || '.backfill', 'UPDATE') THEN
				FOR unchanged IN SELECT concat_ws(' ',
					(SELECT string_agg(format('%s:%s', oid, xmin), ' ' ORDER BY oid) FROM pg_trigger AS g
						WHERE starts_with(tgname, one.name) AND tgrelid = ANY (one.source || ARRAY(SELECT relid::oid FROM pg_partition_tree(one.source)))
							AND (tgrelid = one.source OR NOT EXISTS (SELECT FROM pg_depend AS d WHERE classid = 'pg_trigger'::regclass AND objid = g.oid AND d.xmin = g.xmin))),
					(SELECT format('%s:%s:%s', indkey, indclass, indcollation) FROM pg_index WHERE indrelid = one.source AND indisprimary))
					WHERE EXISTS (SELECT FROM "postrider".backfill WHERE capture = one.name)
				LOOP
					UPDATE "postrider".backfill SET version = encode(sha256(convert_to(body || ' ' || unchanged, 'UTF8')), 'hex')
					WHERE capture = one.name AND version = encode(sha256(convert_to(one.prosrc || ' ' || unchanged, 'UTF8')), 'hex');
				END LOOP;
			END IF;
			RETURN NEXT format('upgraded %s', one.oid::regprocedure);
		EXCEPTION WHEN OTHERS THEN
			RETURN NEXT format('did not upgrade %s: %s', one.oid::regprocedure, SQLERRM);
		END;
	END LOOP;

	-- With the names of the columns that an adopted table's messages come from, status notices a swap.
	IF has_table_privilege(outbox || '.meta', 'UPDATE') THEN
		UPDATE "postrider".meta AS m SET value = m.value::jsonb || jsonb_build_object('columns', ARRAY(
			SELECT attname FROM pg_attribute WHERE (attrelid, attnum) IN (
				SELECT refobjid, refobjsubid FROM pg_depend WHERE classid = 'pg_proc'::regclass AND objid = p.oid AND refclassid = 'pg_class'::regclass)
			ORDER BY attnum))
		FROM pg_proc AS p WHERE p.pronamespace = outbox::regnamespace AND p.proname = (m.name || '_read')::name
			AND CASE WHEN starts_with(m.name, 'adopted_') THEN m.value::jsonb ->> 'columns' IS NULL END;
	END IF;
END
$_$;


--
-- Name: capture_watch(text, jsonb); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.capture_watch(qualified text, record jsonb) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
	prefix text := "postrider".capture_name(qualified);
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
			DELETE FROM "postrider".meta WHERE name = one.name;
		ELSIF NOT EXISTS (SELECT FROM "postrider".meta WHERE name = one.name AND value = one.value) THEN
			INSERT INTO "postrider".meta VALUES (one.name, one.value) ON CONFLICT (name) DO UPDATE SET value = excluded.value;
		END IF;
	END LOOP;
END
$$;


--
-- Name: checked_payload(bytea, text); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.checked_payload(payload bytea, content_type text) RETURNS bytea
    LANGUAGE plpgsql STABLE
    AS $_$
BEGIN
	IF content_type OPERATOR(pg_catalog.<>) 'application/json' AND content_type OPERATOR(pg_catalog.!~*) '^[^;/]+/([^;]*[+])?json[[:space:]]*(;|$)' THEN
		RETURN payload;
	END IF;
	BEGIN
		IF (pg_catalog.json_typeof(pg_catalog.convert_from(payload, 'UTF8')::pg_catalog.json) OPERATOR(pg_catalog.=) 'string') IS NOT TRUE THEN
			RETURN payload;
		END IF;
	EXCEPTION WHEN data_exception THEN
		RAISE 'the payload is not JSON, but its content type is %', content_type USING ERRCODE = 'check_violation', COLUMN = 'payload',
			HINT = 'Encode it as JSON and pass that text, or give another content_type.';
	END;
	BEGIN
		IF pg_catalog.json_typeof((pg_catalog.convert_from(payload, 'UTF8')::pg_catalog.json OPERATOR(pg_catalog.#>>) '{}')::pg_catalog.json)
			OPERATOR(pg_catalog.<>) ALL ('{object,array}') THEN
			RETURN payload;
		END IF;
	EXCEPTION WHEN data_exception THEN
		RETURN payload; -- an ordinary string
	END;
	RAISE 'the payload is JSON that was encoded twice' USING ERRCODE = 'check_violation', COLUMN = 'payload',
		HINT = 'Pass JSON text as text, not as json or jsonb. If a JSON string is what you mean, call enqueue_text.';
END
$_$;


--
-- Name: commit_install(interval, interval); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.commit_install(patience interval DEFAULT '00:00:30'::interval, max_pause interval DEFAULT '00:00:00.5'::interval) RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET lock_timeout TO '0'
    AS $$
DECLARE
	budget  CONSTANT regclass := '"postrider".wake_budget';
	timers  CONSTANT regclass := '"postrider".timer';
	at_once CONSTANT boolean := coalesce(current_setting('postrider.migrating', true) = 'on', false);
	caller  CONSTANT text := current_setting('role');
	began   CONSTANT timestamptz := clock_timestamp();
	tables  regclass[];
	retry   boolean := false;
	steps   text[];
	step    text;
	wait    interval;
	until   timestamptz;
BEGIN
	PERFORM pg_advisory_xact_lock(hashtextextended('postrider migrate ' || 'postrider', 0));
	-- The timers come first, so that all is done once the message tables have their triggers.
	tables := ARRAY(SELECT relation FROM (
			SELECT -1, timers UNION ALL SELECT shard, to_regclass('"postrider".log_' || shard) FROM generate_series(0, 8 - 1) AS shard
		) AS wanted (place, relation)
		WHERE relation IS NOT NULL AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = relation AND tgname IN ('commit_order', 'commit_wake'))
		ORDER BY place LIMIT CASE WHEN NOT at_once THEN 1 END);
	-- No WHEN: the server would parse it for each INSERT, which costs as much as the call.
	steps := ARRAY(SELECT concat('LOCK TABLE ', relation, ' IN SHARE ROW EXCLUSIVE MODE', CASE WHEN relation <> tables[1] THEN ' NOWAIT' END,
		CASE WHEN relation = timers THEN '; CREATE CONSTRAINT TRIGGER commit_wake AFTER INSERT OR UPDATE ON '
		ELSE concat('; CREATE OR REPLACE TRIGGER commit_truncate BEFORE TRUNCATE ON ', relation, ' EXECUTE FUNCTION "postrider".commit_trigger()',
			'; CREATE CONSTRAINT TRIGGER commit_order AFTER INSERT ON ') END,
		relation, ' DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION "postrider".commit_trigger()') FROM unnest(tables) AS relation);
	-- Monitors take a sequence near its maximum for exhausted. A producer that waits for this lock has that of a
	-- table, so it comes last.
	IF (at_once OR steps = '{}') AND (SELECT seqmax = 16 FROM pg_sequence WHERE seqrelid = budget) THEN
		steps := steps || concat('ALTER SEQUENCE ', budget, ' NO MAXVALUE');
	END IF;
	IF steps = '{}' THEN
		RETURN false;
	END IF;

	-- A producer that has waited for the previous table must not wait for this one, too.
	IF NOT at_once AND EXISTS (SELECT FROM pg_locks WHERE relation = tables[1] AND mode = 'RowExclusiveLock'
		AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))
	THEN
		PERFORM pg_sleep(0.5);
	END IF;
	PERFORM set_config('role', pg_get_userbyid(relowner), true) FROM pg_class
	WHERE oid = coalesce(tables[1], budget) AND NOT pg_has_role(relowner, 'USAGE') AND pg_has_role(session_user, relowner, 'MEMBER');
	LOOP
		-- A producer that waits for one table may keep another. With several tables most attempts meet one, so most are short.
		wait := max_pause * CASE WHEN at_once AND retry THEN power(random(), 4) ELSE 1 END;
		BEGIN
			-- This lock blocks no producer, so it can wait for as long as it takes to cancel an autovacuum.
			SET LOCAL lock_timeout = '3s';
			IF tables <> '{}' THEN
				EXECUTE concat('LOCK TABLE ', array_to_string(tables, ', '), ' IN SHARE UPDATE EXCLUSIVE MODE');
			END IF;
			until := clock_timestamp() + wait;
			PERFORM set_config('lock_timeout', ceil(1000 * extract(epoch FROM wait) + 1)::text, true);
			-- Only the first step queues for its lock. A later one would risk a deadlock, for which the server may end a producer.
			FOREACH step IN ARRAY steps LOOP
				LOOP
					BEGIN
						EXECUTE step;
						EXIT;
					EXCEPTION WHEN lock_not_available THEN
						IF clock_timestamp() >= until THEN
							RAISE;
						END IF;
						PERFORM pg_sleep(0.002);
					END;
				END LOOP;
				SET LOCAL lock_timeout = 1;
			END LOOP;
			EXIT;
		EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
			IF clock_timestamp() >= began + patience THEN
				RAISE lock_not_available USING MESSAGE = 'lock timeout: open transactions use the message tables',
					HINT = 'Run "postrider migrate up", which locks one table at a time, and then this migration again. '
						|| 'If long transactions always overlap, first repeat this until it returns false: '
						|| 'SELECT "postrider".commit_install(max_pause => ''10 s'')';
			END IF;
		END;
		PERFORM pg_sleep_for(2 * wait);
		retry := true;
	END LOOP;
	PERFORM set_config('role', caller, true);
	RETURN true;
END
$$;


--
-- Name: commit_order(name, bigint, xid8); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.commit_order(log name, mine bigint, own xid8) RETURNS void
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET jit TO 'off'
    SET plan_cache_mode TO 'force_generic_plan'
    SET max_parallel_workers_per_gather TO '0'
    AS $_$
DECLARE
	stale  bigint[];
	fresh  bigint[];
	before bigint;
BEGIN
	-- A restore inserts rows with the xid of another server. Their xmin shows that they are no commits of others.
	CASE log
	WHEN 'log_0' THEN
		IF EXISTS (SELECT FROM "postrider".log_0 WHERE seq > mine AND xid <> own) THEN
			stale := ARRAY(SELECT unnest(array_agg(seq) FILTER (WHERE xid = own)) FROM "postrider".log_0
				WHERE seq >= mine AND key <> '' GROUP BY key COLLATE "C"
				HAVING min(seq) FILTER (WHERE xid = own) < max(seq) FILTER (WHERE xid <> own AND xmin <> own::xid) ORDER BY 1);
		END IF;
	WHEN 'log_1' THEN
		IF EXISTS (SELECT FROM "postrider".log_1 WHERE seq > mine AND xid <> own) THEN
			stale := ARRAY(SELECT unnest(array_agg(seq) FILTER (WHERE xid = own)) FROM "postrider".log_1
				WHERE seq >= mine AND key <> '' GROUP BY key COLLATE "C"
				HAVING min(seq) FILTER (WHERE xid = own) < max(seq) FILTER (WHERE xid <> own AND xmin <> own::xid) ORDER BY 1);
		END IF;
	WHEN 'log_2' THEN
		IF EXISTS (SELECT FROM "postrider".log_2 WHERE seq > mine AND xid <> own) THEN
			stale := ARRAY(SELECT unnest(array_agg(seq) FILTER (WHERE xid = own)) FROM "postrider".log_2
				WHERE seq >= mine AND key <> '' GROUP BY key COLLATE "C"
				HAVING min(seq) FILTER (WHERE xid = own) < max(seq) FILTER (WHERE xid <> own AND xmin <> own::xid) ORDER BY 1);
		END IF;
	WHEN 'log_3' THEN
		IF EXISTS (SELECT FROM "postrider".log_3 WHERE seq > mine AND xid <> own) THEN
			stale := ARRAY(SELECT unnest(array_agg(seq) FILTER (WHERE xid = own)) FROM "postrider".log_3
				WHERE seq >= mine AND key <> '' GROUP BY key COLLATE "C"
				HAVING min(seq) FILTER (WHERE xid = own) < max(seq) FILTER (WHERE xid <> own AND xmin <> own::xid) ORDER BY 1);
		END IF;
	WHEN 'log_4' THEN
		IF EXISTS (SELECT FROM "postrider".log_4 WHERE seq > mine AND xid <> own) THEN
			stale := ARRAY(SELECT unnest(array_agg(seq) FILTER (WHERE xid = own)) FROM "postrider".log_4
				WHERE seq >= mine AND key <> '' GROUP BY key COLLATE "C"
				HAVING min(seq) FILTER (WHERE xid = own) < max(seq) FILTER (WHERE xid <> own AND xmin <> own::xid) ORDER BY 1);
		END IF;
	WHEN 'log_5' THEN
		IF EXISTS (SELECT FROM "postrider".log_5 WHERE seq > mine AND xid <> own) THEN
			stale := ARRAY(SELECT unnest(array_agg(seq) FILTER (WHERE xid = own)) FROM "postrider".log_5
				WHERE seq >= mine AND key <> '' GROUP BY key COLLATE "C"
				HAVING min(seq) FILTER (WHERE xid = own) < max(seq) FILTER (WHERE xid <> own AND xmin <> own::xid) ORDER BY 1);
		END IF;
	WHEN 'log_6' THEN
		IF EXISTS (SELECT FROM "postrider".log_6 WHERE seq > mine AND xid <> own) THEN
			stale := ARRAY(SELECT unnest(array_agg(seq) FILTER (WHERE xid = own)) FROM "postrider".log_6
				WHERE seq >= mine AND key <> '' GROUP BY key COLLATE "C"
				HAVING min(seq) FILTER (WHERE xid = own) < max(seq) FILTER (WHERE xid <> own AND xmin <> own::xid) ORDER BY 1);
		END IF;
	WHEN 'log_7' THEN
		IF EXISTS (SELECT FROM "postrider".log_7 WHERE seq > mine AND xid <> own) THEN
			stale := ARRAY(SELECT unnest(array_agg(seq) FILTER (WHERE xid = own)) FROM "postrider".log_7
				WHERE seq >= mine AND key <> '' GROUP BY key COLLATE "C"
				HAVING min(seq) FILTER (WHERE xid = own) < max(seq) FILTER (WHERE xid <> own AND xmin <> own::xid) ORDER BY 1);
		END IF;
	END CASE;
	IF stale <> '{}' THEN
		BEGIN
			before := lastval(); -- capture and adopt promise to keep it
		EXCEPTION WHEN object_not_in_prerequisite_state OR insufficient_privilege THEN
			NULL;
		END;
		fresh := ARRAY(SELECT nextval(concat('"postrider".', log, '_seq')) FROM unnest(stale));
		PERFORM "postrider".capture_lastval(before);
		-- A stream has the rows with their old numbers. This notice precedes the commit, and makes relays poll until
		-- they have all numbers that were drawn before it.
		IF current_setting('wal_level') = 'logical' OR current_setting('server_version_num')::int >= 190000 THEN
			PERFORM pg_logical_emit_message(false, 'postrider topics', 'postrider'::text);
		END IF;
		-- enqueued() relies on created_at growing with the number.
		EXECUTE concat('UPDATE "postrider".', log, ' SET seq = $2[width_bucket(seq, $1)], created_at = clock_timestamp() WHERE seq = ANY ($1)')
			USING stale, fresh;
	END IF;
END
$_$;


--
-- Name: commit_trigger(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.commit_trigger() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
	checked pg_catalog.text;
	tail    pg_catalog.int8;
BEGIN
	-- An earlier call may have checked this number. So a transaction's work is linear in its messages.
	IF pg_catalog.current_setting('postrider.checked', true) OPERATOR(pg_catalog.=) 'on' THEN
		checked := pg_catalog.current_setting(pg_catalog.concat('postrider.checked_', TG_RELID), true);
		IF checked OPERATOR(pg_catalog.<>) '' THEN -- never for a timer, which has no number
			IF NEW.seq OPERATOR(pg_catalog.<@) checked::pg_catalog.int8range THEN
				RETURN NULL;
			END IF;
		END IF;
	END IF;

	BEGIN
		-- A TRUNCATE that includes a captured table enqueues first. At commit, the server would look for those rows in vain.
		IF TG_OP OPERATOR(pg_catalog.=) 'TRUNCATE' THEN
			SET CONSTRAINTS "postrider".commit_order IMMEDIATE;
			RETURN NULL;
		END IF;
		-- Look for a later message of this transaction, or with this key. With OR, the planner would expect a long scan,
		-- and plan each call again. A restored row has the xid of another server. A serializable transaction must take no
		-- predicate lock.
		CASE
		WHEN TG_TABLE_NAME OPERATOR(pg_catalog.=) 'log_0' THEN
			IF NEW.seq OPERATOR(pg_catalog.<) pg_catalog.pg_sequence_last_value('"postrider".log_0_seq') THEN
				PERFORM FROM "postrider".log_0 WHERE seq OPERATOR(pg_catalog.>) NEW.seq
					AND CASE WHEN xid OPERATOR(pg_catalog.=) NEW.xid THEN true ELSE key OPERATOR(pg_catalog.=) NEW.key AND key OPERATOR(pg_catalog.<>) '' END
					AND NEW.xid OPERATOR(pg_catalog.=) pg_catalog.pg_current_xact_id()
					AND pg_catalog.current_setting('transaction_isolation') OPERATOR(pg_catalog.<>) 'serializable' LIMIT 1;
			END IF;
		WHEN TG_TABLE_NAME OPERATOR(pg_catalog.=) 'log_1' THEN
			IF NEW.seq OPERATOR(pg_catalog.<) pg_catalog.pg_sequence_last_value('"postrider".log_1_seq') THEN
				PERFORM FROM "postrider".log_1 WHERE seq OPERATOR(pg_catalog.>) NEW.seq
					AND CASE WHEN xid OPERATOR(pg_catalog.=) NEW.xid THEN true ELSE key OPERATOR(pg_catalog.=) NEW.key AND key OPERATOR(pg_catalog.<>) '' END
					AND NEW.xid OPERATOR(pg_catalog.=) pg_catalog.pg_current_xact_id()
					AND pg_catalog.current_setting('transaction_isolation') OPERATOR(pg_catalog.<>) 'serializable' LIMIT 1;
			END IF;
		WHEN TG_TABLE_NAME OPERATOR(pg_catalog.=) 'log_2' THEN
			IF NEW.seq OPERATOR(pg_catalog.<) pg_catalog.pg_sequence_last_value('"postrider".log_2_seq') THEN
				PERFORM FROM "postrider".log_2 WHERE seq OPERATOR(pg_catalog.>) NEW.seq
					AND CASE WHEN xid OPERATOR(pg_catalog.=) NEW.xid THEN true ELSE key OPERATOR(pg_catalog.=) NEW.key AND key OPERATOR(pg_catalog.<>) '' END
					AND NEW.xid OPERATOR(pg_catalog.=) pg_catalog.pg_current_xact_id()
					AND pg_catalog.current_setting('transaction_isolation') OPERATOR(pg_catalog.<>) 'serializable' LIMIT 1;
			END IF;
		WHEN TG_TABLE_NAME OPERATOR(pg_catalog.=) 'log_3' THEN
			IF NEW.seq OPERATOR(pg_catalog.<) pg_catalog.pg_sequence_last_value('"postrider".log_3_seq') THEN
				PERFORM FROM "postrider".log_3 WHERE seq OPERATOR(pg_catalog.>) NEW.seq
					AND CASE WHEN xid OPERATOR(pg_catalog.=) NEW.xid THEN true ELSE key OPERATOR(pg_catalog.=) NEW.key AND key OPERATOR(pg_catalog.<>) '' END
					AND NEW.xid OPERATOR(pg_catalog.=) pg_catalog.pg_current_xact_id()
					AND pg_catalog.current_setting('transaction_isolation') OPERATOR(pg_catalog.<>) 'serializable' LIMIT 1;
			END IF;
		WHEN TG_TABLE_NAME OPERATOR(pg_catalog.=) 'log_4' THEN
			IF NEW.seq OPERATOR(pg_catalog.<) pg_catalog.pg_sequence_last_value('"postrider".log_4_seq') THEN
				PERFORM FROM "postrider".log_4 WHERE seq OPERATOR(pg_catalog.>) NEW.seq
					AND CASE WHEN xid OPERATOR(pg_catalog.=) NEW.xid THEN true ELSE key OPERATOR(pg_catalog.=) NEW.key AND key OPERATOR(pg_catalog.<>) '' END
					AND NEW.xid OPERATOR(pg_catalog.=) pg_catalog.pg_current_xact_id()
					AND pg_catalog.current_setting('transaction_isolation') OPERATOR(pg_catalog.<>) 'serializable' LIMIT 1;
			END IF;
		WHEN TG_TABLE_NAME OPERATOR(pg_catalog.=) 'log_5' THEN
			IF NEW.seq OPERATOR(pg_catalog.<) pg_catalog.pg_sequence_last_value('"postrider".log_5_seq') THEN
				PERFORM FROM "postrider".log_5 WHERE seq OPERATOR(pg_catalog.>) NEW.seq
					AND CASE WHEN xid OPERATOR(pg_catalog.=) NEW.xid THEN true ELSE key OPERATOR(pg_catalog.=) NEW.key AND key OPERATOR(pg_catalog.<>) '' END
					AND NEW.xid OPERATOR(pg_catalog.=) pg_catalog.pg_current_xact_id()
					AND pg_catalog.current_setting('transaction_isolation') OPERATOR(pg_catalog.<>) 'serializable' LIMIT 1;
			END IF;
		WHEN TG_TABLE_NAME OPERATOR(pg_catalog.=) 'log_6' THEN
			IF NEW.seq OPERATOR(pg_catalog.<) pg_catalog.pg_sequence_last_value('"postrider".log_6_seq') THEN
				PERFORM FROM "postrider".log_6 WHERE seq OPERATOR(pg_catalog.>) NEW.seq
					AND CASE WHEN xid OPERATOR(pg_catalog.=) NEW.xid THEN true ELSE key OPERATOR(pg_catalog.=) NEW.key AND key OPERATOR(pg_catalog.<>) '' END
					AND NEW.xid OPERATOR(pg_catalog.=) pg_catalog.pg_current_xact_id()
					AND pg_catalog.current_setting('transaction_isolation') OPERATOR(pg_catalog.<>) 'serializable' LIMIT 1;
			END IF;
		WHEN TG_TABLE_NAME OPERATOR(pg_catalog.=) 'log_7' THEN
			IF NEW.seq OPERATOR(pg_catalog.<) pg_catalog.pg_sequence_last_value('"postrider".log_7_seq') THEN
				PERFORM FROM "postrider".log_7 WHERE seq OPERATOR(pg_catalog.>) NEW.seq
					AND CASE WHEN xid OPERATOR(pg_catalog.=) NEW.xid THEN true ELSE key OPERATOR(pg_catalog.=) NEW.key AND key OPERATOR(pg_catalog.<>) '' END
					AND NEW.xid OPERATOR(pg_catalog.=) pg_catalog.pg_current_xact_id()
					AND pg_catalog.current_setting('transaction_isolation') OPERATOR(pg_catalog.<>) 'serializable' LIMIT 1;
			END IF;
		WHEN TG_TABLE_NAME OPERATOR(pg_catalog.=) 'timer' THEN
			-- The polls of a sleeping relay find a later one in time; see idle_state.
			IF NEW.not_before OPERATOR(pg_catalog.>) (pg_catalog.clock_timestamp() OPERATOR(pg_catalog.+) interval '2 s') THEN
				RETURN NULL;
			END IF;
		END CASE;
		IF NOT FOUND AND (pg_catalog.pg_sequence_last_value('"postrider".wake_budget') OPERATOR(pg_catalog.>) 0) IS NOT TRUE THEN
			RETURN NULL;
		END IF;
	EXCEPTION WHEN OTHERS THEN
		NULL; -- one of the next blocks meets the error again, and the other still works
	END;

	-- A sleeping relay has set the budget. One commit uses it up, so the next ones do not wait for the lock that
	-- notifying commits share. A transaction that has notified cannot be prepared, and cannot commit if the queue is
	-- full (PostgreSQL documentation, "NOTIFY"). It would also keep that lock while it waits for a synchronous standby.
	BEGIN
		IF pg_catalog.pg_sequence_last_value('"postrider".wake_budget') OPERATOR(pg_catalog.>) 0 THEN
			PERFORM pg_catalog.setval('"postrider".wake_budget', 0);
			PERFORM pg_catalog.pg_notify('postrider_wake', 'postrider')
			WHERE pg_catalog.current_setting('max_prepared_transactions') OPERATOR(pg_catalog.=) '0'
				AND pg_catalog.current_setting('synchronous_standby_names') OPERATOR(pg_catalog.=) ''
				AND pg_catalog.pg_notification_queue_usage() OPERATOR(pg_catalog.<=) 0.5;
			-- The commit may wait for the flush of another one that notifies. A short limit must not fail it.
			PERFORM pg_catalog.set_config('lock_timeout', '1s', true)
			FROM pg_catalog.date_part('epoch', pg_catalog.current_setting('lock_timeout')::pg_catalog.interval) AS seconds
			WHERE FOUND AND seconds OPERATOR(pg_catalog.>) 0 AND seconds OPERATOR(pg_catalog.<) 1;
		END IF;
	EXCEPTION WHEN OTHERS THEN
		NULL; -- relays also poll
	END;
	IF TG_TABLE_NAME OPERATOR(pg_catalog.=) 'timer' THEN
		RETURN NULL;
	END IF;

	BEGIN
		tail := pg_catalog.pg_sequence_last_value(pg_catalog.concat('"postrider".', TG_TABLE_NAME, '_seq')::pg_catalog.regclass);
		-- A transaction with one snapshot can see nothing that was committed after its messages got their numbers.
		IF NEW.seq OPERATOR(pg_catalog.<) tail AND pg_catalog.starts_with(pg_catalog.current_setting('transaction_isolation'), 'read') THEN
			PERFORM "postrider".commit_order(TG_TABLE_NAME, NEW.seq, pg_catalog.pg_current_xact_id());
		END IF;
	EXCEPTION WHEN OTHERS THEN
		RAISE WARNING 'messages keep the order of their enqueue calls: %', SQLERRM USING HINT = 'Run "postrider doctor".';
	END;
	IF NEW.seq OPERATOR(pg_catalog.>) tail THEN -- a restore has chosen the number
		RETURN NULL;
	END IF;
	PERFORM pg_catalog.set_config('postrider.checked', 'on', true),
		pg_catalog.set_config(pg_catalog.concat('postrider.checked_', TG_RELID), pg_catalog.int8range(NEW.seq, tail, '[]')::pg_catalog.text, true);
	RETURN NULL;
END
$$;


--
-- Name: cron_enqueue(text, text, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.cron_enqueue(topic text, type text, run_at timestamp with time zone, id uuid) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET row_security TO 'off'
    AS $$
#variable_conflict use_variable
DECLARE
	payload bytea := convert_to(concat('{"at":"', to_char(run_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"'), '"}'), 'UTF8');
	headers json  := concat('{"postrider-run":"', id, '"}');
BEGIN
	UPDATE "postrider".cron AS c SET reached = run_at, last_run = run_at WHERE c.topic = topic COLLATE "C" AND c.reached < run_at;
	IF NOT FOUND THEN
		RETURN;
	END IF;
	CASE (('x' || left(encode(sha256(convert_to(topic, 'UTF8')), 'hex'), 8))::bit(32)::integer & 2147483647) % 8
	WHEN 0 THEN
		INSERT INTO "postrider".log_0 (id, topic, key, type, payload, headers) VALUES (id, topic, topic, type, payload, headers);
	WHEN 1 THEN
		INSERT INTO "postrider".log_1 (id, topic, key, type, payload, headers) VALUES (id, topic, topic, type, payload, headers);
	WHEN 2 THEN
		INSERT INTO "postrider".log_2 (id, topic, key, type, payload, headers) VALUES (id, topic, topic, type, payload, headers);
	WHEN 3 THEN
		INSERT INTO "postrider".log_3 (id, topic, key, type, payload, headers) VALUES (id, topic, topic, type, payload, headers);
	WHEN 4 THEN
		INSERT INTO "postrider".log_4 (id, topic, key, type, payload, headers) VALUES (id, topic, topic, type, payload, headers);
	WHEN 5 THEN
		INSERT INTO "postrider".log_5 (id, topic, key, type, payload, headers) VALUES (id, topic, topic, type, payload, headers);
	WHEN 6 THEN
		INSERT INTO "postrider".log_6 (id, topic, key, type, payload, headers) VALUES (id, topic, topic, type, payload, headers);
	WHEN 7 THEN
		INSERT INTO "postrider".log_7 (id, topic, key, type, payload, headers) VALUES (id, topic, topic, type, payload, headers);
	END CASE;
END
$$;


--
-- Name: enqueue(text, bytea, text, text, json, text, timestamp with time zone, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.enqueue(topic text, payload bytea, key text DEFAULT ''::text, type text DEFAULT ''::text, headers json DEFAULT NULL::json, content_type text DEFAULT 'application/json'::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT gen_random_uuid()) RETURNS uuid
    LANGUAGE plpgsql
    AS $$
#variable_conflict use_variable
DECLARE
	-- The number of shards divides 256, so shard_of depends on one byte of the hash.
	shard pg_catalog.int4 := CASE WHEN key OPERATOR(pg_catalog.<>) ''
		THEN pg_catalog.int4mod(pg_catalog.get_byte(pg_catalog.sha256(pg_catalog.convert_to(key, 'UTF8')), 3), 8)
		ELSE "postrider".shard_of('') END;
	given pg_catalog.text;
	size  pg_catalog.int8;
BEGIN
	IF headers IS NULL THEN
		NULL; -- each transaction would set up the whole of the next condition
	ELSIF (CASE
		WHEN pg_catalog.json_typeof(headers) OPERATOR(pg_catalog.<>) 'object' THEN false -- the table refuses them
		-- Most headers need none of the queries below: if jsonb keeps all quotes, it has dropped no name.
		-- That does not work with an escaped NUL or quote, whose codes begin with u00.
		WHEN pg_catalog.octet_length(headers::pg_catalog.text) OPERATOR(pg_catalog.>) 2048
			OR pg_catalog.strpos(headers::pg_catalog.text, 'u00') OPERATOR(pg_catalog.>) 0 THEN true
		ELSE pg_catalog.cardinality(pg_catalog.string_to_array(headers::pg_catalog.text, '"')) OPERATOR(pg_catalog.<>)
			pg_catalog.cardinality(pg_catalog.string_to_array(headers::pg_catalog.jsonb::pg_catalog.text, '"'))
	END) THEN
		-- Headers may have \u0000, which the functions below refuse. \u0001 has as many bytes.
		given := pg_catalog.replace(headers::pg_catalog.text, E'\\u0000', E'\\u0001');
		IF pg_catalog.octet_length(given) OPERATOR(pg_catalog.>) 1048576 THEN -- with quotes and escapes
			size := (SELECT pg_catalog.sum(pg_catalog.octet_length(h.key) OPERATOR(pg_catalog.+) pg_catalog.octet_length(coalesce(h.value, 'null')))
				FROM pg_catalog.json_each_text(given::pg_catalog.json) AS h);
			IF size OPERATOR(pg_catalog.>) 1048576 THEN
				RAISE 'headers have % bytes, at most 1048576 are allowed', size USING ERRCODE = 'check_violation', COLUMN = 'headers';
			END IF;
		END IF;
		-- jsonb keeps each name once. It takes no half of a surrogate pair.
		IF pg_catalog.cardinality(ARRAY(SELECT pg_catalog.jsonb_object_keys(given::pg_catalog.jsonb))) OPERATOR(pg_catalog.<>)
			pg_catalog.cardinality(ARRAY(SELECT pg_catalog.json_object_keys(given::pg_catalog.json))) THEN
			RAISE 'headers have a name more than once' USING ERRCODE = 'check_violation', COLUMN = 'headers';
		END IF;
	END IF;
	CASE
	WHEN shard OPERATOR(pg_catalog.=) 0 THEN
		INSERT INTO "postrider".log_0 (id, topic, key, type, payload, content_type, headers, not_before, expires)
		VALUES (id, topic, key, type, payload, content_type, headers, not_before, expires);
	WHEN shard OPERATOR(pg_catalog.=) 1 THEN
		INSERT INTO "postrider".log_1 (id, topic, key, type, payload, content_type, headers, not_before, expires)
		VALUES (id, topic, key, type, payload, content_type, headers, not_before, expires);
	WHEN shard OPERATOR(pg_catalog.=) 2 THEN
		INSERT INTO "postrider".log_2 (id, topic, key, type, payload, content_type, headers, not_before, expires)
		VALUES (id, topic, key, type, payload, content_type, headers, not_before, expires);
	WHEN shard OPERATOR(pg_catalog.=) 3 THEN
		INSERT INTO "postrider".log_3 (id, topic, key, type, payload, content_type, headers, not_before, expires)
		VALUES (id, topic, key, type, payload, content_type, headers, not_before, expires);
	WHEN shard OPERATOR(pg_catalog.=) 4 THEN
		INSERT INTO "postrider".log_4 (id, topic, key, type, payload, content_type, headers, not_before, expires)
		VALUES (id, topic, key, type, payload, content_type, headers, not_before, expires);
	WHEN shard OPERATOR(pg_catalog.=) 5 THEN
		INSERT INTO "postrider".log_5 (id, topic, key, type, payload, content_type, headers, not_before, expires)
		VALUES (id, topic, key, type, payload, content_type, headers, not_before, expires);
	WHEN shard OPERATOR(pg_catalog.=) 6 THEN
		INSERT INTO "postrider".log_6 (id, topic, key, type, payload, content_type, headers, not_before, expires)
		VALUES (id, topic, key, type, payload, content_type, headers, not_before, expires);
	WHEN shard OPERATOR(pg_catalog.=) 7 THEN
		INSERT INTO "postrider".log_7 (id, topic, key, type, payload, content_type, headers, not_before, expires)
		VALUES (id, topic, key, type, payload, content_type, headers, not_before, expires);
	END CASE;
	RETURN id;
END
$$;


--
-- Name: enqueue_message(text, bytea, anyelement, text, anycompatible, text, timestamp with time zone, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.enqueue_message(topic text, payload bytea, key anyelement, type text DEFAULT NULL::text, headers anycompatible DEFAULT NULL::text, content_type text DEFAULT NULL::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT NULL::uuid) RETURNS uuid
    LANGUAGE plpgsql
    AS $$
BEGIN
	content_type := coalesce(content_type, 'application/octet-stream');
	RETURN "postrider".enqueue(topic,
		"postrider".checked_payload(payload, content_type),
		coalesce(key::pg_catalog.text, ''), coalesce(type, ''), headers::pg_catalog.text::pg_catalog.json, content_type,
		not_before, expires, coalesce(id, pg_catalog.gen_random_uuid()));
END
$$;


--
-- Name: enqueue_message(text, bytea, text, text, anycompatible, text, timestamp with time zone, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.enqueue_message(topic text, payload bytea, key text DEFAULT NULL::text, type text DEFAULT NULL::text, headers anycompatible DEFAULT NULL::text, content_type text DEFAULT NULL::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT NULL::uuid) RETURNS uuid
    LANGUAGE plpgsql
    AS $$
BEGIN
	content_type := coalesce(content_type, 'application/octet-stream');
	RETURN "postrider".enqueue(topic,
		"postrider".checked_payload(payload, content_type),
		coalesce(key::pg_catalog.text, ''), coalesce(type, ''), headers::pg_catalog.text::pg_catalog.json, content_type,
		not_before, expires, coalesce(id, pg_catalog.gen_random_uuid()));
END
$$;


--
-- Name: enqueue_message(text, json, anyelement, text, anycompatible, text, timestamp with time zone, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.enqueue_message(topic text, payload json, key anyelement, type text DEFAULT NULL::text, headers anycompatible DEFAULT NULL::text, content_type text DEFAULT NULL::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT NULL::uuid) RETURNS uuid
    LANGUAGE plpgsql
    AS $$
BEGIN
	content_type := coalesce(content_type, 'application/json');
	RETURN "postrider".enqueue(topic,
		"postrider".checked_payload(pg_catalog.convert_to(payload::pg_catalog.text, 'UTF8'), content_type),
		coalesce(key::pg_catalog.text, ''), coalesce(type, ''), headers::pg_catalog.text::pg_catalog.json, content_type,
		not_before, expires, coalesce(id, pg_catalog.gen_random_uuid()));
END
$$;


--
-- Name: enqueue_message(text, json, text, text, anycompatible, text, timestamp with time zone, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.enqueue_message(topic text, payload json, key text DEFAULT NULL::text, type text DEFAULT NULL::text, headers anycompatible DEFAULT NULL::text, content_type text DEFAULT NULL::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT NULL::uuid) RETURNS uuid
    LANGUAGE plpgsql
    AS $$
BEGIN
	content_type := coalesce(content_type, 'application/json');
	RETURN "postrider".enqueue(topic,
		"postrider".checked_payload(pg_catalog.convert_to(payload::pg_catalog.text, 'UTF8'), content_type),
		coalesce(key::pg_catalog.text, ''), coalesce(type, ''), headers::pg_catalog.text::pg_catalog.json, content_type,
		not_before, expires, coalesce(id, pg_catalog.gen_random_uuid()));
END
$$;


--
-- Name: enqueue_message(text, jsonb, anyelement, text, anycompatible, text, timestamp with time zone, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.enqueue_message(topic text, payload jsonb, key anyelement, type text DEFAULT NULL::text, headers anycompatible DEFAULT NULL::text, content_type text DEFAULT NULL::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT NULL::uuid) RETURNS uuid
    LANGUAGE plpgsql
    AS $$
BEGIN
	content_type := coalesce(content_type, 'application/json');
	RETURN "postrider".enqueue(topic,
		"postrider".checked_payload(pg_catalog.convert_to(payload::pg_catalog.text, 'UTF8'), content_type),
		coalesce(key::pg_catalog.text, ''), coalesce(type, ''), headers::pg_catalog.text::pg_catalog.json, content_type,
		not_before, expires, coalesce(id, pg_catalog.gen_random_uuid()));
END
$$;


--
-- Name: enqueue_message(text, jsonb, text, text, anycompatible, text, timestamp with time zone, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.enqueue_message(topic text, payload jsonb, key text DEFAULT NULL::text, type text DEFAULT NULL::text, headers anycompatible DEFAULT NULL::text, content_type text DEFAULT NULL::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT NULL::uuid) RETURNS uuid
    LANGUAGE plpgsql
    AS $$
BEGIN
	content_type := coalesce(content_type, 'application/json');
	RETURN "postrider".enqueue(topic,
		"postrider".checked_payload(pg_catalog.convert_to(payload::pg_catalog.text, 'UTF8'), content_type),
		coalesce(key::pg_catalog.text, ''), coalesce(type, ''), headers::pg_catalog.text::pg_catalog.json, content_type,
		not_before, expires, coalesce(id, pg_catalog.gen_random_uuid()));
END
$$;


--
-- Name: enqueue_message(text, text, anyelement, text, anycompatible, text, timestamp with time zone, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.enqueue_message(topic text, payload text, key anyelement, type text DEFAULT NULL::text, headers anycompatible DEFAULT NULL::text, content_type text DEFAULT NULL::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT NULL::uuid) RETURNS uuid
    LANGUAGE plpgsql
    AS $$
BEGIN
	content_type := coalesce(content_type, 'application/json');
	RETURN "postrider".enqueue(topic,
		"postrider".checked_payload(pg_catalog.convert_to(payload::pg_catalog.text, 'UTF8'), content_type),
		coalesce(key::pg_catalog.text, ''), coalesce(type, ''), headers::pg_catalog.text::pg_catalog.json, content_type,
		not_before, expires, coalesce(id, pg_catalog.gen_random_uuid()));
END
$$;


--
-- Name: enqueue_message(text, text, text, text, anycompatible, text, timestamp with time zone, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.enqueue_message(topic text, payload text, key text DEFAULT NULL::text, type text DEFAULT NULL::text, headers anycompatible DEFAULT NULL::text, content_type text DEFAULT NULL::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT NULL::uuid) RETURNS uuid
    LANGUAGE plpgsql
    AS $$
BEGIN
	content_type := coalesce(content_type, 'application/json');
	RETURN "postrider".enqueue(topic,
		"postrider".checked_payload(pg_catalog.convert_to(payload::pg_catalog.text, 'UTF8'), content_type),
		coalesce(key::pg_catalog.text, ''), coalesce(type, ''), headers::pg_catalog.text::pg_catalog.json, content_type,
		not_before, expires, coalesce(id, pg_catalog.gen_random_uuid()));
END
$$;


--
-- Name: enqueue_text(text, json, text, text, json, text, timestamp with time zone, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.enqueue_text(topic text, payload json, key text DEFAULT ''::text, type text DEFAULT ''::text, headers json DEFAULT NULL::json, content_type text DEFAULT 'application/json'::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT gen_random_uuid()) RETURNS uuid
    LANGUAGE sql
    RETURN postrider.enqueue(topic, convert_to((payload)::text, 'UTF8'::name), key, type, headers, content_type, not_before, expires, id);


--
-- Name: enqueue_text(text, jsonb, text, text, json, text, timestamp with time zone, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.enqueue_text(topic text, payload jsonb, key text DEFAULT ''::text, type text DEFAULT ''::text, headers json DEFAULT NULL::json, content_type text DEFAULT 'application/json'::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT gen_random_uuid()) RETURNS uuid
    LANGUAGE sql
    RETURN postrider.enqueue(topic, convert_to((payload)::text, 'UTF8'::name), key, type, headers, content_type, not_before, expires, id);


--
-- Name: enqueue_text(text, text, text, text, json, text, timestamp with time zone, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.enqueue_text(topic text, payload text, key text DEFAULT ''::text, type text DEFAULT ''::text, headers json DEFAULT NULL::json, content_type text DEFAULT 'application/json'::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT gen_random_uuid()) RETURNS uuid
    LANGUAGE sql
    RETURN postrider.enqueue(topic, convert_to(payload, 'UTF8'::name), key, type, headers, content_type, not_before, expires, id);


--
-- Name: enqueued(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.enqueued() RETURNS TABLE(id uuid, topic text, key text, type text, payload bytea, content_type text, headers json, not_before timestamp with time zone, expires timestamp with time zone)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
	caller text := coalesce(nullif(current_setting('role'), 'none'), session_user);
	own    xid8 := pg_current_xact_id_if_assigned();
BEGIN
	IF NOT has_any_column_privilege(caller, format('%I.log_0', 'postrider'), 'INSERT') THEN
		RAISE 'permission denied for function enqueued: role % may not enqueue', caller
			USING ERRCODE = 'insufficient_privilege', HINT = 'Grant it the writer''s role of "postrider migrate print --roles".';
	END IF;
	IF own IS NULL THEN
		RETURN;
	END IF;
	RETURN QUERY
	SELECT m.id, m.topic::text, m.key::text, m.type::text, m.payload::bytea, m.content_type::text, m.headers::json, m.not_before::timestamptz, m.expires::timestamptz
	FROM (
		SELECT l.* FROM "postrider".log_0 AS l WHERE l.xid = own AND age(l.xmin) <= 0 AND l.seq > coalesce((
			SELECT o.seq FROM "postrider".log_0 AS o WHERE o.created_at < transaction_timestamp() AND o.xid <> own ORDER BY o.seq DESC LIMIT 1), 0)
		UNION ALL
		SELECT l.* FROM "postrider".log_1 AS l WHERE l.xid = own AND age(l.xmin) <= 0 AND l.seq > coalesce((
			SELECT o.seq FROM "postrider".log_1 AS o WHERE o.created_at < transaction_timestamp() AND o.xid <> own ORDER BY o.seq DESC LIMIT 1), 0)
		UNION ALL
		SELECT l.* FROM "postrider".log_2 AS l WHERE l.xid = own AND age(l.xmin) <= 0 AND l.seq > coalesce((
			SELECT o.seq FROM "postrider".log_2 AS o WHERE o.created_at < transaction_timestamp() AND o.xid <> own ORDER BY o.seq DESC LIMIT 1), 0)
		UNION ALL
		SELECT l.* FROM "postrider".log_3 AS l WHERE l.xid = own AND age(l.xmin) <= 0 AND l.seq > coalesce((
			SELECT o.seq FROM "postrider".log_3 AS o WHERE o.created_at < transaction_timestamp() AND o.xid <> own ORDER BY o.seq DESC LIMIT 1), 0)
		UNION ALL
		SELECT l.* FROM "postrider".log_4 AS l WHERE l.xid = own AND age(l.xmin) <= 0 AND l.seq > coalesce((
			SELECT o.seq FROM "postrider".log_4 AS o WHERE o.created_at < transaction_timestamp() AND o.xid <> own ORDER BY o.seq DESC LIMIT 1), 0)
		UNION ALL
		SELECT l.* FROM "postrider".log_5 AS l WHERE l.xid = own AND age(l.xmin) <= 0 AND l.seq > coalesce((
			SELECT o.seq FROM "postrider".log_5 AS o WHERE o.created_at < transaction_timestamp() AND o.xid <> own ORDER BY o.seq DESC LIMIT 1), 0)
		UNION ALL
		SELECT l.* FROM "postrider".log_6 AS l WHERE l.xid = own AND age(l.xmin) <= 0 AND l.seq > coalesce((
			SELECT o.seq FROM "postrider".log_6 AS o WHERE o.created_at < transaction_timestamp() AND o.xid <> own ORDER BY o.seq DESC LIMIT 1), 0)
		UNION ALL
		SELECT l.* FROM "postrider".log_7 AS l WHERE l.xid = own AND age(l.xmin) <= 0 AND l.seq > coalesce((
			SELECT o.seq FROM "postrider".log_7 AS o WHERE o.created_at < transaction_timestamp() AND o.xid <> own ORDER BY o.seq DESC LIMIT 1), 0)
	) AS m ORDER BY m.created_at, m.seq;
END
$$;


--
-- Name: fire_timers(timestamp with time zone, timestamp with time zone, integer, bigint, interval); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.fire_timers(from_due timestamp with time zone, from_created timestamp with time zone, max_rows integer, max_bytes bigint, retry_after interval) RETURNS TABLE(fired integer, broken integer, last_due timestamp with time zone, last_created timestamp with time zone)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET row_security TO 'off'
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET jit TO 'off'
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
	due_by  timestamptz := clock_timestamp();
	locked  tid[];
	batch   tid[];
	part    tid[];
	shard   integer;
	done    integer := 0;
	size    integer;
BEGIN
	locked := ARRAY(SELECT t.ctid FROM "postrider".timer AS t
		WHERE (coalesce(t.retry_at, t.not_before), t.created_at) >= (from_due, from_created) AND coalesce(t.retry_at, t.not_before) <= due_by
		ORDER BY coalesce(t.retry_at, t.not_before), t.created_at LIMIT max_rows FOR UPDATE SKIP LOCKED);
	-- Their keys may have earlier timers: before the position, or committed a moment ago. IS TRUE and
	-- IS NULL keep the server from looking for them in timer_due.
	locked := ARRAY(SELECT unnest(locked) UNION (
		SELECT earlier.ctid
		FROM (SELECT t.key, max(coalesce(t.retry_at, t.not_before)) AS due FROM "postrider".timer AS t WHERE t.ctid = ANY (locked) GROUP BY t.key) AS k,
		LATERAL (SELECT t.ctid, coalesce(t.retry_at, t.not_before) AS due, t.created_at FROM "postrider".timer AS t
			WHERE t.key = k.key AND (coalesce(t.retry_at, t.not_before) <= k.due) IS TRUE
			ORDER BY coalesce(t.retry_at, t.not_before) IS NULL, 2, 3 LIMIT max_rows FOR UPDATE SKIP LOCKED) AS earlier));

	SELECT array_agg(s.ctid ORDER BY s.number), max(s.due), (array_agg(s.created_at ORDER BY s.number DESC))[1] INTO batch, last_due, last_created
	FROM (
		SELECT t.ctid, coalesce(t.retry_at, t.not_before) AS due, t.created_at, row_number() OVER earlier AS number,
			sum(octet_length(t.payload) + coalesce(octet_length(t.headers::text), 0)) OVER earlier AS bytes_before
		FROM "postrider".timer AS t WHERE t.ctid = ANY (locked)
		WINDOW earlier AS (ORDER BY coalesce(t.retry_at, t.not_before), t.created_at ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING)
	) AS s WHERE s.number <= max_rows AND coalesce(s.bytes_before, 0) < max_bytes;
	fired := coalesce(cardinality(batch), 0);
	broken := 0;
	IF fired < max_rows AND fired = cardinality(locked) THEN
		last_due := NULL;
		last_created := NULL;
	END IF;

	-- After an error, smaller parts of the batch find the timer that causes it. The shard is that of
	-- shard_of, which may have another owner, like enqueue.
	size := fired;
	WHILE done < cardinality(batch) LOOP
		BEGIN
			FOR shard, part IN
				SELECT (('x' || left(encode(sha256(convert_to(t.key, 'UTF8')), 'hex'), 8))::bit(32)::integer & 2147483647) % 8, array_agg(t.ctid)
				FROM "postrider".timer AS t WHERE t.ctid = ANY (batch[done + 1 : done + size]) GROUP BY 1
			LOOP
				CASE shard
				WHEN 0 THEN
					INSERT INTO "postrider".log_0 (id, topic, key, type, payload, content_type, headers, expires)
					SELECT t.id, t.topic, t.key, t.type, t.payload, t.content_type, t.headers, t.expires
					FROM "postrider".timer AS t WHERE t.ctid = ANY (part) ORDER BY t.not_before, t.created_at;
				WHEN 1 THEN
					INSERT INTO "postrider".log_1 (id, topic, key, type, payload, content_type, headers, expires)
					SELECT t.id, t.topic, t.key, t.type, t.payload, t.content_type, t.headers, t.expires
					FROM "postrider".timer AS t WHERE t.ctid = ANY (part) ORDER BY t.not_before, t.created_at;
				WHEN 2 THEN
					INSERT INTO "postrider".log_2 (id, topic, key, type, payload, content_type, headers, expires)
					SELECT t.id, t.topic, t.key, t.type, t.payload, t.content_type, t.headers, t.expires
					FROM "postrider".timer AS t WHERE t.ctid = ANY (part) ORDER BY t.not_before, t.created_at;
				WHEN 3 THEN
					INSERT INTO "postrider".log_3 (id, topic, key, type, payload, content_type, headers, expires)
					SELECT t.id, t.topic, t.key, t.type, t.payload, t.content_type, t.headers, t.expires
					FROM "postrider".timer AS t WHERE t.ctid = ANY (part) ORDER BY t.not_before, t.created_at;
				WHEN 4 THEN
					INSERT INTO "postrider".log_4 (id, topic, key, type, payload, content_type, headers, expires)
					SELECT t.id, t.topic, t.key, t.type, t.payload, t.content_type, t.headers, t.expires
					FROM "postrider".timer AS t WHERE t.ctid = ANY (part) ORDER BY t.not_before, t.created_at;
				WHEN 5 THEN
					INSERT INTO "postrider".log_5 (id, topic, key, type, payload, content_type, headers, expires)
					SELECT t.id, t.topic, t.key, t.type, t.payload, t.content_type, t.headers, t.expires
					FROM "postrider".timer AS t WHERE t.ctid = ANY (part) ORDER BY t.not_before, t.created_at;
				WHEN 6 THEN
					INSERT INTO "postrider".log_6 (id, topic, key, type, payload, content_type, headers, expires)
					SELECT t.id, t.topic, t.key, t.type, t.payload, t.content_type, t.headers, t.expires
					FROM "postrider".timer AS t WHERE t.ctid = ANY (part) ORDER BY t.not_before, t.created_at;
				WHEN 7 THEN
					INSERT INTO "postrider".log_7 (id, topic, key, type, payload, content_type, headers, expires)
					SELECT t.id, t.topic, t.key, t.type, t.payload, t.content_type, t.headers, t.expires
					FROM "postrider".timer AS t WHERE t.ctid = ANY (part) ORDER BY t.not_before, t.created_at;
				END CASE;
			END LOOP;
			done := done + size;
			size := size * 2;
		EXCEPTION
			WHEN transaction_rollback OR insufficient_resources OR object_not_in_prerequisite_state OR operator_intervention OR system_error THEN
				RAISE; -- not a timer's fault
			WHEN OTHERS THEN
				IF size > 1 THEN
					size := size / 2;
				ELSE
					done := done + 1;
					UPDATE "postrider".timer AS t SET error = left(SQLERRM, 1000), retry_at = now() + retry_after WHERE t.ctid = batch[done];
					fired := fired - 1;
					broken := broken + 1;
				END IF;
		END;
	END LOOP;
	DELETE FROM "postrider".timer AS t WHERE t.ctid = ANY (batch); -- the UPDATE has moved the broken ones
	RETURN NEXT;
END
$$;


--
-- Name: forward_message(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.forward_message() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
	gate bigint := pg_sequence_last_value('"postrider"."wake_budget"'::regclass);
BEGIN
	IF NEW.key <> '' AND "postrider".shard_of(NEW.key::text) <> TG_ARGV[0]::integer THEN
		PERFORM "postrider".enqueue(NEW.topic::text, NEW.payload::bytea, NEW.key::text, NEW.type::text, NEW.headers::json, NEW.content_type::text, NEW.not_before::timestamptz, NEW.expires::timestamptz, NEW.id);
		RETURN NULL;
	END IF;
	RETURN NEW;
END
$$;


--
-- Name: hide_erased_errors(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.hide_erased_errors() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
	report jsonb;
BEGIN
	report := NEW.report::jsonb;
	FOR i IN 0 .. coalesce(jsonb_array_length(report -> 'troubles'), 0) - 1 LOOP
		IF NEW.reported_at - ((report ->> 'at')::timestamptz - (report -> 'troubles' -> i ->> 'last_at')::timestamptz) < NEW.erased_at + interval '10 seconds' THEN
			report := jsonb_set(report, ARRAY['troubles', i::text, 'error'], '"(hidden by an erasure)"');
		END IF;
	END LOOP;
	NEW.report := report::json;
	RETURN NEW;
EXCEPTION WHEN data_exception THEN
	NEW.report := NULL;
	RETURN NEW;
END
$$;


--
-- Name: idle_state(boolean); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.idle_state(look boolean) RETURNS TABLE(budget bigint, digest bigint)
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET lock_timeout TO '20ms'
    AS $$
DECLARE
	counter CONSTANT regclass := '"postrider".wake_budget';
BEGIN
	IF has_sequence_privilege('public', counter, 'SELECT') AND has_sequence_privilege('public', counter, 'UPDATE')
		AND current_setting('synchronous_standby_names') = ''
	THEN
		budget := pg_sequence_last_value(counter);
	END IF;
	IF look THEN
		SELECT hashtextextended(ROW(
			ARRAY(SELECT ROW(owner, routes, joined_at) FROM "postrider".member WHERE expires > clock_timestamp() ORDER BY owner),
			ARRAY(SELECT name FROM "postrider".route WHERE paused_at IS NOT NULL ORDER BY name),
			(SELECT value FROM "postrider".meta WHERE name = 'compatible_from'),
			CASE WHEN t.due < clock_timestamp() + interval '2 seconds' THEN clock_timestamp() END)::text, 0)
		INTO digest FROM "postrider".next_timer('-infinity', '-infinity') AS t WHERE t.pages <= 500;
	END IF;
	RETURN NEXT;
EXCEPTION WHEN OTHERS THEN
	RETURN NEXT;
END
$$;


--
-- Name: inbox_claim(text, uuid[]); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.inbox_claim(consumer text, ids uuid[]) RETURNS uuid[]
    LANGUAGE plpgsql
    SET lock_timeout TO '250ms'
    AS $$
#variable_conflict use_variable
DECLARE
	added pg_catalog.uuid[];
BEGIN
	IF NOT pg_catalog.pg_try_advisory_xact_lock(pg_catalog.hashtextextended(
		pg_catalog.concat('postrider inbox ', 'postrider', ' ', consumer, ' ', ids[1]), 0))
	THEN
		RETURN NULL;
	END IF;
	-- The server keeps the plan of this statement, but plans the one for an array anew.
	IF pg_catalog.cardinality(ids) OPERATOR(pg_catalog.=) 1 THEN
		INSERT INTO "postrider".inbox (consumer, id) VALUES (consumer, ids[1]) ON CONFLICT DO NOTHING;
		RETURN CASE WHEN FOUND THEN ids ELSE '{}' END;
	END IF;
	WITH inserted AS (
		INSERT INTO "postrider".inbox AS i (consumer, id) SELECT consumer, pg_catalog.unnest(ids) ON CONFLICT DO NOTHING RETURNING i.id)
	SELECT ARRAY(TABLE inserted) INTO added;
	RETURN added;
END
$$;


--
-- Name: inbox_forget(text, interval); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.inbox_forget(consumer text, older_than interval) RETURNS bigint
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
#variable_conflict use_variable
DECLARE
	deleted bigint;
BEGIN
	IF older_than < interval '0' THEN
		RAISE 'older_than is negative' USING ERRCODE = 'invalid_parameter_value';
	END IF;
	DELETE FROM "postrider".inbox WHERE ctid = ANY (ARRAY(SELECT i.ctid FROM "postrider".inbox AS i
		WHERE i.consumer = consumer AND i.handled_at <= statement_timestamp() - older_than ORDER BY i.handled_at LIMIT 1000));
	GET DIAGNOSTICS deleted = ROW_COUNT;
	RETURN deleted;
END
$$;


--
-- Name: inbox_record(text, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.inbox_record(consumer text, id uuid) RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
#variable_conflict use_variable
DECLARE
	wait text := current_setting('lock_timeout');
	is_new boolean;
BEGIN
	PERFORM set_config('lock_timeout', CASE wait WHEN '0' THEN '10s' ELSE wait END, true);
	INSERT INTO "postrider".inbox (consumer, id) VALUES (consumer, id) ON CONFLICT DO NOTHING;
	is_new := FOUND;
	PERFORM set_config('lock_timeout', wait, true);
	RETURN is_new;
END
$$;


--
-- Name: keep_erased(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.keep_erased() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
	IF NEW.state <> 'discarded' AND (TG_OP = 'UPDATE' OR NEW.replay <> 0) THEN
		RETURN NULL; -- a retry or a replay
	END IF;
	NEW.state := 'discarded';
	NEW.due_at := CASE WHEN NEW.closes THEN '-infinity'::timestamptz END;
	RETURN NEW;
END
$$;


--
-- Name: lock_keys(text[]); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.lock_keys(VARIADIC keys text[]) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
	lock     pg_catalog.int8;
	given    pg_catalog.text;
	elements pg_catalog.text[];
BEGIN
	FOREACH given IN ARRAY coalesce(keys, '{}') LOOP
		CONTINUE WHEN pg_catalog.starts_with(given, '{') IS NOT TRUE;
		BEGIN
			elements := pg_catalog.array_cat(elements, ARRAY(SELECT e FROM pg_catalog.unnest(given::pg_catalog.text[]) AS e WHERE e IS NOT NULL));
		EXCEPTION WHEN data_exception OR program_limit_exceeded THEN
			NULL; -- it only looks like an array
		END;
	END LOOP;
	FOR lock IN
		SELECT DISTINCT pg_catalog.concat('x', pg_catalog.substr(pg_catalog.encode(pg_catalog.sha256(pg_catalog.convert_to(
			pg_catalog.concat('postrider', '/', k), 'UTF8')), 'hex'), 1, 16))::bit(64)::pg_catalog.int8 AS h
		FROM (SELECT pg_catalog.unnest(keys) UNION ALL SELECT pg_catalog.unnest(elements)) AS all_keys (k) ORDER BY h
	LOOP
		PERFORM pg_catalog.pg_advisory_xact_lock(lock);
	END LOOP;
END
$$;


--
-- Name: next_timer(timestamp with time zone, timestamp with time zone); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.next_timer(from_due timestamp with time zone, from_created timestamp with time zone) RETURNS TABLE(due timestamp with time zone, pages bigint)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET row_security TO 'off'
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET jit TO 'off'
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
	heap   regclass := format('%I.timer', 'postrider');
	btree  regclass := format('%I.timer_due', 'postrider');
	before bigint   := pg_stat_get_xact_blocks_fetched(heap) + pg_stat_get_xact_blocks_fetched(btree);
BEGIN
	SELECT coalesce(t.retry_at, t.not_before) INTO due FROM "postrider".timer AS t
	WHERE (coalesce(t.retry_at, t.not_before), t.created_at) >= (from_due, from_created) AND coalesce(t.retry_at, t.not_before) < 'infinity'
	ORDER BY coalesce(t.retry_at, t.not_before), t.created_at LIMIT 1;
	pages := pg_stat_get_xact_blocks_fetched(heap) + pg_stat_get_xact_blocks_fetched(btree) - before;
	RETURN NEXT;
END
$$;


--
-- Name: schedule(text, bytea, anyelement, text, timestamp with time zone, timestamp with time zone, anycompatible, text, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.schedule(topic text, payload bytea, key anyelement, type text DEFAULT NULL::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, latest timestamp with time zone DEFAULT NULL::timestamp with time zone, headers anycompatible DEFAULT NULL::text, content_type text DEFAULT NULL::text, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT NULL::uuid) RETURNS uuid
    LANGUAGE plpgsql
    AS $$
BEGIN
	content_type := coalesce(content_type, 'application/octet-stream');
	RETURN "postrider".schedule_bytes(topic,
		"postrider".checked_payload(payload, content_type),
		key::pg_catalog.text, coalesce(type, ''), headers::pg_catalog.text::pg_catalog.json, content_type,
		not_before, expires, coalesce(id, pg_catalog.gen_random_uuid()), latest);
END
$$;


--
-- Name: schedule(text, bytea, text, text, timestamp with time zone, timestamp with time zone, anycompatible, text, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.schedule(topic text, payload bytea, key text DEFAULT NULL::text, type text DEFAULT NULL::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, latest timestamp with time zone DEFAULT NULL::timestamp with time zone, headers anycompatible DEFAULT NULL::text, content_type text DEFAULT NULL::text, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT NULL::uuid) RETURNS uuid
    LANGUAGE plpgsql
    AS $$
BEGIN
	content_type := coalesce(content_type, 'application/octet-stream');
	RETURN "postrider".schedule_bytes(topic,
		"postrider".checked_payload(payload, content_type),
		key::pg_catalog.text, coalesce(type, ''), headers::pg_catalog.text::pg_catalog.json, content_type,
		not_before, expires, coalesce(id, pg_catalog.gen_random_uuid()), latest);
END
$$;


--
-- Name: schedule(text, json, anyelement, text, timestamp with time zone, timestamp with time zone, anycompatible, text, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.schedule(topic text, payload json, key anyelement, type text DEFAULT NULL::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, latest timestamp with time zone DEFAULT NULL::timestamp with time zone, headers anycompatible DEFAULT NULL::text, content_type text DEFAULT NULL::text, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT NULL::uuid) RETURNS uuid
    LANGUAGE plpgsql
    AS $$
BEGIN
	content_type := coalesce(content_type, 'application/json');
	RETURN "postrider".schedule_bytes(topic,
		"postrider".checked_payload(pg_catalog.convert_to(payload::pg_catalog.text, 'UTF8'), content_type),
		key::pg_catalog.text, coalesce(type, ''), headers::pg_catalog.text::pg_catalog.json, content_type,
		not_before, expires, coalesce(id, pg_catalog.gen_random_uuid()), latest);
END
$$;


--
-- Name: schedule(text, json, text, text, timestamp with time zone, timestamp with time zone, anycompatible, text, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.schedule(topic text, payload json, key text DEFAULT NULL::text, type text DEFAULT NULL::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, latest timestamp with time zone DEFAULT NULL::timestamp with time zone, headers anycompatible DEFAULT NULL::text, content_type text DEFAULT NULL::text, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT NULL::uuid) RETURNS uuid
    LANGUAGE plpgsql
    AS $$
BEGIN
	content_type := coalesce(content_type, 'application/json');
	RETURN "postrider".schedule_bytes(topic,
		"postrider".checked_payload(pg_catalog.convert_to(payload::pg_catalog.text, 'UTF8'), content_type),
		key::pg_catalog.text, coalesce(type, ''), headers::pg_catalog.text::pg_catalog.json, content_type,
		not_before, expires, coalesce(id, pg_catalog.gen_random_uuid()), latest);
END
$$;


--
-- Name: schedule(text, jsonb, anyelement, text, timestamp with time zone, timestamp with time zone, anycompatible, text, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.schedule(topic text, payload jsonb, key anyelement, type text DEFAULT NULL::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, latest timestamp with time zone DEFAULT NULL::timestamp with time zone, headers anycompatible DEFAULT NULL::text, content_type text DEFAULT NULL::text, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT NULL::uuid) RETURNS uuid
    LANGUAGE plpgsql
    AS $$
BEGIN
	content_type := coalesce(content_type, 'application/json');
	RETURN "postrider".schedule_bytes(topic,
		"postrider".checked_payload(pg_catalog.convert_to(payload::pg_catalog.text, 'UTF8'), content_type),
		key::pg_catalog.text, coalesce(type, ''), headers::pg_catalog.text::pg_catalog.json, content_type,
		not_before, expires, coalesce(id, pg_catalog.gen_random_uuid()), latest);
END
$$;


--
-- Name: schedule(text, jsonb, text, text, timestamp with time zone, timestamp with time zone, anycompatible, text, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.schedule(topic text, payload jsonb, key text DEFAULT NULL::text, type text DEFAULT NULL::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, latest timestamp with time zone DEFAULT NULL::timestamp with time zone, headers anycompatible DEFAULT NULL::text, content_type text DEFAULT NULL::text, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT NULL::uuid) RETURNS uuid
    LANGUAGE plpgsql
    AS $$
BEGIN
	content_type := coalesce(content_type, 'application/json');
	RETURN "postrider".schedule_bytes(topic,
		"postrider".checked_payload(pg_catalog.convert_to(payload::pg_catalog.text, 'UTF8'), content_type),
		key::pg_catalog.text, coalesce(type, ''), headers::pg_catalog.text::pg_catalog.json, content_type,
		not_before, expires, coalesce(id, pg_catalog.gen_random_uuid()), latest);
END
$$;


--
-- Name: schedule(text, text, anyelement, text, timestamp with time zone, timestamp with time zone, anycompatible, text, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.schedule(topic text, payload text, key anyelement, type text DEFAULT NULL::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, latest timestamp with time zone DEFAULT NULL::timestamp with time zone, headers anycompatible DEFAULT NULL::text, content_type text DEFAULT NULL::text, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT NULL::uuid) RETURNS uuid
    LANGUAGE plpgsql
    AS $$
BEGIN
	content_type := coalesce(content_type, 'application/json');
	RETURN "postrider".schedule_bytes(topic,
		"postrider".checked_payload(pg_catalog.convert_to(payload::pg_catalog.text, 'UTF8'), content_type),
		key::pg_catalog.text, coalesce(type, ''), headers::pg_catalog.text::pg_catalog.json, content_type,
		not_before, expires, coalesce(id, pg_catalog.gen_random_uuid()), latest);
END
$$;


--
-- Name: schedule(text, text, text, text, timestamp with time zone, timestamp with time zone, anycompatible, text, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.schedule(topic text, payload text, key text DEFAULT NULL::text, type text DEFAULT NULL::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, latest timestamp with time zone DEFAULT NULL::timestamp with time zone, headers anycompatible DEFAULT NULL::text, content_type text DEFAULT NULL::text, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT NULL::uuid) RETURNS uuid
    LANGUAGE plpgsql
    AS $$
BEGIN
	content_type := coalesce(content_type, 'application/json');
	RETURN "postrider".schedule_bytes(topic,
		"postrider".checked_payload(pg_catalog.convert_to(payload::pg_catalog.text, 'UTF8'), content_type),
		key::pg_catalog.text, coalesce(type, ''), headers::pg_catalog.text::pg_catalog.json, content_type,
		not_before, expires, coalesce(id, pg_catalog.gen_random_uuid()), latest);
END
$$;


--
-- Name: schedule_bytes(text, bytea, text, text, json, text, timestamp with time zone, timestamp with time zone, uuid, timestamp with time zone); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.schedule_bytes(topic text, payload bytea, key text, type text DEFAULT ''::text, headers json DEFAULT NULL::json, content_type text DEFAULT 'application/json'::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT gen_random_uuid(), latest timestamp with time zone DEFAULT NULL::timestamp with time zone) RETURNS uuid
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
#variable_conflict use_variable
DECLARE
	given text;
	size  bigint;
BEGIN
	IF coalesce(octet_length(key), 0) = 0 THEN
		RAISE 'a timer needs a key' USING ERRCODE = 'check_violation', COLUMN = 'key',
			HINT = 'Give one, such as the order''s id. The timer is replaced and cancelled by it.';
	ELSIF not_before IS NULL THEN
		RAISE 'a timer needs not_before' USING ERRCODE = 'not_null_violation', COLUMN = 'not_before',
			HINT = 'Give the time at which it is due.';
	END IF;
	-- These are the checks of enqueue, which explains them. A shared function would slow enqueue down.
	IF headers IS NULL THEN
		NULL;
	ELSIF (CASE
		WHEN json_typeof(headers) <> 'object' THEN false
		WHEN octet_length(headers::text) > 2048 OR strpos(headers::text, 'u00') > 0 THEN true
		ELSE cardinality(string_to_array(headers::text, '"')) <> cardinality(string_to_array(headers::jsonb::text, '"'))
	END) THEN
		given := replace(headers::text, E'\\u0000', E'\\u0001');
		IF octet_length(given) > 1048576 THEN
			size := (SELECT sum(octet_length(h.key) + octet_length(coalesce(h.value, 'null'))) FROM json_each_text(given::json) AS h);
			IF size > 1048576 THEN
				RAISE 'headers have % bytes, at most 1048576 are allowed', size USING ERRCODE = 'check_violation', COLUMN = 'headers';
			END IF;
		END IF;
		IF cardinality(ARRAY(SELECT jsonb_object_keys(given::jsonb))) <> cardinality(ARRAY(SELECT json_object_keys(given::json))) THEN
			RAISE 'headers have a name more than once' USING ERRCODE = 'check_violation', COLUMN = 'headers';
		END IF;
	END IF;
	INSERT INTO "postrider".timer AS t (id, not_before, latest, expires, key, topic, type, content_type, headers, payload)
	VALUES (id, CASE WHEN isfinite(not_before) THEN least(not_before, latest) ELSE not_before END, latest, expires, key, topic, type, content_type, headers, payload)
	ON CONFLICT ON CONSTRAINT timer_pkey DO UPDATE SET
		not_before = least(excluded.not_before, t.latest), latest = least(excluded.latest, t.latest),
		id = excluded.id, created_at = excluded.created_at, expires = excluded.expires, content_type = excluded.content_type,
		headers = excluded.headers, payload = excluded.payload, retry_at = NULL, error = NULL;
	RETURN id;
END
$$;


--
-- Name: scheduled(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.scheduled() RETURNS TABLE(id uuid, topic text, key text, type text, payload bytea, content_type text, headers json, not_before timestamp with time zone, expires timestamp with time zone, latest timestamp with time zone)
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET jit TO 'off'
    AS $$
DECLARE
	caller text   := coalesce(nullif(current_setting('role'), 'none'), session_user);
	own    bigint := pg_current_xact_id_if_assigned()::text;
BEGIN
	IF NOT has_function_privilege(caller, format('%I.schedule_bytes', 'postrider')::regproc, 'EXECUTE') THEN
		RAISE 'permission denied for function scheduled: role % may not schedule', caller
			USING ERRCODE = 'insufficient_privilege', HINT = 'Grant it the writer''s role of "postrider migrate print --roles".';
	END IF;
	IF own IS NULL THEN
		RETURN;
	END IF;
	RETURN QUERY
	SELECT t.id, t.topic::text, t.key::text, t.type::text, t.payload::bytea, t.content_type::text, t.headers::json,
		t.not_before::timestamptz, t.expires::timestamptz, t.latest::timestamptz
	-- xmin has only the low 32 bits of a transaction id.
	FROM "postrider".timer AS t, LATERAL (SELECT (t.xmin::text::bigint - own) & 4294967295) AS x (after_own)
	WHERE CASE WHEN t.created_at >= transaction_timestamp() AND x.after_own < 2147483648
		THEN pg_xact_status((own + x.after_own)::text::xid8) = 'in progress' END
	ORDER BY t.created_at;
END
$$;


--
-- Name: shard_of(text); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.shard_of(key text) RETURNS integer
    LANGUAGE plpgsql
    AS $$ -- in SQL it would take ten times as long
DECLARE
	h pg_catalog.bytea;
BEGIN
	IF key OPERATOR(pg_catalog.=) '' THEN
		RETURN pg_catalog.floor(pg_catalog.random() OPERATOR(pg_catalog.*) 8::pg_catalog.float8);
	END IF;
	h := pg_catalog.sha256(pg_catalog.convert_to(key, 'UTF8'));
	RETURN pg_catalog.int4mod(
		pg_catalog.int4shl(pg_catalog.int4and(pg_catalog.get_byte(h, 0), 127), 24) OPERATOR(pg_catalog.|) pg_catalog.int4shl(pg_catalog.get_byte(h, 1), 16)
			OPERATOR(pg_catalog.|) pg_catalog.int4shl(pg_catalog.get_byte(h, 2), 8) OPERATOR(pg_catalog.|) pg_catalog.get_byte(h, 3),
		8);
END
$$;


--
-- Name: takes_topic(text[], text); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.takes_topic(patterns text[], topic text) RETURNS boolean
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    RETURN (('**'::text = ANY (patterns)) OR (topic = ANY (patterns)) OR (EXISTS (SELECT FROM unnest(takes_topic.patterns) p(p) WHERE ((strpos(p.p, '*'::text) > 0) AND (takes_topic.topic ~ (('^(?:'::text || replace(replace(regexp_replace(p.p, '([][\\.+?(){}|^$])'::text, '\\\1'::text, 'g'::text), '**'::text, '.{0,}'::text), '*'::text, '[^.]{0,}'::text)) || ')$'::text))))));


--
-- Name: uncapture(regclass); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.uncapture("table" regclass) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
	PERFORM "postrider".uncapture("table"::pg_catalog.text);
END
$$;


--
-- Name: uncapture(text); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.uncapture("table" text) RETURNS void
    LANGUAGE plpgsql
    SET quote_all_identifiers TO 'off'
    AS $$
DECLARE
	parts pg_catalog.text[] := pg_catalog.parse_ident("table");
	names pg_catalog.text[];
	name  pg_catalog.text;
BEGIN
	IF "table" IS NULL THEN
		RAISE invalid_parameter_value USING MESSAGE = 'cannot uncapture: the table is NULL', HINT = 'Pass the name of a table, such as ''orders''.';
	ELSIF pg_catalog.to_regclass("table") IS NOT NULL THEN
		names := ARRAY[(pg_catalog.pg_identify_object('pg_catalog.pg_class'::pg_catalog.regclass, pg_catalog.to_regclass("table"), 0)).identity];
	ELSE
		RAISE NOTICE 'table % does not exist: removing what is left of its capture, if anything', "table";
		names := ARRAY(SELECT pg_catalog.format('%I.%I', schema, coalesce(parts[2], parts[1])) FROM pg_catalog.unnest(
			CASE WHEN parts[2] IS NULL THEN pg_catalog.current_schemas(false)::pg_catalog.text[] ELSE ARRAY[parts[1]] END) AS schema);
	END IF;
	FOREACH name IN ARRAY names LOOP
		PERFORM "postrider".capture_drop(name, NULL);
	END LOOP;
END
$$;


--
-- Name: suppliers; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.suppliers (
    id integer NOT NULL,
    name text,
    cost integer
);


--
-- Name: postrider_capture_suppliers_d7b19661_deleted(public.suppliers); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.postrider_capture_suppliers_d7b19661_deleted(t public.suppliers) RETURNS text
    LANGUAGE sql STABLE
    RETURN ((('{'::text || '"id":'::text) || (to_json((t).id))::text) || '}'::text);


--
-- Name: postrider_capture_suppliers_d7b19661_field1(public.suppliers); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.postrider_capture_suppliers_d7b19661_field1(t public.suppliers) RETURNS boolean
    LANGUAGE sql STABLE
    RETURN ((t).id IS NULL);


--
-- Name: postrider_capture_suppliers_d7b19661_field2(public.suppliers); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.postrider_capture_suppliers_d7b19661_field2(t public.suppliers) RETURNS boolean
    LANGUAGE sql STABLE
    RETURN ((t).name IS NULL);


--
-- Name: postrider_capture_suppliers_d7b19661_key(public.suppliers); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.postrider_capture_suppliers_d7b19661_key(t public.suppliers) RETURNS text
    LANGUAGE sql STABLE
    RETURN ((t).id)::text;


--
-- Name: postrider_capture_suppliers_d7b19661_read(public.suppliers); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.postrider_capture_suppliers_d7b19661_read(public.suppliers) RETURNS SETOF text
    LANGUAGE sql STABLE
    BEGIN ATOMIC
 SELECT (to_json(r.*))::text AS to_json
    FROM ( SELECT t.id,
             t.name
            FROM ONLY public.suppliers t
           WHERE (t.id = ($1).id)) r;
END;


--
-- Name: postrider_capture_suppliers_d7b19661_same(public.suppliers, public.suppliers); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.postrider_capture_suppliers_d7b19661_same(a public.suppliers, b public.suppliers) RETURNS boolean
    LANGUAGE sql STABLE
    RETURN record_image_eq(ROW((a).id, (a).name), ROW((b).id, (b).name));


--
-- Name: postrider_capture_suppliers_d7b19661_send(public.suppliers, text, text, json); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.postrider_capture_suppliers_d7b19661_send(r public.suppliers, type text, topic text, headers json) RETURNS uuid
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET row_security TO 'off'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    SET "TimeZone" TO 'UTC'
    AS $$
DECLARE
	payload text := (SELECT * FROM public.postrider_capture_suppliers_d7b19661_read(r));
BEGIN
	IF payload IS NULL THEN
		RETURN NULL;
	END IF;
	RETURN "postrider".enqueue(coalesce(topic, 'suppliers'), convert_to(payload, 'UTF8'), public.postrider_capture_suppliers_d7b19661_key(r), type, headers);
END
$$;


--
-- Name: postrider_capture_suppliers_d7b19661_trigger(); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.postrider_capture_suppliers_d7b19661_trigger() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET row_security TO 'off'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    SET "TimeZone" TO 'UTC'
    AS $_$-- {"key": ["id"], "table": "public.suppliers", "topic": "suppliers", "outbox": "postrider", "columns": ["name"], "version": 2, "partitions": 0}
DECLARE
	topic    CONSTANT text := 'suppliers';
	works    boolean;
	before   bigint;
	old_key  text;
	new_key  text;
	deleted  text;
	payloads text[];
	source   regclass;
	leaf     regclass;
	id       uuid;
	unused   bigint;
BEGIN
	BEGIN -- the block writes nothing, so it needs no transaction id
		IF TG_OP = 'UPDATE' THEN
			IF public.postrider_capture_suppliers_d7b19661_same(OLD, NEW) THEN
				RETURN NULL;
			END IF;
		END IF;
		-- The messages may arrive with the rows: by a subscription, or from a copy that has not yet set its sequences.
		-- A dump turns check_function_bodies off. Other tools that copy work as a replica, but have no subscription.
		IF current_setting('session_replication_role') = 'replica' OR current_setting('check_function_bodies') = 'off' THEN
			IF current_setting('session_replication_role') = 'replica' AND EXISTS (SELECT FROM pg_subscription_rel WHERE srrelid = '"postrider".log_0'::regclass) THEN
				RETURN NULL;
			END IF;
			IF pg_sequence_last_value('"postrider".capture_last') IS NULL AND (current_setting('check_function_bodies') = 'off' OR NOT EXISTS (SELECT FROM pg_subscription_rel)) THEN
				RETURN NULL;
			END IF;
		END IF;
		-- Other triggers, or the same statement, may have changed the row again. So both keys are read
		-- again. If one is not as this change has left it, the later change sends its message.
		IF TG_OP IN ('INSERT', 'UPDATE') THEN
			new_key := public.postrider_capture_suppliers_d7b19661_key(NEW);
			payloads := ARRAY(SELECT * FROM public.postrider_capture_suppliers_d7b19661_read(NEW));
		END IF;
		IF TG_OP IN ('UPDATE', 'DELETE') THEN
			old_key := public.postrider_capture_suppliers_d7b19661_key(OLD);
			IF old_key IS DISTINCT FROM new_key THEN
				deleted := (SELECT public.postrider_capture_suppliers_d7b19661_deleted(OLD) WHERE NOT EXISTS (SELECT FROM public.postrider_capture_suppliers_d7b19661_read(OLD)));
			END IF;
		ELSIF TG_OP = 'TRUNCATE' THEN
			source := (SELECT typrelid FROM pg_proc AS p JOIN pg_type AS t ON t.oid = p.proargtypes[0] WHERE p.oid = 'public.postrider_capture_suppliers_d7b19661_key'::regproc);
		END IF;
		-- This fails if the session has no such value, or one that we may not read. A block of its own would cost time.
		works := true;
		before := lastval();
	EXCEPTION WHEN undefined_function OR undefined_table OR invalid_schema_name OR insufficient_privilege OR object_not_in_prerequisite_state THEN
		IF works IS NOT TRUE THEN
			RAISE object_not_in_prerequisite_state USING MESSAGE = format('the capture of table %s is broken: %s', TG_RELID::regclass, SQLERRM),
				HINT = 'A migration has dropped a captured column, renamed the schema, changed the owner or forced row security. Call capture again, or uncapture.';
		END IF;
	END;
	IF new_key IS NULL AND TG_OP IN ('INSERT', 'UPDATE') THEN
		RAISE not_null_violation USING MESSAGE = format('a row of captured table %s has no key', TG_RELID::regclass),
			HINT = 'The primary key was dropped or changed. Call capture again, or uncapture.';
	END IF;
	IF cardinality(payloads) > 1 THEN
		IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN -- the snapshot still has a deleted row
			RAISE serialization_failure USING MESSAGE = format('could not serialize access due to concurrent delete in captured table %s', TG_RELID::regclass),
				HINT = 'Retry the transaction. If the primary key was changed, call capture again.';
		END IF;
		RAISE unique_violation USING MESSAGE = format('two rows of captured table %s have the same key', TG_RELID::regclass),
			HINT = 'The primary key was dropped or changed. Call capture again, or uncapture.';
	END IF;

	IF deleted IS NOT NULL THEN
		id := "postrider".enqueue(topic, convert_to(deleted, 'UTF8'), old_key, 'deleted');
	END IF;
	IF cardinality(payloads) = 1 THEN
		id := "postrider".enqueue(topic, convert_to(payloads[1], 'UTF8'), new_key, CASE WHEN new_key = old_key THEN 'updated' ELSE 'created' END);
	END IF;
	IF source IS NOT NULL THEN
		IF source <> TG_RELID AND source NOT IN (SELECT pg_partition_ancestors(TG_RELID)) THEN -- a detached partition
			RETURN NULL;
		END IF;
		IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
			RAISE feature_not_supported USING MESSAGE = format('cannot truncate captured table %s at this isolation level: rows that the snapshot does not see would get no message', source),
				HINT = 'Use READ COMMITTED, or DELETE.';
		END IF;
		-- Each partition has this trigger, except those that were attached later.
		FOR leaf IN WITH RECURSIVE tree (relation) AS (SELECT TG_RELID UNION ALL SELECT inhrelid FROM tree
				JOIN pg_inherits ON inhparent = relation JOIN pg_class AS c ON c.oid = inhrelid AND c.relispartition
				WHERE NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = inhrelid AND tgname = TG_NAME AND tgenabled = 'A'))
			SELECT relation FROM tree
		LOOP
			EXECUTE format('SELECT count(%s.enqueue($1, convert_to(%s_deleted(t.*), ''UTF8''), %2$s_key(t.*), ''deleted'')) FROM ONLY %s AS t', '"postrider"', 'public.postrider_capture_suppliers_d7b19661', leaf) USING topic;
		END LOOP;
	END IF;
	unused := "postrider".capture_lastval(before);
	RETURN NULL;
END
$_$;


--
-- Name: adopted_shipments_afe92f_last; Type: SEQUENCE; Schema: postrider; Owner: -
--

CREATE SEQUENCE postrider.adopted_shipments_afe92f_last
    START WITH -9223372036854775808
    INCREMENT BY 1
    MINVALUE -9223372036854775808
    NO MAXVALUE
    CACHE 1
    CYCLE;


--
-- Name: adopted_shipments_afe92f_refused; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.adopted_shipments_afe92f_refused (
    n bigint NOT NULL,
    at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    id uuid,
    reason text NOT NULL,
    content text NOT NULL
);


--
-- Name: adopted_shipments_afe92f_refused_n_seq; Type: SEQUENCE; Schema: postrider; Owner: -
--

ALTER TABLE postrider.adopted_shipments_afe92f_refused ALTER COLUMN n ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME postrider.adopted_shipments_afe92f_refused_n_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: adopted_shipments_afe92f_skipped; Type: SEQUENCE; Schema: postrider; Owner: -
--

CREATE SEQUENCE postrider.adopted_shipments_afe92f_skipped
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


--
-- Name: audit; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.audit (
    id bigint NOT NULL,
    at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    who text NOT NULL,
    action text NOT NULL,
    route text NOT NULL,
    filter json,
    count bigint NOT NULL,
    note text DEFAULT ''::text NOT NULL
);


--
-- Name: audit_id_seq; Type: SEQUENCE; Schema: postrider; Owner: -
--

ALTER TABLE postrider.audit ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME postrider.audit_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: audit_part; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.audit_part (
    audit_id bigint NOT NULL,
    route text NOT NULL COLLATE pg_catalog."C",
    shard integer NOT NULL,
    first_seq bigint NOT NULL,
    last_seq bigint NOT NULL,
    seqs bigint[] NOT NULL
);


--
-- Name: backfill; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.backfill (
    capture text NOT NULL,
    topic text NOT NULL,
    version text NOT NULL,
    after_key text[],
    last_key text[] NOT NULL,
    skipped jsonb DEFAULT '[]'::jsonb NOT NULL,
    sent bigint DEFAULT 0 NOT NULL
);


--
-- Name: capture_last; Type: SEQUENCE; Schema: postrider; Owner: -
--

CREATE SEQUENCE postrider.capture_last
    START WITH -9223372036854775808
    INCREMENT BY 1
    MINVALUE -9223372036854775808
    NO MAXVALUE
    CACHE 1
    CYCLE;


--
-- Name: cron; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.cron (
    topic text NOT NULL COLLATE pg_catalog."C",
    id uuid NOT NULL,
    expression text NOT NULL,
    time_zone text NOT NULL,
    route text NOT NULL,
    reached timestamp with time zone NOT NULL,
    last_run timestamp with time zone
);


--
-- Name: cursor; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.cursor (
    route text NOT NULL,
    shard integer NOT NULL,
    pos bigint NOT NULL,
    unsettled int8multirange DEFAULT '{}'::int8multirange NOT NULL,
    token uuid NOT NULL,
    owner text NOT NULL,
    lease_until timestamp with time zone NOT NULL,
    topics text[] NOT NULL,
    topics_from bigint NOT NULL,
    started bigint NOT NULL,
    inbox_retention bigint DEFAULT '-1'::integer NOT NULL,
    deaths integer DEFAULT 0 NOT NULL,
    seen xid8 DEFAULT '0'::xid8 NOT NULL,
    checked bigint DEFAULT 0 NOT NULL,
    checked_xid xid8 DEFAULT '0'::xid8 NOT NULL,
    restored bigint DEFAULT 0 NOT NULL,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    destination text DEFAULT ''::text NOT NULL,
    on_failure text DEFAULT ''::text NOT NULL,
    described_by text DEFAULT ''::text NOT NULL,
    coverage jsonb,
    covered_to bigint DEFAULT 0 NOT NULL,
    CONSTRAINT cursor_deaths_check CHECK ((deaths >= 0)),
    CONSTRAINT cursor_pos_check CHECK ((pos >= 0))
)
WITH (fillfactor='10', autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='1000');


--
-- Name: fleet; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.fleet (
    relay text NOT NULL,
    databases text[] NOT NULL,
    expires timestamp with time zone NOT NULL
)
WITH (fillfactor='50');


--
-- Name: gap; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.gap (
    route text NOT NULL,
    shard integer NOT NULL,
    id bigint NOT NULL,
    numbers int8multirange NOT NULL
);


--
-- Name: inbox; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.inbox (
    consumer text NOT NULL,
    id uuid NOT NULL,
    handled_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL
);


--
-- Name: log_0; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.log_0 (
    seq bigint NOT NULL,
    xid xid8 DEFAULT pg_current_xact_id() NOT NULL,
    id uuid NOT NULL,
    created_at postrider.message_time DEFAULT clock_timestamp() NOT NULL,
    not_before postrider.message_time,
    expires postrider.message_time,
    topic postrider.message_topic NOT NULL,
    key postrider.key_of_2_shards DEFAULT ''::text NOT NULL,
    type postrider.message_type DEFAULT ''::text NOT NULL,
    content_type postrider.message_type DEFAULT 'application/json'::text NOT NULL,
    headers postrider.message_headers,
    payload postrider.message_payload NOT NULL
)
WITH (vacuum_truncate=off, toast.vacuum_truncate=off);


--
-- Name: log_0_seq; Type: SEQUENCE; Schema: postrider; Owner: -
--

CREATE SEQUENCE postrider.log_0_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


--
-- Name: log_0_seq; Type: SEQUENCE OWNED BY; Schema: postrider; Owner: -
--

ALTER SEQUENCE postrider.log_0_seq OWNED BY postrider.log_0.seq;


--
-- Name: log_1; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.log_1 (
    seq bigint NOT NULL,
    xid xid8 DEFAULT pg_current_xact_id() NOT NULL,
    id uuid NOT NULL,
    created_at postrider.message_time DEFAULT clock_timestamp() NOT NULL,
    not_before postrider.message_time,
    expires postrider.message_time,
    topic postrider.message_topic NOT NULL,
    key postrider.key_of_2_shards DEFAULT ''::text NOT NULL,
    type postrider.message_type DEFAULT ''::text NOT NULL,
    content_type postrider.message_type DEFAULT 'application/json'::text NOT NULL,
    headers postrider.message_headers,
    payload postrider.message_payload NOT NULL
)
WITH (vacuum_truncate=off, toast.vacuum_truncate=off);


--
-- Name: log_1_seq; Type: SEQUENCE; Schema: postrider; Owner: -
--

CREATE SEQUENCE postrider.log_1_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


--
-- Name: log_1_seq; Type: SEQUENCE OWNED BY; Schema: postrider; Owner: -
--

ALTER SEQUENCE postrider.log_1_seq OWNED BY postrider.log_1.seq;


--
-- Name: log_2; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.log_2 (
    seq bigint NOT NULL,
    xid xid8 DEFAULT pg_current_xact_id() NOT NULL,
    id uuid NOT NULL,
    created_at postrider.message_time DEFAULT clock_timestamp() NOT NULL,
    not_before postrider.message_time,
    expires postrider.message_time,
    topic postrider.message_topic NOT NULL,
    key postrider.key_of_2_shards DEFAULT ''::text NOT NULL,
    type postrider.message_type DEFAULT ''::text NOT NULL,
    content_type postrider.message_type DEFAULT 'application/json'::text NOT NULL,
    headers postrider.message_headers,
    payload postrider.message_payload NOT NULL
)
WITH (vacuum_truncate=off, toast.vacuum_truncate=off);


--
-- Name: log_2_seq; Type: SEQUENCE; Schema: postrider; Owner: -
--

CREATE SEQUENCE postrider.log_2_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


--
-- Name: log_2_seq; Type: SEQUENCE OWNED BY; Schema: postrider; Owner: -
--

ALTER SEQUENCE postrider.log_2_seq OWNED BY postrider.log_2.seq;


--
-- Name: log_3; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.log_3 (
    seq bigint NOT NULL,
    xid xid8 DEFAULT pg_current_xact_id() NOT NULL,
    id uuid NOT NULL,
    created_at postrider.message_time DEFAULT clock_timestamp() NOT NULL,
    not_before postrider.message_time,
    expires postrider.message_time,
    topic postrider.message_topic NOT NULL,
    key postrider.key_of_2_shards DEFAULT ''::text NOT NULL,
    type postrider.message_type DEFAULT ''::text NOT NULL,
    content_type postrider.message_type DEFAULT 'application/json'::text NOT NULL,
    headers postrider.message_headers,
    payload postrider.message_payload NOT NULL
)
WITH (vacuum_truncate=off, toast.vacuum_truncate=off);


--
-- Name: log_3_seq; Type: SEQUENCE; Schema: postrider; Owner: -
--

CREATE SEQUENCE postrider.log_3_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


--
-- Name: log_3_seq; Type: SEQUENCE OWNED BY; Schema: postrider; Owner: -
--

ALTER SEQUENCE postrider.log_3_seq OWNED BY postrider.log_3.seq;


--
-- Name: log_4; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.log_4 (
    seq bigint NOT NULL,
    xid xid8 DEFAULT pg_current_xact_id() NOT NULL,
    id uuid NOT NULL,
    created_at postrider.message_time DEFAULT clock_timestamp() NOT NULL,
    not_before postrider.message_time,
    expires postrider.message_time,
    topic postrider.message_topic NOT NULL,
    key postrider.key_of_2_shards DEFAULT ''::text NOT NULL,
    type postrider.message_type DEFAULT ''::text NOT NULL,
    content_type postrider.message_type DEFAULT 'application/json'::text NOT NULL,
    headers postrider.message_headers,
    payload postrider.message_payload NOT NULL
)
WITH (vacuum_truncate=off, toast.vacuum_truncate=off);


--
-- Name: log_4_seq; Type: SEQUENCE; Schema: postrider; Owner: -
--

CREATE SEQUENCE postrider.log_4_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


--
-- Name: log_4_seq; Type: SEQUENCE OWNED BY; Schema: postrider; Owner: -
--

ALTER SEQUENCE postrider.log_4_seq OWNED BY postrider.log_4.seq;


--
-- Name: log_5; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.log_5 (
    seq bigint NOT NULL,
    xid xid8 DEFAULT pg_current_xact_id() NOT NULL,
    id uuid NOT NULL,
    created_at postrider.message_time DEFAULT clock_timestamp() NOT NULL,
    not_before postrider.message_time,
    expires postrider.message_time,
    topic postrider.message_topic NOT NULL,
    key postrider.key_of_2_shards DEFAULT ''::text NOT NULL,
    type postrider.message_type DEFAULT ''::text NOT NULL,
    content_type postrider.message_type DEFAULT 'application/json'::text NOT NULL,
    headers postrider.message_headers,
    payload postrider.message_payload NOT NULL
)
WITH (vacuum_truncate=off, toast.vacuum_truncate=off);


--
-- Name: log_5_seq; Type: SEQUENCE; Schema: postrider; Owner: -
--

CREATE SEQUENCE postrider.log_5_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


--
-- Name: log_5_seq; Type: SEQUENCE OWNED BY; Schema: postrider; Owner: -
--

ALTER SEQUENCE postrider.log_5_seq OWNED BY postrider.log_5.seq;


--
-- Name: log_6; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.log_6 (
    seq bigint NOT NULL,
    xid xid8 DEFAULT pg_current_xact_id() NOT NULL,
    id uuid NOT NULL,
    created_at postrider.message_time DEFAULT clock_timestamp() NOT NULL,
    not_before postrider.message_time,
    expires postrider.message_time,
    topic postrider.message_topic NOT NULL,
    key postrider.key_of_2_shards DEFAULT ''::text NOT NULL,
    type postrider.message_type DEFAULT ''::text NOT NULL,
    content_type postrider.message_type DEFAULT 'application/json'::text NOT NULL,
    headers postrider.message_headers,
    payload postrider.message_payload NOT NULL
)
WITH (vacuum_truncate=off, toast.vacuum_truncate=off);


--
-- Name: log_6_seq; Type: SEQUENCE; Schema: postrider; Owner: -
--

CREATE SEQUENCE postrider.log_6_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


--
-- Name: log_6_seq; Type: SEQUENCE OWNED BY; Schema: postrider; Owner: -
--

ALTER SEQUENCE postrider.log_6_seq OWNED BY postrider.log_6.seq;


--
-- Name: log_7; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.log_7 (
    seq bigint NOT NULL,
    xid xid8 DEFAULT pg_current_xact_id() NOT NULL,
    id uuid NOT NULL,
    created_at postrider.message_time DEFAULT clock_timestamp() NOT NULL,
    not_before postrider.message_time,
    expires postrider.message_time,
    topic postrider.message_topic NOT NULL,
    key postrider.key_of_2_shards DEFAULT ''::text NOT NULL,
    type postrider.message_type DEFAULT ''::text NOT NULL,
    content_type postrider.message_type DEFAULT 'application/json'::text NOT NULL,
    headers postrider.message_headers,
    payload postrider.message_payload NOT NULL
)
WITH (vacuum_truncate=off, toast.vacuum_truncate=off);


--
-- Name: log_7_seq; Type: SEQUENCE; Schema: postrider; Owner: -
--

CREATE SEQUENCE postrider.log_7_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


--
-- Name: log_7_seq; Type: SEQUENCE OWNED BY; Schema: postrider; Owner: -
--

ALTER SEQUENCE postrider.log_7_seq OWNED BY postrider.log_7.seq;


--
-- Name: mark; Type: TABLE; Schema: postrider; Owner: -
--

CREATE UNLOGGED TABLE postrider.mark (
    route text NOT NULL,
    shard integer NOT NULL,
    token uuid NOT NULL,
    outdated boolean DEFAULT false NOT NULL
);


--
-- Name: member; Type: TABLE; Schema: postrider; Owner: -
--

CREATE UNLOGGED TABLE postrider.member (
    owner text NOT NULL,
    routes text[] NOT NULL,
    joined_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    expires timestamp with time zone NOT NULL,
    report json,
    reported_at timestamp with time zone,
    erased_at timestamp with time zone
)
WITH (fillfactor='50');


--
-- Name: parked; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.parked (
    route text NOT NULL,
    shard integer NOT NULL,
    seq bigint NOT NULL,
    arrival bigint NOT NULL,
    state text NOT NULL,
    closes boolean DEFAULT false NOT NULL,
    due_at timestamp with time zone,
    replay bigint DEFAULT 0 NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    error text DEFAULT ''::text NOT NULL,
    parked_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    changed_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    key text NOT NULL,
    id uuid NOT NULL,
    created_at postrider.message_time NOT NULL,
    not_before postrider.message_time,
    expires postrider.message_time,
    topic text NOT NULL,
    type text NOT NULL,
    content_type text NOT NULL,
    headers json,
    payload bytea,
    error_class text DEFAULT ''::text NOT NULL,
    history jsonb DEFAULT '[]'::jsonb NOT NULL,
    CONSTRAINT parked_attempts_check CHECK ((attempts >= 0)),
    CONSTRAINT parked_check CHECK (((NOT closes) OR ((key <> ''::text) AND (state <> ALL (ARRAY['scheduled'::text, 'expired'::text]))))),
    CONSTRAINT parked_state_check CHECK ((state = ANY (ARRAY['pending'::text, 'retrying'::text, 'blocked'::text, 'scheduled'::text, 'failed'::text, 'expired'::text, 'discarded'::text])))
);


--
-- Name: messages; Type: VIEW; Schema: postrider; Owner: -
--

CREATE VIEW postrider.messages AS
 SELECT c.route,
    c.shard,
    l.seq,
        CASE
            WHEN (p.state IS NOT NULL) THEN p.state
            WHEN ((l.seq > c.pos) OR (c.unsettled @> l.seq) OR (EXISTS ( SELECT
               FROM postrider.gap g
              WHERE ((g.route = c.route) AND (g.shard = c.shard) AND (g.numbers @> l.seq))))) THEN 'pending'::text
            WHEN (l.seq > c.topics_from) THEN 'sent'::text
            ELSE COALESCE(( SELECT min(h.state) AS min
               FROM ( VALUES ('sent'::text,(c.coverage -> 'read'::text)), ('unknown'::text,(c.coverage -> 'unknown'::text)), ('sent'::text,jsonb_build_array(jsonb_build_object('topics', (c.coverage -> 'topics'::text), 'numbers',
                            CASE
                                WHEN (k.current OR (l.seq <= c.covered_to)) THEN (c.coverage -> 'current'::text)
                                ELSE NULL::jsonb
                            END)))) h(state, spans),
                LATERAL jsonb_to_recordset(h.spans) s(topics text[], topic text, numbers jsonb)
              WHERE (((s.topic = (l.topic)::text) OR postrider.takes_topic(s.topics, (l.topic)::text)) AND jsonb_path_exists(s.numbers, 'strict $[*]?(@[0] <= $"n" && @[1] >= $"n")'::jsonpath, jsonb_build_object('n', l.seq)))),
            CASE
                WHEN k.current THEN 'skipped'::text
                ELSE 'unknown'::text
            END)
        END AS state,
    COALESCE(p.attempts, 0) AS attempts,
    COALESCE(p.error, ''::text) AS error,
    p.due_at,
    p.changed_at,
    l.id,
    l.topic,
    l.key,
    l.type,
    l.content_type,
    l.created_at,
    l.not_before,
    l.expires,
    l.headers,
    l.payload
   FROM (((postrider.cursor c
     CROSS JOIN LATERAL ( SELECT (((c.coverage -> 'topics'::text) = to_jsonb(c.topics)) AND (((c.coverage ->> 'topics_from'::text))::bigint >= c.topics_from)) AS "?column?") k(current))
     JOIN postrider.log_0 l ON ((l.seq > c.started)))
     LEFT JOIN postrider.parked p ON (((p.route = c.route) AND (p.shard = c.shard) AND (p.seq = l.seq))))
  WHERE ((c.shard = 0) AND ((p.state IS NOT NULL) OR postrider.takes_topic(c.topics, (l.topic)::text)))
UNION ALL
 SELECT p.route,
    p.shard,
    p.seq,
    p.state,
    p.attempts,
    p.error,
    p.due_at,
    p.changed_at,
    p.id,
    p.topic,
    p.key,
    p.type,
    p.content_type,
    p.created_at,
    p.not_before,
    p.expires,
    p.headers,
    p.payload
   FROM postrider.parked p
  WHERE ((p.shard = 0) AND (NOT (EXISTS ( SELECT
           FROM postrider.log_0 l
          WHERE (l.seq = p.seq)))))
UNION ALL
 SELECT c.route,
    c.shard,
    l.seq,
        CASE
            WHEN (p.state IS NOT NULL) THEN p.state
            WHEN ((l.seq > c.pos) OR (c.unsettled @> l.seq) OR (EXISTS ( SELECT
               FROM postrider.gap g
              WHERE ((g.route = c.route) AND (g.shard = c.shard) AND (g.numbers @> l.seq))))) THEN 'pending'::text
            WHEN (l.seq > c.topics_from) THEN 'sent'::text
            ELSE COALESCE(( SELECT min(h.state) AS min
               FROM ( VALUES ('sent'::text,(c.coverage -> 'read'::text)), ('unknown'::text,(c.coverage -> 'unknown'::text)), ('sent'::text,jsonb_build_array(jsonb_build_object('topics', (c.coverage -> 'topics'::text), 'numbers',
                            CASE
                                WHEN (k.current OR (l.seq <= c.covered_to)) THEN (c.coverage -> 'current'::text)
                                ELSE NULL::jsonb
                            END)))) h(state, spans),
                LATERAL jsonb_to_recordset(h.spans) s(topics text[], topic text, numbers jsonb)
              WHERE (((s.topic = (l.topic)::text) OR postrider.takes_topic(s.topics, (l.topic)::text)) AND jsonb_path_exists(s.numbers, 'strict $[*]?(@[0] <= $"n" && @[1] >= $"n")'::jsonpath, jsonb_build_object('n', l.seq)))),
            CASE
                WHEN k.current THEN 'skipped'::text
                ELSE 'unknown'::text
            END)
        END AS state,
    COALESCE(p.attempts, 0) AS attempts,
    COALESCE(p.error, ''::text) AS error,
    p.due_at,
    p.changed_at,
    l.id,
    l.topic,
    l.key,
    l.type,
    l.content_type,
    l.created_at,
    l.not_before,
    l.expires,
    l.headers,
    l.payload
   FROM (((postrider.cursor c
     CROSS JOIN LATERAL ( SELECT (((c.coverage -> 'topics'::text) = to_jsonb(c.topics)) AND (((c.coverage ->> 'topics_from'::text))::bigint >= c.topics_from)) AS "?column?") k(current))
     JOIN postrider.log_1 l ON ((l.seq > c.started)))
     LEFT JOIN postrider.parked p ON (((p.route = c.route) AND (p.shard = c.shard) AND (p.seq = l.seq))))
  WHERE ((c.shard = 1) AND ((p.state IS NOT NULL) OR postrider.takes_topic(c.topics, (l.topic)::text)))
UNION ALL
 SELECT p.route,
    p.shard,
    p.seq,
    p.state,
    p.attempts,
    p.error,
    p.due_at,
    p.changed_at,
    p.id,
    p.topic,
    p.key,
    p.type,
    p.content_type,
    p.created_at,
    p.not_before,
    p.expires,
    p.headers,
    p.payload
   FROM postrider.parked p
  WHERE ((p.shard = 1) AND (NOT (EXISTS ( SELECT
           FROM postrider.log_1 l
          WHERE (l.seq = p.seq)))))
UNION ALL
 SELECT c.route,
    c.shard,
    l.seq,
        CASE
            WHEN (p.state IS NOT NULL) THEN p.state
            WHEN ((l.seq > c.pos) OR (c.unsettled @> l.seq) OR (EXISTS ( SELECT
               FROM postrider.gap g
              WHERE ((g.route = c.route) AND (g.shard = c.shard) AND (g.numbers @> l.seq))))) THEN 'pending'::text
            WHEN (l.seq > c.topics_from) THEN 'sent'::text
            ELSE COALESCE(( SELECT min(h.state) AS min
               FROM ( VALUES ('sent'::text,(c.coverage -> 'read'::text)), ('unknown'::text,(c.coverage -> 'unknown'::text)), ('sent'::text,jsonb_build_array(jsonb_build_object('topics', (c.coverage -> 'topics'::text), 'numbers',
                            CASE
                                WHEN (k.current OR (l.seq <= c.covered_to)) THEN (c.coverage -> 'current'::text)
                                ELSE NULL::jsonb
                            END)))) h(state, spans),
                LATERAL jsonb_to_recordset(h.spans) s(topics text[], topic text, numbers jsonb)
              WHERE (((s.topic = (l.topic)::text) OR postrider.takes_topic(s.topics, (l.topic)::text)) AND jsonb_path_exists(s.numbers, 'strict $[*]?(@[0] <= $"n" && @[1] >= $"n")'::jsonpath, jsonb_build_object('n', l.seq)))),
            CASE
                WHEN k.current THEN 'skipped'::text
                ELSE 'unknown'::text
            END)
        END AS state,
    COALESCE(p.attempts, 0) AS attempts,
    COALESCE(p.error, ''::text) AS error,
    p.due_at,
    p.changed_at,
    l.id,
    l.topic,
    l.key,
    l.type,
    l.content_type,
    l.created_at,
    l.not_before,
    l.expires,
    l.headers,
    l.payload
   FROM (((postrider.cursor c
     CROSS JOIN LATERAL ( SELECT (((c.coverage -> 'topics'::text) = to_jsonb(c.topics)) AND (((c.coverage ->> 'topics_from'::text))::bigint >= c.topics_from)) AS "?column?") k(current))
     JOIN postrider.log_2 l ON ((l.seq > c.started)))
     LEFT JOIN postrider.parked p ON (((p.route = c.route) AND (p.shard = c.shard) AND (p.seq = l.seq))))
  WHERE ((c.shard = 2) AND ((p.state IS NOT NULL) OR postrider.takes_topic(c.topics, (l.topic)::text)))
UNION ALL
 SELECT p.route,
    p.shard,
    p.seq,
    p.state,
    p.attempts,
    p.error,
    p.due_at,
    p.changed_at,
    p.id,
    p.topic,
    p.key,
    p.type,
    p.content_type,
    p.created_at,
    p.not_before,
    p.expires,
    p.headers,
    p.payload
   FROM postrider.parked p
  WHERE ((p.shard = 2) AND (NOT (EXISTS ( SELECT
           FROM postrider.log_2 l
          WHERE (l.seq = p.seq)))))
UNION ALL
 SELECT c.route,
    c.shard,
    l.seq,
        CASE
            WHEN (p.state IS NOT NULL) THEN p.state
            WHEN ((l.seq > c.pos) OR (c.unsettled @> l.seq) OR (EXISTS ( SELECT
               FROM postrider.gap g
              WHERE ((g.route = c.route) AND (g.shard = c.shard) AND (g.numbers @> l.seq))))) THEN 'pending'::text
            WHEN (l.seq > c.topics_from) THEN 'sent'::text
            ELSE COALESCE(( SELECT min(h.state) AS min
               FROM ( VALUES ('sent'::text,(c.coverage -> 'read'::text)), ('unknown'::text,(c.coverage -> 'unknown'::text)), ('sent'::text,jsonb_build_array(jsonb_build_object('topics', (c.coverage -> 'topics'::text), 'numbers',
                            CASE
                                WHEN (k.current OR (l.seq <= c.covered_to)) THEN (c.coverage -> 'current'::text)
                                ELSE NULL::jsonb
                            END)))) h(state, spans),
                LATERAL jsonb_to_recordset(h.spans) s(topics text[], topic text, numbers jsonb)
              WHERE (((s.topic = (l.topic)::text) OR postrider.takes_topic(s.topics, (l.topic)::text)) AND jsonb_path_exists(s.numbers, 'strict $[*]?(@[0] <= $"n" && @[1] >= $"n")'::jsonpath, jsonb_build_object('n', l.seq)))),
            CASE
                WHEN k.current THEN 'skipped'::text
                ELSE 'unknown'::text
            END)
        END AS state,
    COALESCE(p.attempts, 0) AS attempts,
    COALESCE(p.error, ''::text) AS error,
    p.due_at,
    p.changed_at,
    l.id,
    l.topic,
    l.key,
    l.type,
    l.content_type,
    l.created_at,
    l.not_before,
    l.expires,
    l.headers,
    l.payload
   FROM (((postrider.cursor c
     CROSS JOIN LATERAL ( SELECT (((c.coverage -> 'topics'::text) = to_jsonb(c.topics)) AND (((c.coverage ->> 'topics_from'::text))::bigint >= c.topics_from)) AS "?column?") k(current))
     JOIN postrider.log_3 l ON ((l.seq > c.started)))
     LEFT JOIN postrider.parked p ON (((p.route = c.route) AND (p.shard = c.shard) AND (p.seq = l.seq))))
  WHERE ((c.shard = 3) AND ((p.state IS NOT NULL) OR postrider.takes_topic(c.topics, (l.topic)::text)))
UNION ALL
 SELECT p.route,
    p.shard,
    p.seq,
    p.state,
    p.attempts,
    p.error,
    p.due_at,
    p.changed_at,
    p.id,
    p.topic,
    p.key,
    p.type,
    p.content_type,
    p.created_at,
    p.not_before,
    p.expires,
    p.headers,
    p.payload
   FROM postrider.parked p
  WHERE ((p.shard = 3) AND (NOT (EXISTS ( SELECT
           FROM postrider.log_3 l
          WHERE (l.seq = p.seq)))))
UNION ALL
 SELECT c.route,
    c.shard,
    l.seq,
        CASE
            WHEN (p.state IS NOT NULL) THEN p.state
            WHEN ((l.seq > c.pos) OR (c.unsettled @> l.seq) OR (EXISTS ( SELECT
               FROM postrider.gap g
              WHERE ((g.route = c.route) AND (g.shard = c.shard) AND (g.numbers @> l.seq))))) THEN 'pending'::text
            WHEN (l.seq > c.topics_from) THEN 'sent'::text
            ELSE COALESCE(( SELECT min(h.state) AS min
               FROM ( VALUES ('sent'::text,(c.coverage -> 'read'::text)), ('unknown'::text,(c.coverage -> 'unknown'::text)), ('sent'::text,jsonb_build_array(jsonb_build_object('topics', (c.coverage -> 'topics'::text), 'numbers',
                            CASE
                                WHEN (k.current OR (l.seq <= c.covered_to)) THEN (c.coverage -> 'current'::text)
                                ELSE NULL::jsonb
                            END)))) h(state, spans),
                LATERAL jsonb_to_recordset(h.spans) s(topics text[], topic text, numbers jsonb)
              WHERE (((s.topic = (l.topic)::text) OR postrider.takes_topic(s.topics, (l.topic)::text)) AND jsonb_path_exists(s.numbers, 'strict $[*]?(@[0] <= $"n" && @[1] >= $"n")'::jsonpath, jsonb_build_object('n', l.seq)))),
            CASE
                WHEN k.current THEN 'skipped'::text
                ELSE 'unknown'::text
            END)
        END AS state,
    COALESCE(p.attempts, 0) AS attempts,
    COALESCE(p.error, ''::text) AS error,
    p.due_at,
    p.changed_at,
    l.id,
    l.topic,
    l.key,
    l.type,
    l.content_type,
    l.created_at,
    l.not_before,
    l.expires,
    l.headers,
    l.payload
   FROM (((postrider.cursor c
     CROSS JOIN LATERAL ( SELECT (((c.coverage -> 'topics'::text) = to_jsonb(c.topics)) AND (((c.coverage ->> 'topics_from'::text))::bigint >= c.topics_from)) AS "?column?") k(current))
     JOIN postrider.log_4 l ON ((l.seq > c.started)))
     LEFT JOIN postrider.parked p ON (((p.route = c.route) AND (p.shard = c.shard) AND (p.seq = l.seq))))
  WHERE ((c.shard = 4) AND ((p.state IS NOT NULL) OR postrider.takes_topic(c.topics, (l.topic)::text)))
UNION ALL
 SELECT p.route,
    p.shard,
    p.seq,
    p.state,
    p.attempts,
    p.error,
    p.due_at,
    p.changed_at,
    p.id,
    p.topic,
    p.key,
    p.type,
    p.content_type,
    p.created_at,
    p.not_before,
    p.expires,
    p.headers,
    p.payload
   FROM postrider.parked p
  WHERE ((p.shard = 4) AND (NOT (EXISTS ( SELECT
           FROM postrider.log_4 l
          WHERE (l.seq = p.seq)))))
UNION ALL
 SELECT c.route,
    c.shard,
    l.seq,
        CASE
            WHEN (p.state IS NOT NULL) THEN p.state
            WHEN ((l.seq > c.pos) OR (c.unsettled @> l.seq) OR (EXISTS ( SELECT
               FROM postrider.gap g
              WHERE ((g.route = c.route) AND (g.shard = c.shard) AND (g.numbers @> l.seq))))) THEN 'pending'::text
            WHEN (l.seq > c.topics_from) THEN 'sent'::text
            ELSE COALESCE(( SELECT min(h.state) AS min
               FROM ( VALUES ('sent'::text,(c.coverage -> 'read'::text)), ('unknown'::text,(c.coverage -> 'unknown'::text)), ('sent'::text,jsonb_build_array(jsonb_build_object('topics', (c.coverage -> 'topics'::text), 'numbers',
                            CASE
                                WHEN (k.current OR (l.seq <= c.covered_to)) THEN (c.coverage -> 'current'::text)
                                ELSE NULL::jsonb
                            END)))) h(state, spans),
                LATERAL jsonb_to_recordset(h.spans) s(topics text[], topic text, numbers jsonb)
              WHERE (((s.topic = (l.topic)::text) OR postrider.takes_topic(s.topics, (l.topic)::text)) AND jsonb_path_exists(s.numbers, 'strict $[*]?(@[0] <= $"n" && @[1] >= $"n")'::jsonpath, jsonb_build_object('n', l.seq)))),
            CASE
                WHEN k.current THEN 'skipped'::text
                ELSE 'unknown'::text
            END)
        END AS state,
    COALESCE(p.attempts, 0) AS attempts,
    COALESCE(p.error, ''::text) AS error,
    p.due_at,
    p.changed_at,
    l.id,
    l.topic,
    l.key,
    l.type,
    l.content_type,
    l.created_at,
    l.not_before,
    l.expires,
    l.headers,
    l.payload
   FROM (((postrider.cursor c
     CROSS JOIN LATERAL ( SELECT (((c.coverage -> 'topics'::text) = to_jsonb(c.topics)) AND (((c.coverage ->> 'topics_from'::text))::bigint >= c.topics_from)) AS "?column?") k(current))
     JOIN postrider.log_5 l ON ((l.seq > c.started)))
     LEFT JOIN postrider.parked p ON (((p.route = c.route) AND (p.shard = c.shard) AND (p.seq = l.seq))))
  WHERE ((c.shard = 5) AND ((p.state IS NOT NULL) OR postrider.takes_topic(c.topics, (l.topic)::text)))
UNION ALL
 SELECT p.route,
    p.shard,
    p.seq,
    p.state,
    p.attempts,
    p.error,
    p.due_at,
    p.changed_at,
    p.id,
    p.topic,
    p.key,
    p.type,
    p.content_type,
    p.created_at,
    p.not_before,
    p.expires,
    p.headers,
    p.payload
   FROM postrider.parked p
  WHERE ((p.shard = 5) AND (NOT (EXISTS ( SELECT
           FROM postrider.log_5 l
          WHERE (l.seq = p.seq)))))
UNION ALL
 SELECT c.route,
    c.shard,
    l.seq,
        CASE
            WHEN (p.state IS NOT NULL) THEN p.state
            WHEN ((l.seq > c.pos) OR (c.unsettled @> l.seq) OR (EXISTS ( SELECT
               FROM postrider.gap g
              WHERE ((g.route = c.route) AND (g.shard = c.shard) AND (g.numbers @> l.seq))))) THEN 'pending'::text
            WHEN (l.seq > c.topics_from) THEN 'sent'::text
            ELSE COALESCE(( SELECT min(h.state) AS min
               FROM ( VALUES ('sent'::text,(c.coverage -> 'read'::text)), ('unknown'::text,(c.coverage -> 'unknown'::text)), ('sent'::text,jsonb_build_array(jsonb_build_object('topics', (c.coverage -> 'topics'::text), 'numbers',
                            CASE
                                WHEN (k.current OR (l.seq <= c.covered_to)) THEN (c.coverage -> 'current'::text)
                                ELSE NULL::jsonb
                            END)))) h(state, spans),
                LATERAL jsonb_to_recordset(h.spans) s(topics text[], topic text, numbers jsonb)
              WHERE (((s.topic = (l.topic)::text) OR postrider.takes_topic(s.topics, (l.topic)::text)) AND jsonb_path_exists(s.numbers, 'strict $[*]?(@[0] <= $"n" && @[1] >= $"n")'::jsonpath, jsonb_build_object('n', l.seq)))),
            CASE
                WHEN k.current THEN 'skipped'::text
                ELSE 'unknown'::text
            END)
        END AS state,
    COALESCE(p.attempts, 0) AS attempts,
    COALESCE(p.error, ''::text) AS error,
    p.due_at,
    p.changed_at,
    l.id,
    l.topic,
    l.key,
    l.type,
    l.content_type,
    l.created_at,
    l.not_before,
    l.expires,
    l.headers,
    l.payload
   FROM (((postrider.cursor c
     CROSS JOIN LATERAL ( SELECT (((c.coverage -> 'topics'::text) = to_jsonb(c.topics)) AND (((c.coverage ->> 'topics_from'::text))::bigint >= c.topics_from)) AS "?column?") k(current))
     JOIN postrider.log_6 l ON ((l.seq > c.started)))
     LEFT JOIN postrider.parked p ON (((p.route = c.route) AND (p.shard = c.shard) AND (p.seq = l.seq))))
  WHERE ((c.shard = 6) AND ((p.state IS NOT NULL) OR postrider.takes_topic(c.topics, (l.topic)::text)))
UNION ALL
 SELECT p.route,
    p.shard,
    p.seq,
    p.state,
    p.attempts,
    p.error,
    p.due_at,
    p.changed_at,
    p.id,
    p.topic,
    p.key,
    p.type,
    p.content_type,
    p.created_at,
    p.not_before,
    p.expires,
    p.headers,
    p.payload
   FROM postrider.parked p
  WHERE ((p.shard = 6) AND (NOT (EXISTS ( SELECT
           FROM postrider.log_6 l
          WHERE (l.seq = p.seq)))))
UNION ALL
 SELECT c.route,
    c.shard,
    l.seq,
        CASE
            WHEN (p.state IS NOT NULL) THEN p.state
            WHEN ((l.seq > c.pos) OR (c.unsettled @> l.seq) OR (EXISTS ( SELECT
               FROM postrider.gap g
              WHERE ((g.route = c.route) AND (g.shard = c.shard) AND (g.numbers @> l.seq))))) THEN 'pending'::text
            WHEN (l.seq > c.topics_from) THEN 'sent'::text
            ELSE COALESCE(( SELECT min(h.state) AS min
               FROM ( VALUES ('sent'::text,(c.coverage -> 'read'::text)), ('unknown'::text,(c.coverage -> 'unknown'::text)), ('sent'::text,jsonb_build_array(jsonb_build_object('topics', (c.coverage -> 'topics'::text), 'numbers',
                            CASE
                                WHEN (k.current OR (l.seq <= c.covered_to)) THEN (c.coverage -> 'current'::text)
                                ELSE NULL::jsonb
                            END)))) h(state, spans),
                LATERAL jsonb_to_recordset(h.spans) s(topics text[], topic text, numbers jsonb)
              WHERE (((s.topic = (l.topic)::text) OR postrider.takes_topic(s.topics, (l.topic)::text)) AND jsonb_path_exists(s.numbers, 'strict $[*]?(@[0] <= $"n" && @[1] >= $"n")'::jsonpath, jsonb_build_object('n', l.seq)))),
            CASE
                WHEN k.current THEN 'skipped'::text
                ELSE 'unknown'::text
            END)
        END AS state,
    COALESCE(p.attempts, 0) AS attempts,
    COALESCE(p.error, ''::text) AS error,
    p.due_at,
    p.changed_at,
    l.id,
    l.topic,
    l.key,
    l.type,
    l.content_type,
    l.created_at,
    l.not_before,
    l.expires,
    l.headers,
    l.payload
   FROM (((postrider.cursor c
     CROSS JOIN LATERAL ( SELECT (((c.coverage -> 'topics'::text) = to_jsonb(c.topics)) AND (((c.coverage ->> 'topics_from'::text))::bigint >= c.topics_from)) AS "?column?") k(current))
     JOIN postrider.log_7 l ON ((l.seq > c.started)))
     LEFT JOIN postrider.parked p ON (((p.route = c.route) AND (p.shard = c.shard) AND (p.seq = l.seq))))
  WHERE ((c.shard = 7) AND ((p.state IS NOT NULL) OR postrider.takes_topic(c.topics, (l.topic)::text)))
UNION ALL
 SELECT p.route,
    p.shard,
    p.seq,
    p.state,
    p.attempts,
    p.error,
    p.due_at,
    p.changed_at,
    p.id,
    p.topic,
    p.key,
    p.type,
    p.content_type,
    p.created_at,
    p.not_before,
    p.expires,
    p.headers,
    p.payload
   FROM postrider.parked p
  WHERE ((p.shard = 7) AND (NOT (EXISTS ( SELECT
           FROM postrider.log_7 l
          WHERE (l.seq = p.seq)))));


--
-- Name: meta; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.meta (
    name text NOT NULL,
    value text NOT NULL
);


--
-- Name: parked_arrival_seq; Type: SEQUENCE; Schema: postrider; Owner: -
--

CREATE SEQUENCE postrider.parked_arrival_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


--
-- Name: parked_arrival_seq; Type: SEQUENCE OWNED BY; Schema: postrider; Owner: -
--

ALTER SEQUENCE postrider.parked_arrival_seq OWNED BY postrider.parked.arrival;


--
-- Name: receipt; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.receipt (
    shard integer NOT NULL,
    slot integer NOT NULL,
    route text NOT NULL,
    seq bigint NOT NULL,
    id uuid NOT NULL,
    sent_at timestamp with time zone NOT NULL,
    destination text NOT NULL,
    broker_id text NOT NULL
);


--
-- Name: retention; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.retention (
    shard integer NOT NULL,
    low bigint NOT NULL,
    done bigint NOT NULL,
    changed_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    coverage jsonb,
    CONSTRAINT retention_check CHECK ((done >= low)),
    CONSTRAINT retention_low_check CHECK ((low >= 0))
)
WITH (fillfactor='10');


--
-- Name: route; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.route (
    name text NOT NULL,
    paused_at timestamp with time zone,
    paused_by text DEFAULT ''::text NOT NULL,
    paused_note text DEFAULT ''::text NOT NULL,
    updated_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL
);


--
-- Name: timer; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.timer (
    id uuid NOT NULL,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    not_before postrider.message_time NOT NULL,
    latest postrider.message_time,
    expires postrider.message_time,
    retry_at timestamp with time zone,
    key postrider.key_of_2_shards NOT NULL COLLATE pg_catalog."C",
    topic postrider.message_topic NOT NULL COLLATE pg_catalog."C",
    type postrider.message_type DEFAULT ''::text NOT NULL COLLATE pg_catalog."C",
    content_type postrider.message_type DEFAULT 'application/json'::text NOT NULL,
    error text,
    headers postrider.message_headers,
    payload postrider.message_payload NOT NULL
)
WITH (vacuum_truncate=off, autovacuum_vacuum_scale_factor='0.05', toast.vacuum_truncate=off);


--
-- Name: wake_budget; Type: SEQUENCE; Schema: postrider; Owner: -
--

CREATE SEQUENCE postrider.wake_budget
    START WITH 0
    INCREMENT BY 1
    MINVALUE 0
    NO MAXVALUE
    CACHE 1;


--
-- Name: shipments_id_seq; Type: SEQUENCE; Schema: public; Owner: -
--

CREATE SEQUENCE public.shipments_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


--
-- Name: shipments_id_seq; Type: SEQUENCE OWNED BY; Schema: public; Owner: -
--

ALTER SEQUENCE public.shipments_id_seq OWNED BY public.shipments.id;


--
-- Name: log_0 seq; Type: DEFAULT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.log_0 ALTER COLUMN seq SET DEFAULT nextval(
CASE
    WHEN (pg_current_xact_id() IS NOT NULL) THEN 'postrider.log_0_seq'::regclass
    ELSE NULL::regclass
END);


--
-- Name: log_1 seq; Type: DEFAULT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.log_1 ALTER COLUMN seq SET DEFAULT nextval(
CASE
    WHEN (pg_current_xact_id() IS NOT NULL) THEN 'postrider.log_1_seq'::regclass
    ELSE NULL::regclass
END);


--
-- Name: log_2 seq; Type: DEFAULT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.log_2 ALTER COLUMN seq SET DEFAULT nextval(
CASE
    WHEN (pg_current_xact_id() IS NOT NULL) THEN 'postrider.log_2_seq'::regclass
    ELSE NULL::regclass
END);


--
-- Name: log_3 seq; Type: DEFAULT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.log_3 ALTER COLUMN seq SET DEFAULT nextval(
CASE
    WHEN (pg_current_xact_id() IS NOT NULL) THEN 'postrider.log_3_seq'::regclass
    ELSE NULL::regclass
END);


--
-- Name: log_4 seq; Type: DEFAULT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.log_4 ALTER COLUMN seq SET DEFAULT nextval(
CASE
    WHEN (pg_current_xact_id() IS NOT NULL) THEN 'postrider.log_4_seq'::regclass
    ELSE NULL::regclass
END);


--
-- Name: log_5 seq; Type: DEFAULT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.log_5 ALTER COLUMN seq SET DEFAULT nextval(
CASE
    WHEN (pg_current_xact_id() IS NOT NULL) THEN 'postrider.log_5_seq'::regclass
    ELSE NULL::regclass
END);


--
-- Name: log_6 seq; Type: DEFAULT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.log_6 ALTER COLUMN seq SET DEFAULT nextval(
CASE
    WHEN (pg_current_xact_id() IS NOT NULL) THEN 'postrider.log_6_seq'::regclass
    ELSE NULL::regclass
END);


--
-- Name: log_7 seq; Type: DEFAULT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.log_7 ALTER COLUMN seq SET DEFAULT nextval(
CASE
    WHEN (pg_current_xact_id() IS NOT NULL) THEN 'postrider.log_7_seq'::regclass
    ELSE NULL::regclass
END);


--
-- Name: parked arrival; Type: DEFAULT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.parked ALTER COLUMN arrival SET DEFAULT nextval('postrider.parked_arrival_seq'::regclass);


--
-- Name: shipments id; Type: DEFAULT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.shipments ALTER COLUMN id SET DEFAULT nextval('public.shipments_id_seq'::regclass);


--
-- Data for Name: adopted_shipments_afe92f_ids; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: adopted_shipments_afe92f_moved; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: adopted_shipments_afe92f_refused; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: audit; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (1, '2027-01-09 23:03:35.103055+00', 'root@vm', 'adopt', 'shipments', NULL, 0, 'public.shipments: moving');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (2, '2027-01-09 23:03:35.125745+00', 'root@vm', 'adopt', 'shipments', NULL, 0, 'public.shipments: switched');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (3, '2027-01-09 23:03:36.258877+00', 'root@vm', 'reshard', '', NULL, 0, 'from 2 to 8 shards');


--
-- Data for Name: audit_part; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: backfill; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: cron; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: cursor; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.cursor VALUES ('audit', 1, 91, '{[71,79),[81,92)}', '4ee0d81a-c14f-49fa-b8b6-1274fa52b291', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '1645', 0, '0', 0, '2027-01-09 23:03:35.265533+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 70);
INSERT INTO postrider.cursor VALUES ('shipments', 0, 0, '{}', '3257c41a-4df6-4fd2-8abc-ee4f5bf8630b', '', '-infinity', '{**}', 0, 0, -1, 0, '1591', 0, '0', 0, '2027-01-09 23:03:35.101311+00', '', '', '', NULL, 0);
INSERT INTO postrider.cursor VALUES ('shipments', 1, 0, '{}', 'd3ad0d9d-3f94-4744-a5e9-b3cdd3027bea', '', '-infinity', '{**}', 0, 0, -1, 0, '1591', 0, '0', 0, '2027-01-09 23:03:35.101631+00', '', '', '', NULL, 0);
INSERT INTO postrider.cursor VALUES ('audit', 0, 78, '{[56,63),[64,74),[76,79)}', '567fbeeb-7993-4e33-b48c-3a6868feaadd', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '1645', 0, '0', 0, '2027-01-09 23:03:35.27237+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 55);
INSERT INTO postrider.cursor VALUES ('orders', 0, 38, '{}', '6ef87688-9284-4ecd-8cdd-0697ab5c28a7', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '1609', 0, '0', 0, '2027-01-09 23:03:35.272223+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 38);
INSERT INTO postrider.cursor VALUES ('orders', 1, 37, '{}', '21f0b8d0-29a5-4f18-8495-508758cb6280', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '1609', 0, '0', 0, '2027-01-09 23:03:35.274248+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 37);
INSERT INTO postrider.cursor VALUES ('shipments', 4, 0, '{}', '3257c41a-4df6-4fd2-8abc-ee4f5bf8630b', '', '-infinity', '{**}', 0, 0, -1, 0, '1591', 0, '0', 0, '2027-01-09 23:03:35.101311+00', '', '', '', NULL, 0);
INSERT INTO postrider.cursor VALUES ('audit', 2, 69, '{[58,61)}', '592848c2-037c-4bd8-a411-96993beba0a8', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '1645', 0, '0', 0, '2027-01-09 23:03:35.27237+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 57);
INSERT INTO postrider.cursor VALUES ('shipments', 6, 0, '{}', '3257c41a-4df6-4fd2-8abc-ee4f5bf8630b', '', '-infinity', '{**}', 0, 0, -1, 0, '1591', 0, '0', 0, '2027-01-09 23:03:35.101311+00', '', '', '', NULL, 0);
INSERT INTO postrider.cursor VALUES ('audit', 4, 65, '{}', 'd4c33c97-0012-4051-b6e2-6bb699c6f046', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '1645', 0, '0', 0, '2027-01-09 23:03:35.27237+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 65);
INSERT INTO postrider.cursor VALUES ('shipments', 5, 0, '{}', 'd3ad0d9d-3f94-4744-a5e9-b3cdd3027bea', '', '-infinity', '{**}', 0, 0, -1, 0, '1591', 0, '0', 0, '2027-01-09 23:03:35.101631+00', '', '', '', NULL, 0);
INSERT INTO postrider.cursor VALUES ('audit', 6, 63, '{[59,61)}', '32bb4c8e-bf40-4925-adbc-763a792ef8c2', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '1645', 0, '0', 0, '2027-01-09 23:03:35.27237+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 58);
INSERT INTO postrider.cursor VALUES ('orders', 2, 38, '{}', '6ef87688-9284-4ecd-8cdd-0697ab5c28a7', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '1609', 0, '0', 0, '2027-01-09 23:03:35.272223+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 38);
INSERT INTO postrider.cursor VALUES ('shipments', 7, 0, '{}', 'd3ad0d9d-3f94-4744-a5e9-b3cdd3027bea', '', '-infinity', '{**}', 0, 0, -1, 0, '1591', 0, '0', 0, '2027-01-09 23:03:35.101631+00', '', '', '', NULL, 0);
INSERT INTO postrider.cursor VALUES ('orders', 4, 38, '{}', '6ef87688-9284-4ecd-8cdd-0697ab5c28a7', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '1609', 0, '0', 0, '2027-01-09 23:03:35.272223+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 38);
INSERT INTO postrider.cursor VALUES ('idle', 5, 0, '{}', '1a4784a7-daa4-444d-95fd-2708a81a3732', 'idle-1', '-infinity', '{idle}', 0, 0, -1, 0, '0', 0, '0', 0, '2027-01-09 23:03:39.287196+00', '', 'hold', 'idle-1', '{"topics": ["idle"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["idle"], "numbers": [[1, 9223372036854775806]]}]}', 0);
INSERT INTO postrider.cursor VALUES ('orders', 6, 38, '{}', '6ef87688-9284-4ecd-8cdd-0697ab5c28a7', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '1609', 0, '0', 0, '2027-01-09 23:03:35.272223+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 38);
INSERT INTO postrider.cursor VALUES ('shipments', 2, 0, '{}', '3257c41a-4df6-4fd2-8abc-ee4f5bf8630b', '', '-infinity', '{**}', 0, 0, -1, 0, '1591', 0, '0', 0, '2027-01-09 23:03:35.101311+00', '', '', '', NULL, 0);
INSERT INTO postrider.cursor VALUES ('audit', 3, 80, '{[72,74)}', '94de7c14-6ab8-4356-8e9d-9e583813a6e1', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '1645', 0, '0', 0, '2027-01-09 23:03:35.265533+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 71);
INSERT INTO postrider.cursor VALUES ('idle', 3, 0, '{}', '992c823e-fc00-4296-addb-4e4931225626', 'idle-1', '-infinity', '{idle}', 0, 0, -1, 0, '0', 0, '0', 0, '2027-01-09 23:03:39.289314+00', '', 'hold', 'idle-1', '{"topics": ["idle"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["idle"], "numbers": [[1, 9223372036854775806]]}]}', 0);
INSERT INTO postrider.cursor VALUES ('audit', 5, 82, '{[69,74)}', 'ee07b939-e8c8-4a02-924b-d2deac26730f', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '1645', 0, '0', 0, '2027-01-09 23:03:35.265533+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 68);
INSERT INTO postrider.cursor VALUES ('idle', 1, 0, '{}', '65669328-0403-4156-a6c1-2fae27dcf73e', 'idle-1', '-infinity', '{idle}', 0, 0, -1, 0, '0', 0, '0', 0, '2027-01-09 23:03:39.297333+00', '', 'hold', 'idle-1', '{"topics": ["idle"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["idle"], "numbers": [[1, 9223372036854775806]]}]}', 0);
INSERT INTO postrider.cursor VALUES ('audit', 7, 73, '{}', 'ec0f2ca6-986a-461f-9a76-ba665eb10fe5', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '1645', 0, '0', 0, '2027-01-09 23:03:35.265533+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 73);
INSERT INTO postrider.cursor VALUES ('idle', 2, 0, '{}', '8c9cb19f-e857-4600-9c26-ef3409960a0d', 'idle-1', '-infinity', '{idle}', 0, 0, -1, 0, '0', 0, '0', 0, '2027-01-09 23:03:39.299549+00', '', 'hold', 'idle-1', '{"topics": ["idle"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["idle"], "numbers": [[1, 9223372036854775806]]}]}', 0);
INSERT INTO postrider.cursor VALUES ('orders', 3, 37, '{}', '21f0b8d0-29a5-4f18-8495-508758cb6280', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '1609', 0, '0', 0, '2027-01-09 23:03:35.274248+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 37);
INSERT INTO postrider.cursor VALUES ('idle', 7, 0, '{}', 'f661156c-ccd6-42a7-bc80-d7c2ba3215a2', 'idle-1', '-infinity', '{idle}', 0, 0, -1, 0, '0', 0, '0', 0, '2027-01-09 23:03:39.331527+00', '', 'hold', 'idle-1', '{"topics": ["idle"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["idle"], "numbers": [[1, 9223372036854775806]]}]}', 0);
INSERT INTO postrider.cursor VALUES ('orders', 5, 37, '{}', '21f0b8d0-29a5-4f18-8495-508758cb6280', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '1609', 0, '0', 0, '2027-01-09 23:03:35.274248+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 37);
INSERT INTO postrider.cursor VALUES ('idle', 4, 0, '{}', '3f0459a3-fdb6-4ac0-a621-4e36cb83f41d', 'idle-1', '-infinity', '{idle}', 0, 0, -1, 0, '0', 0, '0', 0, '2027-01-09 23:03:39.332232+00', '', 'hold', 'idle-1', '{"topics": ["idle"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["idle"], "numbers": [[1, 9223372036854775806]]}]}', 0);
INSERT INTO postrider.cursor VALUES ('orders', 7, 37, '{}', '21f0b8d0-29a5-4f18-8495-508758cb6280', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '1609', 0, '0', 0, '2027-01-09 23:03:35.274248+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 37);
INSERT INTO postrider.cursor VALUES ('shipments', 3, 0, '{}', 'd3ad0d9d-3f94-4744-a5e9-b3cdd3027bea', '', '-infinity', '{**}', 0, 0, -1, 0, '1591', 0, '0', 0, '2027-01-09 23:03:35.101631+00', '', '', '', NULL, 0);
INSERT INTO postrider.cursor VALUES ('idle', 0, 0, '{}', '3369a856-eb32-42d6-ab9e-b374df7406cf', 'idle-1', '-infinity', '{idle}', 0, 0, -1, 0, '0', 0, '0', 0, '2027-01-09 23:03:39.333011+00', '', 'hold', 'idle-1', '{"topics": ["idle"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["idle"], "numbers": [[1, 9223372036854775806]]}]}', 0);
INSERT INTO postrider.cursor VALUES ('idle', 6, 0, '{}', 'ff3f5adb-c38f-4ed9-abef-4a36db4b7ac9', 'idle-1', '-infinity', '{idle}', 0, 0, -1, 0, '0', 0, '0', 0, '2027-01-09 23:03:39.336746+00', '', 'hold', 'idle-1', '{"topics": ["idle"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["idle"], "numbers": [[1, 9223372036854775806]]}]}', 0);


--
-- Data for Name: fleet; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: gap; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: inbox; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: log_0; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.log_0 VALUES (4, '1596', '01a2fcb1-6a04-7915-aaac-2d4245bff56b', '2027-01-09 23:03:35.179944+00', NULL, NULL, 'orders', 'sent2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7432222c226e223a312c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (11, '1597', '01a2fcb1-6a10-7bb4-a33e-3bea4650ab4c', '2027-01-09 23:03:35.185097+00', NULL, NULL, 'orders', 'failed4', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656434222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (12, '1597', '01a2fcb1-6a10-7bbd-88c7-b735be5c0709', '2027-01-09 23:03:35.185148+00', NULL, NULL, 'orders', 'failed7', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656437222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (22, '1599', '01a2fcb1-6a12-7d27-8ac6-c9d95e36862c', '2027-01-09 23:03:35.187035+00', NULL, NULL, 'orders', 'sent2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7432222c226e223a322c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (29, '1600', '01a2fcb1-6a13-7afb-9880-4ae568cb761a', '2027-01-09 23:03:35.187915+00', NULL, NULL, 'orders', 'failed4', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656434222c226e223a322c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (30, '1600', '01a2fcb1-6a13-7aff-9723-8556b110e1c8', '2027-01-09 23:03:35.187961+00', NULL, NULL, 'orders', 'failed7', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656437222c226e223a322c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (43, '1621', '01a2fcb1-6bbb-774d-ae87-6cc53729ff4a', '2027-01-09 23:03:35.611825+00', NULL, NULL, 'orders', 'sent2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7432222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (54, '1621', '01a2fcb1-6bbb-7785-8c3a-32b12872d60b', '2027-01-09 23:03:35.612537+00', NULL, NULL, 'orders', 'failed4', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656434222c226e223a332c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (55, '1621', '01a2fcb1-6bbb-7789-adc9-b6c24b5a19c9', '2027-01-09 23:03:35.612583+00', NULL, NULL, 'orders', 'failed7', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656437222c226e223a332c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (63, '1631', '01a2fcb1-6e5d-76f6-8f1b-eb528e1d4ca9', '2027-01-09 23:03:36.293166+00', NULL, NULL, 'orders', 'sent2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7432222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (74, '1631', '01a2fcb1-6e5d-7765-9be3-a13382fdd57a', '2027-01-09 23:03:36.29679+00', NULL, NULL, 'orders', 'failed4', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656434222c226e223a342c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (75, '1631', '01a2fcb1-6e5d-776b-b6c7-365925c4379b', '2027-01-09 23:03:36.296969+00', NULL, NULL, 'orders', 'failed7', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656437222c226e223a342c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');


--
-- Data for Name: log_1; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.log_1 VALUES (7, '1596', '01a2fcb1-6a04-7925-879a-282821c49813', '2027-01-09 23:03:35.18032+00', NULL, NULL, 'orders', 'sent10', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e743130222c226e223a312c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (8, '1596', '01a2fcb1-6a04-7926-a996-5f9f3549779c', '2027-01-09 23:03:35.180339+00', NULL, NULL, 'orders', 'sent11', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e743131222c226e223a312c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (25, '1599', '01a2fcb1-6a12-7d53-b321-e67e28cf1388', '2027-01-09 23:03:35.18716+00', NULL, NULL, 'orders', 'sent10', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e743130222c226e223a322c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (26, '1599', '01a2fcb1-6a12-7d54-9a48-75b932d5a320', '2027-01-09 23:03:35.187175+00', NULL, NULL, 'orders', 'sent11', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e743131222c226e223a322c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (51, '1621', '01a2fcb1-6bbb-775b-b350-1709b39a8b9e', '2027-01-09 23:03:35.612127+00', NULL, NULL, 'orders', 'sent10', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e743130222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (52, '1621', '01a2fcb1-6bbb-775d-bb01-d06e20efb31e', '2027-01-09 23:03:35.612142+00', NULL, NULL, 'orders', 'sent11', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e743131222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (64, '1622', '01a2fcb1-6bbe-7495-afc2-c2cdfc2ffeb0', '2027-01-09 23:03:35.614563+00', NULL, NULL, 'orders', '', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (65, '1622', '01a2fcb1-6bbe-749a-adc7-ef8f8940e674', '2027-01-09 23:03:35.6146+00', NULL, NULL, 'orders', '', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (66, '1622', '01a2fcb1-6bbe-749e-afc8-70a64816bb7f', '2027-01-09 23:03:35.61464+00', NULL, NULL, 'orders', '', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (70, '1622', '01a2fcb1-6bbe-74a5-b5dc-aaffe9abcb9b', '2027-01-09 23:03:35.614703+00', NULL, NULL, 'orders', '', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22222c226e223a382c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (79, '1631', '01a2fcb1-6e5d-7737-aaea-376cfb5211aa', '2027-01-09 23:03:36.295327+00', NULL, NULL, 'orders', 'sent10', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e743130222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (80, '1631', '01a2fcb1-6e5d-7738-845d-3360783d63a6', '2027-01-09 23:03:36.29541+00', NULL, NULL, 'orders', 'sent11', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e743131222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (92, '1667', '01a2fcb1-7991-7e55-8783-39ea151f3610', '2027-01-09 23:03:39.154106+00', NULL, NULL, 'orders', 'last', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c617374222c226e223a312c226f7264657273223a226f776564222c226175646974223a226f776564227d');


--
-- Data for Name: log_2; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.log_2 VALUES (1, '1595', '88229243-25d4-48e6-8281-aa969cad2d29', '2027-01-09 23:03:35.161927+00', NULL, NULL, 'shipments', 'a', '', 'application/json', '{"outbox-id": "1"}', '\x31');
INSERT INTO postrider.log_2 VALUES (3, '1596', '01a2fcb1-6a04-7912-9745-9015afe26036', '2027-01-09 23:03:35.179898+00', NULL, NULL, 'orders', 'sent1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7431222c226e223a312c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (7, '1597', '01a2fcb1-6a10-7ba9-96f6-f7d1f3b038a7', '2027-01-09 23:03:35.185001+00', NULL, NULL, 'orders', 'failed0', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656430222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (8, '1597', '01a2fcb1-6a10-7bad-862c-abd92e76ccfb', '2027-01-09 23:03:35.185043+00', NULL, NULL, 'orders', 'failed1', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656431222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (9, '1597', '01a2fcb1-6a10-7bb0-8eb9-db9b615229c7', '2027-01-09 23:03:35.185064+00', NULL, NULL, 'orders', 'failed2', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656432222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (14, '1597', '01a2fcb1-6a10-7bc3-8a8f-862087e52102', '2027-01-09 23:03:35.185192+00', NULL, NULL, 'orders', 'failed10', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c65643130222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (16, '1598', '01a2fcb1-6a11-7e37-b4e6-b9d12136cb7f', '2027-01-09 23:03:35.186166+00', NULL, NULL, 'orders', 'later4', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657234222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (19, '1598', '01a2fcb1-6a11-7e42-9bb0-2669394f1d4d', '2027-01-09 23:03:35.18626+00', NULL, NULL, 'orders', 'later10', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c617465723130222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (21, '1599', '01a2fcb1-6a12-7d25-8282-941cc903b69a', '2027-01-09 23:03:35.187017+00', NULL, NULL, 'orders', 'sent1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7431222c226e223a322c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (25, '1600', '01a2fcb1-6a13-7af0-9376-08246d357669', '2027-01-09 23:03:35.187835+00', NULL, NULL, 'orders', 'failed0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656430222c226e223a322c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (26, '1600', '01a2fcb1-6a13-7af2-8145-ba649ab1fdb3', '2027-01-09 23:03:35.187866+00', NULL, NULL, 'orders', 'failed1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656431222c226e223a322c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (27, '1600', '01a2fcb1-6a13-7af5-9887-9220efcbaf0a', '2027-01-09 23:03:35.187884+00', NULL, NULL, 'orders', 'failed2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656432222c226e223a322c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (32, '1600', '01a2fcb1-6a13-7b05-97bd-b30b1f57c3cf', '2027-01-09 23:03:35.188005+00', NULL, NULL, 'orders', 'failed10', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c65643130222c226e223a322c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (34, '1601', '01a2fcb1-6a14-79a1-a3a0-c6ed2cedf0fd', '2027-01-09 23:03:35.19053+00', NULL, NULL, 'orders', 'later4', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657234222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (37, '1601', '01a2fcb1-6a14-79ac-8b1e-bfebafd16c47', '2027-01-09 23:03:35.190624+00', NULL, NULL, 'orders', 'later10', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c617465723130222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (42, '1621', '01a2fcb1-6bbb-7749-bb9e-0b302d3947fb', '2027-01-09 23:03:35.611805+00', NULL, NULL, 'orders', 'sent1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7431222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (46, '1621', '01a2fcb1-6bbb-7765-bd67-9097bcd48cf5', '2027-01-09 23:03:35.612215+00', NULL, NULL, 'orders', 'later4', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657234222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (49, '1621', '01a2fcb1-6bbb-777b-9a0a-1f28c226da22', '2027-01-09 23:03:35.612446+00', NULL, NULL, 'orders', 'later10', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c617465723130222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (50, '1621', '01a2fcb1-6bbb-777d-abd4-fe75ec5e4220', '2027-01-09 23:03:35.612477+00', NULL, NULL, 'orders', 'failed0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656430222c226e223a332c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (51, '1621', '01a2fcb1-6bbb-7780-9155-3f9b2cd17af3', '2027-01-09 23:03:35.612492+00', NULL, NULL, 'orders', 'failed1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656431222c226e223a332c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (52, '1621', '01a2fcb1-6bbb-7783-83ba-46b308245617', '2027-01-09 23:03:35.612507+00', NULL, NULL, 'orders', 'failed2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656432222c226e223a332c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (57, '1621', '01a2fcb1-6bbb-778e-9ccc-f6bd9c9022d2', '2027-01-09 23:03:35.612634+00', NULL, NULL, 'orders', 'failed10', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c65643130222c226e223a332c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (61, '1631', '01a2fcb1-6e5d-76f2-a2ee-d3ad9a601260', '2027-01-09 23:03:36.290518+00', NULL, NULL, 'orders', 'sent1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7431222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (62, '1631', '01a2fcb1-6e5d-7741-b567-cc694a612fa3', '2027-01-09 23:03:36.295875+00', NULL, NULL, 'orders', 'later4', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657234222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (63, '1631', '01a2fcb1-6e5d-775b-a96d-1611f4a7b839', '2027-01-09 23:03:36.296375+00', NULL, NULL, 'orders', 'later10', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c617465723130222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (64, '1631', '01a2fcb1-6e5d-775e-add3-e12892566240', '2027-01-09 23:03:36.296523+00', NULL, NULL, 'orders', 'failed0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656430222c226e223a342c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (65, '1631', '01a2fcb1-6e5d-775f-b06e-188fc1558b8a', '2027-01-09 23:03:36.296603+00', NULL, NULL, 'orders', 'failed1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656431222c226e223a342c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (66, '1631', '01a2fcb1-6e5d-7762-a69e-e96f6aa9cee9', '2027-01-09 23:03:36.296681+00', NULL, NULL, 'orders', 'failed2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656432222c226e223a342c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (67, '1631', '01a2fcb1-6e5d-7771-8ccd-77a97662cd91', '2027-01-09 23:03:36.297203+00', NULL, NULL, 'orders', 'failed10', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c65643130222c226e223a342c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_2 VALUES (68, '1632', '34d412db-4c02-4964-bc9f-405cc2b823bc', '2027-01-09 23:03:36.320213+00', NULL, NULL, 'suppliers', '2', 'created', 'application/json', NULL, '\x7b226964223a322c226e616d65223a226166746572227d');
INSERT INTO postrider.log_2 VALUES (69, '1632', '31ab7eb6-06c9-4fb9-902f-81d61fe40bf9', '2027-01-09 23:03:36.320869+00', NULL, NULL, 'shipments', 'a', '', 'application/json', '{"outbox-id": "2"}', '\x32');


--
-- Data for Name: log_3; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.log_3 VALUES (1, '1595', 'e50ce9f6-1bab-471d-8e07-647d0bedfa0c', '2027-01-09 23:03:35.15697+00', NULL, NULL, 'suppliers', '1', 'created', 'application/json', NULL, '\x7b226964223a312c226e616d65223a226265666f7265227d');
INSERT INTO postrider.log_3 VALUES (2, '1596', '01a2fcb1-6a04-7917-aff9-0af773d3ba49', '2027-01-09 23:03:35.180009+00', NULL, NULL, 'orders', 'sent3', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7433222c226e223a312c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (3, '1596', '01a2fcb1-6a04-791a-86bf-dd78ad40017c', '2027-01-09 23:03:35.180113+00', NULL, NULL, 'orders', 'sent4', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7434222c226e223a312c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (10, '1597', '01a2fcb1-6a10-7bbb-bc5f-8a2a50185949', '2027-01-09 23:03:35.185132+00', NULL, NULL, 'orders', 'failed6', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656436222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (11, '1597', '01a2fcb1-6a10-7bc0-b5f3-272a0869adc9', '2027-01-09 23:03:35.185163+00', NULL, NULL, 'orders', 'failed8', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656438222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (15, '1598', '01a2fcb1-6a11-7e36-b28c-2109aafc0e2b', '2027-01-09 23:03:35.186148+00', NULL, NULL, 'orders', 'later3', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657233222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (16, '1598', '01a2fcb1-6a11-7e39-a2d5-c493e1b064d1', '2027-01-09 23:03:35.186182+00', NULL, NULL, 'orders', 'later5', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657235222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (18, '1598', '01a2fcb1-6a11-7e3d-8e17-4d8492323685', '2027-01-09 23:03:35.186213+00', NULL, NULL, 'orders', 'later7', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657237222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (20, '1599', '01a2fcb1-6a12-7d2b-a005-1b877993ded3', '2027-01-09 23:03:35.187053+00', NULL, NULL, 'orders', 'sent3', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7433222c226e223a322c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (21, '1599', '01a2fcb1-6a12-7d2c-9305-81910dcf51b3', '2027-01-09 23:03:35.187069+00', NULL, NULL, 'orders', 'sent4', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7434222c226e223a322c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (28, '1600', '01a2fcb1-6a13-7afe-bdae-074193ea2d0d', '2027-01-09 23:03:35.187946+00', NULL, NULL, 'orders', 'failed6', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656436222c226e223a322c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (29, '1600', '01a2fcb1-6a13-7b01-8b13-5b0ee23af2f2', '2027-01-09 23:03:35.187976+00', NULL, NULL, 'orders', 'failed8', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656438222c226e223a322c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (33, '1601', '01a2fcb1-6a14-799f-8a23-1dd8efaa0222', '2027-01-09 23:03:35.190509+00', NULL, NULL, 'orders', 'later3', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657233222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (34, '1601', '01a2fcb1-6a14-79a3-9930-8a83e647ee01', '2027-01-09 23:03:35.190549+00', NULL, NULL, 'orders', 'later5', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657235222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (36, '1601', '01a2fcb1-6a14-79a6-85cc-aec734bc5d32', '2027-01-09 23:03:35.190579+00', NULL, NULL, 'orders', 'later7', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657237222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (46, '1621', '01a2fcb1-6bbb-774f-8b21-3b795df426e5', '2027-01-09 23:03:35.611848+00', NULL, NULL, 'orders', 'sent3', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7433222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (47, '1621', '01a2fcb1-6bbb-7750-a63b-18f4a31692b2', '2027-01-09 23:03:35.611868+00', NULL, NULL, 'orders', 'sent4', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7434222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (56, '1621', '01a2fcb1-6bbb-7763-9a8c-3222836d2731', '2027-01-09 23:03:35.6122+00', NULL, NULL, 'orders', 'later3', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657233222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (57, '1621', '01a2fcb1-6bbb-7766-824d-8afb5627f298', '2027-01-09 23:03:35.612332+00', NULL, NULL, 'orders', 'later5', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657235222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (59, '1621', '01a2fcb1-6bbb-7769-ae6b-b7b181d8dafc', '2027-01-09 23:03:35.612366+00', NULL, NULL, 'orders', 'later7', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657237222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (62, '1621', '01a2fcb1-6bbb-7788-8877-95ea2f516e88', '2027-01-09 23:03:35.612567+00', NULL, NULL, 'orders', 'failed6', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656436222c226e223a332c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (63, '1621', '01a2fcb1-6bbb-778b-a3e1-d3ed78c8bc6c', '2027-01-09 23:03:35.612603+00', NULL, NULL, 'orders', 'failed8', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656438222c226e223a332c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (69, '1622', '01a2fcb1-6bbe-74a3-899b-cfb8a185dbc8', '2027-01-09 23:03:35.614688+00', NULL, NULL, 'orders', '', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22222c226e223a372c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (71, '1622', '01a2fcb1-6bbe-74ba-8b31-020296965af3', '2027-01-09 23:03:35.614734+00', NULL, NULL, 'orders', '', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22222c226e223a31302c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (74, '1631', '01a2fcb1-6e5d-76f8-b867-3e0a4c95c2ab', '2027-01-09 23:03:36.294031+00', NULL, NULL, 'orders', 'sent3', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7433222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (75, '1631', '01a2fcb1-6e5d-76fb-92c6-410ef3a2dac8', '2027-01-09 23:03:36.294261+00', NULL, NULL, 'orders', 'sent4', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7434222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (76, '1631', '01a2fcb1-6e5d-773f-a246-4aa23dfa9b30', '2027-01-09 23:03:36.295771+00', NULL, NULL, 'orders', 'later3', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657233222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (77, '1631', '01a2fcb1-6e5d-7743-b00a-9f7a21ad6e5e', '2027-01-09 23:03:36.295965+00', NULL, NULL, 'orders', 'later5', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657235222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (78, '1631', '01a2fcb1-6e5d-7746-9fb0-5eb143a09c2b', '2027-01-09 23:03:36.296108+00', NULL, NULL, 'orders', 'later7', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657237222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (79, '1631', '01a2fcb1-6e5d-7769-ad8c-927ea50a01a4', '2027-01-09 23:03:36.29694+00', NULL, NULL, 'orders', 'failed6', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656436222c226e223a342c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_3 VALUES (80, '1631', '01a2fcb1-6e5d-776e-89d8-6c39c90abada', '2027-01-09 23:03:36.297049+00', NULL, NULL, 'orders', 'failed8', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656438222c226e223a342c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');


--
-- Data for Name: log_4; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.log_4 VALUES (2, '1596', '01a2fcb1-6a04-790e-ad56-0e63a7a78dc6', '2027-01-09 23:03:35.179745+00', NULL, NULL, 'orders', 'sent0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7430222c226e223a312c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_4 VALUES (6, '1596', '01a2fcb1-6a04-7923-a51a-dc6269e9162f', '2027-01-09 23:03:35.180286+00', NULL, NULL, 'orders', 'sent9', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7439222c226e223a312c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_4 VALUES (13, '1597', '01a2fcb1-6a10-7bc1-b66f-0542e97ba38a', '2027-01-09 23:03:35.185178+00', NULL, NULL, 'orders', 'failed9', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656439222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_4 VALUES (17, '1598', '01a2fcb1-6a11-7e3f-bf99-3b4a0b45aac9', '2027-01-09 23:03:35.186229+00', NULL, NULL, 'orders', 'later8', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657238222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_4 VALUES (18, '1598', '01a2fcb1-6a11-7e40-9abd-6577955f8ad8', '2027-01-09 23:03:35.186244+00', NULL, NULL, 'orders', 'later9', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657239222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_4 VALUES (20, '1599', '01a2fcb1-6a12-7d23-8b02-2014287b109e', '2027-01-09 23:03:35.186982+00', NULL, NULL, 'orders', 'sent0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7430222c226e223a322c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_4 VALUES (24, '1599', '01a2fcb1-6a12-7d51-97e6-3f9310c493c1', '2027-01-09 23:03:35.187145+00', NULL, NULL, 'orders', 'sent9', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7439222c226e223a322c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_4 VALUES (31, '1600', '01a2fcb1-6a13-7b04-8723-fe58d9f02dc3', '2027-01-09 23:03:35.187991+00', NULL, NULL, 'orders', 'failed9', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656439222c226e223a322c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_4 VALUES (35, '1601', '01a2fcb1-6a14-79a7-bfc2-b1d8e93e68fe', '2027-01-09 23:03:35.190594+00', NULL, NULL, 'orders', 'later8', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657238222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_4 VALUES (36, '1601', '01a2fcb1-6a14-79aa-a511-755ba3dda3f4', '2027-01-09 23:03:35.190609+00', NULL, NULL, 'orders', 'later9', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657239222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_4 VALUES (41, '1621', '01a2fcb1-6bbb-7745-8f79-3b26a2554c16', '2027-01-09 23:03:35.611757+00', NULL, NULL, 'orders', 'sent0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7430222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_4 VALUES (45, '1621', '01a2fcb1-6bbb-7758-b5a7-ad537f025c33', '2027-01-09 23:03:35.612112+00', NULL, NULL, 'orders', 'sent9', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7439222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_4 VALUES (47, '1621', '01a2fcb1-6bbb-776b-9e92-a58560a26baa', '2027-01-09 23:03:35.612411+00', NULL, NULL, 'orders', 'later8', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657238222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_4 VALUES (48, '1621', '01a2fcb1-6bbb-776d-b028-686704827964', '2027-01-09 23:03:35.612429+00', NULL, NULL, 'orders', 'later9', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657239222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_4 VALUES (56, '1621', '01a2fcb1-6bbb-778c-aef8-b0c637f1671a', '2027-01-09 23:03:35.612619+00', NULL, NULL, 'orders', 'failed9', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656439222c226e223a332c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_4 VALUES (59, '1622', '01a2fcb1-6bbe-749d-859e-d464a959190b', '2027-01-09 23:03:35.614622+00', NULL, NULL, 'orders', '', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_4 VALUES (60, '1622', '01a2fcb1-6bbe-74b9-ad37-369997e37b31', '2027-01-09 23:03:35.614719+00', NULL, NULL, 'orders', '', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22222c226e223a392c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_4 VALUES (61, '1631', '01a2fcb1-6e5d-76ee-80ad-cbc04b4ab749', '2027-01-09 23:03:36.29001+00', NULL, NULL, 'orders', 'sent0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7430222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_4 VALUES (62, '1631', '01a2fcb1-6e5d-7735-8ee4-c3fe7ce085b5', '2027-01-09 23:03:36.295293+00', NULL, NULL, 'orders', 'sent9', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7439222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_4 VALUES (63, '1631', '01a2fcb1-6e5d-7748-b2eb-1acadd024784', '2027-01-09 23:03:36.296197+00', NULL, NULL, 'orders', 'later8', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657238222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_4 VALUES (64, '1631', '01a2fcb1-6e5d-774a-b402-cd3c1fb99f01', '2027-01-09 23:03:36.296278+00', NULL, NULL, 'orders', 'later9', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657239222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_4 VALUES (65, '1631', '01a2fcb1-6e5d-776f-aaa0-59191fd1db41', '2027-01-09 23:03:36.297137+00', NULL, NULL, 'orders', 'failed9', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656439222c226e223a342c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');


--
-- Data for Name: log_5; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.log_5 VALUES (4, '1596', '01a2fcb1-6a04-791c-be2c-acfd935cb3ee', '2027-01-09 23:03:35.18015+00', NULL, NULL, 'orders', 'sent5', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7435222c226e223a312c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (5, '1596', '01a2fcb1-6a04-791f-925d-3621c839e17e', '2027-01-09 23:03:35.180185+00', NULL, NULL, 'orders', 'sent6', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7436222c226e223a312c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (6, '1596', '01a2fcb1-6a04-7921-bd71-ffb7aa6310f1', '2027-01-09 23:03:35.180253+00', NULL, NULL, 'orders', 'sent8', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7438222c226e223a312c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (9, '1597', '01a2fcb1-6a10-7bb6-9bb2-fd9885328408', '2027-01-09 23:03:35.185116+00', NULL, NULL, 'orders', 'failed5', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656435222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (12, '1598', '01a2fcb1-6a11-7e30-b9c3-d3bc040a8146', '2027-01-09 23:03:35.186078+00', NULL, NULL, 'orders', 'later0', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657230222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (13, '1598', '01a2fcb1-6a11-7e33-af96-6dba68d5a964', '2027-01-09 23:03:35.186112+00', NULL, NULL, 'orders', 'later1', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657231222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (14, '1598', '01a2fcb1-6a11-7e34-9151-dea4b244de61', '2027-01-09 23:03:35.186132+00', NULL, NULL, 'orders', 'later2', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657232222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (17, '1598', '01a2fcb1-6a11-7e3b-9061-50ac635124e8', '2027-01-09 23:03:35.186198+00', NULL, NULL, 'orders', 'later6', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657236222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (19, '1598', '01a2fcb1-6a11-7e44-8a5a-d4a759fcb340', '2027-01-09 23:03:35.186275+00', NULL, NULL, 'orders', 'later11', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c617465723131222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (22, '1599', '01a2fcb1-6a12-7d2e-ad5f-928f2ca3fc6b', '2027-01-09 23:03:35.187084+00', NULL, NULL, 'orders', 'sent5', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7435222c226e223a322c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (23, '1599', '01a2fcb1-6a12-7d2f-9082-8302504a799d', '2027-01-09 23:03:35.187099+00', NULL, NULL, 'orders', 'sent6', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7436222c226e223a322c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (24, '1599', '01a2fcb1-6a12-7d4e-a4ff-c791610cb92b', '2027-01-09 23:03:35.18713+00', NULL, NULL, 'orders', 'sent8', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7438222c226e223a322c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (27, '1600', '01a2fcb1-6a13-7afc-bb8f-699de3c91821', '2027-01-09 23:03:35.187931+00', NULL, NULL, 'orders', 'failed5', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656435222c226e223a322c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (30, '1601', '01a2fcb1-6a14-7996-840b-2f666537c243', '2027-01-09 23:03:35.190427+00', NULL, NULL, 'orders', 'later0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657230222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (31, '1601', '01a2fcb1-6a14-799a-952d-7cd422a4fb6d', '2027-01-09 23:03:35.190473+00', NULL, NULL, 'orders', 'later1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657231222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (32, '1601', '01a2fcb1-6a14-799d-8b4a-1bcf4034617a', '2027-01-09 23:03:35.190492+00', NULL, NULL, 'orders', 'later2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657232222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (35, '1601', '01a2fcb1-6a14-79a5-83f5-2ea8f41fdf99', '2027-01-09 23:03:35.190564+00', NULL, NULL, 'orders', 'later6', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657236222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (37, '1601', '01a2fcb1-6a14-79ae-b66f-af8f7d348e61', '2027-01-09 23:03:35.190639+00', NULL, NULL, 'orders', 'later11', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c617465723131222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (48, '1621', '01a2fcb1-6bbb-7751-8cb9-4bb540e95a9d', '2027-01-09 23:03:35.611889+00', NULL, NULL, 'orders', 'sent5', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7435222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (49, '1621', '01a2fcb1-6bbb-7753-88c5-c95102d758f2', '2027-01-09 23:03:35.612058+00', NULL, NULL, 'orders', 'sent6', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7436222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (50, '1621', '01a2fcb1-6bbb-7757-ab00-8e0d527005d1', '2027-01-09 23:03:35.612096+00', NULL, NULL, 'orders', 'sent8', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7438222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (53, '1621', '01a2fcb1-6bbb-775e-ba55-723fa15a668b', '2027-01-09 23:03:35.612156+00', NULL, NULL, 'orders', 'later0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657230222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (54, '1621', '01a2fcb1-6bbb-775f-bd63-ed31e9554e9f', '2027-01-09 23:03:35.612171+00', NULL, NULL, 'orders', 'later1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657231222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (55, '1621', '01a2fcb1-6bbb-7762-8ce1-d8d03ab05597', '2027-01-09 23:03:35.612185+00', NULL, NULL, 'orders', 'later2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657232222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (58, '1621', '01a2fcb1-6bbb-7768-81e5-17b95d22a0aa', '2027-01-09 23:03:35.61235+00', NULL, NULL, 'orders', 'later6', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657236222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (60, '1621', '01a2fcb1-6bbb-777c-b7f1-dc0787640dde', '2027-01-09 23:03:35.612461+00', NULL, NULL, 'orders', 'later11', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c617465723131222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (61, '1621', '01a2fcb1-6bbb-7786-88c2-5d5b01b5e63f', '2027-01-09 23:03:35.612552+00', NULL, NULL, 'orders', 'failed5', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656435222c226e223a332c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (68, '1622', '01a2fcb1-6bbe-74a1-8968-351adec6646e', '2027-01-09 23:03:35.614673+00', NULL, NULL, 'orders', '', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22222c226e223a362c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (74, '1631', '01a2fcb1-6e5d-772c-acaa-626de645ba79', '2027-01-09 23:03:36.294575+00', NULL, NULL, 'orders', 'sent5', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7435222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (75, '1631', '01a2fcb1-6e5d-772f-9aa2-25fdddfd7429', '2027-01-09 23:03:36.294756+00', NULL, NULL, 'orders', 'sent6', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7436222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (76, '1631', '01a2fcb1-6e5d-7733-b47a-09fb1c67443f', '2027-01-09 23:03:36.295192+00', NULL, NULL, 'orders', 'sent8', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7438222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (77, '1631', '01a2fcb1-6e5d-773a-a8c4-a1ec862aaa57', '2027-01-09 23:03:36.295509+00', NULL, NULL, 'orders', 'later0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657230222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (78, '1631', '01a2fcb1-6e5d-773b-9962-fcdfc2076543', '2027-01-09 23:03:36.295598+00', NULL, NULL, 'orders', 'later1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657231222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (79, '1631', '01a2fcb1-6e5d-773e-8f67-7f56b4e84ac7', '2027-01-09 23:03:36.295683+00', NULL, NULL, 'orders', 'later2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657232222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (80, '1631', '01a2fcb1-6e5d-7744-a726-01f44bd0b780', '2027-01-09 23:03:36.296031+00', NULL, NULL, 'orders', 'later6', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657236222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (81, '1631', '01a2fcb1-6e5d-775c-821b-29b98f3d2b70', '2027-01-09 23:03:36.296447+00', NULL, NULL, 'orders', 'later11', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c617465723131222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_5 VALUES (82, '1631', '01a2fcb1-6e5d-7767-a69a-d488be448980', '2027-01-09 23:03:36.29686+00', NULL, NULL, 'orders', 'failed5', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656435222c226e223a342c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');


--
-- Data for Name: log_6; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.log_6 VALUES (5, '1596', '01a2fcb1-6a04-7920-bfd6-fe212a2110e9', '2027-01-09 23:03:35.180219+00', NULL, NULL, 'orders', 'sent7', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7437222c226e223a312c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_6 VALUES (10, '1597', '01a2fcb1-6a10-7bb1-9145-9034f12c416c', '2027-01-09 23:03:35.185081+00', NULL, NULL, 'orders', 'failed3', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656433222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_6 VALUES (15, '1597', '01a2fcb1-6a10-7bc5-8bd9-ab8422ac8895', '2027-01-09 23:03:35.185207+00', NULL, NULL, 'orders', 'failed11', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c65643131222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_6 VALUES (23, '1599', '01a2fcb1-6a12-7d31-8513-adb4f8243468', '2027-01-09 23:03:35.187115+00', NULL, NULL, 'orders', 'sent7', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7437222c226e223a322c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_6 VALUES (28, '1600', '01a2fcb1-6a13-7af8-b72d-15651d76a689', '2027-01-09 23:03:35.1879+00', NULL, NULL, 'orders', 'failed3', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656433222c226e223a322c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_6 VALUES (33, '1600', '01a2fcb1-6a13-7b07-83c9-5d10cbeed22b', '2027-01-09 23:03:35.18802+00', NULL, NULL, 'orders', 'failed11', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c65643131222c226e223a322c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_6 VALUES (38, '1602', '01a2fcb1-6a17-76b2-8063-f2ffd3896e5b', '2027-01-09 23:03:35.191543+00', '2200-01-01 00:00:00+00', NULL, 'orders', 'far', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22666172222c226e223a312c226f7264657273223a227363686564756c6564222c226175646974223a227363686564756c6564227d');
INSERT INTO postrider.log_6 VALUES (44, '1621', '01a2fcb1-6bbb-7754-b725-b2b7983e0ab1', '2027-01-09 23:03:35.61208+00', NULL, NULL, 'orders', 'sent7', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7437222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_6 VALUES (53, '1621', '01a2fcb1-6bbb-7784-8d80-c4ad5aa3c4b6', '2027-01-09 23:03:35.612522+00', NULL, NULL, 'orders', 'failed3', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656433222c226e223a332c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_6 VALUES (58, '1621', '01a2fcb1-6bbb-778f-848d-1a869b1a3bd1', '2027-01-09 23:03:35.612654+00', NULL, NULL, 'orders', 'failed11', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c65643131222c226e223a332c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_6 VALUES (61, '1631', '01a2fcb1-6e5d-7731-a3fc-343439ec708b', '2027-01-09 23:03:36.295028+00', NULL, NULL, 'orders', 'sent7', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2273656e7437222c226e223a342c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_6 VALUES (62, '1631', '01a2fcb1-6e5d-7763-b3ab-bf418a14fdcb', '2027-01-09 23:03:36.296761+00', NULL, NULL, 'orders', 'failed3', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656433222c226e223a342c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_6 VALUES (63, '1631', '01a2fcb1-6e5d-7772-9068-26cd8a4f3f5e', '2027-01-09 23:03:36.297287+00', NULL, NULL, 'orders', 'failed11', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c65643131222c226e223a342c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');


--
-- Data for Name: log_7; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.log_7 VALUES (67, '1622', '01a2fcb1-6bbe-74a0-8841-60bfb419ea3d', '2027-01-09 23:03:35.614657+00', NULL, NULL, 'orders', '', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22222c226e223a352c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_7 VALUES (72, '1622', '01a2fcb1-6bbe-74bb-8a74-9ec20f6cffa3', '2027-01-09 23:03:35.614749+00', NULL, NULL, 'orders', '', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22222c226e223a31312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_7 VALUES (73, '1622', '01a2fcb1-6bbe-74bc-ad21-ff24eef88216', '2027-01-09 23:03:35.614764+00', NULL, NULL, 'orders', '', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22222c226e223a31322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');


--
-- Data for Name: mark; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.mark VALUES ('orders', 0, '0f1caa19-a9f6-4eb3-a703-030cf67b5c98', false);
INSERT INTO postrider.mark VALUES ('orders', 2, '0f1caa19-a9f6-4eb3-a703-030cf67b5c98', false);
INSERT INTO postrider.mark VALUES ('orders', 4, '0f1caa19-a9f6-4eb3-a703-030cf67b5c98', false);
INSERT INTO postrider.mark VALUES ('orders', 6, '0f1caa19-a9f6-4eb3-a703-030cf67b5c98', false);
INSERT INTO postrider.mark VALUES ('orders', 1, '439c3156-a606-49e9-9ce3-f9433b3f8827', false);
INSERT INTO postrider.mark VALUES ('orders', 3, '439c3156-a606-49e9-9ce3-f9433b3f8827', false);
INSERT INTO postrider.mark VALUES ('orders', 5, '439c3156-a606-49e9-9ce3-f9433b3f8827', false);
INSERT INTO postrider.mark VALUES ('orders', 7, '439c3156-a606-49e9-9ce3-f9433b3f8827', false);
INSERT INTO postrider.mark VALUES ('audit', 7, '6166acd1-093f-450e-b044-6ab16539a6ef', false);
INSERT INTO postrider.mark VALUES ('audit', 3, 'dc15b9b6-d3d3-4ead-b1fb-62ba24001b5b', false);
INSERT INTO postrider.mark VALUES ('audit', 0, '04869735-cab9-46ce-a987-0344914eb6c5', false);
INSERT INTO postrider.mark VALUES ('audit', 6, '1c24de5f-7da1-474e-a897-539284e59614', false);
INSERT INTO postrider.mark VALUES ('audit', 5, 'be7e0e53-d107-4db3-82fd-cc2f404f78b3', false);
INSERT INTO postrider.mark VALUES ('audit', 1, '7acf2aca-e1d2-4ec8-9012-73ec094439a4', false);
INSERT INTO postrider.mark VALUES ('audit', 2, '6a98511b-5adf-4d98-a3ed-47e6f285f628', false);
INSERT INTO postrider.mark VALUES ('audit', 4, 'ccd7a4e9-1990-4055-9585-cbffc34a843f', false);
INSERT INTO postrider.mark VALUES ('idle', 7, '5a96ba6d-4908-4718-bc91-f5489699d115', false);
INSERT INTO postrider.mark VALUES ('idle', 3, '1ba96cb1-7472-4e36-a2fe-fa1df10c2381', false);
INSERT INTO postrider.mark VALUES ('idle', 0, 'b93f464b-977a-403e-ad0e-179ed3b0db6c', false);
INSERT INTO postrider.mark VALUES ('idle', 2, '1860a137-e0c8-466a-b818-9cfef07e37b9', false);
INSERT INTO postrider.mark VALUES ('idle', 6, '2b9d9934-e219-499a-8526-a1ef6c2e5e3e', false);
INSERT INTO postrider.mark VALUES ('idle', 1, '118261c4-034e-4f51-8da4-2732d17ba601', false);
INSERT INTO postrider.mark VALUES ('idle', 4, 'b7f1deb4-ea94-4173-b20a-025e0a6c53e6', false);
INSERT INTO postrider.mark VALUES ('idle', 5, '7d5adc96-d98a-4372-b96a-34eee53e720a', false);


--
-- Data for Name: member; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.member VALUES ('idle-1', '{idle}', '2027-01-09 23:03:39.230048+00', '-infinity', NULL, '2027-01-09 23:03:41.164454+00', NULL);


--
-- Data for Name: meta; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.meta VALUES ('version', '21');
INSERT INTO postrider.meta VALUES ('compatible_from', '17');
INSERT INTO postrider.meta VALUES ('postrider_capture_suppliers_d7b19661', '{"key": ["id"], "oid": 17897, "table": "public.suppliers", "topic": "suppliers", "outbox": "postrider", "columns": ["name"], "version": 2, "partitions": 0}');
INSERT INTO postrider.meta VALUES ('adopted_shipments_afe92f', '{"route": "shipments", "stage": "switched", "table": "public.shipments", "topic": "shipments", "columns": ["id", "aggregate_id", "event_type", "payload", "status"], "options": {"mapping": {"id": {"column": "id"}, "key": {"column": "aggregate_id"}, "sent": {"constant": "sent"}, "type": {"column": "event_type"}, "zone": {}, "topic": {"constant": "shipments"}, "decode": {}, "failed": {"constant": "failed"}, "status": {"column": "status"}, "headers": {}, "payload": {"column": "payload"}, "pending": {"constant": "pending"}, "sent_at": {"column": "sent_at"}, "not_before": {}, "abandoned_at": {}, "content_type": {}}}, "version": 2, "can_mark": true, "collected": true, "has_status": true, "relay_marks": true}');
INSERT INTO postrider.meta VALUES ('shards', '8');
INSERT INTO postrider.meta VALUES ('final_0', '{"at": "2027-01-09T23:03:36.209027+00:00", "id": "01a2fcb1-6bbb-7789-adc9-b6c24b5a19c9", "seq": 55, "xid": "1629"}');
INSERT INTO postrider.meta VALUES ('final_1', '{"at": "2027-01-09T23:03:36.209106+00:00", "id": "01a2fcb1-6bbe-74a5-b5dc-aaffe9abcb9b", "seq": 70, "xid": "1629"}');
INSERT INTO postrider.meta VALUES ('final_2', '{"at": "2027-01-09T23:03:36.209135+00:00", "id": "01a2fcb1-6bbb-778e-9ccc-f6bd9c9022d2", "seq": 57, "xid": "1629"}');
INSERT INTO postrider.meta VALUES ('final_3', '{"at": "2027-01-09T23:03:36.20916+00:00", "id": "01a2fcb1-6bbe-74ba-8b31-020296965af3", "seq": 71, "xid": "1629"}');
INSERT INTO postrider.meta VALUES ('final_4', '{"at": "2027-01-09T23:03:36.209186+00:00", "id": "01a2fcb1-6bbe-74b9-ad37-369997e37b31", "seq": 60, "xid": "1629"}');
INSERT INTO postrider.meta VALUES ('final_5', '{"at": "2027-01-09T23:03:36.209206+00:00", "id": "01a2fcb1-6bbe-74a1-8968-351adec6646e", "seq": 68, "xid": "1629"}');
INSERT INTO postrider.meta VALUES ('final_6', '{"at": "2027-01-09T23:03:36.209232+00:00", "id": "01a2fcb1-6bbb-778f-848d-1a869b1a3bd1", "seq": 58, "xid": "1629"}');
INSERT INTO postrider.meta VALUES ('final_7', '{"at": "2027-01-09T23:03:36.209252+00:00", "id": "01a2fcb1-6bbe-74bc-ad21-ff24eef88216", "seq": 73, "xid": "1629"}');
INSERT INTO postrider.meta VALUES ('split_from_2', '{"at": "2027-01-09T23:03:36.255097+00:00", "tails": [60, 73]}');


--
-- Data for Name: parked; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.parked VALUES ('orders', 0, 11, 32, 'failed', true, NULL, 0, 1, 'the customer''s name is too long', '2027-01-09 23:03:35.332532+00', '2027-01-09 23:03:35.332532+00', 'failed4', '01a2fcb1-6a10-7bb4-a33e-3bea4650ab4c', '2027-01-09 23:03:35.185097+00', NULL, NULL, 'orders', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656434222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d', 'permanent', '[{"at": "2027-01-09T23:03:35.332527+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 0, 29, 33, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.332546+00', '2027-01-09 23:03:35.332546+00', 'failed4', '01a2fcb1-6a13-7afb-9880-4ae568cb761a', '2027-01-09 23:03:35.187915+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 12, 34, 'failed', true, NULL, 0, 1, 'the customer''s name is too long', '2027-01-09 23:03:35.332563+00', '2027-01-09 23:03:35.332563+00', 'failed7', '01a2fcb1-6a10-7bbd-88c7-b735be5c0709', '2027-01-09 23:03:35.185148+00', NULL, NULL, 'orders', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656437222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d', 'permanent', '[{"at": "2027-01-09T23:03:35.332559+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 0, 30, 35, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.332577+00', '2027-01-09 23:03:35.332577+00', 'failed7', '01a2fcb1-6a13-7aff-9723-8556b110e1c8', '2027-01-09 23:03:35.187961+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 2, 25, 25, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.332281+00', '2027-01-09 23:03:35.332281+00', 'failed0', '01a2fcb1-6a13-7af0-9376-08246d357669', '2027-01-09 23:03:35.187835+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 2, 26, 26, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.3323+00', '2027-01-09 23:03:35.3323+00', 'failed1', '01a2fcb1-6a13-7af2-8145-ba649ab1fdb3', '2027-01-09 23:03:35.187866+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 2, 27, 29, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.33247+00', '2027-01-09 23:03:35.33247+00', 'failed2', '01a2fcb1-6a13-7af5-9887-9220efcbaf0a', '2027-01-09 23:03:35.187884+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 6, 28, 31, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.332514+00', '2027-01-09 23:03:35.332514+00', 'failed3', '01a2fcb1-6a13-7af8-b72d-15651d76a689', '2027-01-09 23:03:35.1879+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 4, 31, 37, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.332614+00', '2027-01-09 23:03:35.332614+00', 'failed9', '01a2fcb1-6a13-7b04-8723-fe58d9f02dc3', '2027-01-09 23:03:35.187991+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 2, 32, 39, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.332642+00', '2027-01-09 23:03:35.332642+00', 'failed10', '01a2fcb1-6a13-7b05-97bd-b30b1f57c3cf', '2027-01-09 23:03:35.188005+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 6, 33, 41, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.33267+00', '2027-01-09 23:03:35.33267+00', 'failed11', '01a2fcb1-6a13-7b07-83c9-5d10cbeed22b', '2027-01-09 23:03:35.18802+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 2, 34, 43, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.332706+00', '2027-01-09 23:03:35.332706+00', 'later4', '01a2fcb1-6a14-79a1-a3a0-c6ed2cedf0fd', '2027-01-09 23:03:35.19053+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 4, 35, 45, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.333948+00', '2027-01-09 23:03:35.333948+00', 'later8', '01a2fcb1-6a14-79a7-bfc2-b1d8e93e68fe', '2027-01-09 23:03:35.190594+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 4, 36, 47, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.333988+00', '2027-01-09 23:03:35.333988+00', 'later9', '01a2fcb1-6a14-79aa-a511-755ba3dda3f4', '2027-01-09 23:03:35.190609+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 2, 37, 49, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.334028+00', '2027-01-09 23:03:35.334028+00', 'later10', '01a2fcb1-6a14-79ac-8b1e-bfebafd16c47', '2027-01-09 23:03:35.190624+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 2, 7, 23, 'failed', true, NULL, 0, 1, 'the customer''s name is too long', '2027-01-09 23:03:35.332068+00', '2027-01-09 23:03:35.332068+00', 'failed0', '01a2fcb1-6a10-7ba9-96f6-f7d1f3b038a7', '2027-01-09 23:03:35.185001+00', NULL, NULL, 'orders', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656430222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d', 'permanent', '[{"at": "2027-01-09T23:03:35.332057+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 2, 8, 24, 'failed', true, NULL, 0, 1, 'the customer''s name is too long', '2027-01-09 23:03:35.332256+00', '2027-01-09 23:03:35.332256+00', 'failed1', '01a2fcb1-6a10-7bad-862c-abd92e76ccfb', '2027-01-09 23:03:35.185043+00', NULL, NULL, 'orders', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656431222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d', 'permanent', '[{"at": "2027-01-09T23:03:35.332249+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 2, 9, 28, 'failed', true, NULL, 0, 1, 'the customer''s name is too long', '2027-01-09 23:03:35.332335+00', '2027-01-09 23:03:35.332335+00', 'failed2', '01a2fcb1-6a10-7bb0-8eb9-db9b615229c7', '2027-01-09 23:03:35.185064+00', NULL, NULL, 'orders', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656432222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d', 'permanent', '[{"at": "2027-01-09T23:03:35.332329+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 6, 10, 30, 'failed', true, NULL, 0, 1, 'the customer''s name is too long', '2027-01-09 23:03:35.332495+00', '2027-01-09 23:03:35.332495+00', 'failed3', '01a2fcb1-6a10-7bb1-9145-9034f12c416c', '2027-01-09 23:03:35.185081+00', NULL, NULL, 'orders', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656433222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d', 'permanent', '[{"at": "2027-01-09T23:03:35.332488+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 4, 13, 36, 'failed', true, NULL, 0, 1, 'the customer''s name is too long', '2027-01-09 23:03:35.332592+00', '2027-01-09 23:03:35.332592+00', 'failed9', '01a2fcb1-6a10-7bc1-b66f-0542e97ba38a', '2027-01-09 23:03:35.185178+00', NULL, NULL, 'orders', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656439222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d', 'permanent', '[{"at": "2027-01-09T23:03:35.332589+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 2, 14, 38, 'failed', true, NULL, 0, 1, 'the customer''s name is too long', '2027-01-09 23:03:35.33263+00', '2027-01-09 23:03:35.33263+00', 'failed10', '01a2fcb1-6a10-7bc3-8a8f-862087e52102', '2027-01-09 23:03:35.185192+00', NULL, NULL, 'orders', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c65643130222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d', 'permanent', '[{"at": "2027-01-09T23:03:35.332626+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 6, 15, 40, 'failed', true, NULL, 0, 1, 'the customer''s name is too long', '2027-01-09 23:03:35.332658+00', '2027-01-09 23:03:35.332658+00', 'failed11', '01a2fcb1-6a10-7bc5-8bd9-ab8422ac8895', '2027-01-09 23:03:35.185207+00', NULL, NULL, 'orders', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c65643131222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d', 'permanent', '[{"at": "2027-01-09T23:03:35.332654+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 2, 16, 42, 'retrying', true, '2027-01-09 23:04:35.332685+00', 0, 1, 'refused this time', '2027-01-09 23:03:35.33269+00', '2027-01-09 23:03:35.33269+00', 'later4', '01a2fcb1-6a11-7e37-b4e6-b9d12136cb7f', '2027-01-09 23:03:35.186166+00', NULL, NULL, 'orders', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657234222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', 'retryable', '[{"at": "2027-01-09T23:03:35.332686+00:00", "class": "retryable", "error": "refused this time", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 4, 17, 44, 'retrying', true, '2027-01-09 23:04:35.333907+00', 0, 1, 'refused this time', '2027-01-09 23:03:35.333923+00', '2027-01-09 23:03:35.333923+00', 'later8', '01a2fcb1-6a11-7e3f-bf99-3b4a0b45aac9', '2027-01-09 23:03:35.186229+00', NULL, NULL, 'orders', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657238222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', 'retryable', '[{"at": "2027-01-09T23:03:35.333914+00:00", "class": "retryable", "error": "refused this time", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 4, 18, 46, 'retrying', true, '2027-01-09 23:04:35.333963+00', 0, 1, 'refused this time', '2027-01-09 23:03:35.333971+00', '2027-01-09 23:03:35.333971+00', 'later9', '01a2fcb1-6a11-7e40-9abd-6577955f8ad8', '2027-01-09 23:03:35.186244+00', NULL, NULL, 'orders', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657239222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', 'retryable', '[{"at": "2027-01-09T23:03:35.333965+00:00", "class": "retryable", "error": "refused this time", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 2, 19, 48, 'retrying', true, '2027-01-09 23:04:35.334006+00', 0, 1, 'refused this time', '2027-01-09 23:03:35.334012+00', '2027-01-09 23:03:35.334012+00', 'later10', '01a2fcb1-6a11-7e42-9bb0-2669394f1d4d', '2027-01-09 23:03:35.18626+00', NULL, NULL, 'orders', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c617465723130222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', 'retryable', '[{"at": "2027-01-09T23:03:35.334008+00:00", "class": "retryable", "error": "refused this time", "number": 1}]');
INSERT INTO postrider.parked VALUES ('audit', 6, 38, 50, 'scheduled', false, '2200-01-01 00:00:00+00', 0, 0, '', '2027-01-09 23:03:35.347099+00', '2027-01-09 23:03:35.347099+00', 'far', '01a2fcb1-6a17-76b2-8063-f2ffd3896e5b', '2027-01-09 23:03:35.191543+00', '2200-01-01 00:00:00+00', NULL, 'orders', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22666172222c226e223a312c226f7264657273223a227363686564756c6564222c226175646974223a227363686564756c6564227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 6, 38, 27, 'scheduled', false, '2200-01-01 00:00:00+00', 0, 0, '', '2027-01-09 23:03:35.332315+00', '2027-01-09 23:03:35.332315+00', 'far', '01a2fcb1-6a17-76b2-8063-f2ffd3896e5b', '2027-01-09 23:03:35.191543+00', '2200-01-01 00:00:00+00', NULL, 'orders', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22666172222c226e223a312c226f7264657273223a227363686564756c6564222c226175646974223a227363686564756c6564227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 5, 27, 2, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.330516+00', '2027-01-09 23:03:35.330516+00', 'failed5', '01a2fcb1-6a13-7afc-bb8f-699de3c91821', '2027-01-09 23:03:35.187931+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 3, 28, 4, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.330601+00', '2027-01-09 23:03:35.330601+00', 'failed6', '01a2fcb1-6a13-7afe-bdae-074193ea2d0d', '2027-01-09 23:03:35.187946+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 3, 29, 6, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.330635+00', '2027-01-09 23:03:35.330635+00', 'failed8', '01a2fcb1-6a13-7b01-8b13-5b0ee23af2f2', '2027-01-09 23:03:35.187976+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 5, 30, 8, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.330698+00', '2027-01-09 23:03:35.330698+00', 'later0', '01a2fcb1-6a14-7996-840b-2f666537c243', '2027-01-09 23:03:35.190427+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 5, 31, 10, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.330733+00', '2027-01-09 23:03:35.330733+00', 'later1', '01a2fcb1-6a14-799a-952d-7cd422a4fb6d', '2027-01-09 23:03:35.190473+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 5, 32, 12, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.330764+00', '2027-01-09 23:03:35.330764+00', 'later2', '01a2fcb1-6a14-799d-8b4a-1bcf4034617a', '2027-01-09 23:03:35.190492+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 3, 33, 14, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.330794+00', '2027-01-09 23:03:35.330794+00', 'later3', '01a2fcb1-6a14-799f-8a23-1dd8efaa0222', '2027-01-09 23:03:35.190509+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 3, 34, 16, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.330823+00', '2027-01-09 23:03:35.330823+00', 'later5', '01a2fcb1-6a14-79a3-9930-8a83e647ee01', '2027-01-09 23:03:35.190549+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 5, 35, 18, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.330852+00', '2027-01-09 23:03:35.330852+00', 'later6', '01a2fcb1-6a14-79a5-83f5-2ea8f41fdf99', '2027-01-09 23:03:35.190564+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 3, 36, 20, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.330881+00', '2027-01-09 23:03:35.330881+00', 'later7', '01a2fcb1-6a14-79a6-85cc-aec734bc5d32', '2027-01-09 23:03:35.190579+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 5, 37, 22, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:03:35.330911+00', '2027-01-09 23:03:35.330911+00', 'later11', '01a2fcb1-6a14-79ae-b66f-af8f7d348e61', '2027-01-09 23:03:35.190639+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 5, 9, 1, 'failed', true, NULL, 0, 1, 'the customer''s name is too long', '2027-01-09 23:03:35.330173+00', '2027-01-09 23:03:35.330173+00', 'failed5', '01a2fcb1-6a10-7bb6-9bb2-fd9885328408', '2027-01-09 23:03:35.185116+00', NULL, NULL, 'orders', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656435222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d', 'permanent', '[{"at": "2027-01-09T23:03:35.330157+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 3, 10, 3, 'failed', true, NULL, 0, 1, 'the customer''s name is too long', '2027-01-09 23:03:35.330581+00', '2027-01-09 23:03:35.330581+00', 'failed6', '01a2fcb1-6a10-7bbb-bc5f-8a2a50185949', '2027-01-09 23:03:35.185132+00', NULL, NULL, 'orders', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656436222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d', 'permanent', '[{"at": "2027-01-09T23:03:35.330573+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 3, 11, 5, 'failed', true, NULL, 0, 1, 'the customer''s name is too long', '2027-01-09 23:03:35.330621+00', '2027-01-09 23:03:35.330621+00', 'failed8', '01a2fcb1-6a10-7bc0-b5f3-272a0869adc9', '2027-01-09 23:03:35.185163+00', NULL, NULL, 'orders', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c656438222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d', 'permanent', '[{"at": "2027-01-09T23:03:35.330616+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 5, 12, 7, 'retrying', true, '2027-01-09 23:04:35.330646+00', 0, 1, 'refused this time', '2027-01-09 23:03:35.330652+00', '2027-01-09 23:03:35.330652+00', 'later0', '01a2fcb1-6a11-7e30-b9c3-d3bc040a8146', '2027-01-09 23:03:35.186078+00', NULL, NULL, 'orders', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657230222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', 'retryable', '[{"at": "2027-01-09T23:03:35.330648+00:00", "class": "retryable", "error": "refused this time", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 5, 13, 9, 'retrying', true, '2027-01-09 23:04:35.330711+00', 0, 1, 'refused this time', '2027-01-09 23:03:35.330718+00', '2027-01-09 23:03:35.330718+00', 'later1', '01a2fcb1-6a11-7e33-af96-6dba68d5a964', '2027-01-09 23:03:35.186112+00', NULL, NULL, 'orders', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657231222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', 'retryable', '[{"at": "2027-01-09T23:03:35.330713+00:00", "class": "retryable", "error": "refused this time", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 5, 14, 11, 'retrying', true, '2027-01-09 23:04:35.330744+00', 0, 1, 'refused this time', '2027-01-09 23:03:35.33075+00', '2027-01-09 23:03:35.33075+00', 'later2', '01a2fcb1-6a11-7e34-9151-dea4b244de61', '2027-01-09 23:03:35.186132+00', NULL, NULL, 'orders', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657232222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', 'retryable', '[{"at": "2027-01-09T23:03:35.330746+00:00", "class": "retryable", "error": "refused this time", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 3, 15, 13, 'retrying', true, '2027-01-09 23:04:35.330775+00', 0, 1, 'refused this time', '2027-01-09 23:03:35.33078+00', '2027-01-09 23:03:35.33078+00', 'later3', '01a2fcb1-6a11-7e36-b28c-2109aafc0e2b', '2027-01-09 23:03:35.186148+00', NULL, NULL, 'orders', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657233222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', 'retryable', '[{"at": "2027-01-09T23:03:35.330776+00:00", "class": "retryable", "error": "refused this time", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 3, 16, 15, 'retrying', true, '2027-01-09 23:04:35.330804+00', 0, 1, 'refused this time', '2027-01-09 23:03:35.330809+00', '2027-01-09 23:03:35.330809+00', 'later5', '01a2fcb1-6a11-7e39-a2d5-c493e1b064d1', '2027-01-09 23:03:35.186182+00', NULL, NULL, 'orders', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657235222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', 'retryable', '[{"at": "2027-01-09T23:03:35.330805+00:00", "class": "retryable", "error": "refused this time", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 5, 17, 17, 'retrying', true, '2027-01-09 23:04:35.330833+00', 0, 1, 'refused this time', '2027-01-09 23:03:35.330838+00', '2027-01-09 23:03:35.330838+00', 'later6', '01a2fcb1-6a11-7e3b-9061-50ac635124e8', '2027-01-09 23:03:35.186198+00', NULL, NULL, 'orders', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657236222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', 'retryable', '[{"at": "2027-01-09T23:03:35.330834+00:00", "class": "retryable", "error": "refused this time", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 3, 18, 19, 'retrying', true, '2027-01-09 23:04:35.330862+00', 0, 1, 'refused this time', '2027-01-09 23:03:35.330867+00', '2027-01-09 23:03:35.330867+00', 'later7', '01a2fcb1-6a11-7e3d-8e17-4d8492323685', '2027-01-09 23:03:35.186213+00', NULL, NULL, 'orders', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c6174657237222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', 'retryable', '[{"at": "2027-01-09T23:03:35.330863+00:00", "class": "retryable", "error": "refused this time", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 5, 19, 21, 'retrying', true, '2027-01-09 23:04:35.330892+00', 0, 1, 'refused this time', '2027-01-09 23:03:35.330897+00', '2027-01-09 23:03:35.330897+00', 'later11', '01a2fcb1-6a11-7e44-8a5a-d4a759fcb340', '2027-01-09 23:03:35.186275+00', NULL, NULL, 'orders', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c617465723131222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', 'retryable', '[{"at": "2027-01-09T23:03:35.330893+00:00", "class": "retryable", "error": "refused this time", "number": 1}]');


--
-- Data for Name: receipt; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.receipt VALUES (4, 2, 'orders', 2, '01a2fcb1-6a04-790e-ad56-0e63a7a78dc6', '2027-01-09 23:03:35.348896+00', 'mem://orders', 'at-01a2fcb1-6a04-790e-ad56-0e63a7a78dc6');
INSERT INTO postrider.receipt VALUES (2, 3, 'orders', 3, '01a2fcb1-6a04-7912-9745-9015afe26036', '2027-01-09 23:03:35.348896+00', 'mem://orders', 'at-01a2fcb1-6a04-7912-9745-9015afe26036');
INSERT INTO postrider.receipt VALUES (0, 4, 'orders', 4, '01a2fcb1-6a04-7915-aaac-2d4245bff56b', '2027-01-09 23:03:35.348896+00', 'mem://orders', 'at-01a2fcb1-6a04-7915-aaac-2d4245bff56b');
INSERT INTO postrider.receipt VALUES (6, 5, 'orders', 5, '01a2fcb1-6a04-7920-bfd6-fe212a2110e9', '2027-01-09 23:03:35.348896+00', 'mem://orders', 'at-01a2fcb1-6a04-7920-bfd6-fe212a2110e9');
INSERT INTO postrider.receipt VALUES (4, 6, 'orders', 6, '01a2fcb1-6a04-7923-a51a-dc6269e9162f', '2027-01-09 23:03:35.348896+00', 'mem://orders', 'at-01a2fcb1-6a04-7923-a51a-dc6269e9162f');
INSERT INTO postrider.receipt VALUES (4, 20, 'orders', 20, '01a2fcb1-6a12-7d23-8b02-2014287b109e', '2027-01-09 23:03:35.348896+00', 'mem://orders', 'at-01a2fcb1-6a12-7d23-8b02-2014287b109e');
INSERT INTO postrider.receipt VALUES (2, 21, 'orders', 21, '01a2fcb1-6a12-7d25-8282-941cc903b69a', '2027-01-09 23:03:35.348896+00', 'mem://orders', 'at-01a2fcb1-6a12-7d25-8282-941cc903b69a');
INSERT INTO postrider.receipt VALUES (0, 22, 'orders', 22, '01a2fcb1-6a12-7d27-8ac6-c9d95e36862c', '2027-01-09 23:03:35.348896+00', 'mem://orders', 'at-01a2fcb1-6a12-7d27-8ac6-c9d95e36862c');
INSERT INTO postrider.receipt VALUES (6, 23, 'orders', 23, '01a2fcb1-6a12-7d31-8513-adb4f8243468', '2027-01-09 23:03:35.348896+00', 'mem://orders', 'at-01a2fcb1-6a12-7d31-8513-adb4f8243468');
INSERT INTO postrider.receipt VALUES (4, 24, 'orders', 24, '01a2fcb1-6a12-7d51-97e6-3f9310c493c1', '2027-01-09 23:03:35.348896+00', 'mem://orders', 'at-01a2fcb1-6a12-7d51-97e6-3f9310c493c1');
INSERT INTO postrider.receipt VALUES (3, 2, 'orders', 2, '01a2fcb1-6a04-7917-aff9-0af773d3ba49', '2027-01-09 23:03:35.338055+00', 'mem://orders', 'at-01a2fcb1-6a04-7917-aff9-0af773d3ba49');
INSERT INTO postrider.receipt VALUES (3, 3, 'orders', 3, '01a2fcb1-6a04-791a-86bf-dd78ad40017c', '2027-01-09 23:03:35.338055+00', 'mem://orders', 'at-01a2fcb1-6a04-791a-86bf-dd78ad40017c');
INSERT INTO postrider.receipt VALUES (5, 4, 'orders', 4, '01a2fcb1-6a04-791c-be2c-acfd935cb3ee', '2027-01-09 23:03:35.338055+00', 'mem://orders', 'at-01a2fcb1-6a04-791c-be2c-acfd935cb3ee');
INSERT INTO postrider.receipt VALUES (5, 5, 'orders', 5, '01a2fcb1-6a04-791f-925d-3621c839e17e', '2027-01-09 23:03:35.338055+00', 'mem://orders', 'at-01a2fcb1-6a04-791f-925d-3621c839e17e');
INSERT INTO postrider.receipt VALUES (5, 6, 'orders', 6, '01a2fcb1-6a04-7921-bd71-ffb7aa6310f1', '2027-01-09 23:03:35.338055+00', 'mem://orders', 'at-01a2fcb1-6a04-7921-bd71-ffb7aa6310f1');
INSERT INTO postrider.receipt VALUES (1, 7, 'orders', 7, '01a2fcb1-6a04-7925-879a-282821c49813', '2027-01-09 23:03:35.338055+00', 'mem://orders', 'at-01a2fcb1-6a04-7925-879a-282821c49813');
INSERT INTO postrider.receipt VALUES (1, 8, 'orders', 8, '01a2fcb1-6a04-7926-a996-5f9f3549779c', '2027-01-09 23:03:35.338055+00', 'mem://orders', 'at-01a2fcb1-6a04-7926-a996-5f9f3549779c');
INSERT INTO postrider.receipt VALUES (3, 20, 'orders', 20, '01a2fcb1-6a12-7d2b-a005-1b877993ded3', '2027-01-09 23:03:35.338055+00', 'mem://orders', 'at-01a2fcb1-6a12-7d2b-a005-1b877993ded3');
INSERT INTO postrider.receipt VALUES (3, 21, 'orders', 21, '01a2fcb1-6a12-7d2c-9305-81910dcf51b3', '2027-01-09 23:03:35.338055+00', 'mem://orders', 'at-01a2fcb1-6a12-7d2c-9305-81910dcf51b3');
INSERT INTO postrider.receipt VALUES (5, 22, 'orders', 22, '01a2fcb1-6a12-7d2e-ad5f-928f2ca3fc6b', '2027-01-09 23:03:35.338055+00', 'mem://orders', 'at-01a2fcb1-6a12-7d2e-ad5f-928f2ca3fc6b');
INSERT INTO postrider.receipt VALUES (5, 23, 'orders', 23, '01a2fcb1-6a12-7d2f-9082-8302504a799d', '2027-01-09 23:03:35.338055+00', 'mem://orders', 'at-01a2fcb1-6a12-7d2f-9082-8302504a799d');
INSERT INTO postrider.receipt VALUES (5, 24, 'orders', 24, '01a2fcb1-6a12-7d4e-a4ff-c791610cb92b', '2027-01-09 23:03:35.338055+00', 'mem://orders', 'at-01a2fcb1-6a12-7d4e-a4ff-c791610cb92b');
INSERT INTO postrider.receipt VALUES (1, 25, 'orders', 25, '01a2fcb1-6a12-7d53-b321-e67e28cf1388', '2027-01-09 23:03:35.338055+00', 'mem://orders', 'at-01a2fcb1-6a12-7d53-b321-e67e28cf1388');
INSERT INTO postrider.receipt VALUES (1, 26, 'orders', 26, '01a2fcb1-6a12-7d54-9a48-75b932d5a320', '2027-01-09 23:03:35.338055+00', 'mem://orders', 'at-01a2fcb1-6a12-7d54-9a48-75b932d5a320');


--
-- Data for Name: retention; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.retention VALUES (7, 0, 0, '2027-01-09 23:03:35.279083+00', NULL);
INSERT INTO postrider.retention VALUES (3, 0, 0, '2027-01-09 23:03:35.279083+00', NULL);
INSERT INTO postrider.retention VALUES (5, 0, 0, '2027-01-09 23:03:35.279083+00', NULL);
INSERT INTO postrider.retention VALUES (1, 0, 0, '2027-01-09 23:03:35.279083+00', NULL);
INSERT INTO postrider.retention VALUES (2, 0, 0, '2027-01-09 23:03:35.291971+00', NULL);
INSERT INTO postrider.retention VALUES (0, 0, 0, '2027-01-09 23:03:35.291971+00', NULL);
INSERT INTO postrider.retention VALUES (4, 0, 0, '2027-01-09 23:03:35.291971+00', NULL);
INSERT INTO postrider.retention VALUES (6, 0, 0, '2027-01-09 23:03:35.291971+00', NULL);


--
-- Data for Name: route; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.route VALUES ('shipments', NULL, '', '', '2027-01-09 23:03:35.12266+00');


--
-- Data for Name: timer; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: shipments; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.shipments VALUES (1, 'a', '', '1', 'pending', NULL);
INSERT INTO public.shipments VALUES (2, 'a', '', '2', 'pending', NULL);


--
-- Data for Name: suppliers; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.suppliers VALUES (1, 'before', 0);
INSERT INTO public.suppliers VALUES (2, 'after', 0);


--
-- Name: adopted_shipments_afe92f_last; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.adopted_shipments_afe92f_last', 2, true);


--
-- Name: adopted_shipments_afe92f_refused_n_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.adopted_shipments_afe92f_refused_n_seq', 1, false);


--
-- Name: adopted_shipments_afe92f_skipped; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.adopted_shipments_afe92f_skipped', 1, false);


--
-- Name: audit_id_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.audit_id_seq', 3, true);


--
-- Name: capture_last; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.capture_last', 45, true);


--
-- Name: log_0_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.log_0_seq', 78, true);


--
-- Name: log_1_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.log_1_seq', 92, true);


--
-- Name: log_2_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.log_2_seq', 69, true);


--
-- Name: log_3_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.log_3_seq', 80, true);


--
-- Name: log_4_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.log_4_seq', 65, true);


--
-- Name: log_5_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.log_5_seq', 82, true);


--
-- Name: log_6_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.log_6_seq', 63, true);


--
-- Name: log_7_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.log_7_seq', 73, true);


--
-- Name: parked_arrival_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.parked_arrival_seq', 50, true);


--
-- Name: wake_budget; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.wake_budget', 1, true);


--
-- Name: shipments_id_seq; Type: SEQUENCE SET; Schema: public; Owner: -
--

SELECT pg_catalog.setval('public.shipments_id_seq', 2, true);


--
-- Name: adopted_shipments_afe92f_moved adopted_shipments_afe92f_moved_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.adopted_shipments_afe92f_moved
    ADD CONSTRAINT adopted_shipments_afe92f_moved_pkey PRIMARY KEY (id, status);


--
-- Name: adopted_shipments_afe92f_refused adopted_shipments_afe92f_refused_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.adopted_shipments_afe92f_refused
    ADD CONSTRAINT adopted_shipments_afe92f_refused_pkey PRIMARY KEY (n);


--
-- Name: audit_part audit_part_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.audit_part
    ADD CONSTRAINT audit_part_pkey PRIMARY KEY (audit_id, route, shard, last_seq);


--
-- Name: audit audit_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.audit
    ADD CONSTRAINT audit_pkey PRIMARY KEY (id);


--
-- Name: backfill backfill_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.backfill
    ADD CONSTRAINT backfill_pkey PRIMARY KEY (capture, topic);


--
-- Name: cron cron_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.cron
    ADD CONSTRAINT cron_pkey PRIMARY KEY (topic);


--
-- Name: cursor cursor_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.cursor
    ADD CONSTRAINT cursor_pkey PRIMARY KEY (route, shard);


--
-- Name: fleet fleet_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.fleet
    ADD CONSTRAINT fleet_pkey PRIMARY KEY (relay);


--
-- Name: gap gap_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.gap
    ADD CONSTRAINT gap_pkey PRIMARY KEY (route, shard, id);


--
-- Name: inbox inbox_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.inbox
    ADD CONSTRAINT inbox_pkey PRIMARY KEY (consumer, id);


--
-- Name: log_0 log_0_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.log_0
    ADD CONSTRAINT log_0_pkey PRIMARY KEY (seq);


--
-- Name: log_1 log_1_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.log_1
    ADD CONSTRAINT log_1_pkey PRIMARY KEY (seq);


--
-- Name: log_2 log_2_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.log_2
    ADD CONSTRAINT log_2_pkey PRIMARY KEY (seq);


--
-- Name: log_3 log_3_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.log_3
    ADD CONSTRAINT log_3_pkey PRIMARY KEY (seq);


--
-- Name: log_4 log_4_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.log_4
    ADD CONSTRAINT log_4_pkey PRIMARY KEY (seq);


--
-- Name: log_5 log_5_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.log_5
    ADD CONSTRAINT log_5_pkey PRIMARY KEY (seq);


--
-- Name: log_6 log_6_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.log_6
    ADD CONSTRAINT log_6_pkey PRIMARY KEY (seq);


--
-- Name: log_7 log_7_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.log_7
    ADD CONSTRAINT log_7_pkey PRIMARY KEY (seq);


--
-- Name: mark mark_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.mark
    ADD CONSTRAINT mark_pkey PRIMARY KEY (route, shard);


--
-- Name: member member_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.member
    ADD CONSTRAINT member_pkey PRIMARY KEY (owner);


--
-- Name: meta meta_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.meta
    ADD CONSTRAINT meta_pkey PRIMARY KEY (name);


--
-- Name: parked parked_due_check; Type: CHECK CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE postrider.parked
    ADD CONSTRAINT parked_due_check CHECK (
CASE
    WHEN (state = ANY (ARRAY['pending'::text, 'retrying'::text, 'scheduled'::text])) THEN (due_at IS NOT NULL)
    WHEN (state = 'blocked'::text) THEN (((due_at IS NULL) AND closes) OR ((due_at IS NOT NULL) AND (due_at = '-infinity'::timestamp with time zone)))
    WHEN (state = 'discarded'::text) THEN true
    ELSE ((due_at IS NULL) OR ((due_at = '-infinity'::timestamp with time zone) AND closes))
END) NOT VALID;


--
-- Name: parked parked_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.parked
    ADD CONSTRAINT parked_pkey PRIMARY KEY (route, shard, seq);


--
-- Name: parked parked_shard_check; Type: CHECK CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE postrider.parked
    ADD CONSTRAINT parked_shard_check CHECK (((shard >= 0) AND (shard <= (8 - 1)))) NOT VALID;


--
-- Name: receipt receipt_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.receipt
    ADD CONSTRAINT receipt_pkey PRIMARY KEY (shard, slot, route);


--
-- Name: retention retention_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.retention
    ADD CONSTRAINT retention_pkey PRIMARY KEY (shard);


--
-- Name: route route_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.route
    ADD CONSTRAINT route_pkey PRIMARY KEY (name);


--
-- Name: timer timer_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.timer
    ADD CONSTRAINT timer_pkey PRIMARY KEY (key, topic, type);


--
-- Name: shipments shipments_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.shipments
    ADD CONSTRAINT shipments_pkey PRIMARY KEY (id);


--
-- Name: suppliers suppliers_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.suppliers
    ADD CONSTRAINT suppliers_pkey PRIMARY KEY (id);


--
-- Name: audit_part_seq; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX audit_part_seq ON postrider.audit_part USING btree (shard, last_seq, first_seq);


--
-- Name: inbox_handled; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX inbox_handled ON postrider.inbox USING btree (consumer, handled_at);


--
-- Name: parked_blocked; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX parked_blocked ON postrider.parked USING btree (route, shard, key, arrival) WHERE (state = 'blocked'::text);


--
-- Name: parked_closing; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX parked_closing ON postrider.parked USING btree (route, shard, key) WHERE (closes AND (state <> 'blocked'::text));


--
-- Name: parked_due; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX parked_due ON postrider.parked USING btree (route, shard, due_at, arrival) WHERE (due_at IS NOT NULL);


--
-- Name: parked_id; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX parked_id ON postrider.parked USING btree (id);


--
-- Name: parked_state; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX parked_state ON postrider.parked USING btree (state, route, shard, seq);


--
-- Name: timer_broken; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX timer_broken ON postrider.timer USING btree (retry_at) WHERE (error IS NOT NULL);


--
-- Name: timer_due; Type: INDEX; Schema: postrider; Owner: -
--

CREATE INDEX timer_due ON postrider.timer USING btree (COALESCE(retry_at, (not_before)::timestamp with time zone), created_at);


--
-- Name: log_0 commit_order; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE CONSTRAINT TRIGGER commit_order AFTER INSERT ON postrider.log_0 DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION postrider.commit_trigger();


--
-- Name: log_1 commit_order; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE CONSTRAINT TRIGGER commit_order AFTER INSERT ON postrider.log_1 DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION postrider.commit_trigger();


--
-- Name: log_2 commit_order; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE CONSTRAINT TRIGGER commit_order AFTER INSERT ON postrider.log_2 DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION postrider.commit_trigger();


--
-- Name: log_3 commit_order; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE CONSTRAINT TRIGGER commit_order AFTER INSERT ON postrider.log_3 DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION postrider.commit_trigger();


--
-- Name: log_4 commit_order; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE CONSTRAINT TRIGGER commit_order AFTER INSERT ON postrider.log_4 DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION postrider.commit_trigger();


--
-- Name: log_5 commit_order; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE CONSTRAINT TRIGGER commit_order AFTER INSERT ON postrider.log_5 DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION postrider.commit_trigger();


--
-- Name: log_6 commit_order; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE CONSTRAINT TRIGGER commit_order AFTER INSERT ON postrider.log_6 DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION postrider.commit_trigger();


--
-- Name: log_7 commit_order; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE CONSTRAINT TRIGGER commit_order AFTER INSERT ON postrider.log_7 DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION postrider.commit_trigger();


--
-- Name: log_0 commit_truncate; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER commit_truncate BEFORE TRUNCATE ON postrider.log_0 FOR EACH STATEMENT EXECUTE FUNCTION postrider.commit_trigger();


--
-- Name: log_1 commit_truncate; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER commit_truncate BEFORE TRUNCATE ON postrider.log_1 FOR EACH STATEMENT EXECUTE FUNCTION postrider.commit_trigger();


--
-- Name: log_2 commit_truncate; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER commit_truncate BEFORE TRUNCATE ON postrider.log_2 FOR EACH STATEMENT EXECUTE FUNCTION postrider.commit_trigger();


--
-- Name: log_3 commit_truncate; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER commit_truncate BEFORE TRUNCATE ON postrider.log_3 FOR EACH STATEMENT EXECUTE FUNCTION postrider.commit_trigger();


--
-- Name: log_4 commit_truncate; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER commit_truncate BEFORE TRUNCATE ON postrider.log_4 FOR EACH STATEMENT EXECUTE FUNCTION postrider.commit_trigger();


--
-- Name: log_5 commit_truncate; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER commit_truncate BEFORE TRUNCATE ON postrider.log_5 FOR EACH STATEMENT EXECUTE FUNCTION postrider.commit_trigger();


--
-- Name: log_6 commit_truncate; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER commit_truncate BEFORE TRUNCATE ON postrider.log_6 FOR EACH STATEMENT EXECUTE FUNCTION postrider.commit_trigger();


--
-- Name: log_7 commit_truncate; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER commit_truncate BEFORE TRUNCATE ON postrider.log_7 FOR EACH STATEMENT EXECUTE FUNCTION postrider.commit_trigger();


--
-- Name: timer commit_wake; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE CONSTRAINT TRIGGER commit_wake AFTER INSERT OR UPDATE ON postrider.timer DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION postrider.commit_trigger();


--
-- Name: log_0 forward_message; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER forward_message BEFORE INSERT ON postrider.log_0 FOR EACH ROW EXECUTE FUNCTION postrider.forward_message('0');

ALTER TABLE postrider.log_0 ENABLE ALWAYS TRIGGER forward_message;


--
-- Name: log_1 forward_message; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER forward_message BEFORE INSERT ON postrider.log_1 FOR EACH ROW EXECUTE FUNCTION postrider.forward_message('1');

ALTER TABLE postrider.log_1 ENABLE ALWAYS TRIGGER forward_message;


--
-- Name: member hide_erased_errors; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER hide_erased_errors BEFORE UPDATE OF report, erased_at ON postrider.member FOR EACH ROW WHEN (((new.erased_at IS NOT NULL) AND (new.report IS NOT NULL))) EXECUTE FUNCTION postrider.hide_erased_errors();


--
-- Name: parked keep_erased; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER keep_erased BEFORE INSERT OR UPDATE ON postrider.parked FOR EACH ROW WHEN (((new.content_type = 'application/x.postrider.erased'::text) AND (new.state <> 'discarded'::text))) EXECUTE FUNCTION postrider.keep_erased();


--
-- Name: shipments postrider_adopted_shipments_afe92f; Type: TRIGGER; Schema: public; Owner: -
--

CREATE TRIGGER postrider_adopted_shipments_afe92f AFTER INSERT ON public.shipments FOR EACH ROW EXECUTE FUNCTION postrider.adopted_shipments_afe92f_trigger();

ALTER TABLE public.shipments ENABLE ALWAYS TRIGGER postrider_adopted_shipments_afe92f;


--
-- Name: shipments postrider_adopted_shipments_afe92f_update; Type: TRIGGER; Schema: public; Owner: -
--

CREATE TRIGGER postrider_adopted_shipments_afe92f_update AFTER UPDATE ON public.shipments FOR EACH ROW WHEN (((
        CASE COALESCE(new.status, 'NULL'::text)
            WHEN 'pending'::text THEN 'pending'::text
            WHEN 'sent'::text THEN 'sent'::text
            WHEN 'failed'::text THEN 'failed'::text
            ELSE 'other'::text
        END = 'pending'::text) AND ((
        CASE COALESCE(old.status, 'NULL'::text)
            WHEN 'pending'::text THEN 'pending'::text
            WHEN 'sent'::text THEN 'sent'::text
            WHEN 'failed'::text THEN 'failed'::text
            ELSE 'other'::text
        END = ANY (ARRAY['sent'::text, 'failed'::text])) OR ((old.payload)::text IS DISTINCT FROM (new.payload)::text)))) EXECUTE FUNCTION postrider.adopted_shipments_afe92f_trigger();


--
-- Name: suppliers postrider_capture_suppliers_d7b19661; Type: TRIGGER; Schema: public; Owner: -
--

CREATE TRIGGER postrider_capture_suppliers_d7b19661 AFTER INSERT OR DELETE OR UPDATE ON public.suppliers FOR EACH ROW EXECUTE FUNCTION public.postrider_capture_suppliers_d7b19661_trigger();

ALTER TABLE public.suppliers ENABLE ALWAYS TRIGGER postrider_capture_suppliers_d7b19661;


--
-- Name: suppliers postrider_capture_suppliers_d7b19661_truncate; Type: TRIGGER; Schema: public; Owner: -
--

CREATE TRIGGER postrider_capture_suppliers_d7b19661_truncate BEFORE TRUNCATE ON public.suppliers FOR EACH STATEMENT EXECUTE FUNCTION public.postrider_capture_suppliers_d7b19661_trigger();

ALTER TABLE public.suppliers ENABLE ALWAYS TRIGGER postrider_capture_suppliers_d7b19661_truncate;


--
-- Name: TYPE key_of_2_shards; Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON TYPE postrider.key_of_2_shards FROM PUBLIC;


--
-- Name: TYPE message_headers; Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON TYPE postrider.message_headers FROM PUBLIC;


--
-- Name: TYPE message_payload; Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON TYPE postrider.message_payload FROM PUBLIC;


--
-- Name: TYPE message_time; Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON TYPE postrider.message_time FROM PUBLIC;


--
-- Name: TYPE message_topic; Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON TYPE postrider.message_topic FROM PUBLIC;


--
-- Name: TYPE message_type; Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON TYPE postrider.message_type FROM PUBLIC;


--
-- Name: TYPE split_into_8_shards; Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON TYPE postrider.split_into_8_shards FROM PUBLIC;


--
-- Name: FUNCTION adopted_shipments_afe92f_attached(); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.adopted_shipments_afe92f_attached() FROM PUBLIC;


--
-- Name: TABLE adopted_shipments_afe92f_ids; Type: ACL; Schema: postrider; Owner: -
--

GRANT SELECT ON TABLE postrider.adopted_shipments_afe92f_ids TO PUBLIC;


--
-- Name: FUNCTION adopted_shipments_afe92f_mark(uuid[], text[], boolean[]); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.adopted_shipments_afe92f_mark(uuid[], text[], boolean[]) FROM PUBLIC;


--
-- Name: FUNCTION adopted_shipments_afe92f_trigger(); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.adopted_shipments_afe92f_trigger() FROM PUBLIC;


--
-- Name: FUNCTION await_timer(from_due timestamp with time zone, from_created timestamp with time zone, due_by timestamp with time zone); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.await_timer(from_due timestamp with time zone, from_created timestamp with time zone, due_by timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION cancel(topic text, key text, type text); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.cancel(topic text, key text, type text) FROM PUBLIC;


--
-- Name: FUNCTION capture("table" regclass, topic text, columns text[]); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.capture("table" regclass, topic text, columns text[]) FROM PUBLIC;


--
-- Name: FUNCTION capture_check(source regclass, topic text, columns text[]); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.capture_check(source regclass, topic text, columns text[]) FROM PUBLIC;


--
-- Name: FUNCTION capture_drop(qualified text, keep text); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.capture_drop(qualified text, keep text) FROM PUBLIC;


--
-- Name: FUNCTION capture_functions(source regclass, object text, record jsonb); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.capture_functions(source regclass, object text, record jsonb) FROM PUBLIC;


--
-- Name: FUNCTION capture_name(qualified text); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.capture_name(qualified text) FROM PUBLIC;


--
-- Name: FUNCTION capture_watch(qualified text, record jsonb); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.capture_watch(qualified text, record jsonb) FROM PUBLIC;


--
-- Name: FUNCTION commit_order(log name, mine bigint, own xid8); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.commit_order(log name, mine bigint, own xid8) FROM PUBLIC;


--
-- Name: FUNCTION commit_trigger(); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.commit_trigger() FROM PUBLIC;


--
-- Name: FUNCTION cron_enqueue(topic text, type text, run_at timestamp with time zone, id uuid); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.cron_enqueue(topic text, type text, run_at timestamp with time zone, id uuid) FROM PUBLIC;


--
-- Name: FUNCTION enqueue(topic text, payload bytea, key text, type text, headers json, content_type text, not_before timestamp with time zone, expires timestamp with time zone, id uuid); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.enqueue(topic text, payload bytea, key text, type text, headers json, content_type text, not_before timestamp with time zone, expires timestamp with time zone, id uuid) FROM PUBLIC;


--
-- Name: FUNCTION enqueue_text(topic text, payload json, key text, type text, headers json, content_type text, not_before timestamp with time zone, expires timestamp with time zone, id uuid); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.enqueue_text(topic text, payload json, key text, type text, headers json, content_type text, not_before timestamp with time zone, expires timestamp with time zone, id uuid) FROM PUBLIC;


--
-- Name: FUNCTION enqueue_text(topic text, payload jsonb, key text, type text, headers json, content_type text, not_before timestamp with time zone, expires timestamp with time zone, id uuid); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.enqueue_text(topic text, payload jsonb, key text, type text, headers json, content_type text, not_before timestamp with time zone, expires timestamp with time zone, id uuid) FROM PUBLIC;


--
-- Name: FUNCTION enqueue_text(topic text, payload text, key text, type text, headers json, content_type text, not_before timestamp with time zone, expires timestamp with time zone, id uuid); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.enqueue_text(topic text, payload text, key text, type text, headers json, content_type text, not_before timestamp with time zone, expires timestamp with time zone, id uuid) FROM PUBLIC;


--
-- Name: FUNCTION fire_timers(from_due timestamp with time zone, from_created timestamp with time zone, max_rows integer, max_bytes bigint, retry_after interval); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.fire_timers(from_due timestamp with time zone, from_created timestamp with time zone, max_rows integer, max_bytes bigint, retry_after interval) FROM PUBLIC;


--
-- Name: FUNCTION forward_message(); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.forward_message() FROM PUBLIC;


--
-- Name: FUNCTION hide_erased_errors(); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.hide_erased_errors() FROM PUBLIC;


--
-- Name: FUNCTION keep_erased(); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.keep_erased() FROM PUBLIC;


--
-- Name: FUNCTION lock_keys(VARIADIC keys text[]); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.lock_keys(VARIADIC keys text[]) FROM PUBLIC;


--
-- Name: FUNCTION next_timer(from_due timestamp with time zone, from_created timestamp with time zone); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.next_timer(from_due timestamp with time zone, from_created timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION schedule_bytes(topic text, payload bytea, key text, type text, headers json, content_type text, not_before timestamp with time zone, expires timestamp with time zone, id uuid, latest timestamp with time zone); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.schedule_bytes(topic text, payload bytea, key text, type text, headers json, content_type text, not_before timestamp with time zone, expires timestamp with time zone, id uuid, latest timestamp with time zone) FROM PUBLIC;


--
-- Name: FUNCTION shard_of(key text); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.shard_of(key text) FROM PUBLIC;


--
-- Name: FUNCTION takes_topic(patterns text[], topic text); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.takes_topic(patterns text[], topic text) FROM PUBLIC;


--
-- Name: FUNCTION uncapture("table" regclass); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.uncapture("table" regclass) FROM PUBLIC;


--
-- Name: FUNCTION uncapture("table" text); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.uncapture("table" text) FROM PUBLIC;


--
-- Name: FUNCTION postrider_capture_suppliers_d7b19661_trigger(); Type: ACL; Schema: public; Owner: -
--

REVOKE ALL ON FUNCTION public.postrider_capture_suppliers_d7b19661_trigger() FROM PUBLIC;


--
-- Name: SEQUENCE adopted_shipments_afe92f_last; Type: ACL; Schema: postrider; Owner: -
--

GRANT SELECT ON SEQUENCE postrider.adopted_shipments_afe92f_last TO PUBLIC;


--
-- Name: SEQUENCE adopted_shipments_afe92f_skipped; Type: ACL; Schema: postrider; Owner: -
--

GRANT SELECT ON SEQUENCE postrider.adopted_shipments_afe92f_skipped TO PUBLIC;


--
-- Name: SEQUENCE capture_last; Type: ACL; Schema: postrider; Owner: -
--

GRANT SELECT ON SEQUENCE postrider.capture_last TO PUBLIC;


--
-- Name: SEQUENCE wake_budget; Type: ACL; Schema: postrider; Owner: -
--

GRANT SELECT,UPDATE ON SEQUENCE postrider.wake_budget TO PUBLIC;


--
-- PostgreSQL database dump complete
--


