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
-- Name: adopted_invoices_0586f3_message; Type: TYPE; Schema: postrider; Owner: -
--

CREATE TYPE postrider.adopted_invoices_0586f3_message AS (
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
-- Name: adopted_invoices_0586f3_attached(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_invoices_0586f3_attached() RETURNS SETOF text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
DECLARE
	one record;
BEGIN
	FOR one IN SELECT p.oid::regproc AS read, i.inhrelid::regclass::text AS name, age(i.xmin) AS age, i.cmin::text::bigint AS command
		FROM pg_proc AS p JOIN pg_class AS c ON c.reltype = p.proargtypes[0], pg_partition_tree(c.oid) AS t JOIN pg_inherits AS i ON i.inhrelid = t.relid
		WHERE p.oid = '"postrider"."adopted_invoices_0586f3_read"'::regproc AND age(i.xmin) < age(p.xmin)
	LOOP
		RETURN QUERY EXECUTE format('SELECT $1 FROM (SELECT age(xmin), cmin::text::bigint, (%s(r.*)).state FROM %s AS r LIMIT 1000) AS s
			WHERE (age > $2 OR age = $2 AND cmin < $3) AND state = ''pending'' LIMIT 1', one.read, one.name) USING one.name, one.age, one.command;
	END LOOP;
END
$_$;


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: adopted_invoices_0586f3_ids; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.adopted_invoices_0586f3_ids (
    n bigint,
    at timestamp with time zone,
    salt text,
    place text,
    name text,
    database oid,
    relation oid
);


--
-- Name: adopted_invoices_0586f3_here(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_invoices_0586f3_here() RETURNS postrider.adopted_invoices_0586f3_ids
    LANGUAGE plpgsql STABLE
    AS $$
DECLARE
	h "postrider"."adopted_invoices_0586f3_ids";
	this_table oid := '"postrider"."adopted_invoices_0586f3_ids"'::regclass;
	this_database oid;
BEGIN
	SELECT * INTO h FROM "postrider"."adopted_invoices_0586f3_ids" ORDER BY n DESC LIMIT 1;
	IF h.name = current_database() AND h.relation = this_table THEN
		RETURN h;
	END IF;
	this_database := (SELECT oid FROM pg_database WHERE datname = current_database());
	IF h.salt IS NULL OR h.relation = this_table AND h.database <> this_database THEN
		h.place := "postrider"."adopted_invoices_0586f3_place"();
		h.salt := h.place || '/adopted_invoices_0586f3/';
	END IF;
	RETURN ROW(coalesce(h.n, 0) + 1, NULL::timestamptz, h.salt, h.place, current_database()::text, this_database, this_table);
END
$$;


--
-- Name: adopted_invoices_0586f3_place(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_invoices_0586f3_place() RETURNS text
    LANGUAGE sql STABLE
    RETURN concat_ws('/'::text, (pg_control_system()).system_identifier, (pg_control_checkpoint()).timeline_id, (SELECT pg_database.oid FROM pg_database WHERE (pg_database.datname = current_database())));


--
-- Name: adopted_invoices_0586f3_claim(boolean); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_invoices_0586f3_claim(new_ids boolean) RETURNS void
    LANGUAGE sql
    BEGIN ATOMIC
 INSERT INTO postrider.adopted_invoices_0586f3_ids (n, at, salt, place, name, database, relation)  SELECT (adopted_invoices_0586f3_here.n + 1),
             now() AS now,
                 CASE
                     WHEN adopted_invoices_0586f3_claim.new_ids THEN (gen_random_uuid() || '/'::text)
                     ELSE adopted_invoices_0586f3_here.salt
                 END AS salt,
             postrider.adopted_invoices_0586f3_place() AS adopted_invoices_0586f3_place,
             adopted_invoices_0586f3_here.name,
             d.oid,
             adopted_invoices_0586f3_here.relation
            FROM postrider.adopted_invoices_0586f3_here() adopted_invoices_0586f3_here(n, at, salt, place, name, database, relation),
             pg_database d
           WHERE (d.datname = current_database());
END;


--
-- Name: adopted_invoices_0586f3_headers(jsonb); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_invoices_0586f3_headers(object jsonb) RETURNS jsonb
    LANGUAGE plpgsql IMMUTABLE STRICT
    AS $$
BEGIN
	IF jsonb_strip_nulls(object) = object THEN
		RETURN object;
	END IF;
	RETURN object - ARRAY(SELECT key FROM jsonb_each(object) WHERE value = 'null');
END
$$;


--
-- Name: adopted_invoices_0586f3_moved; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.adopted_invoices_0586f3_moved (
    id text NOT NULL,
    status text NOT NULL
);


--
-- Name: invoices; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.invoices (
    id bigint NOT NULL,
    aggregate_id text NOT NULL,
    event_type text DEFAULT ''::text NOT NULL,
    payload jsonb NOT NULL,
    status text DEFAULT 'pending'::text NOT NULL,
    sent_at timestamp with time zone,
    CONSTRAINT invoices_status_check CHECK ((status = ANY (ARRAY['pending'::text, 'sent'::text, 'failed'::text])))
);


--
-- Name: adopted_invoices_0586f3_mark(uuid[], text[], boolean[]); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_invoices_0586f3_mark(uuid[], text[], boolean[]) RETURNS void
    LANGUAGE sql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'public', 'pg_temp'
    SET row_security TO 'off'
    BEGIN ATOMIC
 UPDATE public.invoices r SET status = 'sent'::text, sent_at = now()
   WHERE ((r.id IN ( SELECT (m.row_id)::bigint AS row_id
            FROM UNNEST($1, $2, $3) m(id, row_id, sent)
           WHERE (m.sent AND (m.id IN ( SELECT (OVERLAY(OVERLAY("left"(encode(sha256(convert_to((adopted_invoices_0586f3_ids.salt || m.row_id), 'UTF8'::name)), 'hex'::text), 32) PLACING '8'::text FROM 13) PLACING '8'::text FROM 17))::uuid AS "overlay"
                    FROM postrider.adopted_invoices_0586f3_ids)))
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
            FROM postrider.adopted_invoices_0586f3_moved o
           WHERE ((o.id = (r.id)::text) AND (o.status = COALESCE(r.status, ''::text))))))));
 UPDATE public.invoices r SET status = 'failed'::text
   WHERE ((r.id IN ( SELECT (m.row_id)::bigint AS row_id
            FROM UNNEST($1, $2, $3) m(id, row_id, sent)
           WHERE ((NOT m.sent) AND (m.id IN ( SELECT (OVERLAY(OVERLAY("left"(encode(sha256(convert_to((adopted_invoices_0586f3_ids.salt || m.row_id), 'UTF8'::name)), 'hex'::text), 32) PLACING '8'::text FROM 13) PLACING '8'::text FROM 17))::uuid AS "overlay"
                    FROM postrider.adopted_invoices_0586f3_ids)))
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
            FROM postrider.adopted_invoices_0586f3_moved o
           WHERE ((o.id = (r.id)::text) AND (o.status = COALESCE(r.status, ''::text))))))));
END;


--
-- Name: adopted_invoices_0586f3_salt(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_invoices_0586f3_salt() RETURNS text
    LANGUAGE sql STABLE
    RETURN (postrider.adopted_invoices_0586f3_here()).salt;


--
-- Name: adopted_invoices_0586f3_read(public.invoices); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_invoices_0586f3_read(r public.invoices) RETURNS postrider.adopted_invoices_0586f3_message
    LANGUAGE sql STABLE
    RETURN ROW((OVERLAY(OVERLAY("left"(encode(sha256(convert_to((postrider.adopted_invoices_0586f3_salt() || ((r).id)::text), 'UTF8'::name)), 'hex'::text), 32) PLACING '8'::text FROM 13) PLACING '8'::text FROM 17))::uuid, 'invoices'::text, COALESCE((r).aggregate_id, ''::text), COALESCE((r).event_type, ''::text), COALESCE(convert_to(((r).payload)::text, 'UTF8'::name), '\x'::bytea), 'application/json'::text, (jsonb_build_object('outbox-id', ((r).id)::text))::json, NULL::timestamp with time zone, (r).status, CASE COALESCE((r).status, 'NULL'::text) WHEN 'pending'::text THEN 'pending'::text WHEN 'sent'::text THEN 'sent'::text WHEN 'failed'::text THEN 'failed'::text ELSE 'other'::text END, CASE WHEN (COALESCE(((r).id)::text, ''::text) = ''::text) THEN 'the id is empty'::text ELSE NULL::text END)::postrider.adopted_invoices_0586f3_message;


--
-- Name: adopted_invoices_0586f3_take(public.invoices, boolean); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_invoices_0586f3_take(r public.invoices, unsent boolean DEFAULT false) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
	m "postrider"."adopted_invoices_0586f3_message" := "postrider"."adopted_invoices_0586f3_read"(r);
BEGIN
	IF m.state IN ('sent', 'failed') AND NOT unsent THEN
		IF pg_trigger_depth() > 0 THEN
			PERFORM nextval('"postrider"."adopted_invoices_0586f3_skipped"');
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
		IF ("postrider"."adopted_invoices_0586f3_here"()).at IS NULL THEN -- a dump of this database must have its salt
			INSERT INTO "postrider"."adopted_invoices_0586f3_ids" SELECT n, now(), salt, place, name, database, relation FROM "postrider"."adopted_invoices_0586f3_here"();
		END IF;
		IF m.state = 'other' THEN
			INSERT INTO "postrider"."adopted_invoices_0586f3_moved" VALUES (m.headers ->> 'outbox-id', coalesce(m.status, '')) ON CONFLICT DO NOTHING;
		END IF;
		m.id := "postrider".enqueue(m.topic, m.payload, m.key, m.type, m.headers, m.content_type, m.not_before, NULL, m.id);
	ELSE
		INSERT INTO "postrider"."adopted_invoices_0586f3_refused" (id, reason, content) VALUES (m.id, m.problem, r::text);
	END IF;
END
$$;


--
-- Name: adopted_invoices_0586f3_text(anyelement); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_invoices_0586f3_text(value anyelement) RETURNS text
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
-- Name: adopted_invoices_0586f3_trigger(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_invoices_0586f3_trigger() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
	before bigint;
	unused bigint;
BEGIN
	-- A restore sets sequences after it has loaded all rows. The messages of those rows are in the dump.
	IF pg_sequence_last_value('"postrider"."adopted_invoices_0586f3_last"') IS NULL THEN
		IF current_setting('session_replication_role') = 'replica' OR current_setting('check_function_bodies') = 'off' THEN
			RETURN NULL;
		END IF;
		unused := setval('"postrider"."adopted_invoices_0586f3_last"', 0);
	END IF;
	BEGIN -- the block writes nothing, so it needs no transaction id
		before := lastval();
	EXCEPTION WHEN object_not_in_prerequisite_state OR insufficient_privilege THEN
	END;
	IF TG_OP = 'UPDATE' THEN
		INSERT INTO "postrider"."adopted_invoices_0586f3_refused" (reason, content) VALUES ('an UPDATE changed a pending row or made it pending again, but only an INSERT makes a message', NEW::text);
	ELSE
		PERFORM "postrider"."adopted_invoices_0586f3_take"(NEW);
	END IF;
	IF before IS NOT NULL THEN -- each session has its own lastval, so others may use the sequence meanwhile
		unused := nextval('"postrider"."adopted_invoices_0586f3_last"');
		unused := setval('"postrider"."adopted_invoices_0586f3_last"', before);
	END IF;
	RETURN NULL;
END
$$;


--
-- Name: adopted_invoices_0586f3_utf8(bytea); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_invoices_0586f3_utf8(value bytea) RETURNS text
    LANGUAGE plpgsql STABLE STRICT
    AS $$
BEGIN
	RETURN convert_from(value, 'UTF8');
EXCEPTION WHEN data_exception THEN
	RETURN chr(92) || 'x' || encode(value, 'hex');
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
-- Name: enqueue(text, bytea, text, text, json, text, timestamp with time zone, timestamp with time zone, uuid); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.enqueue(topic text, payload bytea, key text DEFAULT ''::text, type text DEFAULT ''::text, headers json DEFAULT NULL::json, content_type text DEFAULT 'application/json'::text, not_before timestamp with time zone DEFAULT NULL::timestamp with time zone, expires timestamp with time zone DEFAULT NULL::timestamp with time zone, id uuid DEFAULT gen_random_uuid()) RETURNS uuid
    LANGUAGE plpgsql
    AS $$
#variable_conflict use_variable
DECLARE
	-- The number of shards divides 256, so shard_of depends on one byte of the hash.
	shard pg_catalog.int4 := CASE WHEN key OPERATOR(pg_catalog.<>) ''
		THEN pg_catalog.int4mod(pg_catalog.get_byte(pg_catalog.sha256(pg_catalog.convert_to(key, 'UTF8')), 3), 2)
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
	) AS m ORDER BY m.created_at, m.seq;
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
-- Name: shard_of(text); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.shard_of(key text) RETURNS integer
    LANGUAGE plpgsql
    AS $$ -- in SQL it would take ten times as long
DECLARE
	h pg_catalog.bytea;
BEGIN
	IF key OPERATOR(pg_catalog.=) '' THEN
		RETURN pg_catalog.floor(pg_catalog.random() OPERATOR(pg_catalog.*) 2::pg_catalog.float8);
	END IF;
	h := pg_catalog.sha256(pg_catalog.convert_to(key, 'UTF8'));
	RETURN pg_catalog.int4mod(
		pg_catalog.int4shl(pg_catalog.int4and(pg_catalog.get_byte(h, 0), 127), 24) OPERATOR(pg_catalog.|) pg_catalog.int4shl(pg_catalog.get_byte(h, 1), 16)
			OPERATOR(pg_catalog.|) pg_catalog.int4shl(pg_catalog.get_byte(h, 2), 8) OPERATOR(pg_catalog.|) pg_catalog.get_byte(h, 3),
		2);
END
$$;


--
-- Name: takes_topic(text[], text); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.takes_topic(patterns text[], topic text) RETURNS boolean
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    RETURN (('**'::text = ANY (patterns)) OR (topic = ANY (patterns)) OR (EXISTS (SELECT FROM unnest(takes_topic.patterns) p(p) WHERE ((strpos(p.p, '*'::text) > 0) AND (takes_topic.topic ~ (('^(?:'::text || replace(replace(regexp_replace(p.p, '([][\\.+?(){}|^$])'::text, '\\\1'::text, 'g'::text), '**'::text, '.{0,}'::text), '*'::text, '[^.]{0,}'::text)) || ')$'::text))))));


--
-- Name: adopted_invoices_0586f3_last; Type: SEQUENCE; Schema: postrider; Owner: -
--

CREATE SEQUENCE postrider.adopted_invoices_0586f3_last
    START WITH -9223372036854775808
    INCREMENT BY 1
    MINVALUE -9223372036854775808
    NO MAXVALUE
    CACHE 1
    CYCLE;


--
-- Name: adopted_invoices_0586f3_refused; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.adopted_invoices_0586f3_refused (
    n bigint NOT NULL,
    at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    id uuid,
    reason text NOT NULL,
    content text NOT NULL
);


--
-- Name: adopted_invoices_0586f3_refused_n_seq; Type: SEQUENCE; Schema: postrider; Owner: -
--

ALTER TABLE postrider.adopted_invoices_0586f3_refused ALTER COLUMN n ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME postrider.adopted_invoices_0586f3_refused_n_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: adopted_invoices_0586f3_skipped; Type: SEQUENCE; Schema: postrider; Owner: -
--

CREATE SEQUENCE postrider.adopted_invoices_0586f3_skipped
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
-- Name: mark; Type: TABLE; Schema: postrider; Owner: -
--

CREATE UNLOGGED TABLE postrider.mark (
    route text NOT NULL,
    shard integer NOT NULL,
    token uuid NOT NULL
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
    CONSTRAINT parked_check1 CHECK (
CASE
    WHEN (state = ANY (ARRAY['pending'::text, 'retrying'::text, 'scheduled'::text])) THEN (due_at IS NOT NULL)
    WHEN (state = 'blocked'::text) THEN (((due_at IS NULL) AND closes) OR ((due_at IS NOT NULL) AND (due_at = '-infinity'::timestamp with time zone)))
    ELSE ((due_at IS NULL) OR ((due_at = '-infinity'::timestamp with time zone) AND closes))
END),
    CONSTRAINT parked_shard_check CHECK (((shard >= 0) AND (shard <= (2 - 1)))),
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
            ELSE 'unknown'::text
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
   FROM ((postrider.cursor c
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
            ELSE 'unknown'::text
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
   FROM ((postrider.cursor c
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
-- Name: parked arrival; Type: DEFAULT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.parked ALTER COLUMN arrival SET DEFAULT nextval('postrider.parked_arrival_seq'::regclass);


--
-- Data for Name: adopted_invoices_0586f3_ids; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.adopted_invoices_0586f3_ids VALUES (2, '2026-12-29 02:42:24.798428+00', '7724544239594560956/1/16385/adopted_invoices_0586f3/', '7724544239594560956/1/16385', 'shop', 16385, 16702);


--
-- Data for Name: adopted_invoices_0586f3_moved; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: adopted_invoices_0586f3_refused; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.adopted_invoices_0586f3_refused OVERRIDING SYSTEM VALUE VALUES (1, '2026-12-29 02:42:26.00503+00', 'ff596f7e-944e-83e3-8171-8c33d09310df', 'more than 1024 bytes in the key', '(6,kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk,"",6,pending,)');


--
-- Data for Name: audit; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (1, '2026-12-29 02:42:24.918144+00', 'root@vm', 'adopt', 'invoices', NULL, 0, 'public.invoices: moving');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (2, '2026-12-29 02:42:25.017448+00', 'root@vm', 'adopt', 'invoices', NULL, 0, 'public.invoices: switched');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (3, '2026-12-29 02:42:31.195137+00', 'anna', 'discard', 'orders', '{"route":"orders","states":["failed"],"key":"gone"}', 1, 'the customer is gone');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (4, '2026-12-29 02:42:31.861472+00', 'anna', 'pause', 'audit', NULL, 0, 'the archive moves');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (5, '2026-12-29 02:42:38.702417+00', 'anna', 'replay', 'orders', '{"route":"orders","key":"s0"}', 3, '');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (6, '2026-12-29 02:42:40.206924+00', 'anna', 'erase', '', '{"key":"(erased)"}', 1, 'request 2291');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (7, '2026-12-29 02:42:40.731123+00', 'anna', 'erase', '', '{"key":"(erased)","type":"fails"}', 2, 'request 2291');


--
-- Data for Name: audit_part; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.audit_part VALUES (3, 'orders', 0, 12, 12, '{12}');
INSERT INTO postrider.audit_part VALUES (5, 'orders', 0, 6, 8, '{6,7,8}');
INSERT INTO postrider.audit_part VALUES (6, '', 0, 45, 45, '{45}');
INSERT INTO postrider.audit_part VALUES (7, '', 1, 19, 21, '{19,21}');


--
-- Data for Name: cursor; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.cursor VALUES ('invoices', 1, 0, '{}', '5955b2d5-5310-4d45-acc4-3ec08db7b1df', 'relay-0', '-infinity', '{invoices}', 0, 0, -1, 0, '736', 0, '0', 0, '2026-12-29 02:42:24.913612+00', '', 'release', 'relay-0');
INSERT INTO postrider.cursor VALUES ('invoices', 0, 3, '{}', '6b7a4633-3dc6-4231-93e1-150f82069a79', 'relay-0', '-infinity', '{invoices}', 0, 0, -1, 0, '744', 0, '0', 0, '2026-12-29 02:42:24.912822+00', '', 'release', 'relay-0');
INSERT INTO postrider.cursor VALUES ('audit', 0, 32, '{}', '3a87b455-9192-4866-8ee1-b8f0902e0203', 'relay-1', '-infinity', '{**}', 0, 0, -1, 0, '760', 0, '0', 0, '2026-12-29 02:42:27.157902+00', '', 'release', 'relay-1');
INSERT INTO postrider.cursor VALUES ('orders', 0, 39, '{}', 'e531bfbb-519c-4f85-abad-fe0c6b825a44', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '819', 39, '817', 0, '2026-12-29 02:42:27.166249+00', '', 'hold', 'relay-1');
INSERT INTO postrider.cursor VALUES ('orders', 1, 18, '{}', '598c796e-0f69-417a-8355-fdb9edac37ac', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '819', 13, '808', 0, '2026-12-29 02:42:27.187593+00', '', 'hold', 'relay-1');
INSERT INTO postrider.cursor VALUES ('audit', 1, 13, '{}', '2aad5051-d4ed-425b-9cc4-2e0083879ba1', 'relay-1', '-infinity', '{**}', 0, 0, -1, 0, '767', 0, '0', 0, '2026-12-29 02:42:27.207572+00', '', 'release', 'relay-1');
INSERT INTO postrider.cursor VALUES ('customers', 0, 45, '{[33,34)}', 'd303e5b3-5fe5-414f-b0e0-286b2fe29c69', 'relay-2', '-infinity', '{customers}', 0, 0, -1, 0, '833', 0, '0', 0, '2026-12-29 02:42:38.964678+00', 'mem://customers', 'hold', 'relay-2');
INSERT INTO postrider.cursor VALUES ('customers', 1, 20, '{[14,19)}', '162c28d4-7638-4fa0-850f-8cc29c2790b8', 'relay-2', '-infinity', '{customers}', 0, 0, -1, 0, '832', 0, '0', 0, '2026-12-29 02:42:38.980347+00', 'mem://customers', 'hold', 'relay-2');


--
-- Data for Name: fleet; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: gap; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.gap VALUES ('orders', 0, 1, '{[33,34)}');
INSERT INTO postrider.gap VALUES ('orders', 1, 1, '{[14,19)}');


--
-- Data for Name: inbox; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.inbox VALUES ('billing', '019ad3f2-7c1e-7e5c-9d7b-2f6a4c1e8b90', '2026-12-29 02:42:38.872739+00');


--
-- Data for Name: log_0; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.log_0 VALUES (1, '738', 'cce41320-85a4-8102-8117-5bc75995b6ad', '2026-12-29 02:42:24.996998+00', NULL, NULL, 'invoices', 'a', '', 'application/json', '{"outbox-id": "1"}', '\x31');
INSERT INTO postrider.log_0 VALUES (2, '738', '6d87a589-46b8-8f44-8f44-63d3ecdb4114', '2026-12-29 02:42:24.997837+00', NULL, NULL, 'invoices', 'a', '', 'application/json', '{"outbox-id": "2"}', '\x32');
INSERT INTO postrider.log_0 VALUES (3, '738', '32f0cc6c-98b8-8892-8e2d-8653f10e7279', '2026-12-29 02:42:24.998135+00', NULL, NULL, 'invoices', 'b', 'fails', 'application/json', '{"outbox-id": "3"}', '\x33');
INSERT INTO postrider.log_0 VALUES (4, '750', '36b044fa-0014-8128-8d8d-b3dc2c7e76dd', '2026-12-29 02:42:26.001039+00', NULL, NULL, 'invoices', 'a', '', 'application/json', '{"outbox-id": "4"}', '\x34');
INSERT INTO postrider.log_0 VALUES (5, '750', 'ae7b1be5-3fcf-8bcf-8c65-2efe1b84e8cb', '2026-12-29 02:42:26.001866+00', NULL, NULL, 'invoices', 'a', '', 'application/json', '{"outbox-id": "5"}', '\x35');
INSERT INTO postrider.log_0 VALUES (6, '751', '01a2bfad-766b-7b37-9b1d-1e9a0b1a82f4', '2026-12-29 02:42:26.073977+00', NULL, NULL, 'orders', 's0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227330222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (7, '751', '01a2bfad-766b-7b3e-baa8-939481d1e00b', '2026-12-29 02:42:26.074217+00', NULL, NULL, 'orders', 's0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227330222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (8, '751', '01a2bfad-766b-7b44-8b1f-3c7c28cf4d20', '2026-12-29 02:42:26.074335+00', NULL, NULL, 'orders', 's0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227330222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (9, '751', '01a2bfad-766b-7b4e-a14b-0ea33b1dab1b', '2026-12-29 02:42:26.074434+00', NULL, NULL, 'orders', 's1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227331222c226e223a312c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (10, '751', '01a2bfad-766b-7b52-bc79-93fb1ea684ac', '2026-12-29 02:42:26.074533+00', NULL, NULL, 'orders', 's1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227331222c226e223a322c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (11, '751', '01a2bfad-766b-7b56-ac34-513c59c2e3ef', '2026-12-29 02:42:26.074627+00', NULL, NULL, 'orders', 's1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227331222c226e223a332c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (12, '751', '01a2bfad-766b-7b6a-bda0-c0042198c216', '2026-12-29 02:42:26.075603+00', NULL, NULL, 'orders', 'gone', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22676f6e65222c226e223a312c226f7264657273223a22646973636172646564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (13, '751', '01a2bfad-766b-7b6e-ae9c-d9d009d5cb99', '2026-12-29 02:42:26.075665+00', NULL, NULL, 'orders', 'gone', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22676f6e65222c226e223a322c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (14, '751', '01a2bfad-766b-7b73-b200-e947f2fbff01', '2026-12-29 02:42:26.075709+00', NULL, NULL, 'orders', 'later', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c61746572222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (15, '751', '01a2bfad-766b-7b79-981a-4f9094619f10', '2026-12-29 02:42:26.07577+00', NULL, NULL, 'orders', 'later', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c61746572222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (16, '751', '01a2bfad-766b-7b7d-8721-0b11b391cd41', '2026-12-29 02:42:26.075818+00', NULL, '2026-12-29 02:42:27.023571+00', 'orders', 'expired', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2265787069726564222c226e223a312c226f7264657273223a2265787069726564222c226175646974223a2265787069726564227d');
INSERT INTO postrider.log_0 VALUES (17, '751', '01a2bfad-766b-7b82-a188-c00ae15d2296', '2026-12-29 02:42:26.075893+00', '2026-12-29 02:43:26.023571+00', NULL, 'orders', 'soon', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22736f6f6e222c226e223a312c226f7264657273223a226f776564222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (18, '751', '01a2bfad-766b-7b87-bd56-389e4c801ba0', '2026-12-29 02:42:26.075958+00', '2200-01-01 00:00:00+00', NULL, 'orders', 'far', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22666172222c226e223a312c226f7264657273223a227363686564756c6564222c226175646974223a227363686564756c6564227d');
INSERT INTO postrider.log_0 VALUES (19, '751', '01a2bfad-766b-7b8c-9fd3-4958adf454e5', '2026-12-29 02:42:26.076008+00', NULL, NULL, 'orders', 'away0', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617930222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (20, '751', '01a2bfad-766b-7b91-8b4c-8d032e6a2a39', '2026-12-29 02:42:26.076058+00', NULL, NULL, 'orders', 'away0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617930222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (21, '751', '01a2bfad-766b-7b97-bf4a-da51b406221e', '2026-12-29 02:42:26.076112+00', NULL, NULL, 'orders', 'away1', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617931222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (22, '751', '01a2bfad-766b-7b9d-b562-33ba383cafca', '2026-12-29 02:42:26.076167+00', NULL, NULL, 'orders', 'away1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617931222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (23, '751', '01a2bfad-766b-7ba2-8ac3-d43611cee144', '2026-12-29 02:42:26.076226+00', NULL, NULL, 'orders', 'away2', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617932222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (24, '751', '01a2bfad-766b-7ba6-b9aa-c5cc8c4b397a', '2026-12-29 02:42:26.076283+00', NULL, NULL, 'orders', 'away2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617932222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (25, '751', '01a2bfad-766b-7bca-ba0a-5e7878d3ea9a', '2026-12-29 02:42:26.076586+00', NULL, NULL, 'orders', 'away4', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617934222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (26, '751', '01a2bfad-766b-7bce-9ad4-8129629e07d4', '2026-12-29 02:42:26.076649+00', NULL, NULL, 'orders', 'away4', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617934222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (27, '751', '01a2bfad-766b-7bda-bba8-8433c1264578', '2026-12-29 02:42:26.076938+00', NULL, NULL, 'orders', 'away6', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617936222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (28, '751', '01a2bfad-766b-7bde-b5dc-1c6e0ae77f57', '2026-12-29 02:42:26.077015+00', NULL, NULL, 'orders', 'away6', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617936222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (29, '751', '01a2bfad-766b-7bed-8602-19693daaac7f', '2026-12-29 02:42:26.077215+00', NULL, NULL, 'orders', 'away8', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617938222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (30, '751', '01a2bfad-766b-7bf1-88ef-41eac31c9966', '2026-12-29 02:42:26.077274+00', NULL, NULL, 'orders', 'away8', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617938222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (31, '751', '01a2bfad-766b-7c0a-8671-2944004fdf4e', '2026-12-29 02:42:26.077577+00', NULL, NULL, 'orders', 'away11', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22617761793131222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (32, '751', '01a2bfad-766b-7c0d-8142-2db36de8468e', '2026-12-29 02:42:26.077647+00', NULL, NULL, 'orders', 'away11', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22617761793131222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (34, '812', '01a2bfad-9584-7a1f-bed4-b3fd70a47353', '2026-12-29 02:42:34.002477+00', NULL, NULL, 'orders', 's2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227332222c226e223a312c226f7264657273223a2273656e74222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (35, '812', '01a2bfad-9584-7a24-a5b8-2ec54580118a', '2026-12-29 02:42:34.002683+00', NULL, NULL, 'orders', 's2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227332222c226e223a322c226f7264657273223a2273656e74222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (36, '812', '01a2bfad-9584-7a28-a235-990ccf93751c', '2026-12-29 02:42:34.002826+00', NULL, NULL, 'orders', 's2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227332222c226e223a332c226f7264657273223a2273656e74222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (37, '812', '01a2bfad-9584-7a2d-a567-8e1915efeb73', '2026-12-29 02:42:34.002926+00', NULL, NULL, 'orders', 's2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227332222c226e223a342c226f7264657273223a2273656e74222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (38, '812', '01a2bfad-9584-7a35-8811-18d612764a3b', '2026-12-29 02:42:34.003022+00', NULL, NULL, 'orders', 's2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227332222c226e223a352c226f7264657273223a2273656e74222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (39, '816', '01a2bfad-9f4c-746f-b500-d9d4e17563ab', '2026-12-29 02:42:36.508137+00', NULL, NULL, 'orders', 's2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227332222c226e223a362c226f7264657273223a2273656e74222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (40, '824', '01a2bfad-a4a6-7e23-b7ec-cf821ee4c53b', '2026-12-29 02:42:37.863612+00', NULL, NULL, 'orders', 's1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227331222c226e223a342c226f7264657273223a226f776564222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (41, '824', '01a2bfad-a4a6-7e2a-bf4c-f53811dee1fc', '2026-12-29 02:42:37.863776+00', NULL, NULL, 'orders', 's1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227331222c226e223a352c226f7264657273223a226f776564222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (42, '824', '01a2bfad-a4a6-7e32-a020-7001459ef7f0', '2026-12-29 02:42:37.863896+00', NULL, NULL, 'orders', 'new', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226e6577222c226e223a312c226f7264657273223a226f776564222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (43, '824', '01a2bfad-a4a6-7e37-858d-939582a9b8aa', '2026-12-29 02:42:37.863992+00', NULL, NULL, 'orders', 'new', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226e6577222c226e223a322c226f7264657273223a226f776564222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (44, '824', '01a2bfad-a4a6-7e3d-b858-1945e640e636', '2026-12-29 02:42:37.864082+00', NULL, NULL, 'orders', 'new', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226e6577222c226e223a332c226f7264657273223a226f776564222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (45, '827', '01a2bfad-a899-76b8-8044-4b34629a1e31', '2026-12-29 02:42:38.873751+00', NULL, '2000-01-01 00:00:00.373733+00', 'customers', '', '', 'application/x.postrider.erased', NULL, '\x');


--
-- Data for Name: log_1; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.log_1 VALUES (1, '751', '01a2bfad-766b-7b5c-83ad-1e5bf316b520', '2026-12-29 02:42:26.074859+00', NULL, NULL, 'orders', 'failed', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c6564222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (2, '751', '01a2bfad-766b-7b61-9e61-97354adbd99c', '2026-12-29 02:42:26.07543+00', NULL, NULL, 'orders', 'failed', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c6564222c226e223a322c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (3, '751', '01a2bfad-766b-7b66-a0eb-26e0a75610f8', '2026-12-29 02:42:26.075544+00', NULL, NULL, 'orders', 'failed', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c6564222c226e223a332c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (4, '751', '01a2bfad-766b-7bc0-a48a-0474ec11ce18', '2026-12-29 02:42:26.076406+00', NULL, NULL, 'orders', 'away3', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617933222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (5, '751', '01a2bfad-766b-7bc4-986c-c2c255bf7a01', '2026-12-29 02:42:26.076521+00', NULL, NULL, 'orders', 'away3', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617933222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (6, '751', '01a2bfad-766b-7bd2-894e-81a13d702336', '2026-12-29 02:42:26.076757+00', NULL, NULL, 'orders', 'away5', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617935222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (7, '751', '01a2bfad-766b-7bd6-a68c-47513690d633', '2026-12-29 02:42:26.076823+00', NULL, NULL, 'orders', 'away5', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617935222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (8, '751', '01a2bfad-766b-7be4-af03-f21ee345250d', '2026-12-29 02:42:26.077076+00', NULL, NULL, 'orders', 'away7', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617937222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (9, '751', '01a2bfad-766b-7be8-aa7b-7980f6d4fce0', '2026-12-29 02:42:26.077135+00', NULL, NULL, 'orders', 'away7', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617937222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (10, '751', '01a2bfad-766b-7bf6-876a-6a571e5ff1a6', '2026-12-29 02:42:26.077331+00', NULL, NULL, 'orders', 'away9', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617939222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (11, '751', '01a2bfad-766b-7bfb-a861-c08d89f3bd3d', '2026-12-29 02:42:26.077398+00', NULL, NULL, 'orders', 'away9', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617939222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (12, '751', '01a2bfad-766b-7c01-9ba8-4e55ab252cf8', '2026-12-29 02:42:26.077455+00', NULL, NULL, 'orders', 'away10', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22617761793130222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (13, '751', '01a2bfad-766b-7c06-ad21-ccaf696da27f', '2026-12-29 02:42:26.077514+00', NULL, NULL, 'orders', 'away10', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22617761793130222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (20, '827', '01a2bfad-a899-76bd-aded-3b1cc34cf0f4', '2026-12-29 02:42:38.87393+00', NULL, NULL, 'customers', 'c2', '', 'application/json', NULL, '\x33');
INSERT INTO postrider.log_1 VALUES (22, '838', '01a2bfad-ac28-735e-aa0a-100cacd97dce', '2026-12-29 02:42:39.784495+00', NULL, NULL, 'customers', 'c2', '', 'application/json', NULL, '\x35');
INSERT INTO postrider.log_1 VALUES (19, '827', '01a2bfad-a899-76bb-99af-656f9a536cd2', '2026-12-29 02:42:38.873861+00', NULL, '2000-01-01 00:00:00.373733+00', 'customers', 'c2', 'fails', 'application/x.postrider.erased', NULL, '\x');
INSERT INTO postrider.log_1 VALUES (21, '838', '01a2bfad-ac28-7359-ba78-e2f5811fdc4b', '2026-12-29 02:42:39.784414+00', NULL, '2000-01-01 00:00:00.373733+00', 'customers', 'c2', 'fails', 'application/x.postrider.erased', NULL, '\x');
INSERT INTO postrider.log_1 VALUES (23, '844', '01a2bfad-b01b-774b-b30d-a930f9309da1', '2026-12-29 02:42:40.795731+00', NULL, NULL, 'customers', 'c2', '', 'application/json', NULL, '\x36');


--
-- Data for Name: mark; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: member; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.member VALUES ('relay-3', '{customers}', '2026-12-29 02:42:39.789113+00', '2026-12-29 02:43:39.789113+00', NULL, NULL, '2026-12-29 02:42:40.766508+00');


--
-- Data for Name: meta; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.meta VALUES ('version', '10');
INSERT INTO postrider.meta VALUES ('shards', '2');
INSERT INTO postrider.meta VALUES ('compatible_from', '1');
INSERT INTO postrider.meta VALUES ('adopted_invoices_0586f3', '{"lsn": "0/1E55538", "route": "invoices", "stage": "switched", "table": "public.invoices", "options": {"map": ["pending=pending", "sent=sent", "failed=failed"]}, "version": 1, "can_mark": true, "collected": true, "has_status": true, "relay_marks": true}');


--
-- Data for Name: parked; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.parked VALUES ('invoices', 0, 3, 1, 'failed', false, NULL, 0, 1, 'the customer''s name is too long', '2026-12-29 02:42:25.584402+00', '2026-12-29 02:42:25.584403+00', 'b', '32f0cc6c-98b8-8892-8e2d-8653f10e7279', '2026-12-29 02:42:24.998135+00', NULL, NULL, 'invoices', 'fails', 'application/json', '{"outbox-id": "3"}', '\x33', 'permanent', '[{"at": "2026-12-29T02:42:25.584366+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('audit', 0, 16, 2, 'expired', false, NULL, 0, 0, '', '2026-12-29 02:42:27.297724+00', '2026-12-29 02:42:27.297724+00', 'expired', '01a2bfad-766b-7b7d-8721-0b11b391cd41', '2026-12-29 02:42:26.075818+00', NULL, '2026-12-29 02:42:27.023571+00', 'orders', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2265787069726564222c226e223a312c226f7264657273223a2265787069726564222c226175646974223a2265787069726564227d', '', '[]');
INSERT INTO postrider.parked VALUES ('audit', 0, 17, 3, 'scheduled', false, '2026-12-29 02:43:26.023571+00', 0, 0, '', '2026-12-29 02:42:27.300999+00', '2026-12-29 02:42:27.300999+00', 'soon', '01a2bfad-766b-7b82-a188-c00ae15d2296', '2026-12-29 02:42:26.075893+00', '2026-12-29 02:43:26.023571+00', NULL, 'orders', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22736f6f6e222c226e223a312c226f7264657273223a226f776564222c226175646974223a226f776564227d', '', '[]');
INSERT INTO postrider.parked VALUES ('audit', 0, 18, 4, 'scheduled', false, '2200-01-01 00:00:00+00', 0, 0, '', '2026-12-29 02:42:27.301171+00', '2026-12-29 02:42:27.301171+00', 'far', '01a2bfad-766b-7b87-bd56-389e4c801ba0', '2026-12-29 02:42:26.075958+00', '2200-01-01 00:00:00+00', NULL, 'orders', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22666172222c226e223a312c226f7264657273223a227363686564756c6564222c226175646974223a227363686564756c6564227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 1, 5, 'failed', true, NULL, 0, 1, 'the customer''s name is too long', '2026-12-29 02:42:27.31752+00', '2026-12-29 02:42:27.31752+00', 'failed', '01a2bfad-766b-7b5c-83ad-1e5bf316b520', '2026-12-29 02:42:26.074859+00', NULL, NULL, 'orders', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c6564222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d', 'permanent', '[{"at": "2026-12-29T02:42:27.317486+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 1, 2, 7, 'blocked', true, NULL, 0, 0, '', '2026-12-29 02:42:27.326673+00', '2026-12-29 02:42:27.326673+00', 'failed', '01a2bfad-766b-7b61-9e61-97354adbd99c', '2026-12-29 02:42:26.07543+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 3, 8, 'blocked', true, NULL, 0, 0, '', '2026-12-29 02:42:27.327031+00', '2026-12-29 02:42:27.327031+00', 'failed', '01a2bfad-766b-7b66-a0eb-26e0a75610f8', '2026-12-29 02:42:26.075544+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 14, 10, 'retrying', true, '2026-12-29 02:43:27.327933+00', 0, 1, 'refused this time', '2026-12-29 02:42:27.327974+00', '2026-12-29 02:42:27.327974+00', 'later', '01a2bfad-766b-7b73-b200-e947f2fbff01', '2026-12-29 02:42:26.075709+00', NULL, NULL, 'orders', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c61746572222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', 'retryable', '[{"at": "2026-12-29T02:42:27.327941+00:00", "class": "retryable", "error": "refused this time", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 1, 5, 12, 'blocked', true, NULL, 0, 0, '', '2026-12-29 02:42:27.364733+00', '2026-12-29 02:42:27.364734+00', 'away3', '01a2bfad-766b-7bc4-986c-c2c255bf7a01', '2026-12-29 02:42:26.076521+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 7, 14, 'blocked', true, NULL, 0, 0, '', '2026-12-29 02:42:27.364862+00', '2026-12-29 02:42:27.364862+00', 'away5', '01a2bfad-766b-7bd6-a68c-47513690d633', '2026-12-29 02:42:26.076823+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 9, 16, 'blocked', true, NULL, 0, 0, '', '2026-12-29 02:42:27.364943+00', '2026-12-29 02:42:27.364943+00', 'away7', '01a2bfad-766b-7be8-aa7b-7980f6d4fce0', '2026-12-29 02:42:26.077135+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 15, 17, 'blocked', true, NULL, 0, 0, '', '2026-12-29 02:42:27.405742+00', '2026-12-29 02:42:27.405742+00', 'later', '01a2bfad-766b-7b79-981a-4f9094619f10', '2026-12-29 02:42:26.07577+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 16, 18, 'expired', false, NULL, 0, 0, '', '2026-12-29 02:42:27.406044+00', '2026-12-29 02:42:27.406044+00', 'expired', '01a2bfad-766b-7b7d-8721-0b11b391cd41', '2026-12-29 02:42:26.075818+00', NULL, '2026-12-29 02:42:27.023571+00', 'orders', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2265787069726564222c226e223a312c226f7264657273223a2265787069726564222c226175646974223a2265787069726564227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 17, 19, 'scheduled', false, '2026-12-29 02:43:26.023571+00', 0, 0, '', '2026-12-29 02:42:27.446164+00', '2026-12-29 02:42:27.446164+00', 'soon', '01a2bfad-766b-7b82-a188-c00ae15d2296', '2026-12-29 02:42:26.075893+00', '2026-12-29 02:43:26.023571+00', NULL, 'orders', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22736f6f6e222c226e223a312c226f7264657273223a226f776564222c226175646974223a226f776564227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 18, 20, 'scheduled', false, '2200-01-01 00:00:00+00', 0, 0, '', '2026-12-29 02:42:27.44654+00', '2026-12-29 02:42:27.44654+00', 'far', '01a2bfad-766b-7b87-bd56-389e4c801ba0', '2026-12-29 02:42:26.075958+00', '2200-01-01 00:00:00+00', NULL, 'orders', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22666172222c226e223a312c226f7264657273223a227363686564756c6564222c226175646974223a227363686564756c6564227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 13, 22, 'blocked', true, NULL, 0, 0, '', '2026-12-29 02:42:27.468144+00', '2026-12-29 02:42:27.468144+00', 'away10', '01a2bfad-766b-7c06-ad21-ccaf696da27f', '2026-12-29 02:42:26.077514+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 11, 24, 'blocked', true, NULL, 0, 0, '', '2026-12-29 02:42:27.468247+00', '2026-12-29 02:42:27.468247+00', 'away9', '01a2bfad-766b-7bfb-a861-c08d89f3bd3d', '2026-12-29 02:42:26.077398+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 20, 26, 'blocked', true, NULL, 0, 0, '', '2026-12-29 02:42:27.490203+00', '2026-12-29 02:42:27.490204+00', 'away0', '01a2bfad-766b-7b91-8b4c-8d032e6a2a39', '2026-12-29 02:42:26.076058+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 22, 28, 'blocked', true, NULL, 0, 0, '', '2026-12-29 02:42:27.490329+00', '2026-12-29 02:42:27.490329+00', 'away1', '01a2bfad-766b-7b9d-b562-33ba383cafca', '2026-12-29 02:42:26.076167+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 24, 30, 'blocked', true, NULL, 0, 0, '', '2026-12-29 02:42:27.490397+00', '2026-12-29 02:42:27.490398+00', 'away2', '01a2bfad-766b-7ba6-b9aa-c5cc8c4b397a', '2026-12-29 02:42:26.076283+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 21, 27, 'pending', true, '2026-12-29 02:42:32.983082+00', 0, 0, 'waits for destination mem://away: no connection', '2026-12-29 02:42:27.490263+00', '2026-12-29 02:42:30.524+00', 'away1', '01a2bfad-766b-7b97-bf4a-da51b406221e', '2026-12-29 02:42:26.076112+00', NULL, NULL, 'orders', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617931222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 12, 6, 'discarded', false, NULL, 0, 1, 'the customer''s name is too long', '2026-12-29 02:42:27.320657+00', '2026-12-29 02:42:31.150936+00', 'gone', '01a2bfad-766b-7b6a-bda0-c0042198c216', '2026-12-29 02:42:26.075603+00', NULL, NULL, 'orders', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22676f6e65222c226e223a312c226f7264657273223a22646973636172646564222c226175646974223a2273656e74227d', 'permanent', '[{"at": "2026-12-29T02:42:27.320626+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 1, 10, 23, 'pending', true, '2026-12-29 02:42:39.753502+00', 0, 0, 'waits for destination mem://away: no connection', '2026-12-29 02:42:27.468199+00', '2026-12-29 02:42:33.01126+00', 'away9', '01a2bfad-766b-7bf6-876a-6a571e5ff1a6', '2026-12-29 02:42:26.077331+00', NULL, NULL, 'orders', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617939222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 4, 11, 'pending', true, '2026-12-29 02:42:39.780023+00', 0, 0, 'waits for destination mem://away: no connection', '2026-12-29 02:42:27.364391+00', '2026-12-29 02:42:33.078238+00', 'away3', '01a2bfad-766b-7bc0-a48a-0474ec11ce18', '2026-12-29 02:42:26.076406+00', NULL, NULL, 'orders', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617933222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 6, 13, 'pending', true, '2026-12-29 02:42:38.880317+00', 0, 0, 'waits for destination mem://away: no connection', '2026-12-29 02:42:27.36479+00', '2026-12-29 02:42:33.207531+00', 'away5', '01a2bfad-766b-7bd2-894e-81a13d702336', '2026-12-29 02:42:26.076757+00', NULL, NULL, 'orders', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617935222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 12, 21, 'pending', true, '2026-12-29 02:42:37.92515+00', 0, 0, 'waits for destination mem://away: no connection', '2026-12-29 02:42:27.467728+00', '2026-12-29 02:42:33.229988+00', 'away10', '01a2bfad-766b-7c01-9ba8-4e55ab252cf8', '2026-12-29 02:42:26.077455+00', NULL, NULL, 'orders', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22617761793130222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 8, 15, 'pending', true, '2026-12-29 02:42:39.371056+00', 0, 0, 'waits for destination mem://away: no connection', '2026-12-29 02:42:27.364906+00', '2026-12-29 02:42:33.287745+00', 'away7', '01a2bfad-766b-7be4-af03-f21ee345250d', '2026-12-29 02:42:26.077076+00', NULL, NULL, 'orders', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617937222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', '', '[]');
INSERT INTO postrider.parked VALUES ('customers', 1, 20, 46, 'blocked', true, NULL, 0, 0, '', '2026-12-29 02:42:39.042628+00', '2026-12-29 02:42:39.042628+00', 'c2', '01a2bfad-a899-76bd-aded-3b1cc34cf0f4', '2026-12-29 02:42:38.87393+00', NULL, NULL, 'customers', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('customers', 1, 19, 45, 'discarded', false, NULL, 0, 1, '', '2026-12-29 02:42:39.04244+00', '2026-12-29 02:42:40.700429+00', 'c2', '01a2bfad-a899-76bb-99af-656f9a536cd2', '2026-12-29 02:42:38.873861+00', NULL, '2000-01-01 00:00:00.373733+00', 'customers', 'fails', 'application/x.postrider.erased', NULL, '\x', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 26, 32, 'blocked', true, NULL, 0, 0, '', '2026-12-29 02:42:27.495606+00', '2026-12-29 02:42:27.495606+00', 'away4', '01a2bfad-766b-7bce-9ad4-8129629e07d4', '2026-12-29 02:42:26.076649+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 25, 31, 'pending', true, '2026-12-29 02:42:33.03534+00', 0, 0, 'waits for destination mem://away: no connection', '2026-12-29 02:42:27.490433+00', '2026-12-29 02:42:30.615414+00', 'away4', '01a2bfad-766b-7bca-ba0a-5e7878d3ea9a', '2026-12-29 02:42:26.076586+00', NULL, NULL, 'orders', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617934222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 32, 34, 'blocked', true, NULL, 0, 0, '', '2026-12-29 02:42:28.309321+00', '2026-12-29 02:42:28.309321+00', 'away11', '01a2bfad-766b-7c0d-8142-2db36de8468e', '2026-12-29 02:42:26.077647+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 28, 36, 'blocked', true, NULL, 0, 0, '', '2026-12-29 02:42:28.30947+00', '2026-12-29 02:42:28.30947+00', 'away6', '01a2bfad-766b-7bde-b5dc-1c6e0ae77f57', '2026-12-29 02:42:26.077015+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 30, 38, 'blocked', true, NULL, 0, 0, '', '2026-12-29 02:42:28.309549+00', '2026-12-29 02:42:28.309549+00', 'away8', '01a2bfad-766b-7bf1-88ef-41eac31c9966', '2026-12-29 02:42:26.077274+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 19, 25, 'pending', true, '2026-12-29 02:42:33.143011+00', 0, 0, 'waits for destination mem://away: no connection', '2026-12-29 02:42:27.489835+00', '2026-12-29 02:42:30.838272+00', 'away0', '01a2bfad-766b-7b8c-9fd3-4958adf454e5', '2026-12-29 02:42:26.076008+00', NULL, NULL, 'orders', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617930222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 27, 35, 'pending', true, '2026-12-29 02:42:33.194209+00', 0, 0, 'waits for destination mem://away: no connection', '2026-12-29 02:42:28.309418+00', '2026-12-29 02:42:31.027303+00', 'away6', '01a2bfad-766b-7bda-bba8-8433c1264578', '2026-12-29 02:42:26.076938+00', NULL, NULL, 'orders', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617936222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 23, 29, 'pending', true, '2026-12-29 02:42:33.234854+00', 0, 0, 'waits for destination mem://away: no connection', '2026-12-29 02:42:27.490361+00', '2026-12-29 02:42:31.05172+00', 'away2', '01a2bfad-766b-7ba2-8ac3-d43611cee144', '2026-12-29 02:42:26.076226+00', NULL, NULL, 'orders', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617932222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 29, 37, 'pending', true, '2026-12-29 02:42:38.210025+00', 0, 0, 'waits for destination mem://away: no connection', '2026-12-29 02:42:28.309508+00', '2026-12-29 02:42:33.623804+00', 'away8', '01a2bfad-766b-7bed-8602-19693daaac7f', '2026-12-29 02:42:26.077215+00', NULL, NULL, 'orders', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617938222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 31, 33, 'pending', true, '2026-12-29 02:42:39.497444+00', 0, 0, 'waits for destination mem://away: no connection', '2026-12-29 02:42:28.308727+00', '2026-12-29 02:42:33.963751+00', 'away11', '01a2bfad-766b-7c0a-8671-2944004fdf4e', '2026-12-29 02:42:26.077577+00', NULL, NULL, 'orders', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22617761793131222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 6, 40, 'pending', false, '-infinity', 39, 0, '', '2026-12-29 02:42:38.68051+00', '2026-12-29 02:42:38.68051+00', 's0', '01a2bfad-766b-7b37-9b1d-1e9a0b1a82f4', '2026-12-29 02:42:26.073977+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 7, 42, 'pending', false, '-infinity', 41, 0, '', '2026-12-29 02:42:38.683349+00', '2026-12-29 02:42:38.683349+00', 's0', '01a2bfad-766b-7b3e-baa8-939481d1e00b', '2026-12-29 02:42:26.074217+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 8, 44, 'pending', false, '-infinity', 43, 0, '', '2026-12-29 02:42:38.683449+00', '2026-12-29 02:42:38.683449+00', 's0', '01a2bfad-766b-7b44-8b1f-3c7c28cf4d20', '2026-12-29 02:42:26.074335+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');


--
-- Data for Name: receipt; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.receipt VALUES (0, 6, 'orders', 6, '01a2bfad-766b-7b37-9b1d-1e9a0b1a82f4', '2026-12-29 02:42:27.361892+00', 'mem://orders', 'at-01a2bfad-766b-7b37-9b1d-1e9a0b1a82f4');
INSERT INTO postrider.receipt VALUES (0, 7, 'orders', 7, '01a2bfad-766b-7b3e-baa8-939481d1e00b', '2026-12-29 02:42:27.361892+00', 'mem://orders', 'at-01a2bfad-766b-7b3e-baa8-939481d1e00b');
INSERT INTO postrider.receipt VALUES (0, 8, 'orders', 8, '01a2bfad-766b-7b44-8b1f-3c7c28cf4d20', '2026-12-29 02:42:27.361892+00', 'mem://orders', 'at-01a2bfad-766b-7b44-8b1f-3c7c28cf4d20');
INSERT INTO postrider.receipt VALUES (0, 9, 'orders', 9, '01a2bfad-766b-7b4e-a14b-0ea33b1dab1b', '2026-12-29 02:42:27.361892+00', 'mem://orders', 'at-01a2bfad-766b-7b4e-a14b-0ea33b1dab1b');
INSERT INTO postrider.receipt VALUES (0, 10, 'orders', 10, '01a2bfad-766b-7b52-bc79-93fb1ea684ac', '2026-12-29 02:42:27.361892+00', 'mem://orders', 'at-01a2bfad-766b-7b52-bc79-93fb1ea684ac');
INSERT INTO postrider.receipt VALUES (0, 11, 'orders', 11, '01a2bfad-766b-7b56-ac34-513c59c2e3ef', '2026-12-29 02:42:27.361892+00', 'mem://orders', 'at-01a2bfad-766b-7b56-ac34-513c59c2e3ef');
INSERT INTO postrider.receipt VALUES (0, 13, 'orders', 13, '01a2bfad-766b-7b6e-ae9c-d9d009d5cb99', '2026-12-29 02:42:32.137734+00', 'mem://orders', 'at-01a2bfad-766b-7b6e-ae9c-d9d009d5cb99');
INSERT INTO postrider.receipt VALUES (0, 34, 'orders', 34, '01a2bfad-9584-7a1f-bed4-b3fd70a47353', '2026-12-29 02:42:34.063605+00', 'mem://orders', 'at-01a2bfad-9584-7a1f-bed4-b3fd70a47353');
INSERT INTO postrider.receipt VALUES (0, 35, 'orders', 35, '01a2bfad-9584-7a24-a5b8-2ec54580118a', '2026-12-29 02:42:34.063605+00', 'mem://orders', 'at-01a2bfad-9584-7a24-a5b8-2ec54580118a');
INSERT INTO postrider.receipt VALUES (0, 36, 'orders', 36, '01a2bfad-9584-7a28-a235-990ccf93751c', '2026-12-29 02:42:34.063605+00', 'mem://orders', 'at-01a2bfad-9584-7a28-a235-990ccf93751c');
INSERT INTO postrider.receipt VALUES (0, 37, 'orders', 37, '01a2bfad-9584-7a2d-a567-8e1915efeb73', '2026-12-29 02:42:34.063605+00', 'mem://orders', 'at-01a2bfad-9584-7a2d-a567-8e1915efeb73');
INSERT INTO postrider.receipt VALUES (0, 38, 'orders', 38, '01a2bfad-9584-7a35-8811-18d612764a3b', '2026-12-29 02:42:34.063605+00', 'mem://orders', 'at-01a2bfad-9584-7a35-8811-18d612764a3b');
INSERT INTO postrider.receipt VALUES (0, 39, 'orders', 39, '01a2bfad-9f4c-746f-b500-d9d4e17563ab', '2026-12-29 02:42:36.589562+00', 'mem://orders', 'at-01a2bfad-9f4c-746f-b500-d9d4e17563ab');


--
-- Data for Name: retention; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: route; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.route VALUES ('invoices', NULL, '', '', '2026-12-29 02:42:25.005075+00');
INSERT INTO postrider.route VALUES ('audit', '2026-12-29 02:42:31.859326+00', 'anna', 'the archive moves', '2026-12-29 02:42:31.859326+00');


--
-- Data for Name: invoices; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.invoices VALUES (1, 'a', '', '1', 'sent', '2026-12-29 02:42:25.566175+00');
INSERT INTO public.invoices VALUES (2, 'a', '', '2', 'sent', '2026-12-29 02:42:25.566175+00');
INSERT INTO public.invoices VALUES (3, 'b', 'fails', '3', 'failed', NULL);
INSERT INTO public.invoices VALUES (4, 'a', '', '4', 'pending', NULL);
INSERT INTO public.invoices VALUES (5, 'a', '', '5', 'pending', NULL);
INSERT INTO public.invoices VALUES (6, 'kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk', '', '6', 'pending', NULL);


--
-- Name: adopted_invoices_0586f3_last; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.adopted_invoices_0586f3_last', 4, true);


--
-- Name: adopted_invoices_0586f3_refused_n_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.adopted_invoices_0586f3_refused_n_seq', 1, true);


--
-- Name: adopted_invoices_0586f3_skipped; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.adopted_invoices_0586f3_skipped', 1, false);


--
-- Name: audit_id_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.audit_id_seq', 7, true);


--
-- Name: log_0_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.log_0_seq', 45, true);


--
-- Name: log_1_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.log_1_seq', 23, true);


--
-- Name: parked_arrival_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.parked_arrival_seq', 46, true);


--
-- Name: adopted_invoices_0586f3_moved adopted_invoices_0586f3_moved_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.adopted_invoices_0586f3_moved
    ADD CONSTRAINT adopted_invoices_0586f3_moved_pkey PRIMARY KEY (id, status);


--
-- Name: adopted_invoices_0586f3_refused adopted_invoices_0586f3_refused_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.adopted_invoices_0586f3_refused
    ADD CONSTRAINT adopted_invoices_0586f3_refused_pkey PRIMARY KEY (n);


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
-- Name: parked parked_pkey; Type: CONSTRAINT; Schema: postrider; Owner: -
--

ALTER TABLE ONLY postrider.parked
    ADD CONSTRAINT parked_pkey PRIMARY KEY (route, shard, seq);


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
-- Name: invoices invoices_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.invoices
    ADD CONSTRAINT invoices_pkey PRIMARY KEY (id);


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
-- Name: member hide_erased_errors; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER hide_erased_errors BEFORE UPDATE OF report, erased_at ON postrider.member FOR EACH ROW WHEN (((new.erased_at IS NOT NULL) AND (new.report IS NOT NULL))) EXECUTE FUNCTION postrider.hide_erased_errors();


--
-- Name: parked keep_erased; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER keep_erased BEFORE INSERT OR UPDATE ON postrider.parked FOR EACH ROW WHEN ((new.content_type = 'application/x.postrider.erased'::text)) EXECUTE FUNCTION postrider.keep_erased();


--
-- Name: invoices postrider_adopted_invoices_0586f3; Type: TRIGGER; Schema: public; Owner: -
--

CREATE TRIGGER postrider_adopted_invoices_0586f3 AFTER INSERT ON public.invoices FOR EACH ROW EXECUTE FUNCTION postrider.adopted_invoices_0586f3_trigger();

ALTER TABLE public.invoices ENABLE ALWAYS TRIGGER postrider_adopted_invoices_0586f3;


--
-- Name: invoices postrider_adopted_invoices_0586f3_update; Type: TRIGGER; Schema: public; Owner: -
--

CREATE TRIGGER postrider_adopted_invoices_0586f3_update AFTER UPDATE ON public.invoices FOR EACH ROW WHEN (((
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
        END = ANY (ARRAY['sent'::text, 'failed'::text])) OR ((old.payload)::text IS DISTINCT FROM (new.payload)::text)))) EXECUTE FUNCTION postrider.adopted_invoices_0586f3_trigger();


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
-- Name: FUNCTION adopted_invoices_0586f3_attached(); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.adopted_invoices_0586f3_attached() FROM PUBLIC;


--
-- Name: TABLE adopted_invoices_0586f3_ids; Type: ACL; Schema: postrider; Owner: -
--

GRANT SELECT ON TABLE postrider.adopted_invoices_0586f3_ids TO PUBLIC;


--
-- Name: FUNCTION adopted_invoices_0586f3_mark(uuid[], text[], boolean[]); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.adopted_invoices_0586f3_mark(uuid[], text[], boolean[]) FROM PUBLIC;


--
-- Name: FUNCTION adopted_invoices_0586f3_trigger(); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.adopted_invoices_0586f3_trigger() FROM PUBLIC;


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
-- Name: FUNCTION shard_of(key text); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.shard_of(key text) FROM PUBLIC;


--
-- Name: FUNCTION takes_topic(patterns text[], topic text); Type: ACL; Schema: postrider; Owner: -
--

REVOKE ALL ON FUNCTION postrider.takes_topic(patterns text[], topic text) FROM PUBLIC;


--
-- Name: SEQUENCE adopted_invoices_0586f3_last; Type: ACL; Schema: postrider; Owner: -
--

GRANT SELECT ON SEQUENCE postrider.adopted_invoices_0586f3_last TO PUBLIC;


--
-- Name: SEQUENCE adopted_invoices_0586f3_skipped; Type: ACL; Schema: postrider; Owner: -
--

GRANT SELECT ON SEQUENCE postrider.adopted_invoices_0586f3_skipped TO PUBLIC;


--
-- PostgreSQL database dump complete
--


