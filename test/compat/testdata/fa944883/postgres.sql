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


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: adopted_invoices_0586f3_ids; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.adopted_invoices_0586f3_ids (
    n bigint,
    salt text
);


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
           WHERE (m.sent AND ("right"((m.id)::text, 12) IN ( SELECT "right"(((OVERLAY(OVERLAY("left"(encode(sha256(convert_to((salt.salt || m.row_id), 'UTF8'::name)), 'hex'::text), 32) PLACING '8'::text FROM 13) PLACING '8'::text FROM 17))::uuid)::text, 12) AS "right"
                    FROM unnest(ARRAY( SELECT 'adopted_invoices_0586f3/'::text
                         UNION
                          SELECT adopted_invoices_0586f3_ids.salt
                            FROM postrider.adopted_invoices_0586f3_ids)) salt(salt))))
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
           WHERE ((o.id = (r.id)::text) AND (o.status = COALESCE(r.status, ''::text))))))) AND (NOT (EXISTS ( SELECT
            FROM pg_trigger t
           WHERE ((t.tgrelid = r.tableoid) AND (t.tgname = 'postrider_adopted_invoices_0586f3'::name) AND (t.tgenabled = 'D'::"char") AND (age(t.xmin) >= age(r.xmin)))))));
 UPDATE public.invoices r SET status = 'failed'::text
   WHERE ((r.id IN ( SELECT (m.row_id)::bigint AS row_id
            FROM UNNEST($1, $2, $3) m(id, row_id, sent)
           WHERE ((NOT m.sent) AND ("right"((m.id)::text, 12) IN ( SELECT "right"(((OVERLAY(OVERLAY("left"(encode(sha256(convert_to((salt.salt || m.row_id), 'UTF8'::name)), 'hex'::text), 32) PLACING '8'::text FROM 13) PLACING '8'::text FROM 17))::uuid)::text, 12) AS "right"
                    FROM unnest(ARRAY( SELECT 'adopted_invoices_0586f3/'::text
                         UNION
                          SELECT adopted_invoices_0586f3_ids.salt
                            FROM postrider.adopted_invoices_0586f3_ids)) salt(salt))))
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
           WHERE ((o.id = (r.id)::text) AND (o.status = COALESCE(r.status, ''::text))))))) AND (NOT (EXISTS ( SELECT
            FROM pg_trigger t
           WHERE ((t.tgrelid = r.tableoid) AND (t.tgname = 'postrider_adopted_invoices_0586f3'::name) AND (t.tgenabled = 'D'::"char") AND (age(t.xmin) >= age(r.xmin)))))));
END;


--
-- Name: adopted_invoices_0586f3_salt(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_invoices_0586f3_salt() RETURNS text
    LANGUAGE plpgsql STABLE
    AS $$
BEGIN -- PL/pgSQL keeps the plan for later transactions
	RETURN coalesce((SELECT salt FROM "postrider"."adopted_invoices_0586f3_ids" ORDER BY n DESC LIMIT 1), 'adopted_invoices_0586f3/');
END
$$;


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
		IF strpos(lower(m.headers::text), m.id::text) = 0 THEN -- the headers have the row's id, so this is its hash
			m.id := left(gen_random_uuid()::text, -12) || right(m.id::text, 12); -- a row's id can come again, as after a restore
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
	-- The messages may arrive with the rows: by a subscription, or from a copy that has not yet set its sequences.
	IF current_setting('session_replication_role') = 'replica' THEN
		IF EXISTS (SELECT FROM pg_subscription_rel WHERE srrelid = '"postrider".log_0'::regclass) THEN
			RETURN NULL;
		END IF;
	END IF;
	IF pg_sequence_last_value('"postrider"."adopted_invoices_0586f3_last"') IS NULL THEN
		IF (current_setting('session_replication_role') = 'replica' AND NOT EXISTS (SELECT FROM pg_subscription_rel)) OR current_setting('check_function_bodies') = 'off' THEN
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
-- Name: adopted_shipments_afe92f_ids; Type: TABLE; Schema: postrider; Owner: -
--

CREATE TABLE postrider.adopted_shipments_afe92f_ids (
    n bigint,
    at timestamp with time zone,
    salt text,
    place text,
    name text,
    database oid,
    relation oid
);


--
-- Name: adopted_shipments_afe92f_here(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_shipments_afe92f_here() RETURNS postrider.adopted_shipments_afe92f_ids
    LANGUAGE plpgsql STABLE
    AS $$
DECLARE
	h "postrider"."adopted_shipments_afe92f_ids";
	this_table oid := '"postrider"."adopted_shipments_afe92f_ids"'::regclass;
	this_database oid;
BEGIN
	SELECT * INTO h FROM "postrider"."adopted_shipments_afe92f_ids" ORDER BY n DESC LIMIT 1;
	IF h.name = current_database() AND h.relation = this_table THEN
		RETURN h;
	END IF;
	this_database := (SELECT oid FROM pg_database WHERE datname = current_database());
	IF h.salt IS NULL OR h.relation = this_table AND h.database <> this_database THEN
		h.place := "postrider"."adopted_shipments_afe92f_place"();
		h.salt := h.place || '/adopted_shipments_afe92f/';
	END IF;
	RETURN ROW(coalesce(h.n, 0) + 1, NULL::timestamptz, h.salt, h.place, current_database()::text, this_database, this_table);
END
$$;


--
-- Name: adopted_shipments_afe92f_place(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_shipments_afe92f_place() RETURNS text
    LANGUAGE sql STABLE
    RETURN concat_ws('/'::text, (pg_control_system()).system_identifier, (pg_control_checkpoint()).timeline_id, (SELECT pg_database.oid FROM pg_database WHERE (pg_database.datname = current_database())));


--
-- Name: adopted_shipments_afe92f_claim(boolean); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_shipments_afe92f_claim(new_ids boolean) RETURNS void
    LANGUAGE sql
    BEGIN ATOMIC
 INSERT INTO postrider.adopted_shipments_afe92f_ids (n, at, salt, place, name, database, relation)  SELECT (adopted_shipments_afe92f_here.n + 1),
             now() AS now,
                 CASE
                     WHEN adopted_shipments_afe92f_claim.new_ids THEN (gen_random_uuid() || '/'::text)
                     ELSE adopted_shipments_afe92f_here.salt
                 END AS salt,
             postrider.adopted_shipments_afe92f_place() AS adopted_shipments_afe92f_place,
             adopted_shipments_afe92f_here.name,
             d.oid,
             adopted_shipments_afe92f_here.relation
            FROM postrider.adopted_shipments_afe92f_here() adopted_shipments_afe92f_here(n, at, salt, place, name, database, relation),
             pg_database d
           WHERE (d.datname = current_database());
END;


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
           WHERE (m.sent AND (m.id IN ( SELECT (OVERLAY(OVERLAY("left"(encode(sha256(convert_to((adopted_shipments_afe92f_ids.salt || m.row_id), 'UTF8'::name)), 'hex'::text), 32) PLACING '8'::text FROM 13) PLACING '8'::text FROM 17))::uuid AS "overlay"
                    FROM postrider.adopted_shipments_afe92f_ids)))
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
           WHERE ((o.id = (r.id)::text) AND (o.status = COALESCE(r.status, ''::text))))))));
 UPDATE public.shipments r SET status = 'failed'::text
   WHERE ((r.id IN ( SELECT (m.row_id)::bigint AS row_id
            FROM UNNEST($1, $2, $3) m(id, row_id, sent)
           WHERE ((NOT m.sent) AND (m.id IN ( SELECT (OVERLAY(OVERLAY("left"(encode(sha256(convert_to((adopted_shipments_afe92f_ids.salt || m.row_id), 'UTF8'::name)), 'hex'::text), 32) PLACING '8'::text FROM 13) PLACING '8'::text FROM 17))::uuid AS "overlay"
                    FROM postrider.adopted_shipments_afe92f_ids)))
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
           WHERE ((o.id = (r.id)::text) AND (o.status = COALESCE(r.status, ''::text))))))));
END;


--
-- Name: adopted_shipments_afe92f_salt(); Type: FUNCTION; Schema: postrider; Owner: -
--

CREATE FUNCTION postrider.adopted_shipments_afe92f_salt() RETURNS text
    LANGUAGE sql STABLE
    RETURN (postrider.adopted_shipments_afe92f_here()).salt;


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
		IF ("postrider"."adopted_shipments_afe92f_here"()).at IS NULL THEN -- a dump of this database must have its salt
			INSERT INTO "postrider"."adopted_shipments_afe92f_ids" SELECT n, now(), salt, place, name, database, relation FROM "postrider"."adopted_shipments_afe92f_here"();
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
	IF current_setting('session_replication_role') = 'replica' THEN
		IF EXISTS (SELECT FROM pg_subscription_rel WHERE srrelid = '"postrider".log_0'::regclass) THEN
			RETURN NULL;
		END IF;
	END IF;
	-- A restore sets sequences after it has loaded all rows. The messages of those rows are in the dump.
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
			SELECT -1, timers UNION ALL SELECT shard, to_regclass('"postrider".log_' || shard) FROM generate_series(0, 2 - 1) AS shard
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
	CASE (('x' || left(encode(sha256(convert_to(topic, 'UTF8')), 'hex'), 8))::bit(32)::integer & 2147483647) % 2
	WHEN 0 THEN
		INSERT INTO "postrider".log_0 (id, topic, key, type, payload, headers) VALUES (id, topic, topic, type, payload, headers);
	WHEN 1 THEN
		INSERT INTO "postrider".log_1 (id, topic, key, type, payload, headers) VALUES (id, topic, topic, type, payload, headers);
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
				SELECT (('x' || left(encode(sha256(convert_to(t.key, 'UTF8')), 'hex'), 8))::bit(32)::integer & 2147483647) % 2, array_agg(t.ctid)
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
-- Name: backfill_version(); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.backfill_version() RETURNS text
    LANGUAGE sql
    AS $$
		SELECT encode(sha256(convert_to(concat_ws(' ',
			(SELECT DISTINCT prosrc FROM pg_trigger JOIN pg_proc AS p ON p.oid = tgfoid WHERE tgrelid = root),
			(SELECT string_agg(format('%s:%s', oid, xmin), ' ' ORDER BY oid) FROM pg_trigger WHERE tgrelid = root),
			(SELECT format('%s:%s:%s', indkey, indclass, indcollation) FROM pg_index WHERE indrelid = root AND indisprimary)
		), 'UTF8')), 'hex') FROM CAST('public.products' AS regclass) AS root
	$$;


--
-- Name: products; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.products (
    id integer NOT NULL,
    name text,
    cost integer
);


--
-- Name: postrider_capture_products_577841cb_deleted(public.products); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.postrider_capture_products_577841cb_deleted(t public.products) RETURNS text
    LANGUAGE sql STABLE
    RETURN ((('{'::text || '"id":'::text) || (to_json((t).id))::text) || '}'::text);


--
-- Name: postrider_capture_products_577841cb_field1(public.products); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.postrider_capture_products_577841cb_field1(t public.products) RETURNS boolean
    LANGUAGE sql STABLE
    RETURN ((t).id IS NULL);


--
-- Name: postrider_capture_products_577841cb_field2(public.products); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.postrider_capture_products_577841cb_field2(t public.products) RETURNS boolean
    LANGUAGE sql STABLE
    RETURN ((t).name IS NULL);


--
-- Name: postrider_capture_products_577841cb_key(public.products); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.postrider_capture_products_577841cb_key(t public.products) RETURNS text
    LANGUAGE sql STABLE
    RETURN ((t).id)::text;


--
-- Name: postrider_capture_products_577841cb_read(public.products); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.postrider_capture_products_577841cb_read(public.products) RETURNS SETOF text
    LANGUAGE sql STABLE
    BEGIN ATOMIC
 SELECT (to_json(r.*))::text AS to_json
    FROM ( SELECT t.id,
             t.name
            FROM ONLY public.products t
           WHERE (t.id = ($1).id)) r;
END;


--
-- Name: postrider_capture_products_577841cb_same(public.products, public.products); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.postrider_capture_products_577841cb_same(a public.products, b public.products) RETURNS boolean
    LANGUAGE sql STABLE
    RETURN record_image_eq(ROW((a).id, (a).name), ROW((b).id, (b).name));


--
-- Name: postrider_capture_products_577841cb_send(public.products, text, text, json); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.postrider_capture_products_577841cb_send(r public.products, type text, topic text, headers json) RETURNS uuid
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET row_security TO 'off'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    SET "TimeZone" TO 'UTC'
    AS $$
DECLARE
	payload text := (SELECT * FROM public.postrider_capture_products_577841cb_read(r));
BEGIN
	IF payload IS NULL THEN
		RETURN NULL;
	END IF;
	RETURN "postrider".enqueue(coalesce(topic, 'products'), convert_to(payload, 'UTF8'), public.postrider_capture_products_577841cb_key(r), type, headers);
END
$$;


--
-- Name: postrider_capture_products_577841cb_trigger(); Type: FUNCTION; Schema: public; Owner: -
--

CREATE FUNCTION public.postrider_capture_products_577841cb_trigger() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET row_security TO 'off'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    SET "TimeZone" TO 'UTC'
    AS $_$-- {"key": ["id"], "table": "public.products", "topic": "products", "outbox": "postrider", "columns": ["name"], "version": 2, "partitions": 0}
DECLARE
	topic    CONSTANT text := 'products';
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
			IF public.postrider_capture_products_577841cb_same(OLD, NEW) THEN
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
			new_key := public.postrider_capture_products_577841cb_key(NEW);
			payloads := ARRAY(SELECT * FROM public.postrider_capture_products_577841cb_read(NEW));
		END IF;
		IF TG_OP IN ('UPDATE', 'DELETE') THEN
			old_key := public.postrider_capture_products_577841cb_key(OLD);
			IF old_key IS DISTINCT FROM new_key THEN
				deleted := (SELECT public.postrider_capture_products_577841cb_deleted(OLD) WHERE NOT EXISTS (SELECT FROM public.postrider_capture_products_577841cb_read(OLD)));
			END IF;
		ELSIF TG_OP = 'TRUNCATE' THEN
			source := (SELECT typrelid FROM pg_proc AS p JOIN pg_type AS t ON t.oid = p.proargtypes[0] WHERE p.oid = 'public.postrider_capture_products_577841cb_key'::regproc);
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
			EXECUTE format('SELECT count(%s.enqueue($1, convert_to(%s_deleted(t.*), ''UTF8''), %2$s_key(t.*), ''deleted'')) FROM ONLY %s AS t', '"postrider"', 'public.postrider_capture_products_577841cb', leaf) USING topic;
		END LOOP;
	END IF;
	unused := "postrider".capture_lastval(before);
	RETURN NULL;
END
$_$;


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
-- Name: first_run; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.first_run (
    run_at character varying(20)
);


--
-- Name: job_effects; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.job_effects (
    job character varying(20),
    n integer,
    earlier integer
);


--
-- Name: postrider_capture_suppliers_d7b19661_last; Type: SEQUENCE; Schema: public; Owner: -
--

CREATE SEQUENCE public.postrider_capture_suppliers_d7b19661_last
    START WITH -9223372036854775808
    INCREMENT BY 1
    MINVALUE -9223372036854775808
    NO MAXVALUE
    CACHE 1
    CYCLE;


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



--
-- Data for Name: adopted_invoices_0586f3_moved; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: adopted_invoices_0586f3_refused; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.adopted_invoices_0586f3_refused OVERRIDING SYSTEM VALUE VALUES (1, '2027-01-09 23:01:19.023717+00', 'f0b71bb6-ce4c-8812-8d7e-262ce019d65f', 'more than 1024 bytes in the key', '(6,kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk,"",6,pending,)');


--
-- Data for Name: adopted_shipments_afe92f_ids; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.adopted_shipments_afe92f_ids VALUES (2, '2027-01-09 23:00:33.921287+00', '7728946292008412599/1/16384/adopted_shipments_afe92f/', '7728946292008412599/1/16384', 'shop', 16384, 17086);


--
-- Data for Name: adopted_shipments_afe92f_moved; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: adopted_shipments_afe92f_refused; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: audit; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (1, '2027-01-09 23:00:33.970755+00', 'root@vm', 'adopt', 'shipments', NULL, 0, 'public.shipments: moving');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (2, '2027-01-09 23:00:34.011222+00', 'root@vm', 'adopt', 'shipments', NULL, 0, 'public.shipments: switched');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (3, '2027-01-09 23:00:49.532937+00', 'anna', 'remove', 'pusher', NULL, 0, '');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (4, '2027-01-09 23:00:49.786074+00', 'anna', 'discard', '', '{"states":["unrouted"],"topic":"junk"}', 1, '');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (5, '2027-01-09 23:01:12.438807+00', 'anna', 'discard', '', '{"states":["pending"],"key":"mail-discarded"}', 1, '');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (6, '2027-01-09 23:01:18.741091+00', 'root@vm', 'adopt', 'invoices', NULL, 0, 'public.invoices: moving');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (7, '2027-01-09 23:01:18.776771+00', 'root@vm', 'adopt', 'invoices', NULL, 0, 'public.invoices: switched');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (8, '2027-01-09 23:01:21.590027+00', 'anna', 'discard', 'orders', '{"route":"orders","states":["failed"],"key":"gone"}', 1, 'the customer is gone');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (9, '2027-01-09 23:01:21.741017+00', 'anna', 'pause', 'audit', NULL, 0, 'the archive moves');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (10, '2027-01-09 23:01:26.315241+00', 'anna', 'replay', 'orders', '{"route":"orders","key":"s0"}', 3, '');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (11, '2027-01-09 23:02:05.313769+00', 'anna', 'free-name', 'fees', NULL, 0, '');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (12, '2027-01-09 23:02:14.140205+00', 'anna', 'discard', 'jobs', '{"route":"jobs","states":["pending"],"key":"discarded","type":"job1"}', 1, '');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (13, '2027-01-09 23:02:15.411255+00', 'anna', 'erase', '', '{"key":"(erased)"}', 1, 'request 2291');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (14, '2027-01-09 23:02:16.107972+00', 'anna', 'erase', '', '{"key":"(erased)","type":"fails"}', 2, 'request 2291');


--
-- Data for Name: audit_part; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.audit_part VALUES (4, '', 1, 4, 4, '{4}');
INSERT INTO postrider.audit_part VALUES (5, 'notify', 0, 12, 12, '{12}');
INSERT INTO postrider.audit_part VALUES (8, 'orders', 0, 24, 24, '{24}');
INSERT INTO postrider.audit_part VALUES (10, 'orders', 0, 18, 20, '{18,19,20}');
INSERT INTO postrider.audit_part VALUES (12, 'jobs', 1, 37, 37, '{37}');
INSERT INTO postrider.audit_part VALUES (13, '', 0, 74, 74, '{74}');
INSERT INTO postrider.audit_part VALUES (14, '', 1, 46, 46, '{46}');
INSERT INTO postrider.audit_part VALUES (14, '', 1, 44, 44, '{44}');


--
-- Data for Name: backfill; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.backfill VALUES ('postrider_capture_products_577841cb', 'products', 'cdddb8294e5e9d3720425fbe8ddf839bf988d2c46aec355ed4a293ea138bd05c', '{16}', '{40}', '[["5"]]', 15);


--
-- Data for Name: cron; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.cron VALUES ('runs.failed', 'bcb942fb-7516-4a10-bdf0-16b2f7edd224', '* * * * *', 'UTC', 'runs', '2027-01-09 23:02:00+00', '2027-01-09 23:02:00+00');
INSERT INTO postrider.cron VALUES ('runs.retrying', 'b17f5b28-7014-4dfb-95fc-a1e9e3a701a9', '* * * * *', 'UTC', 'runs', '2027-01-09 23:02:00+00', '2027-01-09 23:02:00+00');
INSERT INTO postrider.cron VALUES ('runs.sent', '2dc7ffb7-815f-4bf9-b224-0e714223f588', '* * * * *', 'UTC', 'runs', '2027-01-09 23:02:00+00', '2027-01-09 23:02:00+00');
INSERT INTO postrider.cron VALUES ('runs.yearly', '096bebd2-3b9b-4868-b700-5f582d811341', '2 08 10 1 *', 'Asia/Tokyo', 'runs', '2027-01-09 23:02:00+00', '2027-01-09 23:02:00+00');


--
-- Data for Name: cursor; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.cursor VALUES ('shipments', 0, 1, '{}', '169c690d-731d-4f22-ac5d-59d662c0e15a', 'shipments-1', '-infinity', '{shipments}', 0, 0, -1, 0, '796', 0, '0', 0, '2027-01-09 23:00:33.968561+00', '', 'hold', 'shipments-1', '{"topics": ["shipments"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["shipments"], "numbers": [[1, 9223372036854775806]]}]}', 1);
INSERT INTO postrider.cursor VALUES ('shipments', 1, 0, '{}', 'ac7746a9-c17c-4825-bdfd-e61ba6cff1e8', 'shipments-1', '-infinity', '{shipments}', 0, 0, -1, 0, '742', 0, '0', 0, '2027-01-09 23:00:33.968899+00', '', 'hold', 'shipments-1', '{"topics": ["shipments"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["shipments"], "numbers": [[1, 9223372036854775806]]}]}', 0);
INSERT INTO postrider.cursor VALUES ('reports', 0, 4, '{}', 'b746aeab-6bad-4a78-b987-d74bd844c007', 'reports-2', '-infinity', '{reports}', 0, 0, -1, 0, '863', 0, '0', 0, '2027-01-09 23:00:43.068607+00', '', 'hold', 'reports-2', '{"late": [{"at": 1799535643194296, "numbers": [[4, 9223372036854775806]]}], "topics": ["reports"], "current": [[1, 9223372036854775806]], "topics_from": 0, "retention_ns": 3600000000000000, "subscriptions": [{"lease": 15000000, "topics": ["reports"], "numbers": [[1, 9223372036854775806]]}]}', 4);
INSERT INTO postrider.cursor VALUES ('reports', 1, 0, '{}', '678a7983-ab91-4687-8c83-cb4c9b984e53', 'reports-2', '-infinity', '{reports}', 0, 0, -1, 0, '0', 0, '0', 0, '2027-01-09 23:00:43.051696+00', '', 'hold', 'reports-2', '{"topics": ["reports"], "current": [[1, 9223372036854775806]], "topics_from": 0, "retention_ns": 3600000000000000, "subscriptions": [{"lease": 15000000, "topics": ["reports"], "numbers": [[1, 9223372036854775806]]}]}', 0);
INSERT INTO postrider.cursor VALUES ('news', 0, 8, '{}', 'ab12cfcb-c480-4162-bb9c-cf3d29ef1287', 'reports-2', '-infinity', '{news}', 8, 8, -1, 0, '927', 8, '917', 0, '2027-01-09 23:00:46.025072+00', '', 'hold', 'reports-2', '{"topics": ["news"], "current": [[9, 9223372036854775806]], "start_now": [{"topics": ["news"], "numbers": [[1, 8]]}], "topics_from": 8, "retention_ns": 3600000000000000, "subscriptions": [{"lease": 15000000, "topics": ["news"], "numbers": [[9, 9223372036854775806]]}]}', 8);
INSERT INTO postrider.cursor VALUES ('news', 1, 6, '{}', '79079821-5d43-451e-820a-d9a51c3a0412', 'reports-2', '-infinity', '{news}', 6, 6, -1, 0, '927', 6, '913', 0, '2027-01-09 23:00:45.999478+00', '', 'hold', 'reports-2', '{"topics": ["news"], "current": [[7, 9223372036854775806]], "start_now": [{"topics": ["news"], "numbers": [[1, 6]]}], "topics_from": 6, "retention_ns": 3600000000000000, "subscriptions": [{"lease": 15000000, "topics": ["news"], "numbers": [[7, 9223372036854775806]]}]}', 6);
INSERT INTO postrider.cursor VALUES ('notify', 1, 6, '{}', '17b6b2e9-bf45-412a-9962-ff359c751ac9', 'notify-4', '-infinity', '{mail,sms,push}', 6, 0, -1, 0, '1055', 6, '1053', 0, '2027-01-09 23:00:46.026187+00', '', 'hold', 'notify-4', '{"owed": [{"topics": ["mail", "fax"], "numbers": [[1, 6]]}], "read": [{"topics": ["mail", "fax"], "numbers": [[1, 6]]}], "topics": ["mail", "sms", "push"], "current": [[7, 9223372036854775806]], "topics_from": 6, "subscriptions": [{"lease": 15000000, "since": 1799535666104822, "until": 1799535741104822, "relays": {"notify-3": 1799535666104822}, "topics": ["mail", "sms", "push"], "numbers": [[7, 9223372036854775806]]}, {"lease": 15000000, "since": 1799535666104822, "until": 1799535744124599, "relays": {"notify-4": 1799535669124599}, "topics": ["mail"], "numbers": [[7, 9223372036854775806]]}]}', 6);
INSERT INTO postrider.cursor VALUES ('notify', 0, 12, '{}', '962784c7-1703-4796-9b61-99bfee4a98fa', 'notify-4', '-infinity', '{mail,sms,push}', 8, 0, -1, 0, '1105', 8, '1042', 0, '2027-01-09 23:00:46.132088+00', '', 'hold', 'notify-4', '{"owed": [{"topics": ["mail", "fax"], "numbers": [[1, 8]]}], "read": [{"topics": ["mail", "fax"], "numbers": [[1, 8]]}], "topics": ["mail", "sms", "push"], "current": [[9, 9223372036854775806]], "topics_from": 8, "subscriptions": [{"lease": 15000000, "since": 1799535666098256, "until": 1799535741098256, "relays": {"notify-3": 1799535666098256}, "topics": ["mail", "sms", "push"], "numbers": [[9, 9223372036854775806]]}, {"lease": 15000000, "since": 1799535666098256, "until": 1799535744122106, "relays": {"notify-4": 1799535669122106}, "topics": ["mail"], "numbers": [[9, 9223372036854775806]]}]}', 11);
INSERT INTO postrider.cursor VALUES ('print', 1, 7, '{}', '92a886fa-16b7-4184-921c-e003b3e51e91', 'print-1', '-infinity', '{metrics}', 0, 0, -1, 0, '1110', 0, '0', 0, '2027-01-09 23:01:12.47147+00', 'stdout:', 'hold', 'print-1', '{"debug": true, "topics": ["metrics"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["metrics"], "numbers": [[1, 9223372036854775806]]}]}', 7);
INSERT INTO postrider.cursor VALUES ('print', 0, 0, '{}', '54df01b1-2f83-447d-8cbb-8c65a325d4ea', 'print-1', '-infinity', '{metrics}', 0, 0, -1, 0, '0', 0, '0', 0, '2027-01-09 23:01:12.47288+00', 'stdout:', 'hold', 'print-1', '{"debug": true, "topics": ["metrics"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["metrics"], "numbers": [[1, 9223372036854775806]]}]}', 0);
INSERT INTO postrider.cursor VALUES ('invoices', 0, 15, '{}', 'c4ef175f-b1ae-4283-89be-ac79e3bfb3fb', 'relay-0', '-infinity', '{invoices}', 12, 12, -1, 0, '1158', 0, '0', 0, '2027-01-09 23:01:18.738346+00', '', 'hold', 'relay-0', '{"topics": ["invoices"], "current": [[13, 9223372036854775806]], "start_now": [{"topics": ["invoices"], "numbers": [[1, 12]]}], "topics_from": 12, "subscriptions": [{"lease": 15000000, "topics": ["invoices"], "numbers": [[13, 9223372036854775806]]}]}', 15);
INSERT INTO postrider.cursor VALUES ('invoices', 1, 7, '{}', '4d1ca72b-7e4f-4b61-9664-ee3100dd102e', 'relay-0', '-infinity', '{invoices}', 7, 7, -1, 0, '1150', 0, '0', 0, '2027-01-09 23:01:18.738538+00', '', 'hold', 'relay-0', '{"topics": ["invoices"], "current": [[8, 9223372036854775806]], "start_now": [{"topics": ["invoices"], "numbers": [[1, 7]]}], "topics_from": 7, "subscriptions": [{"lease": 15000000, "topics": ["invoices"], "numbers": [[8, 9223372036854775806]]}]}', 0);
INSERT INTO postrider.cursor VALUES ('audit', 0, 44, '{}', '9ec7318d-7172-4631-917c-56476ad6dbe9', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '1171', 0, '0', 0, '2027-01-09 23:01:20.066497+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 44);
INSERT INTO postrider.cursor VALUES ('audit', 1, 20, '{}', '43019a5c-4043-4fd7-9937-a9767df0526c', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '1178', 16, '1177', 0, '2027-01-09 23:01:20.078392+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 20);
INSERT INTO postrider.cursor VALUES ('orders', 0, 51, '{}', 'bba5120c-6e8e-4fe1-b23c-e2bb4ad138d1', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '1217', 50, '1214', 0, '2027-01-09 23:01:20.085311+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 44);
INSERT INTO postrider.cursor VALUES ('orders', 1, 25, '{}', 'bc0c443d-025b-4ba7-8935-05025335521f', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '1213', 20, '1208', 0, '2027-01-09 23:01:20.097706+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 20);
INSERT INTO postrider.cursor VALUES ('runs', 1, 29, '{}', '0dae2c93-43aa-438c-b20b-63e645716974', 'runs-1', '-infinity', '{runs.*}', 0, 0, -1, 0, '1314', 25, '1301', 0, '2027-01-09 23:01:50.046809+00', '', 'hold', 'runs-1', '{"topics": ["runs.*"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["runs.*"], "numbers": [[1, 9223372036854775806]]}]}', 20);
INSERT INTO postrider.cursor VALUES ('runs', 0, 56, '{}', 'a6c91eaa-9eed-4b87-b95c-12bdfa697c02', 'runs-1', '-infinity', '{runs.*}', 0, 0, -1, 0, '1312', 56, '1300', 0, '2027-01-09 23:01:50.058009+00', '', 'hold', 'runs-1', '{"topics": ["runs.*"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["runs.*"], "numbers": [[1, 9223372036854775806]]}]}', 44);
INSERT INTO postrider.cursor VALUES ('letters', 0, 58, '{[45,46)}', '3cb398c3-647b-4cee-a3a3-a59cadcce25a', 'post-1', '-infinity', '{letters}', 0, 0, -1, 0, '1346', 0, '0', 0, '2027-01-09 23:02:02.254792+00', '', 'hold', 'post-1', '{"topics": ["letters"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["letters"], "numbers": [[1, 9223372036854775806]]}]}', 44);
INSERT INTO postrider.cursor VALUES ('letters', 1, 30, '{[21,26)}', '07f95705-2f51-43db-8403-2644cb84ee35', 'post-1', '-infinity', '{letters}', 0, 0, -1, 0, '1356', 0, '0', 0, '2027-01-09 23:02:02.264094+00', '', 'hold', 'post-1', '{"topics": ["letters"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["letters"], "numbers": [[1, 9223372036854775806]]}]}', 20);
INSERT INTO postrider.cursor VALUES ('fees', 0, 59, '{[45,46)}', '72a973b8-b58a-457d-a70c-f2a91b579344', 'dues-1', '-infinity', '{fees}', 0, 0, -1, 0, '1366', 0, '0', 0, '2027-01-09 23:02:03.97232+00', '', 'hold', 'dues-1', '{"topics": ["fees"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["fees"], "numbers": [[1, 9223372036854775806]]}]}', 44);
INSERT INTO postrider.cursor VALUES ('fees', 1, 31, '{[21,26)}', '61436d6b-2d1c-4e98-b84c-a2f4eea53d89', 'dues-1', '-infinity', '{fees}', 0, 0, -1, 0, '1376', 0, '0', 0, '2027-01-09 23:02:03.974801+00', '', 'hold', 'dues-1', '{"topics": ["fees"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["fees"], "numbers": [[1, 9223372036854775806]]}]}', 20);
INSERT INTO postrider.cursor VALUES ('fees#2', 0, 0, '{}', 'e7672f77-32bc-4a95-973d-e96fb88301fa', 'fees-1', '-infinity', '{tolls}', 0, 0, -1, 0, '0', 0, '0', 0, '2027-01-09 23:02:05.38916+00', '', 'hold', 'fees-1', '{"topics": ["tolls"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["tolls"], "numbers": [[1, 9223372036854775806]]}]}', 0);
INSERT INTO postrider.cursor VALUES ('fees#2', 1, 32, '{[21,26)}', '7ad4e575-9e5c-4ec1-b486-1721b8daf74b', 'fees-1', '-infinity', '{tolls}', 0, 0, -1, 0, '1387', 0, '0', 0, '2027-01-09 23:02:05.393318+00', '', 'hold', 'fees-1', '{"topics": ["tolls"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["tolls"], "numbers": [[1, 9223372036854775806]]}]}', 20);
INSERT INTO postrider.cursor VALUES ('charges', 0, 70, '{[45,46)}', 'a807235a-e895-4395-8619-3bf8dd105a06', 'charges-1', '-infinity', '{charges}', 0, 0, -1, 0, '1431', 68, '1425', 0, '2027-01-09 23:02:07.770005+00', 'handler:charges', 'hold', 'charges-1', '{"topics": ["charges"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["charges"], "numbers": [[1, 9223372036854775806]]}]}', 44);
INSERT INTO postrider.cursor VALUES ('charges', 1, 34, '{[21,26)}', '3c06b6fb-93f5-43bd-a960-a80370b5ba19', 'charges-1', '-infinity', '{charges}', 0, 0, -1, 0, '1407', 0, '0', 0, '2027-01-09 23:02:07.756041+00', 'handler:charges', 'hold', 'charges-1', '{"topics": ["charges"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["charges"], "numbers": [[1, 9223372036854775806]]}]}', 20);
INSERT INTO postrider.cursor VALUES ('jobs', 1, 40, '{[21,26)}', 'fb9f792f-3386-42a6-8c60-00b35e35350d', 'worker-2', '-infinity', '{jobs}', 0, 0, -1, 0, '1479', 0, '0', 0, '2027-01-09 23:02:09.994917+00', 'handler:jobs', 'hold', 'worker-2', '{"topics": ["jobs"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["jobs"], "numbers": [[1, 9223372036854775806]]}]}', 20);
INSERT INTO postrider.cursor VALUES ('jobs', 0, 72, '{[45,46)}', '9d3049e8-3b08-486d-93f0-5e779e057b28', 'worker-2', '-infinity', '{jobs}', 0, 0, -1, 0, '1475', 0, '0', 0, '2027-01-09 23:02:09.983386+00', 'handler:jobs', 'hold', 'worker-2', '{"topics": ["jobs"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["jobs"], "numbers": [[1, 9223372036854775806]]}]}', 44);
INSERT INTO postrider.cursor VALUES ('customers', 1, 45, '{[21,26)}', '739913d0-3ec4-4286-b50a-af02869768e1', 'relay-2', '-infinity', '{customers}', 0, 0, -1, 0, '1495', 0, '0', 0, '2027-01-09 23:02:14.235132+00', 'mem://customers', 'hold', 'relay-2', '{"topics": ["customers"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["customers"], "numbers": [[1, 9223372036854775806]]}]}', 20);
INSERT INTO postrider.cursor VALUES ('customers', 0, 74, '{[45,46)}', '48586863-dc59-4844-94ab-ef973ff2ab75', 'relay-2', '-infinity', '{customers}', 0, 0, -1, 0, '1497', 0, '0', 0, '2027-01-09 23:02:14.245953+00', 'mem://customers', 'hold', 'relay-2', '{"topics": ["customers"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["customers"], "numbers": [[1, 9223372036854775806]]}]}', 44);


--
-- Data for Name: fleet; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: gap; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.gap VALUES ('orders', 1, 1, '{[21,26)}');
INSERT INTO postrider.gap VALUES ('runs', 0, 1, '{[45,46)}');
INSERT INTO postrider.gap VALUES ('runs', 1, 1, '{[21,26)}');
INSERT INTO postrider.gap VALUES ('orders', 0, 1, '{[45,46)}');


--
-- Data for Name: inbox; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.inbox VALUES ('billing', '019ad3f2-7c1e-7e5c-9d7b-2f6a4c1e8b90', '2027-01-09 23:01:26.347099+00');
INSERT INTO postrider.inbox VALUES ('charges', '01a2fcb0-0c76-7032-a25d-da2673206fc8', '2027-01-09 23:02:07.880119+00');
INSERT INTO postrider.inbox VALUES ('charges', '01a2fcb0-0c76-7036-9523-1e4daca05d36', '2027-01-09 23:02:07.886251+00');
INSERT INTO postrider.inbox VALUES ('jobs', '01a2fcb0-1bff-7c46-a113-f326974e2e30', '2027-01-09 23:02:10.084551+00');
INSERT INTO postrider.inbox VALUES ('jobs', '01a2fcb0-1bff-7c49-910b-d7b9d88833bd', '2027-01-09 23:02:10.106457+00');


--
-- Data for Name: log_0; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.log_0 VALUES (1, '746', 'bcf03123-df12-85d8-8b2f-01a9412542ae', '2027-01-09 23:00:34.06161+00', NULL, NULL, 'shipments', 'a', '', 'application/json', '{"outbox-id": "1"}', '\x31');
INSERT INTO postrider.log_0 VALUES (2, '842', '3d73515f-f461-46fa-9da0-ec90b5a7891c', '2027-01-09 23:00:38.479263+00', NULL, NULL, 'suppliers', '2', 'created', 'application/json', NULL, '\x7b226964223a322c226e616d65223a226166746572227d');
INSERT INTO postrider.log_0 VALUES (3, '842', '54d33350-fa30-8d8c-8dd5-5800e60ca5bf', '2027-01-09 23:00:38.480039+00', NULL, NULL, 'shipments', 'a', '', 'application/json', '{"outbox-id": "2"}', '\x32');
INSERT INTO postrider.log_0 VALUES (4, '844', '01a2fcae-b938-73e2-a997-fd15b587a251', '2027-01-09 23:00:38.858525+00', NULL, NULL, 'reports', 'report-late', '', 'application/json', NULL, '\x7265706f727473');
INSERT INTO postrider.log_0 VALUES (5, '872', '01a2fcae-d4c5-73c5-9d93-d19bd4d48368', '2027-01-09 23:00:45.89352+00', NULL, NULL, 'fax', 'fax-sent', '', 'application/json', NULL, '\x666178');
INSERT INTO postrider.log_0 VALUES (6, '874', '01a2fcae-d4c7-712e-957f-f94d3331e7c6', '2027-01-09 23:00:45.895978+00', NULL, NULL, 'sms', 'sms-passed', '', 'application/json', NULL, '\x736d73');
INSERT INTO postrider.log_0 VALUES (7, '875', '01a2fcae-d4c8-74ce-af58-6c900ae90c2e', '2027-01-09 23:00:45.896465+00', NULL, NULL, 'push', 'push-skipped', '', 'application/json', NULL, '\x70757368');
INSERT INTO postrider.log_0 VALUES (8, '876', '01a2fcae-d4c8-7bd7-8266-ddbe27c0ec61', '2027-01-09 23:00:45.896931+00', NULL, NULL, 'typo', 'typo', '', 'application/json', NULL, '\x7479706f');
INSERT INTO postrider.log_0 VALUES (9, '1081', '01a2fcaf-2f6b-749d-938a-d9f94dffcc33', '2027-01-09 23:01:09.10697+00', NULL, NULL, 'mail', 'mail-snoozed', 'snoozes', 'application/json', NULL, '\x6d61696c');
INSERT INTO postrider.log_0 VALUES (10, '1082', '01a2fcaf-2f76-7c7f-b393-1715a14fb189', '2027-01-09 23:01:09.110998+00', NULL, NULL, 'sms', 'pair', '', 'application/json', NULL, '\x736d73');
INSERT INTO postrider.log_0 VALUES (11, '1083', '01a2fcaf-2f77-76d0-9857-44cc3ef83ee0', '2027-01-09 23:01:09.111645+00', NULL, NULL, 'mail', 'pair', '', 'application/json', NULL, '\x6d61696c');
INSERT INTO postrider.log_0 VALUES (12, '1103', '01a2fcaf-3bd8-7178-91b4-dcb0e83356a1', '2027-01-09 23:01:12.290267+00', NULL, NULL, 'mail', 'mail-discarded', '', 'application/json', NULL, '\x6d61696c');
INSERT INTO postrider.log_0 VALUES (13, '1152', '67cba473-c524-489b-baee-515d77eaad4f', '2027-01-09 23:01:18.763473+00', NULL, NULL, 'invoices', 'a', '', 'application/json', '{"outbox-id": "1"}', '\x31');
INSERT INTO postrider.log_0 VALUES (14, '1152', '1d81af7a-fb24-41a8-a6fd-784efb0fc09d', '2027-01-09 23:01:18.763699+00', NULL, NULL, 'invoices', 'a', '', 'application/json', '{"outbox-id": "2"}', '\x32');
INSERT INTO postrider.log_0 VALUES (15, '1152', 'a2df918d-f8a6-4d85-bf62-4768ca474972', '2027-01-09 23:01:18.76381+00', NULL, NULL, 'invoices', 'b', 'fails', 'application/json', '{"outbox-id": "3"}', '\x33');
INSERT INTO postrider.log_0 VALUES (16, '1163', '61526106-9338-4be0-be0c-3281e42efdb7', '2027-01-09 23:01:19.023005+00', NULL, NULL, 'invoices', 'a', '', 'application/json', '{"outbox-id": "4"}', '\x34');
INSERT INTO postrider.log_0 VALUES (17, '1163', 'a34a1fa1-d2a4-4157-9fa4-4b1b808c8504', '2027-01-09 23:01:19.02337+00', NULL, NULL, 'invoices', 'a', '', 'application/json', '{"outbox-id": "5"}', '\x35');
INSERT INTO postrider.log_0 VALUES (18, '1164', '01a2fcaf-5637-71aa-9a03-b9a5b763575b', '2027-01-09 23:01:19.04325+00', NULL, NULL, 'orders', 's0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227330222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (19, '1164', '01a2fcaf-5637-71af-9dcf-f671e64b6913', '2027-01-09 23:01:19.043353+00', NULL, NULL, 'orders', 's0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227330222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (20, '1164', '01a2fcaf-5637-71b1-8837-c9da6a6e8092', '2027-01-09 23:01:19.043394+00', NULL, NULL, 'orders', 's0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227330222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (21, '1164', '01a2fcaf-5637-71b3-a744-2f49283a46de', '2027-01-09 23:01:19.043429+00', NULL, NULL, 'orders', 's1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227331222c226e223a312c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (22, '1164', '01a2fcaf-5637-71b5-b5e3-8f7fa9296eec', '2027-01-09 23:01:19.043462+00', NULL, NULL, 'orders', 's1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227331222c226e223a322c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (23, '1164', '01a2fcaf-5637-71b6-81f0-0207e1d1fbab', '2027-01-09 23:01:19.043495+00', NULL, NULL, 'orders', 's1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227331222c226e223a332c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (24, '1164', '01a2fcaf-5637-71bf-8ffb-57c42aae8d93', '2027-01-09 23:01:19.043739+00', NULL, NULL, 'orders', 'gone', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22676f6e65222c226e223a312c226f7264657273223a22646973636172646564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (25, '1164', '01a2fcaf-5637-71c0-b663-6e7c06aa214d', '2027-01-09 23:01:19.043757+00', NULL, NULL, 'orders', 'gone', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22676f6e65222c226e223a322c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (26, '1164', '01a2fcaf-5637-71c2-8835-9bb742afce10', '2027-01-09 23:01:19.043773+00', NULL, NULL, 'orders', 'later', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c61746572222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (27, '1164', '01a2fcaf-5637-71c3-bd2b-58d74ab21727', '2027-01-09 23:01:19.04379+00', NULL, NULL, 'orders', 'later', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c61746572222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (28, '1164', '01a2fcaf-5637-71c6-8358-a55f455430b7', '2027-01-09 23:01:19.043808+00', NULL, '2027-01-09 23:01:20.030267+00', 'orders', 'expired', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2265787069726564222c226e223a312c226f7264657273223a2265787069726564222c226175646974223a2265787069726564227d');
INSERT INTO postrider.log_0 VALUES (29, '1164', '01a2fcaf-5637-71c7-aa46-add4a6f06df5', '2027-01-09 23:01:19.043839+00', '2027-01-09 23:02:19.030267+00', NULL, 'orders', 'soon', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22736f6f6e222c226e223a312c226f7264657273223a226f776564222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (30, '1164', '01a2fcaf-5637-71c9-9bfb-d9ca57d3e5eb', '2027-01-09 23:01:19.043859+00', '2200-01-01 00:00:00+00', NULL, 'orders', 'far', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22666172222c226e223a312c226f7264657273223a227363686564756c6564222c226175646974223a227363686564756c6564227d');
INSERT INTO postrider.log_0 VALUES (31, '1164', '01a2fcaf-5637-71ca-ab58-c67b56a08f97', '2027-01-09 23:01:19.043875+00', NULL, NULL, 'orders', 'away0', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617930222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (32, '1164', '01a2fcaf-5637-71cc-90c4-a65196fd1582', '2027-01-09 23:01:19.043891+00', NULL, NULL, 'orders', 'away0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617930222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (33, '1164', '01a2fcaf-5637-71cd-be40-07b282f1e45d', '2027-01-09 23:01:19.043906+00', NULL, NULL, 'orders', 'away1', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617931222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (34, '1164', '01a2fcaf-5637-71d0-a521-08afe2b638ad', '2027-01-09 23:01:19.043922+00', NULL, NULL, 'orders', 'away1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617931222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (35, '1164', '01a2fcaf-5637-71d1-8d41-6e3d8cbe8447', '2027-01-09 23:01:19.043938+00', NULL, NULL, 'orders', 'away2', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617932222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (36, '1164', '01a2fcaf-5637-71d3-8001-434720d8858f', '2027-01-09 23:01:19.043953+00', NULL, NULL, 'orders', 'away2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617932222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (37, '1164', '01a2fcaf-5637-71d8-8263-e10c2db8c99b', '2027-01-09 23:01:19.044039+00', NULL, NULL, 'orders', 'away4', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617934222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (38, '1164', '01a2fcaf-5637-71db-85e3-2a372b8bfcc7', '2027-01-09 23:01:19.044055+00', NULL, NULL, 'orders', 'away4', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617934222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (39, '1164', '01a2fcaf-5637-71df-9664-46a647676ee9', '2027-01-09 23:01:19.044118+00', NULL, NULL, 'orders', 'away6', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617936222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (40, '1164', '01a2fcaf-5637-71e0-bbab-223b91ec006b', '2027-01-09 23:01:19.044133+00', NULL, NULL, 'orders', 'away6', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617936222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (41, '1164', '01a2fcaf-5637-71e5-b6dd-c10cc976e646', '2027-01-09 23:01:19.044185+00', NULL, NULL, 'orders', 'away8', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617938222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (42, '1164', '01a2fcaf-5637-71e7-a948-49829feca958', '2027-01-09 23:01:19.044201+00', NULL, NULL, 'orders', 'away8', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617938222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (43, '1164', '01a2fcaf-5637-71f0-b0e4-43faa270a4d0', '2027-01-09 23:01:19.044278+00', NULL, NULL, 'orders', 'away11', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22617761793131222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (44, '1164', '01a2fcaf-5637-71f2-bc50-a1e1b25dd855', '2027-01-09 23:01:19.044294+00', NULL, NULL, 'orders', 'away11', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22617761793131222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (46, '1210', '01a2fcaf-68b3-712d-80b8-4e8dd479c469', '2027-01-09 23:01:23.768784+00', NULL, NULL, 'orders', 's2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227332222c226e223a312c226f7264657273223a2273656e74222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (47, '1210', '01a2fcaf-68b3-7130-bb8d-f6e74ef603cb', '2027-01-09 23:01:23.768895+00', NULL, NULL, 'orders', 's2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227332222c226e223a322c226f7264657273223a2273656e74222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (48, '1210', '01a2fcaf-68b3-7131-b456-ecb380c33f4c', '2027-01-09 23:01:23.76894+00', NULL, NULL, 'orders', 's2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227332222c226e223a332c226f7264657273223a2273656e74222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (49, '1210', '01a2fcaf-68b3-7138-a74e-db3fde5e080e', '2027-01-09 23:01:23.768976+00', NULL, NULL, 'orders', 's2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227332222c226e223a342c226f7264657273223a2273656e74222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (50, '1210', '01a2fcaf-68b3-7139-9e09-ba2f10ca0519', '2027-01-09 23:01:23.76901+00', NULL, NULL, 'orders', 's2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227332222c226e223a352c226f7264657273223a2273656e74222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (51, '1216', '01a2fcaf-7146-7725-9355-21c6d3b031b9', '2027-01-09 23:01:25.963912+00', NULL, NULL, 'orders', 's2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227332222c226e223a362c226f7264657273223a2273656e74222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (52, '1222', '01a2fcaf-71e9-75fb-81f9-bcb921f4a85d', '2027-01-09 23:01:26.121659+00', NULL, NULL, 'orders', 's1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227331222c226e223a342c226f7264657273223a226f776564222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (53, '1222', '01a2fcaf-71e9-75ff-90c1-c276e2385b0d', '2027-01-09 23:01:26.121781+00', NULL, NULL, 'orders', 's1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227331222c226e223a352c226f7264657273223a226f776564222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (54, '1222', '01a2fcaf-71e9-7602-ab3d-1f6456dd1fd3', '2027-01-09 23:01:26.121805+00', NULL, NULL, 'orders', 'new', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226e6577222c226e223a312c226f7264657273223a226f776564222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (55, '1222', '01a2fcaf-71e9-7606-92a1-b0e18bb697d6', '2027-01-09 23:01:26.121822+00', NULL, NULL, 'orders', 'new', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226e6577222c226e223a322c226f7264657273223a226f776564222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (56, '1222', '01a2fcaf-71e9-760a-af78-b28177fc5d54', '2027-01-09 23:01:26.121872+00', NULL, NULL, 'orders', 'new', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226e6577222c226e223a332c226f7264657273223a226f776564222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (57, '1330', '01a2fcaf-fee6-792a-8f5f-6f880ff9f504', '2027-01-09 23:02:02.214892+00', NULL, NULL, 'letters', 'as-letters', '', 'application/json', NULL, '\x61732d6c657474657273');
INSERT INTO postrider.log_0 VALUES (58, '1340', '01a2fcb0-00c7-7a8b-a4ce-9d64a43b5c2c', '2027-01-09 23:02:02.706744+00', NULL, NULL, 'letters', 'as-mails', 'fails', 'application/json', NULL, '\x61732d6d61696c73');
INSERT INTO postrider.log_0 VALUES (59, '1361', '01a2fcb0-05a3-7220-a18c-48c374733b35', '2027-01-09 23:02:03.93938+00', NULL, NULL, 'fees', 'as-fees', '', 'application/json', NULL, '\x61732d66656573');
INSERT INTO postrider.log_0 VALUES (60, '1391', '01a2fcb0-0c66-725b-adb3-3399fd9b9736', '2027-01-09 23:02:05.675791+00', NULL, NULL, 'letters', 'letter-unread', '', 'application/json', NULL, '\x6c65747465722d756e72656164');
INSERT INTO postrider.log_0 VALUES (61, '1391', '01a2fcb0-0c66-725e-92ea-81ead458a13e', '2027-01-09 23:02:05.675872+00', NULL, NULL, 'fees', 'fee-unread', '', 'application/json', NULL, '\x6665652d756e72656164');
INSERT INTO postrider.log_0 VALUES (62, '1391', '01a2fcb0-0c66-7260-a3aa-b8ee355889fa', '2027-01-09 23:02:05.67591+00', NULL, NULL, 'tolls', 'toll-unread', '', 'application/json', NULL, '\x746f6c6c2d756e72656164');
INSERT INTO postrider.log_0 VALUES (63, '1392', '01a2fcb0-0c6e-7164-8bbd-35ebb628d9ef', '2027-01-09 23:02:05.678232+00', NULL, '2027-01-09 23:02:07.677945+00', 'charges', 'expired', '', 'application/json', NULL, '\x31');
INSERT INTO postrider.log_0 VALUES (64, '1392', '01a2fcb0-0c6e-7166-a0b5-93797b4a6e30', '2027-01-09 23:02:05.678285+00', NULL, NULL, 'charges', 'expired', '', 'application/json', NULL, '\x32');
INSERT INTO postrider.log_0 VALUES (65, '1394', '01a2fcb0-0c71-733e-aa8b-34ada0542b90', '2027-01-09 23:02:05.68132+00', NULL, NULL, 'charges', 'broken', '', 'application/json', NULL, '\x31');
INSERT INTO postrider.log_0 VALUES (66, '1394', '01a2fcb0-0c71-7340-9e8b-70d9b7dda37c', '2027-01-09 23:02:05.681375+00', NULL, NULL, 'charges', 'broken', '', 'application/json', NULL, '\x32');
INSERT INTO postrider.log_0 VALUES (67, '1395', '01a2fcb0-0c76-7032-a25d-da2673206fc8', '2027-01-09 23:02:05.686183+00', NULL, NULL, 'charges', 'ended', '', 'application/json', NULL, '\x31');
INSERT INTO postrider.log_0 VALUES (68, '1395', '01a2fcb0-0c76-7036-9523-1e4daca05d36', '2027-01-09 23:02:05.686231+00', NULL, NULL, 'charges', 'ended', '', 'application/json', NULL, '\x32');
INSERT INTO postrider.log_0 VALUES (69, '1428', '01a2fcb0-17cb-72b3-8343-0c8e86a960eb', '2027-01-09 23:02:08.602962+00', NULL, NULL, 'charges', 'unavailable', '', 'application/json', NULL, '\x31');
INSERT INTO postrider.log_0 VALUES (70, '1428', '01a2fcb0-17cb-72b6-b68c-0ea56396cfcb', '2027-01-09 23:02:08.603068+00', NULL, NULL, 'charges', 'unavailable', '', 'application/json', NULL, '\x32');
INSERT INTO postrider.log_0 VALUES (71, '1446', '01a2fcb0-1bff-7c4a-bf42-77f82131c83d', '2027-01-09 23:02:09.666686+00', NULL, NULL, 'jobs', 'unfinished', 'job1', 'application/json', NULL, '\x31');
INSERT INTO postrider.log_0 VALUES (72, '1447', '01a2fcb0-1c06-7b1e-9cf0-9ac69aea390c', '2027-01-09 23:02:09.672497+00', NULL, NULL, 'jobs', 'unfinished', 'job2', 'application/json', NULL, '\x32');
INSERT INTO postrider.log_0 VALUES (73, '1490', '01a2fcb0-2d95-7d80-ac62-bc8225b3ee16', '2027-01-09 23:02:14.166329+00', NULL, NULL, 'jobs', 'unfinished', 'job3', 'application/json', NULL, '\x33');
INSERT INTO postrider.log_0 VALUES (74, '1491', '01a2fcb0-2d9e-7874-abc2-a37c31be8bc6', '2027-01-09 23:02:14.174841+00', NULL, '2000-01-01 00:00:00.373733+00', 'customers', '', '', 'application/x.postrider.erased', NULL, '\x');
INSERT INTO postrider.log_0 VALUES (75, '1520', '2b35c7f4-db0d-47db-bec8-888253065d31', '2027-01-09 23:02:16.928812+00', NULL, NULL, 'products', '2', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a322c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_0 VALUES (76, '1520', 'ea9ebf39-68fc-41b7-a049-5863279f6ee2', '2027-01-09 23:02:16.929821+00', NULL, NULL, 'products', '8', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a382c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_0 VALUES (77, '1520', '87b60a40-5279-46dd-be6a-6918494bfedb', '2027-01-09 23:02:16.932696+00', NULL, NULL, 'products', '11', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a31312c226e616d65223a226f6c64227d');


--
-- Data for Name: log_1; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.log_1 VALUES (1, '746', 'cc5e3d7f-67ba-42c5-a692-24061d3fc17f', '2027-01-09 23:00:34.056641+00', NULL, NULL, 'suppliers', '1', 'created', 'application/json', NULL, '\x7b226964223a312c226e616d65223a226265666f7265227d');
INSERT INTO postrider.log_1 VALUES (2, '871', '01a2fcae-d4b6-7cc2-b6c3-bfbbbe5ef72e', '2027-01-09 23:00:45.890152+00', NULL, NULL, 'mail', 'mail-sent', '', 'application/json', NULL, '\x6d61696c');
INSERT INTO postrider.log_1 VALUES (3, '873', '01a2fcae-d4c6-71ee-91e7-47c586f13f94', '2027-01-09 23:00:45.894497+00', NULL, NULL, 'fax', 'fax-dropped', 'later', 'application/json', NULL, '\x666178');
INSERT INTO postrider.log_1 VALUES (4, '877', '01a2fcae-d4c9-7622-a769-fa94c6fac6d1', '2027-01-09 23:00:45.897568+00', NULL, NULL, 'junk', 'junk', '', 'application/json', NULL, '\x6a756e6b');
INSERT INTO postrider.log_1 VALUES (5, '878', '01a2fcae-d4d0-7856-a34d-5e62a886d136', '2027-01-09 23:00:45.904725+00', NULL, NULL, 'news', 'news-old', '', 'application/json', NULL, '\x6e657773');
INSERT INTO postrider.log_1 VALUES (6, '879', '01a2fcae-d4d1-70e8-b8bf-6e799a21b294', '2027-01-09 23:00:45.905189+00', NULL, NULL, 'metrics', 'metrics', '', 'application/json', NULL, '\x6d657472696373');
INSERT INTO postrider.log_1 VALUES (7, '1104', '01a2fcaf-3be4-7ab1-8f25-006d72c2191d', '2027-01-09 23:01:12.29322+00', NULL, NULL, 'mail', 'mail-pending', '', 'application/json', NULL, '\x6d61696c');
INSERT INTO postrider.log_1 VALUES (8, '1164', '01a2fcaf-5637-71b8-9fd0-9f4c36bf0c0c', '2027-01-09 23:01:19.043542+00', NULL, NULL, 'orders', 'failed', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c6564222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (9, '1164', '01a2fcaf-5637-71bc-ac22-dac7943a259d', '2027-01-09 23:01:19.043683+00', NULL, NULL, 'orders', 'failed', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c6564222c226e223a322c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (10, '1164', '01a2fcaf-5637-71bd-865e-9f9a5549b136', '2027-01-09 23:01:19.04372+00', NULL, NULL, 'orders', 'failed', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c6564222c226e223a332c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (11, '1164', '01a2fcaf-5637-71d5-9fe9-5cf82e79fe1d', '2027-01-09 23:01:19.043989+00', NULL, NULL, 'orders', 'away3', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617933222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (12, '1164', '01a2fcaf-5637-71d7-91e8-0e1c1af8ca46', '2027-01-09 23:01:19.044021+00', NULL, NULL, 'orders', 'away3', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617933222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (13, '1164', '01a2fcaf-5637-71dc-afac-0ab93ab8cb4b', '2027-01-09 23:01:19.044085+00', NULL, NULL, 'orders', 'away5', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617935222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (14, '1164', '01a2fcaf-5637-71de-8da3-2e9336a8f35b', '2027-01-09 23:01:19.044102+00', NULL, NULL, 'orders', 'away5', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617935222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (15, '1164', '01a2fcaf-5637-71e2-a288-81044ef7411c', '2027-01-09 23:01:19.044149+00', NULL, NULL, 'orders', 'away7', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617937222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (16, '1164', '01a2fcaf-5637-71e4-b290-24a5508bf194', '2027-01-09 23:01:19.044164+00', NULL, NULL, 'orders', 'away7', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617937222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (17, '1164', '01a2fcaf-5637-71e8-82e3-57a027c386b7', '2027-01-09 23:01:19.044217+00', NULL, NULL, 'orders', 'away9', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617939222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (18, '1164', '01a2fcaf-5637-71ea-871b-53fce71e72e2', '2027-01-09 23:01:19.044232+00', NULL, NULL, 'orders', 'away9', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617939222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (19, '1164', '01a2fcaf-5637-71ec-9727-df2d6b77aca2', '2027-01-09 23:01:19.044247+00', NULL, NULL, 'orders', 'away10', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22617761793130222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (20, '1164', '01a2fcaf-5637-71ef-898a-7802d6dcd0d3', '2027-01-09 23:01:19.044262+00', NULL, NULL, 'orders', 'away10', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22617761793130222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (26, '1312', '2467811d-6903-5d3e-bda6-56d64d73b876', '2027-01-09 23:02:00.015593+00', NULL, NULL, 'runs.failed', 'runs.failed', 'fails', 'application/json', '{"postrider-run":"2467811d-6903-5d3e-bda6-56d64d73b876"}', '\x7b226174223a22323032372d30312d30395432333a30323a30305a227d');
INSERT INTO postrider.log_1 VALUES (27, '1312', 'cb6b0f3f-fa24-527e-b5b1-299266d5b62a', '2027-01-09 23:02:00.01638+00', NULL, NULL, 'runs.retrying', 'runs.retrying', 'later', 'application/json', '{"postrider-run":"cb6b0f3f-fa24-527e-b5b1-299266d5b62a"}', '\x7b226174223a22323032372d30312d30395432333a30323a30305a227d');
INSERT INTO postrider.log_1 VALUES (28, '1312', '58c527f8-51df-5aba-8fd9-48a5321ae7c5', '2027-01-09 23:02:00.01652+00', NULL, NULL, 'runs.sent', 'runs.sent', '', 'application/json', '{"postrider-run":"58c527f8-51df-5aba-8fd9-48a5321ae7c5"}', '\x7b226174223a22323032372d30312d30395432333a30323a30305a227d');
INSERT INTO postrider.log_1 VALUES (29, '1312', '70649fb2-39bd-55ce-8854-a658939f4676', '2027-01-09 23:02:00.016631+00', NULL, NULL, 'runs.yearly', 'runs.yearly', '', 'application/json', '{"postrider-run":"70649fb2-39bd-55ce-8854-a658939f4676"}', '\x7b226174223a22323032372d30312d30395432333a30323a30305a227d');
INSERT INTO postrider.log_1 VALUES (30, '1350', '01a2fcb0-0327-7d43-a44e-bc559c598cd4', '2027-01-09 23:02:03.304172+00', NULL, NULL, 'letters', 'as-post', '', 'application/json', NULL, '\x61732d706f7374');
INSERT INTO postrider.log_1 VALUES (31, '1370', '01a2fcb0-0758-7024-b98c-e84958caeb73', '2027-01-09 23:02:04.376423+00', NULL, NULL, 'fees', 'as-dues', '', 'application/json', NULL, '\x61732d64756573');
INSERT INTO postrider.log_1 VALUES (32, '1381', '01a2fcb0-0b1f-7844-84fb-09d67f7f17bf', '2027-01-09 23:02:05.343742+00', NULL, NULL, 'tolls', 'toll', '', 'application/json', NULL, '\x746f6c6c');
INSERT INTO postrider.log_1 VALUES (33, '1393', '01a2fcb0-0c6e-7b4d-94ef-fe5dafd0550d', '2027-01-09 23:02:05.67884+00', NULL, NULL, 'charges', 'snoozed', '', 'application/json', NULL, '\x31');
INSERT INTO postrider.log_1 VALUES (34, '1393', '01a2fcb0-0c6e-7b4f-bc3c-ba8b79cc0e53', '2027-01-09 23:02:05.678913+00', NULL, NULL, 'charges', 'snoozed', '', 'application/json', NULL, '\x32');
INSERT INTO postrider.log_1 VALUES (35, '1446', '01a2fcb0-1bff-7c46-a113-f326974e2e30', '2027-01-09 23:02:09.666504+00', NULL, NULL, 'jobs', 'committed', 'job1', 'application/json', NULL, '\x31');
INSERT INTO postrider.log_1 VALUES (36, '1446', '01a2fcb0-1bff-7c49-910b-d7b9d88833bd', '2027-01-09 23:02:09.666639+00', NULL, NULL, 'jobs', 'unrecorded', 'job1', 'application/json', NULL, '\x31');
INSERT INTO postrider.log_1 VALUES (37, '1446', '01a2fcb0-1bff-7c4b-83b8-a7437f655d04', '2027-01-09 23:02:09.666725+00', NULL, NULL, 'jobs', 'discarded', 'job1', 'application/json', NULL, '\x31');
INSERT INTO postrider.log_1 VALUES (38, '1447', '01a2fcb0-1c06-7b18-aabe-e9ade1a98349', '2027-01-09 23:02:09.672345+00', NULL, NULL, 'jobs', 'committed', 'job2', 'application/json', NULL, '\x32');
INSERT INTO postrider.log_1 VALUES (39, '1447', '01a2fcb0-1c06-7b1c-ab93-5d02a8e85323', '2027-01-09 23:02:09.672446+00', NULL, NULL, 'jobs', 'unrecorded', 'job2', 'application/json', NULL, '\x32');
INSERT INTO postrider.log_1 VALUES (40, '1447', '01a2fcb0-1c06-7b20-b007-51b95899b8f9', '2027-01-09 23:02:09.67254+00', NULL, NULL, 'jobs', 'discarded', 'job2', 'application/json', NULL, '\x32');
INSERT INTO postrider.log_1 VALUES (41, '1490', '01a2fcb0-2d95-7d7c-b697-373fbb038865', '2027-01-09 23:02:14.166153+00', NULL, NULL, 'jobs', 'committed', 'job3', 'application/json', NULL, '\x33');
INSERT INTO postrider.log_1 VALUES (42, '1490', '01a2fcb0-2d95-7d7f-9477-464d4fd2ee18', '2027-01-09 23:02:14.166224+00', NULL, NULL, 'jobs', 'unrecorded', 'job3', 'application/json', NULL, '\x33');
INSERT INTO postrider.log_1 VALUES (43, '1490', '01a2fcb0-2d95-7d82-89ed-06bfa6b6c939', '2027-01-09 23:02:14.166367+00', NULL, NULL, 'jobs', 'discarded', 'job3', 'application/json', NULL, '\x33');
INSERT INTO postrider.log_1 VALUES (45, '1491', '01a2fcb0-2d9e-7879-81b8-8f146d55f7ba', '2027-01-09 23:02:14.174929+00', NULL, NULL, 'customers', 'c2', '', 'application/json', NULL, '\x33');
INSERT INTO postrider.log_1 VALUES (47, '1501', '01a2fcb0-2f28-7af7-b691-7c9d54dafe39', '2027-01-09 23:02:14.578511+00', NULL, NULL, 'customers', 'c2', '', 'application/json', NULL, '\x35');
INSERT INTO postrider.log_1 VALUES (46, '1501', '01a2fcb0-2f28-7af5-a343-d7aad14846bc', '2027-01-09 23:02:14.578385+00', NULL, '2000-01-01 00:00:00.373733+00', 'customers', 'c2', 'fails', 'application/x.postrider.erased', NULL, '\x');
INSERT INTO postrider.log_1 VALUES (44, '1491', '01a2fcb0-2d9e-7877-b2d3-cfc599833666', '2027-01-09 23:02:14.174903+00', NULL, '2000-01-01 00:00:00.373733+00', 'customers', 'c2', 'fails', 'application/x.postrider.erased', NULL, '\x');
INSERT INTO postrider.log_1 VALUES (48, '1508', '01a2fcb0-3585-7778-9be6-f780126e53e5', '2027-01-09 23:02:16.198251+00', NULL, NULL, 'customers', 'c2', '', 'application/json', NULL, '\x36');
INSERT INTO postrider.log_1 VALUES (49, '1510', '06105037-a59d-4155-b697-d075c1817615', '2027-01-09 23:02:16.41064+00', NULL, NULL, 'products', '1', 'updated', 'application/json', NULL, '\x7b226964223a312c226e616d65223a226368616e676564227d');
INSERT INTO postrider.log_1 VALUES (50, '1520', 'a01b4fd5-253f-4e54-bd8f-0b3fb75ff05b', '2027-01-09 23:02:16.928431+00', NULL, NULL, 'products', '1', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a312c226e616d65223a226368616e676564227d');
INSERT INTO postrider.log_1 VALUES (51, '1520', '9a9e56b8-54d7-4f59-b22c-b1fd9fd371e5', '2027-01-09 23:02:16.929063+00', NULL, NULL, 'products', '3', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a332c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_1 VALUES (52, '1520', 'a1507bc6-a422-4e32-a69b-29dfbdf2e086', '2027-01-09 23:02:16.929233+00', NULL, NULL, 'products', '4', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a342c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_1 VALUES (53, '1520', '59d79934-05d8-4634-a7e1-c8b35c64c675', '2027-01-09 23:02:16.929559+00', NULL, NULL, 'products', '6', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a362c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_1 VALUES (54, '1520', 'c101449d-8e2e-4a86-b818-9ecb2f4c9588', '2027-01-09 23:02:16.929729+00', NULL, NULL, 'products', '7', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a372c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_1 VALUES (55, '1520', 'aca5518b-57eb-4de6-aa95-b0df0ecf65a6', '2027-01-09 23:02:16.932026+00', NULL, NULL, 'products', '9', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a392c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_1 VALUES (56, '1520', 'a8ed2a4d-c94c-4104-adc7-38479b28bb1c', '2027-01-09 23:02:16.932376+00', NULL, NULL, 'products', '10', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a31302c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_1 VALUES (57, '1520', 'bff5647d-453b-4eb7-93d7-29c2e1d9901f', '2027-01-09 23:02:16.932988+00', NULL, NULL, 'products', '12', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a31322c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_1 VALUES (58, '1520', '6068be4f-2e63-49e4-bb53-9f8f8d845a92', '2027-01-09 23:02:16.933172+00', NULL, NULL, 'products', '13', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a31332c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_1 VALUES (59, '1520', '891d52b4-267f-4306-9af4-907c8891cc8b', '2027-01-09 23:02:16.933371+00', NULL, NULL, 'products', '14', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a31342c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_1 VALUES (60, '1520', 'ad84f57b-60ab-4ec8-a19d-6dd139819a0a', '2027-01-09 23:02:16.933664+00', NULL, NULL, 'products', '15', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a31352c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_1 VALUES (61, '1520', '1d99c850-eb76-4969-955f-35a635dfed60', '2027-01-09 23:02:16.933959+00', NULL, NULL, 'products', '16', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a31362c226e616d65223a226f6c64227d');


--
-- Data for Name: mark; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.mark VALUES ('shipments', 0, '438f67d5-8d4f-4ab2-8121-0403b98c48de', false);
INSERT INTO postrider.mark VALUES ('shipments', 1, 'a64f12c9-6563-4be1-ae16-ba44af4677d9', false);
INSERT INTO postrider.mark VALUES ('notify', 0, '4e2d077c-a3a9-4493-8b40-e74ff27d9dcf', false);
INSERT INTO postrider.mark VALUES ('notify', 1, '1014edbf-86bc-4be6-886a-cd106b447a3a', false);
INSERT INTO postrider.mark VALUES ('print', 1, 'e9b489d1-ae2f-457a-8001-b3d1e4dbf7f5', false);
INSERT INTO postrider.mark VALUES ('print', 0, '28852ad4-35cb-43ae-b8cd-3adb4baf6a28', false);
INSERT INTO postrider.mark VALUES ('news', 1, '946df105-0c12-4d2e-88f9-3c15b987e7cd', false);
INSERT INTO postrider.mark VALUES ('reports', 1, '9dd276fb-b206-481a-9ccd-703c9020b664', false);
INSERT INTO postrider.mark VALUES ('reports', 0, '2e5a8dd6-477c-4c25-b35c-b7577832addc', false);
INSERT INTO postrider.mark VALUES ('news', 0, 'b725b071-effd-4dea-b156-34cc769a4f29', false);
INSERT INTO postrider.mark VALUES ('invoices', 1, '9f53a96b-080f-4489-b3c2-4f5d3c9de9b7', false);
INSERT INTO postrider.mark VALUES ('invoices', 0, 'f78f21df-1da9-4d50-a74f-6d02d42ae3e5', false);
INSERT INTO postrider.mark VALUES ('audit', 0, 'd9655470-c377-4c00-b90e-3d9ce135d3a5', false);
INSERT INTO postrider.mark VALUES ('audit', 1, 'baaf635c-dd78-49f6-b734-517c708f19d3', false);
INSERT INTO postrider.mark VALUES ('orders', 0, 'f58937cb-9f30-4809-bed9-3f582792ada3', false);
INSERT INTO postrider.mark VALUES ('orders', 1, 'f8225f3c-0360-4352-b144-87fd469e2619', false);
INSERT INTO postrider.mark VALUES ('runs', 0, '3264923c-18ff-427a-ba9a-42c492b33bf4', false);
INSERT INTO postrider.mark VALUES ('runs', 1, 'dd65ced4-c1fa-4fdb-ae97-dd3c0e23f571', false);
INSERT INTO postrider.mark VALUES ('letters', 1, 'f4e604e0-9363-49f7-ac14-1a43299a7040', false);
INSERT INTO postrider.mark VALUES ('letters', 0, 'cb5a0e24-850d-4a1f-914b-7c7e4617d9e0', false);
INSERT INTO postrider.mark VALUES ('fees', 0, 'd7733546-1fb0-4124-85b7-f0f71754bd17', false);
INSERT INTO postrider.mark VALUES ('fees', 1, '5218bd16-572c-4a9e-945d-32a40d05707c', false);
INSERT INTO postrider.mark VALUES ('fees#2', 1, '54bfef3a-2755-4762-a571-9cc42717627d', false);
INSERT INTO postrider.mark VALUES ('fees#2', 0, '0a0ca841-dd9d-4c2c-be17-e972aa43846b', false);
INSERT INTO postrider.mark VALUES ('charges', 1, '93cf3df6-e22b-40cc-b8c6-ba07e6900dd3', false);
INSERT INTO postrider.mark VALUES ('charges', 0, 'f46b3af3-beda-49c6-b24f-54bd7894ebca', false);
INSERT INTO postrider.mark VALUES ('jobs', 1, 'bf2395ef-d0d0-493b-bc2e-21d7a9c72a1a', false);
INSERT INTO postrider.mark VALUES ('jobs', 0, '0ceadc9c-aa1b-44af-bebe-21e1f56e221c', false);
INSERT INTO postrider.mark VALUES ('customers', 0, '461b92d6-3642-4bf2-9aac-04a097c78382', false);
INSERT INTO postrider.mark VALUES ('customers', 1, 'c4ff52fa-da5a-4350-b9ee-60492ea32d5e', false);


--
-- Data for Name: member; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.member VALUES ('worker-1', '{}', '2027-01-09 23:02:09.952185+00', '2027-01-09 23:02:25.130616+00', '{"at": "2027-01-09T23:02:13.204513781Z", "timers": "firing", "sending": {}, "traffic": [{"to": "handler:jobs", "rate": 0.30763291882603133, "sent": 1, "calls": {"inbox": "jobs", "delayed_since": "2027-01-09T23:02:10.017322616Z"}, "route": "jobs", "max_attempts": 10, "first_wait_seconds": 1, "longest_wait_seconds": 300}], "troubles": []}', '2027-01-09 23:02:13.210878+00', '2027-01-09 23:02:16.155837+00');
INSERT INTO postrider.member VALUES ('relay-3', '{customers}', '2027-01-09 23:02:14.59356+00', '2027-01-09 23:03:14.59356+00', NULL, NULL, '2027-01-09 23:02:16.156475+00');


--
-- Data for Name: meta; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.meta VALUES ('postrider_capture_suppliers_d7b19661', '{"key": ["id"], "oid": 16947, "table": "public.suppliers", "topic": "suppliers", "outbox": "postrider", "columns": ["name"], "partitions": 0}');
INSERT INTO postrider.meta VALUES ('adopted_shipments_afe92f', '{"route": "shipments", "stage": "switched", "table": "public.shipments", "topic": "shipments", "columns": ["id", "aggregate_id", "event_type", "payload", "status"], "options": {"mapping": {"id": {"column": "id"}, "key": {"column": "aggregate_id"}, "sent": {"constant": "sent"}, "type": {"column": "event_type"}, "zone": {}, "topic": {"constant": "shipments"}, "decode": {}, "failed": {"constant": "failed"}, "status": {"column": "status"}, "headers": {}, "payload": {"column": "payload"}, "pending": {"constant": "pending"}, "sent_at": {"column": "sent_at"}, "not_before": {}, "abandoned_at": {}, "content_type": {}}}, "version": 1, "can_mark": true, "collected": true, "has_status": true, "relay_marks": true}');
INSERT INTO postrider.meta VALUES ('version', '21');
INSERT INTO postrider.meta VALUES ('shards', '2');
INSERT INTO postrider.meta VALUES ('compatible_from', '17');
INSERT INTO postrider.meta VALUES ('adopted_invoices_0586f3', '{"route": "invoices", "stage": "switched", "table": "public.invoices", "topic": "invoices", "columns": ["id", "aggregate_id", "event_type", "payload", "status"], "options": {"mapping": {"id": {"column": "id"}, "key": {"column": "aggregate_id"}, "sent": {"constant": "sent"}, "type": {"column": "event_type"}, "zone": {}, "topic": {"constant": "invoices"}, "decode": {}, "failed": {"constant": "failed"}, "status": {"column": "status"}, "headers": {}, "payload": {"column": "payload"}, "pending": {"constant": "pending"}, "sent_at": {"column": "sent_at"}, "not_before": {}, "abandoned_at": {}, "content_type": {}}}, "version": 2, "can_mark": true, "collected": true, "has_status": true, "relay_marks": true}');
INSERT INTO postrider.meta VALUES ('postrider_capture_products_577841cb', '{"key": ["id"], "oid": 17563, "table": "public.products", "topic": "products", "outbox": "postrider", "columns": ["name"], "version": 2, "partitions": 0}');


--
-- Data for Name: parked; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.parked VALUES ('notify', 1, 3, 1, 'failed', false, NULL, 0, 1, 'no relay of this route takes the topic any more: add the topic and retry, or discard', '2027-01-09 23:00:46.179919+00', '2027-01-09 23:01:05.186429+00', 'fax-dropped', '01a2fcae-d4c6-71ee-91e7-47c586f13f94', '2027-01-09 23:00:45.894497+00', NULL, NULL, 'fax', 'later', 'application/json', NULL, '\x666178', '', '[{"at": "2027-01-09T23:00:46.179899+00:00", "class": "retryable", "error": "refused this time", "number": 1}]');
INSERT INTO postrider.parked VALUES ('notify', 0, 10, 5, 'pending', true, '2027-01-09 23:02:09.188951+00', 0, 0, 'waiting for a relay of this route that takes the topic', '2027-01-09 23:01:09.18906+00', '2027-01-09 23:01:09.18906+00', 'pair', '01a2fcaf-2f76-7c7f-b393-1715a14fb189', '2027-01-09 23:01:09.110998+00', NULL, NULL, 'sms', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('notify', 0, 11, 6, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:01:09.18933+00', '2027-01-09 23:01:09.18933+00', 'pair', '01a2fcaf-2f77-76d0-9857-44cc3ef83ee0', '2027-01-09 23:01:09.111645+00', NULL, NULL, 'mail', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('notify', 0, 9, 7, 'retrying', true, '2027-01-09 23:02:09.189526+00', 0, 0, 'snoozed for 1m0s: the address is not confirmed yet', '2027-01-09 23:01:09.189538+00', '2027-01-09 23:01:09.189538+00', 'mail-snoozed', '01a2fcaf-2f6b-749d-938a-d9f94dffcc33', '2027-01-09 23:01:09.10697+00', NULL, NULL, 'mail', 'snoozes', 'application/json', NULL, '\x6d61696c', '', '[]');
INSERT INTO postrider.parked VALUES ('notify', 0, 12, 8, 'discarded', false, NULL, 0, 0, '', '2027-01-09 23:01:12.43724+00', '2027-01-09 23:01:12.43724+00', 'mail-discarded', '01a2fcaf-3bd8-7178-91b4-dcb0e83356a1', '2027-01-09 23:01:12.290267+00', NULL, NULL, 'mail', '', 'application/json', NULL, '\x6d61696c', '', '[]');
INSERT INTO postrider.parked VALUES ('invoices', 0, 15, 9, 'failed', true, NULL, 0, 1, 'the customer''s name is too long', '2027-01-09 23:01:18.888603+00', '2027-01-09 23:01:18.888603+00', 'b', 'a2df918d-f8a6-4d85-bf62-4768ca474972', '2027-01-09 23:01:18.76381+00', NULL, NULL, 'invoices', 'fails', 'application/json', '{"outbox-id": "3"}', '\x33', 'permanent', '[{"at": "2027-01-09T23:01:18.888587+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('audit', 0, 28, 10, 'expired', false, NULL, 0, 0, '', '2027-01-09 23:01:20.09943+00', '2027-01-09 23:01:20.09943+00', 'expired', '01a2fcaf-5637-71c6-8358-a55f455430b7', '2027-01-09 23:01:19.043808+00', NULL, '2027-01-09 23:01:20.030267+00', 'orders', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2265787069726564222c226e223a312c226f7264657273223a2265787069726564222c226175646974223a2265787069726564227d', '', '[]');
INSERT INTO postrider.parked VALUES ('audit', 0, 29, 11, 'scheduled', false, '2027-01-09 23:02:19.030267+00', 0, 0, '', '2027-01-09 23:01:20.09961+00', '2027-01-09 23:01:20.09961+00', 'soon', '01a2fcaf-5637-71c7-aa46-add4a6f06df5', '2027-01-09 23:01:19.043839+00', '2027-01-09 23:02:19.030267+00', NULL, 'orders', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22736f6f6e222c226e223a312c226f7264657273223a226f776564222c226175646974223a226f776564227d', '', '[]');
INSERT INTO postrider.parked VALUES ('audit', 0, 30, 12, 'scheduled', false, '2200-01-01 00:00:00+00', 0, 0, '', '2027-01-09 23:01:20.099645+00', '2027-01-09 23:01:20.099645+00', 'far', '01a2fcaf-5637-71c9-9bfb-d9ca57d3e5eb', '2027-01-09 23:01:19.043859+00', '2200-01-01 00:00:00+00', NULL, 'orders', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22666172222c226e223a312c226f7264657273223a227363686564756c6564222c226175646974223a227363686564756c6564227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 28, 13, 'expired', false, NULL, 0, 0, '', '2027-01-09 23:01:20.120334+00', '2027-01-09 23:01:20.120334+00', 'expired', '01a2fcaf-5637-71c6-8358-a55f455430b7', '2027-01-09 23:01:19.043808+00', NULL, '2027-01-09 23:01:20.030267+00', 'orders', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2265787069726564222c226e223a312c226f7264657273223a2265787069726564222c226175646974223a2265787069726564227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 29, 14, 'scheduled', false, '2027-01-09 23:02:19.030267+00', 0, 0, '', '2027-01-09 23:01:20.120468+00', '2027-01-09 23:01:20.120468+00', 'soon', '01a2fcaf-5637-71c7-aa46-add4a6f06df5', '2027-01-09 23:01:19.043839+00', '2027-01-09 23:02:19.030267+00', NULL, 'orders', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22736f6f6e222c226e223a312c226f7264657273223a226f776564222c226175646974223a226f776564227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 30, 15, 'scheduled', false, '2200-01-01 00:00:00+00', 0, 0, '', '2027-01-09 23:01:20.120488+00', '2027-01-09 23:01:20.120488+00', 'far', '01a2fcaf-5637-71c9-9bfb-d9ca57d3e5eb', '2027-01-09 23:01:19.043859+00', '2200-01-01 00:00:00+00', NULL, 'orders', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22666172222c226e223a312c226f7264657273223a227363686564756c6564222c226175646974223a227363686564756c6564227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 26, 18, 'retrying', true, '2027-01-09 23:02:20.120556+00', 0, 1, 'refused this time', '2027-01-09 23:01:20.120563+00', '2027-01-09 23:01:20.120563+00', 'later', '01a2fcaf-5637-71c2-8835-9bb742afce10', '2027-01-09 23:01:19.043773+00', NULL, NULL, 'orders', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c61746572222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', 'retryable', '[{"at": "2027-01-09T23:01:20.120558+00:00", "class": "retryable", "error": "refused this time", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 0, 27, 19, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:01:20.12058+00', '2027-01-09 23:01:20.12058+00', 'later', '01a2fcaf-5637-71c3-bd2b-58d74ab21727', '2027-01-09 23:01:19.04379+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 32, 21, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:01:20.12932+00', '2027-01-09 23:01:20.12932+00', 'away0', '01a2fcaf-5637-71cc-90c4-a65196fd1582', '2027-01-09 23:01:19.043891+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 34, 23, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:01:20.129362+00', '2027-01-09 23:01:20.129362+00', 'away1', '01a2fcaf-5637-71d0-a521-08afe2b638ad', '2027-01-09 23:01:19.043922+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 36, 25, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:01:20.12939+00', '2027-01-09 23:01:20.12939+00', 'away2', '01a2fcaf-5637-71d3-8001-434720d8858f', '2027-01-09 23:01:19.043953+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 38, 27, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:01:20.162777+00', '2027-01-09 23:01:20.162777+00', 'away4', '01a2fcaf-5637-71db-85e3-2a372b8bfcc7', '2027-01-09 23:01:19.044055+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 40, 29, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:01:20.162836+00', '2027-01-09 23:01:20.162836+00', 'away6', '01a2fcaf-5637-71e0-bbab-223b91ec006b', '2027-01-09 23:01:19.044133+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 42, 31, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:01:20.16596+00', '2027-01-09 23:01:20.16596+00', 'away8', '01a2fcaf-5637-71e7-a948-49829feca958', '2027-01-09 23:01:19.044201+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 8, 32, 'failed', true, NULL, 0, 1, 'the customer''s name is too long', '2027-01-09 23:01:20.168016+00', '2027-01-09 23:01:20.168016+00', 'failed', '01a2fcaf-5637-71b8-9fd0-9f4c36bf0c0c', '2027-01-09 23:01:19.043542+00', NULL, NULL, 'orders', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c6564222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d', 'permanent', '[{"at": "2027-01-09T23:01:20.167991+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 1, 9, 33, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:01:20.168356+00', '2027-01-09 23:01:20.168356+00', 'failed', '01a2fcaf-5637-71bc-ac22-dac7943a259d', '2027-01-09 23:01:19.043683+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 10, 34, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:01:20.1684+00', '2027-01-09 23:01:20.1684+00', 'failed', '01a2fcaf-5637-71bd-865e-9f9a5549b136', '2027-01-09 23:01:19.04372+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 24, 16, 'discarded', false, NULL, 0, 1, 'the customer''s name is too long', '2027-01-09 23:01:20.120519+00', '2027-01-09 23:01:21.583588+00', 'gone', '01a2fcaf-5637-71bf-8ffb-57c42aae8d93', '2027-01-09 23:01:19.043739+00', NULL, NULL, 'orders', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22676f6e65222c226e223a312c226f7264657273223a22646973636172646564222c226175646974223a2273656e74227d', 'permanent', '[{"at": "2027-01-09T23:01:20.120503+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 0, 31, 20, 'pending', true, '2027-01-09 23:01:26.218028+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-09 23:01:20.129168+00', '2027-01-09 23:01:23.160832+00', 'away0', '01a2fcaf-5637-71ca-ab58-c67b56a08f97', '2027-01-09 23:01:19.043875+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 41, 30, 'pending', true, '2027-01-09 23:01:27.15951+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-09 23:01:20.165932+00', '2027-01-09 23:01:23.160963+00', 'away8', '01a2fcaf-5637-71e5-b6dd-c10cc976e646', '2027-01-09 23:01:19.044185+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 11, 35, 'pending', true, '2027-01-09 23:01:25.899437+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-09 23:01:20.168428+00', '2027-01-09 23:01:23.163445+00', 'away3', '01a2fcaf-5637-71d5-9fe9-5cf82e79fe1d', '2027-01-09 23:01:19.043989+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 12, 36, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:01:20.168459+00', '2027-01-09 23:01:20.168459+00', 'away3', '01a2fcaf-5637-71d7-91e8-0e1c1af8ca46', '2027-01-09 23:01:19.044021+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 14, 38, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:01:20.168687+00', '2027-01-09 23:01:20.168687+00', 'away5', '01a2fcaf-5637-71de-8da3-2e9336a8f35b', '2027-01-09 23:01:19.044102+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 16, 40, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:01:21.085955+00', '2027-01-09 23:01:21.085955+00', 'away7', '01a2fcaf-5637-71e4-b290-24a5508bf194', '2027-01-09 23:01:19.044164+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 20, 42, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:01:21.086062+00', '2027-01-09 23:01:21.086062+00', 'away10', '01a2fcaf-5637-71ef-898a-7802d6dcd0d3', '2027-01-09 23:01:19.044262+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 18, 44, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:01:21.086125+00', '2027-01-09 23:01:21.086125+00', 'away9', '01a2fcaf-5637-71ea-871b-53fce71e72e2', '2027-01-09 23:01:19.044232+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 43, 45, 'pending', true, '2027-01-09 23:01:22.065344+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-09 23:01:21.093642+00', '2027-01-09 23:01:21.093642+00', 'away11', '01a2fcaf-5637-71f0-b0e4-43faa270a4d0', '2027-01-09 23:01:19.044278+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 44, 46, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:01:21.096419+00', '2027-01-09 23:01:21.096419+00', 'away11', '01a2fcaf-5637-71f2-bc50-a1e1b25dd855', '2027-01-09 23:01:19.044294+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 39, 28, 'pending', true, '2027-01-09 23:01:23.526505+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-09 23:01:20.162818+00', '2027-01-09 23:01:22.408445+00', 'away6', '01a2fcaf-5637-71df-9664-46a647676ee9', '2027-01-09 23:01:19.044118+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 13, 37, 'pending', true, '2027-01-09 23:01:26.485294+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-09 23:01:20.168654+00', '2027-01-09 23:01:23.163319+00', 'away5', '01a2fcaf-5637-71dc-afac-0ab93ab8cb4b', '2027-01-09 23:01:19.044085+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 15, 39, 'pending', true, '2027-01-09 23:01:26.219612+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-09 23:01:21.084263+00', '2027-01-09 23:01:23.163475+00', 'away7', '01a2fcaf-5637-71e2-a288-81044ef7411c', '2027-01-09 23:01:19.044149+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 37, 26, 'pending', true, '2027-01-09 23:01:26.960791+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-09 23:01:20.162656+00', '2027-01-09 23:01:23.547249+00', 'away4', '01a2fcaf-5637-71d8-8263-e10c2db8c99b', '2027-01-09 23:01:19.044039+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 35, 24, 'pending', true, '2027-01-09 23:01:26.960499+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-09 23:01:20.129376+00', '2027-01-09 23:01:23.547386+00', 'away2', '01a2fcaf-5637-71d1-8d41-6e3d8cbe8447', '2027-01-09 23:01:19.043938+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 33, 22, 'pending', true, '2027-01-09 23:01:27.090951+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-09 23:01:20.129345+00', '2027-01-09 23:01:23.547433+00', 'away1', '01a2fcaf-5637-71cd-be40-07b282f1e45d', '2027-01-09 23:01:19.043906+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 19, 41, 'pending', true, '2027-01-09 23:01:25.972865+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-09 23:01:21.086025+00', '2027-01-09 23:01:23.548376+00', 'away10', '01a2fcaf-5637-71ec-9727-df2d6b77aca2', '2027-01-09 23:01:19.044247+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 17, 43, 'pending', true, '2027-01-09 23:01:26.33334+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-09 23:01:21.086094+00', '2027-01-09 23:01:23.548497+00', 'away9', '01a2fcaf-5637-71e8-82e3-57a027c386b7', '2027-01-09 23:01:19.044217+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 18, -4611686018427387832, 'pending', false, '0001-01-01 00:00:00+00', 71, 0, '', '2027-01-09 23:01:26.312855+00', '2027-01-09 23:01:26.312855+00', 's0', '01a2fcaf-5637-71aa-9a03-b9a5b763575b', '2027-01-09 23:01:19.04325+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 19, -4611686018427387830, 'pending', false, '0001-01-01 00:00:00+00', 73, 0, '', '2027-01-09 23:01:26.313096+00', '2027-01-09 23:01:26.313096+00', 's0', '01a2fcaf-5637-71af-9dcf-f671e64b6913', '2027-01-09 23:01:19.043353+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 20, -4611686018427387828, 'pending', false, '0001-01-01 00:00:00+00', 75, 0, '', '2027-01-09 23:01:26.313118+00', '2027-01-09 23:01:26.313118+00', 's0', '01a2fcaf-5637-71b1-8837-c9da6a6e8092', '2027-01-09 23:01:19.043394+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('runs', 1, 26, 77, 'failed', false, NULL, 0, 1, 'the customer''s name is too long', '2027-01-09 23:02:00.059879+00', '2027-01-09 23:02:00.059879+00', 'runs.failed', '2467811d-6903-5d3e-bda6-56d64d73b876', '2027-01-09 23:02:00.015593+00', NULL, NULL, 'runs.failed', 'fails', 'application/json', '{"postrider-run":"2467811d-6903-5d3e-bda6-56d64d73b876"}', '\x7b226174223a22323032372d30312d30395432333a30323a30305a227d', 'permanent', '[{"at": "2027-01-09T23:02:00.059864+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('runs', 1, 27, 78, 'retrying', true, '2027-01-09 23:03:00.060041+00', 0, 1, 'refused this time', '2027-01-09 23:02:00.060052+00', '2027-01-09 23:02:00.060053+00', 'runs.retrying', 'cb6b0f3f-fa24-527e-b5b1-299266d5b62a', '2027-01-09 23:02:00.01638+00', NULL, NULL, 'runs.retrying', 'later', 'application/json', '{"postrider-run":"cb6b0f3f-fa24-527e-b5b1-299266d5b62a"}', '\x7b226174223a22323032372d30312d30395432333a30323a30305a227d', 'retryable', '[{"at": "2027-01-09T23:02:00.060045+00:00", "class": "retryable", "error": "refused this time", "number": 1}]');
INSERT INTO postrider.parked VALUES ('letters', 0, 58, 79, 'failed', true, NULL, 0, 1, 'the customer''s name is too long', '2027-01-09 23:02:02.778925+00', '2027-01-09 23:02:02.778925+00', 'as-mails', '01a2fcb0-00c7-7a8b-a4ce-9d64a43b5c2c', '2027-01-09 23:02:02.706744+00', NULL, NULL, 'letters', 'fails', 'application/json', NULL, '\x61732d6d61696c73', 'permanent', '[{"at": "2027-01-09T23:02:02.778911+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('charges', 1, 33, 80, 'retrying', true, '2027-01-09 23:03:07.823145+00', 0, 1, 'its give-up function is next, after the error "the card \"4242\" is declined": snoozed for 1m0s: the order is being edited', '2027-01-09 23:02:07.823223+00', '2027-01-09 23:02:07.823223+00', 'snoozed', '01a2fcb0-0c6e-7b4d-94ef-fe5dafd0550d', '2027-01-09 23:02:05.67884+00', NULL, NULL, 'charges', '', 'application/json', NULL, '\x31', '', '[]');
INSERT INTO postrider.parked VALUES ('charges', 1, 34, 81, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:02:07.823482+00', '2027-01-09 23:02:07.823482+00', 'snoozed', '01a2fcb0-0c6e-7b4f-bc3c-ba8b79cc0e53', '2027-01-09 23:02:05.678913+00', NULL, NULL, 'charges', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('charges', 0, 63, 82, 'retrying', true, '2027-01-09 23:03:07.848377+00', 0, 0, 'snoozed for 1m0s: the order is being edited', '2027-01-09 23:02:07.848439+00', '2027-01-09 23:02:07.848439+00', 'expired', '01a2fcb0-0c6e-7164-8bbd-35ebb628d9ef', '2027-01-09 23:02:05.678232+00', NULL, '2027-01-09 23:02:07.677945+00', 'charges', '', 'application/json', NULL, '\x31', '', '[]');
INSERT INTO postrider.parked VALUES ('charges', 0, 64, 83, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:02:07.848694+00', '2027-01-09 23:02:07.848694+00', 'expired', '01a2fcb0-0c6e-7166-a0b5-93797b4a6e30', '2027-01-09 23:02:05.678285+00', NULL, NULL, 'charges', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('charges', 0, 65, 84, 'failed', true, NULL, 0, 2, 'the card "4242" is declined; then its give-up function failed: the order is unknown', '2027-01-09 23:02:07.90497+00', '2027-01-09 23:02:07.90497+00', 'broken', '01a2fcb0-0c71-733e-aa8b-34ada0542b90', '2027-01-09 23:02:05.68132+00', NULL, NULL, 'charges', '', 'application/json', NULL, '\x31', 'retryable', '[{"at": "2027-01-09T23:02:07.904955+00:00", "class": "retryable", "error": "the card \"4242\" is declined; then its give-up function failed: the order is unknown", "number": 2}]');
INSERT INTO postrider.parked VALUES ('charges', 0, 66, 85, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:02:07.905085+00', '2027-01-09 23:02:07.905085+00', 'broken', '01a2fcb0-0c71-7340-9e8b-70d9b7dda37c', '2027-01-09 23:02:05.681375+00', NULL, NULL, 'charges', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('charges', 0, 69, 86, 'retrying', true, '2027-01-09 23:02:08.694453+00', 0, 1, 'its give-up function is next, after the error "the card \"4242\" is declined"', '2027-01-09 23:02:08.693541+00', '2027-01-09 23:02:08.693541+00', 'unavailable', '01a2fcb0-17cb-72b3-8343-0c8e86a960eb', '2027-01-09 23:02:08.602962+00', NULL, NULL, 'charges', '', 'application/json', NULL, '\x31', '', '[]');
INSERT INTO postrider.parked VALUES ('charges', 0, 70, 87, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:02:08.693868+00', '2027-01-09 23:02:08.693868+00', 'unavailable', '01a2fcb0-17cb-72b6-b68c-0ea56396cfcb', '2027-01-09 23:02:08.603068+00', NULL, NULL, 'charges', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('jobs', 0, 72, 92, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:02:12.232391+00', '2027-01-09 23:02:12.232391+00', 'unfinished', '01a2fcb0-1c06-7b1e-9cf0-9ac69aea390c', '2027-01-09 23:02:09.672497+00', NULL, NULL, 'jobs', 'job2', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('jobs', 1, 38, 93, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:02:12.730755+00', '2027-01-09 23:02:12.730755+00', 'committed', '01a2fcb0-1c06-7b18-aabe-e9ade1a98349', '2027-01-09 23:02:09.672345+00', NULL, NULL, 'jobs', 'job2', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('jobs', 1, 39, 94, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:02:12.730942+00', '2027-01-09 23:02:12.730942+00', 'unrecorded', '01a2fcb0-1c06-7b1c-ab93-5d02a8e85323', '2027-01-09 23:02:09.672446+00', NULL, NULL, 'jobs', 'job2', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('jobs', 1, 40, 95, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:02:12.73097+00', '2027-01-09 23:02:12.73097+00', 'discarded', '01a2fcb0-1c06-7b20-b007-51b95899b8f9', '2027-01-09 23:02:09.67254+00', NULL, NULL, 'jobs', 'job2', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('jobs', 1, 36, 90, 'pending', true, '2027-01-09 23:02:28.205876+00', 0, 0, 'its shard was released during its call, which continued in relay "worker-1" (handover D6L5IRKUKASDSBLI357MK6MHRU-XPW6KRO2FA2J3PPCGYJJ4CE5N5 after 0 crashes)', '2027-01-09 23:02:12.180405+00', '2027-01-09 23:02:12.180406+00', 'unrecorded', '01a2fcb0-1bff-7c49-910b-d7b9d88833bd', '2027-01-09 23:02:09.666639+00', NULL, NULL, 'jobs', 'job1', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('jobs', 1, 37, 91, 'discarded', true, '2027-01-09 23:02:28.205994+00', 0, 0, 'its shard was released during its call, which continued in relay "worker-1" (handover D6L5IRKUKASDSBLI357MK6MHRU-XPW6KRO2FA2J3PPCGYJJ4CE5N5 after 0 crashes)', '2027-01-09 23:02:12.18053+00', '2027-01-09 23:02:14.134656+00', 'discarded', '01a2fcb0-1bff-7c4b-83b8-a7437f655d04', '2027-01-09 23:02:09.666725+00', NULL, NULL, 'jobs', 'job1', 'application/json', NULL, '\x31', '', '[]');
INSERT INTO postrider.parked VALUES ('jobs', 1, 35, 89, 'pending', true, '-infinity', 0, 0, 'its shard was released during its call, which then succeeded', '2027-01-09 23:02:12.180206+00', '2027-01-09 23:02:12.882161+00', 'committed', '01a2fcb0-1bff-7c46-a113-f326974e2e30', '2027-01-09 23:02:09.666504+00', NULL, NULL, 'jobs', 'job1', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('jobs', 0, 71, 88, 'pending', true, '2027-01-09 23:02:28.067786+00', 0, 0, 'its shard was released during its call, which continued in relay "worker-1" (handover D6L5IRKUKASDSBLI357MK6MHRU-BZATYIDR4B35USTXCD6J4MTBRV after 0 crashes)', '2027-01-09 23:02:12.049267+00', '2027-01-09 23:02:12.049267+00', 'unfinished', '01a2fcb0-1bff-7c4a-bf42-77f82131c83d', '2027-01-09 23:02:09.666686+00', NULL, NULL, 'jobs', 'job1', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('customers', 1, 45, 97, 'blocked', true, NULL, 0, 0, '', '2027-01-09 23:02:14.274022+00', '2027-01-09 23:02:14.274022+00', 'c2', '01a2fcb0-2d9e-7879-81b8-8f146d55f7ba', '2027-01-09 23:02:14.174929+00', NULL, NULL, 'customers', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('customers', 1, 44, 96, 'discarded', false, NULL, 0, 1, '', '2027-01-09 23:02:14.273802+00', '2027-01-09 23:02:16.135919+00', 'c2', '01a2fcb0-2d9e-7877-b2d3-cfc599833666', '2027-01-09 23:02:14.174903+00', NULL, '2000-01-01 00:00:00.373733+00', 'customers', 'fails', 'application/x.postrider.erased', NULL, '\x', '', '[]');


--
-- Data for Name: receipt; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.receipt VALUES (0, 18, 'orders', 18, '01a2fcaf-5637-71aa-9a03-b9a5b763575b', '2027-01-09 23:01:20.124923+00', 'mem://orders', 'at-01a2fcaf-5637-71aa-9a03-b9a5b763575b');
INSERT INTO postrider.receipt VALUES (0, 19, 'orders', 19, '01a2fcaf-5637-71af-9dcf-f671e64b6913', '2027-01-09 23:01:20.124923+00', 'mem://orders', 'at-01a2fcaf-5637-71af-9dcf-f671e64b6913');
INSERT INTO postrider.receipt VALUES (0, 20, 'orders', 20, '01a2fcaf-5637-71b1-8837-c9da6a6e8092', '2027-01-09 23:01:20.124923+00', 'mem://orders', 'at-01a2fcaf-5637-71b1-8837-c9da6a6e8092');
INSERT INTO postrider.receipt VALUES (0, 21, 'orders', 21, '01a2fcaf-5637-71b3-a744-2f49283a46de', '2027-01-09 23:01:20.124923+00', 'mem://orders', 'at-01a2fcaf-5637-71b3-a744-2f49283a46de');
INSERT INTO postrider.receipt VALUES (0, 22, 'orders', 22, '01a2fcaf-5637-71b5-b5e3-8f7fa9296eec', '2027-01-09 23:01:20.124923+00', 'mem://orders', 'at-01a2fcaf-5637-71b5-b5e3-8f7fa9296eec');
INSERT INTO postrider.receipt VALUES (0, 23, 'orders', 23, '01a2fcaf-5637-71b6-81f0-0207e1d1fbab', '2027-01-09 23:01:20.124923+00', 'mem://orders', 'at-01a2fcaf-5637-71b6-81f0-0207e1d1fbab');
INSERT INTO postrider.receipt VALUES (0, 25, 'orders', 25, '01a2fcaf-5637-71c0-b663-6e7c06aa214d', '2027-01-09 23:01:22.10142+00', 'mem://orders', 'at-01a2fcaf-5637-71c0-b663-6e7c06aa214d');
INSERT INTO postrider.receipt VALUES (0, 46, 'orders', 46, '01a2fcaf-68b3-712d-80b8-4e8dd479c469', '2027-01-09 23:01:23.788108+00', 'mem://orders', 'at-01a2fcaf-68b3-712d-80b8-4e8dd479c469');
INSERT INTO postrider.receipt VALUES (0, 47, 'orders', 47, '01a2fcaf-68b3-7130-bb8d-f6e74ef603cb', '2027-01-09 23:01:23.788108+00', 'mem://orders', 'at-01a2fcaf-68b3-7130-bb8d-f6e74ef603cb');
INSERT INTO postrider.receipt VALUES (0, 48, 'orders', 48, '01a2fcaf-68b3-7131-b456-ecb380c33f4c', '2027-01-09 23:01:23.788108+00', 'mem://orders', 'at-01a2fcaf-68b3-7131-b456-ecb380c33f4c');
INSERT INTO postrider.receipt VALUES (0, 49, 'orders', 49, '01a2fcaf-68b3-7138-a74e-db3fde5e080e', '2027-01-09 23:01:23.788108+00', 'mem://orders', 'at-01a2fcaf-68b3-7138-a74e-db3fde5e080e');
INSERT INTO postrider.receipt VALUES (0, 50, 'orders', 50, '01a2fcaf-68b3-7139-9e09-ba2f10ca0519', '2027-01-09 23:01:23.788108+00', 'mem://orders', 'at-01a2fcaf-68b3-7139-9e09-ba2f10ca0519');
INSERT INTO postrider.receipt VALUES (0, 51, 'orders', 51, '01a2fcaf-7146-7725-9355-21c6d3b031b9', '2027-01-09 23:01:26.003551+00', 'mem://orders', 'at-01a2fcaf-7146-7725-9355-21c6d3b031b9');


--
-- Data for Name: retention; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.retention VALUES (1, 0, 0, '2027-01-09 23:00:35.567766+00', '{"survey": {"to": 6, "basis": "9eb166a9988928e2", "suspects": [[1, 1], [6, 6]]}, "removed": [{"topics": ["push"], "numbers": [[1, 6]]}], "discarded": [{"at": 1799535649000000, "topic": "junk", "newest": 1799535645897568, "numbers": [[4, 4]]}]}');
INSERT INTO postrider.retention VALUES (0, 0, 0, '2027-01-09 23:00:35.592114+00', '{"survey": {"to": 8, "basis": "8c8512a98e009b12", "suspects": [[2, 2], [6, 6], [8, 8]]}, "removed": [{"topics": ["push"], "numbers": [[1, 8]]}]}');
INSERT INTO postrider.retention VALUES (-1, 0, 0, '2027-01-09 23:02:02.732892+00', '[{"name": "post", "stored": "letters", "earlier": ["mails", "letters"], "inboxes": ["mails", "post"]}, {"name": "dues", "stored": "fees", "inboxes": ["dues"]}, {"name": "fees", "stored": "fees#2"}]');


--
-- Data for Name: route; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.route VALUES ('shipments', NULL, '', '', '2027-01-09 23:00:34.000233+00');
INSERT INTO postrider.route VALUES ('invoices', NULL, '', '', '2027-01-09 23:01:18.771975+00');
INSERT INTO postrider.route VALUES ('audit', '2027-01-09 23:01:21.740038+00', 'anna', 'the archive moves', '2027-01-09 23:01:21.740038+00');


--
-- Data for Name: timer; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.timer VALUES ('01a2fcb0-359c-7dee-9a5a-f8aa2d3fa759', '2027-01-09 23:02:16.237294+00', '2020-01-01 00:00:00+00', NULL, NULL, NULL, 'due', 'reminders', 'remind', 'application/json', NULL, '{"trace":"abc"}', '\x73746f726564');
INSERT INTO postrider.timer VALUES ('01a2fcb0-35af-7e7a-a31c-4d4596214b54', '2027-01-09 23:02:16.240301+00', '2020-01-01 00:00:00+00', NULL, NULL, NULL, 'due-too', 'reminders', 'remind', 'application/json', NULL, '{"trace":"abc"}', '\x73746f726564');
INSERT INTO postrider.timer VALUES ('01a2fcb0-35b0-770a-95d1-232b3f7d2af9', '2027-01-09 23:02:16.240797+00', '2020-01-01 00:00:00+00', '2020-01-01 00:00:00+00', NULL, NULL, 'limited', 'reminders', 'remind', 'application/json', NULL, '{"trace":"abc"}', '\x73746f726564');
INSERT INTO postrider.timer VALUES ('01a2fcb0-35b1-7d58-909d-bc26380b9ee6', '2027-01-09 23:02:16.24269+00', '2200-01-01 00:00:00+00', NULL, NULL, NULL, 'far', 'reminders', 'remind', 'application/json', NULL, '{"trace":"abc"}', '\x73746f726564');
INSERT INTO postrider.timer VALUES ('01a2fcb0-35b6-7694-8b6f-0a86533a247c', '2027-01-09 23:02:16.246749+00', '2200-01-01 00:00:00+00', NULL, NULL, NULL, 'far-too', 'reminders', 'remind', 'application/json', NULL, '{"trace":"abc"}', '\x73746f726564');


--
-- Data for Name: first_run; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.first_run VALUES ('2027-01-09T23:02:00Z');


--
-- Data for Name: invoices; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.invoices VALUES (1, 'a', '', '1', 'sent', '2027-01-09 23:01:18.872393+00');
INSERT INTO public.invoices VALUES (2, 'a', '', '2', 'sent', '2027-01-09 23:01:18.872393+00');
INSERT INTO public.invoices VALUES (3, 'b', 'fails', '3', 'failed', NULL);
INSERT INTO public.invoices VALUES (4, 'a', '', '4', 'pending', NULL);
INSERT INTO public.invoices VALUES (5, 'a', '', '5', 'pending', NULL);
INSERT INTO public.invoices VALUES (6, 'kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk', '', '6', 'pending', NULL);


--
-- Data for Name: job_effects; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.job_effects VALUES ('committed', 1, 0);
INSERT INTO public.job_effects VALUES ('unrecorded', 1, 0);


--
-- Data for Name: products; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.products VALUES (2, 'old', 0);
INSERT INTO public.products VALUES (3, 'old', 0);
INSERT INTO public.products VALUES (4, 'old', 0);
INSERT INTO public.products VALUES (5, 'old', 0);
INSERT INTO public.products VALUES (6, 'old', 0);
INSERT INTO public.products VALUES (7, 'old', 0);
INSERT INTO public.products VALUES (8, 'old', 0);
INSERT INTO public.products VALUES (9, 'old', 0);
INSERT INTO public.products VALUES (10, 'old', 0);
INSERT INTO public.products VALUES (11, 'old', 0);
INSERT INTO public.products VALUES (12, 'old', 0);
INSERT INTO public.products VALUES (13, 'old', 0);
INSERT INTO public.products VALUES (14, 'old', 0);
INSERT INTO public.products VALUES (15, 'old', 0);
INSERT INTO public.products VALUES (16, 'old', 0);
INSERT INTO public.products VALUES (17, 'old', 0);
INSERT INTO public.products VALUES (18, 'old', 0);
INSERT INTO public.products VALUES (19, 'old', 0);
INSERT INTO public.products VALUES (20, 'old', 0);
INSERT INTO public.products VALUES (21, 'old', 0);
INSERT INTO public.products VALUES (22, 'old', 0);
INSERT INTO public.products VALUES (23, 'old', 0);
INSERT INTO public.products VALUES (24, 'old', 0);
INSERT INTO public.products VALUES (25, 'old', 0);
INSERT INTO public.products VALUES (26, 'old', 0);
INSERT INTO public.products VALUES (27, 'old', 0);
INSERT INTO public.products VALUES (28, 'old', 0);
INSERT INTO public.products VALUES (29, 'old', 0);
INSERT INTO public.products VALUES (30, 'old', 0);
INSERT INTO public.products VALUES (31, 'old', 0);
INSERT INTO public.products VALUES (32, 'old', 0);
INSERT INTO public.products VALUES (33, 'old', 0);
INSERT INTO public.products VALUES (34, 'old', 0);
INSERT INTO public.products VALUES (35, 'old', 0);
INSERT INTO public.products VALUES (36, 'old', 0);
INSERT INTO public.products VALUES (37, 'old', 0);
INSERT INTO public.products VALUES (38, 'old', 0);
INSERT INTO public.products VALUES (39, 'old', 0);
INSERT INTO public.products VALUES (40, 'old', 0);
INSERT INTO public.products VALUES (1, 'changed', 0);


--
-- Data for Name: shipments; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.shipments VALUES (1, 'a', '', '1', 'sent', '2027-01-09 23:00:35.6607+00');
INSERT INTO public.shipments VALUES (2, 'a', '', '2', 'pending', NULL);


--
-- Data for Name: suppliers; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.suppliers VALUES (1, 'before', 0);
INSERT INTO public.suppliers VALUES (2, 'after', 0);


--
-- Name: adopted_invoices_0586f3_last; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.adopted_invoices_0586f3_last', 16, true);


--
-- Name: adopted_invoices_0586f3_refused_n_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.adopted_invoices_0586f3_refused_n_seq', 1, true);


--
-- Name: adopted_invoices_0586f3_skipped; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.adopted_invoices_0586f3_skipped', 1, false);


--
-- Name: adopted_shipments_afe92f_last; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.adopted_shipments_afe92f_last', 1, true);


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

SELECT pg_catalog.setval('postrider.audit_id_seq', 14, true);


--
-- Name: capture_last; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.capture_last', 1, true);


--
-- Name: log_0_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.log_0_seq', 77, true);


--
-- Name: log_1_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.log_1_seq', 61, true);


--
-- Name: parked_arrival_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.parked_arrival_seq', 97, true);


--
-- Name: wake_budget; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.wake_budget', 0, true);


--
-- Name: postrider_capture_suppliers_d7b19661_last; Type: SEQUENCE SET; Schema: public; Owner: -
--

SELECT pg_catalog.setval('public.postrider_capture_suppliers_d7b19661_last', 0, true);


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
-- Name: invoices invoices_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.invoices
    ADD CONSTRAINT invoices_pkey PRIMARY KEY (id);


--
-- Name: products products_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.products
    ADD CONSTRAINT products_pkey PRIMARY KEY (id);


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
-- Name: log_0 commit_truncate; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER commit_truncate BEFORE TRUNCATE ON postrider.log_0 FOR EACH STATEMENT EXECUTE FUNCTION postrider.commit_trigger();


--
-- Name: log_1 commit_truncate; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER commit_truncate BEFORE TRUNCATE ON postrider.log_1 FOR EACH STATEMENT EXECUTE FUNCTION postrider.commit_trigger();


--
-- Name: timer commit_wake; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE CONSTRAINT TRIGGER commit_wake AFTER INSERT OR UPDATE ON postrider.timer DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION postrider.commit_trigger();


--
-- Name: member hide_erased_errors; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER hide_erased_errors BEFORE UPDATE OF report, erased_at ON postrider.member FOR EACH ROW WHEN (((new.erased_at IS NOT NULL) AND (new.report IS NOT NULL))) EXECUTE FUNCTION postrider.hide_erased_errors();


--
-- Name: parked keep_erased; Type: TRIGGER; Schema: postrider; Owner: -
--

CREATE TRIGGER keep_erased BEFORE INSERT OR UPDATE ON postrider.parked FOR EACH ROW WHEN (((new.content_type = 'application/x.postrider.erased'::text) AND (new.state <> 'discarded'::text))) EXECUTE FUNCTION postrider.keep_erased();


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
-- Name: products postrider_capture_products_577841cb; Type: TRIGGER; Schema: public; Owner: -
--

CREATE TRIGGER postrider_capture_products_577841cb AFTER INSERT OR DELETE OR UPDATE ON public.products FOR EACH ROW EXECUTE FUNCTION public.postrider_capture_products_577841cb_trigger();

ALTER TABLE public.products ENABLE ALWAYS TRIGGER postrider_capture_products_577841cb;


--
-- Name: products postrider_capture_products_577841cb_truncate; Type: TRIGGER; Schema: public; Owner: -
--

CREATE TRIGGER postrider_capture_products_577841cb_truncate BEFORE TRUNCATE ON public.products FOR EACH STATEMENT EXECUTE FUNCTION public.postrider_capture_products_577841cb_trigger();

ALTER TABLE public.products ENABLE ALWAYS TRIGGER postrider_capture_products_577841cb_truncate;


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
-- Name: FUNCTION postrider_capture_products_577841cb_trigger(); Type: ACL; Schema: public; Owner: -
--

REVOKE ALL ON FUNCTION public.postrider_capture_products_577841cb_trigger() FROM PUBLIC;


--
-- Name: FUNCTION postrider_capture_suppliers_d7b19661_trigger(); Type: ACL; Schema: public; Owner: -
--

REVOKE ALL ON FUNCTION public.postrider_capture_suppliers_d7b19661_trigger() FROM PUBLIC;


--
-- Name: SEQUENCE adopted_invoices_0586f3_last; Type: ACL; Schema: postrider; Owner: -
--

GRANT SELECT ON SEQUENCE postrider.adopted_invoices_0586f3_last TO PUBLIC;


--
-- Name: SEQUENCE adopted_invoices_0586f3_skipped; Type: ACL; Schema: postrider; Owner: -
--

GRANT SELECT ON SEQUENCE postrider.adopted_invoices_0586f3_skipped TO PUBLIC;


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
-- Name: SEQUENCE postrider_capture_suppliers_d7b19661_last; Type: ACL; Schema: public; Owner: -
--

GRANT SELECT ON SEQUENCE public.postrider_capture_suppliers_d7b19661_last TO PUBLIC;


--
-- PostgreSQL database dump complete
--


