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
	attached jsonb := (SELECT jsonb_agg(oid::bigint ORDER BY oid) FROM pg_trigger WHERE tgname = prefix::name AND tgparentid <> 0 AND record IS NOT NULL);
	one    record;
BEGIN
	IF NOT coalesce(pg_has_role(session_user, owner, 'MEMBER'), record IS NULL) THEN
		RAISE insufficient_privilege USING MESSAGE = format('only the owner of %s may change its capture', qualified);
	END IF;
	FOR one IN SELECT * FROM (VALUES (prefix, record::text), ('partitions_' || prefix, attached::text)) AS wanted (name, value) LOOP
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
    MAXVALUE 16
    CACHE 1;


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

INSERT INTO postrider.adopted_invoices_0586f3_ids VALUES (2, '2027-01-04 23:14:33.128253+00', '7727093145766060398/1/18091/adopted_invoices_0586f3/', '7727093145766060398/1/18091', 'shop', 18091, 18622);


--
-- Data for Name: adopted_invoices_0586f3_moved; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: adopted_invoices_0586f3_refused; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.adopted_invoices_0586f3_refused OVERRIDING SYSTEM VALUE VALUES (1, '2027-01-04 23:14:33.20707+00', 'b81a8155-a2a3-8049-888b-68fe46fef830', 'more than 1024 bytes in the key', '(6,kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk,"",6,pending,)');


--
-- Data for Name: adopted_shipments_afe92f_ids; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.adopted_shipments_afe92f_ids VALUES (2, '2027-01-04 23:13:51.928979+00', '7727093145766060398/1/18091/adopted_shipments_afe92f/', '7727093145766060398/1/18091', 'shop', 18091, 18447);


--
-- Data for Name: adopted_shipments_afe92f_moved; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: adopted_shipments_afe92f_refused; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: audit; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (1, '2027-01-04 23:13:51.940195+00', 'root@vm', 'adopt', 'shipments', NULL, 0, 'public.shipments: moving');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (2, '2027-01-04 23:13:51.949266+00', 'root@vm', 'adopt', 'shipments', NULL, 0, 'public.shipments: switched');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (3, '2027-01-04 23:14:05.356168+00', 'anna', 'remove', 'pusher', NULL, 0, '');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (4, '2027-01-04 23:14:05.42594+00', 'anna', 'discard', '', '{"states":["unrouted"],"topic":"junk"}', 1, '');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (5, '2027-01-04 23:14:27.027844+00', 'anna', 'discard', '', '{"states":["pending"],"key":"mail-discarded"}', 1, '');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (6, '2027-01-04 23:14:33.136115+00', 'root@vm', 'adopt', 'invoices', NULL, 0, 'public.invoices: moving');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (7, '2027-01-04 23:14:33.143944+00', 'root@vm', 'adopt', 'invoices', NULL, 0, 'public.invoices: switched');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (8, '2027-01-04 23:14:35.687721+00', 'anna', 'discard', 'orders', '{"route":"orders","states":["failed"],"key":"gone"}', 1, 'the customer is gone');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (9, '2027-01-04 23:14:35.740397+00', 'anna', 'pause', 'audit', NULL, 0, 'the archive moves');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (10, '2027-01-04 23:14:39.932454+00', 'anna', 'replay', 'orders', '{"route":"orders","key":"s0"}', 3, '');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (11, '2027-01-04 23:14:43.230187+00', 'anna', 'discard', 'jobs', '{"route":"jobs","states":["pending"],"key":"discarded","type":"job1"}', 1, '');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (12, '2027-01-04 23:14:43.588331+00', 'anna', 'erase', '', '{"key":"(erased)"}', 1, 'request 2291');
INSERT INTO postrider.audit OVERRIDING SYSTEM VALUE VALUES (13, '2027-01-04 23:14:43.654133+00', 'anna', 'erase', '', '{"key":"(erased)","type":"fails"}', 2, 'request 2291');


--
-- Data for Name: audit_part; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.audit_part VALUES (4, '', 1, 4, 4, '{4}');
INSERT INTO postrider.audit_part VALUES (5, 'notify', 0, 12, 12, '{12}');
INSERT INTO postrider.audit_part VALUES (8, 'orders', 0, 24, 24, '{24}');
INSERT INTO postrider.audit_part VALUES (10, 'orders', 0, 18, 20, '{18,19,20}');
INSERT INTO postrider.audit_part VALUES (11, 'jobs', 1, 28, 28, '{28}');
INSERT INTO postrider.audit_part VALUES (12, '', 0, 60, 60, '{60}');
INSERT INTO postrider.audit_part VALUES (13, '', 1, 37, 37, '{37}');
INSERT INTO postrider.audit_part VALUES (13, '', 1, 35, 35, '{35}');


--
-- Data for Name: backfill; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.backfill VALUES ('postrider_capture_products_577841cb', 'products', '28cb070c8f424f420b072a6790c7e471d65a9c7824e3c8f03eff98a8401b294a', '{16}', '{40}', '[["5"]]', 15);


--
-- Data for Name: cursor; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.cursor VALUES ('shipments', 0, 1, '{}', '05efeb38-c050-4cef-86dd-ca1583ec2058', 'shipments-1', '-infinity', '{shipments}', 0, 0, -1, 0, '1932', 0, '0', 0, '2027-01-04 23:13:51.939802+00', '', 'release', 'shipments-1', '{"topics": ["shipments"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["shipments"], "numbers": [[1, 9223372036854775806]]}]}', 1);
INSERT INTO postrider.cursor VALUES ('shipments', 1, 0, '{}', '180af767-4335-437e-8ba1-f6fbb93af027', 'shipments-1', '-infinity', '{shipments}', 0, 0, -1, 0, '1919', 0, '0', 0, '2027-01-04 23:13:51.93991+00', '', 'release', 'shipments-1', '{"topics": ["shipments"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["shipments"], "numbers": [[1, 9223372036854775806]]}]}', 0);
INSERT INTO postrider.cursor VALUES ('reports', 0, 4, '{}', 'b8a9a23e-b2bc-4061-ab66-a88e0fdaab7c', 'reports-2', '-infinity', '{reports}', 0, 0, -1, 0, '1945', 0, '0', 0, '2027-01-04 23:13:59.193917+00', '', 'release', 'reports-2', '{"late": [{"at": 1799104439229488, "numbers": [[4, 9223372036854775806]]}], "topics": ["reports"], "current": [[1, 9223372036854775806]], "topics_from": 0, "retention_ns": 3600000000000000, "subscriptions": [{"lease": 15000000, "topics": ["reports"], "numbers": [[1, 9223372036854775806]]}]}', 4);
INSERT INTO postrider.cursor VALUES ('reports', 1, 0, '{}', '1f6842a0-dd9c-4b9b-8036-57a7e71ba62e', 'reports-2', '-infinity', '{reports}', 0, 0, -1, 0, '0', 0, '0', 0, '2027-01-04 23:13:59.194525+00', '', 'release', 'reports-2', '{"topics": ["reports"], "current": [[1, 9223372036854775806]], "topics_from": 0, "retention_ns": 3600000000000000, "subscriptions": [{"lease": 15000000, "topics": ["reports"], "numbers": [[1, 9223372036854775806]]}]}', 0);
INSERT INTO postrider.cursor VALUES ('notify', 1, 6, '{}', '2a8e21d9-efbe-4878-bf71-014f5d9c22e7', 'notify-4', '-infinity', '{mail,sms,push}', 6, 0, -1, 0, '2069', 6, '2064', 0, '2027-01-04 23:14:02.203512+00', '', 'hold', 'notify-4', '{"owed": [{"topics": ["mail", "fax"], "numbers": [[1, 6]]}], "read": [{"topics": ["mail", "fax"], "numbers": [[1, 6]]}], "topics": ["mail", "sms", "push"], "current": [[7, 9223372036854775806]], "topics_from": 6, "subscriptions": [{"lease": 15000000, "since": 1799104460933051, "until": 1799104535933051, "relays": {"notify-3": 1799104460933051}, "topics": ["mail", "sms", "push"], "numbers": [[7, 9223372036854775806]]}, {"lease": 15000000, "since": 1799104460933051, "until": 1799104538937543, "relays": {"notify-4": 1799104463937543}, "topics": ["mail"], "numbers": [[7, 9223372036854775806]]}]}', 6);
INSERT INTO postrider.cursor VALUES ('news', 1, 6, '{}', '92f5774a-224e-4718-9e11-54a346b4989f', 'reports-2', '-infinity', '{news}', 6, 6, -1, 0, '1988', 6, '1973', 0, '2027-01-04 23:14:02.204509+00', '', 'release', 'reports-2', '{"topics": ["news"], "current": [[7, 9223372036854775806]], "start_now": [{"topics": ["news"], "numbers": [[1, 6]]}], "topics_from": 6, "retention_ns": 3600000000000000, "subscriptions": [{"lease": 15000000, "topics": ["news"], "numbers": [[7, 9223372036854775806]]}]}', 6);
INSERT INTO postrider.cursor VALUES ('notify', 0, 12, '{}', '1b598374-08f1-4a4d-a86e-e075e2f785e8', 'notify-4', '-infinity', '{mail,sms,push}', 8, 0, -1, 0, '2110', 8, '2065', 0, '2027-01-04 23:14:02.20852+00', '', 'hold', 'notify-4', '{"owed": [{"topics": ["mail", "fax"], "numbers": [[1, 8]]}], "read": [{"topics": ["mail", "fax"], "numbers": [[1, 8]]}], "topics": ["mail", "sms", "push"], "current": [[9, 9223372036854775806]], "topics_from": 8, "subscriptions": [{"lease": 15000000, "since": 1799104460930366, "until": 1799104535930366, "relays": {"notify-3": 1799104460930366}, "topics": ["mail", "sms", "push"], "numbers": [[9, 9223372036854775806]]}, {"lease": 15000000, "since": 1799104460930366, "until": 1799104538935930, "relays": {"notify-4": 1799104463935930}, "topics": ["mail"], "numbers": [[9, 9223372036854775806]]}]}', 11);
INSERT INTO postrider.cursor VALUES ('news', 0, 8, '{}', 'f4e9d778-11fa-4d65-aa5d-5bf6e1522b9e', 'reports-2', '-infinity', '{news}', 8, 8, -1, 0, '1988', 8, '1977', 0, '2027-01-04 23:14:02.214485+00', '', 'release', 'reports-2', '{"topics": ["news"], "current": [[9, 9223372036854775806]], "start_now": [{"topics": ["news"], "numbers": [[1, 8]]}], "topics_from": 8, "retention_ns": 3600000000000000, "subscriptions": [{"lease": 15000000, "topics": ["news"], "numbers": [[9, 9223372036854775806]]}]}', 8);
INSERT INTO postrider.cursor VALUES ('print', 0, 0, '{}', 'b5e96533-8290-419b-93e6-343a7de1d837', 'print-1', '-infinity', '{metrics}', 0, 0, -1, 0, '0', 0, '0', 0, '2027-01-04 23:14:27.045977+00', 'stdout:', 'release', 'print-1', '{"debug": true, "topics": ["metrics"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["metrics"], "numbers": [[1, 9223372036854775806]]}]}', 0);
INSERT INTO postrider.cursor VALUES ('print', 1, 7, '{}', '0058e024-3cb8-4571-9c4a-1701732dd577', 'print-1', '-infinity', '{metrics}', 0, 0, -1, 0, '2115', 0, '0', 0, '2027-01-04 23:14:27.047011+00', 'stdout:', 'release', 'print-1', '{"debug": true, "topics": ["metrics"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["metrics"], "numbers": [[1, 9223372036854775806]]}]}', 7);
INSERT INTO postrider.cursor VALUES ('invoices', 0, 15, '{}', '1a78ea42-6ffc-4abd-ab43-5f3735277941', 'relay-0', '-infinity', '{invoices}', 12, 12, -1, 0, '2153', 0, '0', 0, '2027-01-04 23:14:33.135204+00', '', 'release', 'relay-0', '{"topics": ["invoices"], "current": [[13, 9223372036854775806]], "start_now": [{"topics": ["invoices"], "numbers": [[1, 12]]}], "topics_from": 12, "subscriptions": [{"lease": 15000000, "topics": ["invoices"], "numbers": [[13, 9223372036854775806]]}]}', 15);
INSERT INTO postrider.cursor VALUES ('invoices', 1, 7, '{}', '29fad85e-347a-41c5-a4ac-23043f035e46', 'relay-0', '-infinity', '{invoices}', 7, 7, -1, 0, '2145', 0, '0', 0, '2027-01-04 23:14:33.135305+00', '', 'release', 'relay-0', '{"topics": ["invoices"], "current": [[8, 9223372036854775806]], "start_now": [{"topics": ["invoices"], "numbers": [[1, 7]]}], "topics_from": 7, "subscriptions": [{"lease": 15000000, "topics": ["invoices"], "numbers": [[8, 9223372036854775806]]}]}', 0);
INSERT INTO postrider.cursor VALUES ('audit', 0, 44, '{}', '87f56ee7-7aa3-42fa-92db-e53c9ff3e971', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '2178', 43, '2171', 0, '2027-01-04 23:14:34.220608+00', '', 'release', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 44);
INSERT INTO postrider.cursor VALUES ('audit', 1, 20, '{}', 'b586b8fe-7fac-418e-bf18-b1d717aa0c50', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '2172', 16, '2166', 0, '2027-01-04 23:14:34.225109+00', '', 'release', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 20);
INSERT INTO postrider.cursor VALUES ('orders', 1, 25, '{}', '528781c9-d67a-40b4-9287-1248a7e61674', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '2205', 25, '2203', 0, '2027-01-04 23:14:34.22635+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 20);
INSERT INTO postrider.cursor VALUES ('orders', 0, 51, '{}', '45c5a73a-6493-4a79-84dc-2aeaa42e1f39', 'relay-1', '-infinity', '{orders}', 0, 0, -1, 0, '2209', 50, '2206', 0, '2027-01-04 23:14:34.231847+00', '', 'hold', 'relay-1', '{"topics": ["orders"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["orders"], "numbers": [[1, 9223372036854775806]]}]}', 44);
INSERT INTO postrider.cursor VALUES ('jobs', 0, 58, '{}', '168052a4-1f38-4fc6-a827-5292f40ae7fa', 'worker-2', '-infinity', '{jobs}', 0, 0, -1, 0, '2241', 0, '0', 0, '2027-01-04 23:14:39.996353+00', 'handler:jobs', 'release', 'worker-2', '{"topics": ["jobs"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["jobs"], "numbers": [[1, 9223372036854775806]]}]}', 44);
INSERT INTO postrider.cursor VALUES ('jobs', 1, 31, '{}', '8c017f14-0512-44bc-959d-fe2a627489be', 'worker-2', '-infinity', '{jobs}', 0, 0, -1, 0, '2241', 0, '0', 0, '2027-01-04 23:14:39.995023+00', 'handler:jobs', 'release', 'worker-2', '{"topics": ["jobs"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["jobs"], "numbers": [[1, 9223372036854775806]]}]}', 20);
INSERT INTO postrider.cursor VALUES ('customers', 0, 60, '{[45,46)}', '866386a0-8cce-40ba-85b0-45bc82edc627', 'relay-2', '-infinity', '{customers}', 0, 0, -1, 0, '2258', 0, '0', 0, '2027-01-04 23:14:43.248061+00', 'mem://customers', 'hold', 'relay-2', '{"topics": ["customers"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["customers"], "numbers": [[1, 9223372036854775806]]}]}', 44);
INSERT INTO postrider.cursor VALUES ('customers', 1, 36, '{[21,26)}', '467a75d6-5491-4568-9d83-5617fb4dc626', 'relay-2', '-infinity', '{customers}', 0, 0, -1, 0, '2257', 0, '0', 0, '2027-01-04 23:14:43.248924+00', 'mem://customers', 'hold', 'relay-2', '{"topics": ["customers"], "current": [[1, 9223372036854775806]], "topics_from": 0, "subscriptions": [{"lease": 15000000, "topics": ["customers"], "numbers": [[1, 9223372036854775806]]}]}', 20);


--
-- Data for Name: fleet; Type: TABLE DATA; Schema: postrider; Owner: -
--



--
-- Data for Name: gap; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.gap VALUES ('orders', 1, 1, '{[21,26)}');
INSERT INTO postrider.gap VALUES ('orders', 0, 1, '{[45,46)}');
INSERT INTO postrider.gap VALUES ('jobs', 1, 1, '{[21,26)}');
INSERT INTO postrider.gap VALUES ('jobs', 0, 1, '{[45,46)}');


--
-- Data for Name: inbox; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.inbox VALUES ('billing', '019ad3f2-7c1e-7e5c-9d7b-2f6a4c1e8b90', '2027-01-04 23:14:39.945133+00');
INSERT INTO postrider.inbox VALUES ('jobs', '01a2e2fb-c2d1-7c8d-8005-338cdcf73554', '2027-01-04 23:14:40.013693+00');
INSERT INTO postrider.inbox VALUES ('jobs', '01a2e2fb-c2d1-7c90-bf48-fda0c149394d', '2027-01-04 23:14:40.015253+00');


--
-- Data for Name: log_0; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.log_0 VALUES (1, '1923', 'b2d7a2be-9fc9-8730-890e-eb029a16f859', '2027-01-04 23:13:51.962304+00', NULL, NULL, 'shipments', 'a', '', 'application/json', '{"outbox-id": "1"}', '\x31');
INSERT INTO postrider.log_0 VALUES (2, '1939', 'e8bf363a-e7ce-4bff-8ef9-c2f8539c77cd', '2027-01-04 23:13:55.12198+00', NULL, NULL, 'suppliers', '2', 'created', 'application/json', NULL, '\x7b226964223a322c226e616d65223a226166746572227d');
INSERT INTO postrider.log_0 VALUES (3, '1939', '0617f382-01f8-8759-8dc9-ccf932c50ac3', '2027-01-04 23:13:55.122346+00', NULL, NULL, 'shipments', 'a', '', 'application/json', '{"outbox-id": "2"}', '\x32');
INSERT INTO postrider.log_0 VALUES (4, '1940', '01a2e2fb-13db-79ff-9787-9d65e0386250', '2027-01-04 23:13:55.166116+00', NULL, NULL, 'reports', 'report-late', '', 'application/json', NULL, '\x7265706f727473');
INSERT INTO postrider.log_0 VALUES (5, '1953', '01a2e2fb-2f45-7b31-817d-26e8dc742c47', '2027-01-04 23:14:02.182011+00', NULL, NULL, 'fax', 'fax-sent', '', 'application/json', NULL, '\x666178');
INSERT INTO postrider.log_0 VALUES (6, '1955', '01a2e2fb-2f46-795d-bb89-85e0b5f1d4f9', '2027-01-04 23:14:02.182668+00', NULL, NULL, 'sms', 'sms-passed', '', 'application/json', NULL, '\x736d73');
INSERT INTO postrider.log_0 VALUES (7, '1956', '01a2e2fb-2f46-7d9e-9285-4cff56512c8a', '2027-01-04 23:14:02.182951+00', NULL, NULL, 'push', 'push-skipped', '', 'application/json', NULL, '\x70757368');
INSERT INTO postrider.log_0 VALUES (8, '1957', '01a2e2fb-2f47-7378-b204-bb3a3d04b6fc', '2027-01-04 23:14:02.183282+00', NULL, NULL, 'typo', 'typo', '', 'application/json', NULL, '\x7479706f');
INSERT INTO postrider.log_0 VALUES (9, '2094', '01a2e2fb-8439-75a4-b579-f222b23aca88', '2027-01-04 23:14:23.93061+00', NULL, NULL, 'mail', 'mail-snoozed', 'snoozes', 'application/json', NULL, '\x6d61696c');
INSERT INTO postrider.log_0 VALUES (10, '2095', '01a2e2fb-843b-70e6-8f78-2ea85d679255', '2027-01-04 23:14:23.931182+00', NULL, NULL, 'sms', 'pair', '', 'application/json', NULL, '\x736d73');
INSERT INTO postrider.log_0 VALUES (11, '2096', '01a2e2fb-843b-76bc-b322-f44f46a895ca', '2027-01-04 23:14:23.931499+00', NULL, NULL, 'mail', 'pair', '', 'application/json', NULL, '\x6d61696c');
INSERT INTO postrider.log_0 VALUES (12, '2108', '01a2e2fb-9024-7c9f-bdc9-1529e98fb314', '2027-01-04 23:14:26.98242+00', NULL, NULL, 'mail', 'mail-discarded', '', 'application/json', NULL, '\x6d61696c');
INSERT INTO postrider.log_0 VALUES (13, '2147', '58f25806-2e00-880d-8dae-0bd705ea8ea9', '2027-01-04 23:14:33.142305+00', NULL, NULL, 'invoices', 'a', '', 'application/json', '{"outbox-id": "1"}', '\x31');
INSERT INTO postrider.log_0 VALUES (14, '2147', '2911a241-2b40-8850-8eb5-021f51154348', '2027-01-04 23:14:33.142404+00', NULL, NULL, 'invoices', 'a', '', 'application/json', '{"outbox-id": "2"}', '\x32');
INSERT INTO postrider.log_0 VALUES (15, '2147', '580d9449-ce15-85a0-83b7-78cf11f7227b', '2027-01-04 23:14:33.142434+00', NULL, NULL, 'invoices', 'b', 'fails', 'application/json', '{"outbox-id": "3"}', '\x33');
INSERT INTO postrider.log_0 VALUES (16, '2158', 'f02f8dd0-3e04-89e8-8743-308f8e27af7e', '2027-01-04 23:14:33.206687+00', NULL, NULL, 'invoices', 'a', '', 'application/json', '{"outbox-id": "4"}', '\x34');
INSERT INTO postrider.log_0 VALUES (17, '2158', '4af55148-6999-8aef-83c8-56e228a8bea5', '2027-01-04 23:14:33.206934+00', NULL, NULL, 'invoices', 'a', '', 'application/json', '{"outbox-id": "5"}', '\x35');
INSERT INTO postrider.log_0 VALUES (18, '2159', '01a2e2fb-a878-71f8-9df0-5c2a9bc19a22', '2027-01-04 23:14:33.210656+00', NULL, NULL, 'orders', 's0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227330222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (19, '2159', '01a2e2fb-a878-71fb-8c22-fe8a04e75efe', '2027-01-04 23:14:33.210709+00', NULL, NULL, 'orders', 's0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227330222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (20, '2159', '01a2e2fb-a878-71fc-bba8-dba89b1c3cde', '2027-01-04 23:14:33.210726+00', NULL, NULL, 'orders', 's0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227330222c226e223a332c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (21, '2159', '01a2e2fb-a878-71fe-a709-eb57d620fe13', '2027-01-04 23:14:33.21074+00', NULL, NULL, 'orders', 's1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227331222c226e223a312c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (22, '2159', '01a2e2fb-a878-71ff-85bd-1b84b9a0cba2', '2027-01-04 23:14:33.210753+00', NULL, NULL, 'orders', 's1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227331222c226e223a322c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (23, '2159', '01a2e2fb-a878-7203-9bb2-f0323adf54dc', '2027-01-04 23:14:33.210768+00', NULL, NULL, 'orders', 's1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227331222c226e223a332c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (24, '2159', '01a2e2fb-a878-7209-ab88-1fc8cd198e77', '2027-01-04 23:14:33.210886+00', NULL, NULL, 'orders', 'gone', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22676f6e65222c226e223a312c226f7264657273223a22646973636172646564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (25, '2159', '01a2e2fb-a878-720a-8776-f9186b9285e1', '2027-01-04 23:14:33.210898+00', NULL, NULL, 'orders', 'gone', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22676f6e65222c226e223a322c226f7264657273223a2273656e74222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (26, '2159', '01a2e2fb-a878-720b-be7f-491c41beb078', '2027-01-04 23:14:33.210908+00', NULL, NULL, 'orders', 'later', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c61746572222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (27, '2159', '01a2e2fb-a878-720c-826a-6cc4333ad434', '2027-01-04 23:14:33.210917+00', NULL, NULL, 'orders', 'later', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c61746572222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (28, '2159', '01a2e2fb-a878-720e-9047-ffa3e42d0f73', '2027-01-04 23:14:33.210929+00', NULL, '2027-01-04 23:14:34.207921+00', 'orders', 'expired', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2265787069726564222c226e223a312c226f7264657273223a2265787069726564222c226175646974223a2265787069726564227d');
INSERT INTO postrider.log_0 VALUES (29, '2159', '01a2e2fb-a878-720f-90b1-0c53257ea1e2', '2027-01-04 23:14:33.210943+00', '2027-01-04 23:15:33.207921+00', NULL, 'orders', 'soon', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22736f6f6e222c226e223a312c226f7264657273223a226f776564222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (30, '2159', '01a2e2fb-a878-7210-8b30-0d5c7200e2a9', '2027-01-04 23:14:33.210954+00', '2200-01-01 00:00:00+00', NULL, 'orders', 'far', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22666172222c226e223a312c226f7264657273223a227363686564756c6564222c226175646974223a227363686564756c6564227d');
INSERT INTO postrider.log_0 VALUES (31, '2159', '01a2e2fb-a878-7211-aab8-489c7ce1c7bd', '2027-01-04 23:14:33.210964+00', NULL, NULL, 'orders', 'away0', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617930222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (32, '2159', '01a2e2fb-a878-7212-ad2b-d88e4b14483c', '2027-01-04 23:14:33.210973+00', NULL, NULL, 'orders', 'away0', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617930222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (33, '2159', '01a2e2fb-a878-7213-9f33-6aa71b16133b', '2027-01-04 23:14:33.210984+00', NULL, NULL, 'orders', 'away1', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617931222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (34, '2159', '01a2e2fb-a878-7215-8038-45dae7c2defc', '2027-01-04 23:14:33.210994+00', NULL, NULL, 'orders', 'away1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617931222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (35, '2159', '01a2e2fb-a878-7217-a575-e826432d919f', '2027-01-04 23:14:33.211001+00', NULL, NULL, 'orders', 'away2', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617932222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (36, '2159', '01a2e2fb-a878-7218-b825-0760183092b8', '2027-01-04 23:14:33.211009+00', NULL, NULL, 'orders', 'away2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617932222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (37, '2159', '01a2e2fb-a878-7223-82e2-0051fd40b203', '2027-01-04 23:14:33.211041+00', NULL, NULL, 'orders', 'away4', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617934222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (38, '2159', '01a2e2fb-a878-7224-9f1f-d81e443d898c', '2027-01-04 23:14:33.211048+00', NULL, NULL, 'orders', 'away4', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617934222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (39, '2159', '01a2e2fb-a878-7227-9fd8-22f2a668db67', '2027-01-04 23:14:33.211074+00', NULL, NULL, 'orders', 'away6', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617936222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (40, '2159', '01a2e2fb-a878-7228-93b5-7fe5cc4c3001', '2027-01-04 23:14:33.211081+00', NULL, NULL, 'orders', 'away6', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617936222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (41, '2159', '01a2e2fb-a878-722b-b912-84ee08fef64c', '2027-01-04 23:14:33.211104+00', NULL, NULL, 'orders', 'away8', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617938222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (42, '2159', '01a2e2fb-a878-722c-a58b-9c3f31025657', '2027-01-04 23:14:33.211111+00', NULL, NULL, 'orders', 'away8', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617938222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (43, '2159', '01a2e2fb-a878-7231-9caa-b55c16a38102', '2027-01-04 23:14:33.211146+00', NULL, NULL, 'orders', 'away11', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22617761793131222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (44, '2159', '01a2e2fb-a878-7232-91c0-612f2e0ee775', '2027-01-04 23:14:33.211152+00', NULL, NULL, 'orders', 'away11', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22617761793131222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_0 VALUES (46, '2200', '01a2e2fb-ba35-72ac-9758-ac9b5f3234ae', '2027-01-04 23:14:37.751343+00', NULL, NULL, 'orders', 's2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227332222c226e223a312c226f7264657273223a2273656e74222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (47, '2200', '01a2e2fb-ba35-72af-b924-69f82856aa90', '2027-01-04 23:14:37.75143+00', NULL, NULL, 'orders', 's2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227332222c226e223a322c226f7264657273223a2273656e74222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (48, '2200', '01a2e2fb-ba35-72b1-af4f-ecacdb67b208', '2027-01-04 23:14:37.751446+00', NULL, NULL, 'orders', 's2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227332222c226e223a332c226f7264657273223a2273656e74222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (49, '2200', '01a2e2fb-ba35-72b2-86d5-41be7baf5ec3', '2027-01-04 23:14:37.75146+00', NULL, NULL, 'orders', 's2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227332222c226e223a342c226f7264657273223a2273656e74222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (50, '2200', '01a2e2fb-ba35-72b4-a5bf-9281dda137fc', '2027-01-04 23:14:37.751472+00', NULL, NULL, 'orders', 's2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227332222c226e223a352c226f7264657273223a2273656e74222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (51, '2208', '01a2e2fb-c23b-763e-b2b3-d5adbdb7b86e', '2027-01-04 23:14:39.803553+00', NULL, NULL, 'orders', 's2', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227332222c226e223a362c226f7264657273223a2273656e74222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (52, '2214', '01a2e2fb-c287-7137-a3a1-879b43f97d20', '2027-01-04 23:14:39.879231+00', NULL, NULL, 'orders', 's1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227331222c226e223a342c226f7264657273223a226f776564222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (53, '2214', '01a2e2fb-c287-713a-9c56-2e383e2d9459', '2027-01-04 23:14:39.87935+00', NULL, NULL, 'orders', 's1', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a227331222c226e223a352c226f7264657273223a226f776564222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (54, '2214', '01a2e2fb-c287-713c-8d3d-049f08b24cfd', '2027-01-04 23:14:39.87936+00', NULL, NULL, 'orders', 'new', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226e6577222c226e223a312c226f7264657273223a226f776564222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (55, '2214', '01a2e2fb-c287-713d-82c3-32e6fca5710a', '2027-01-04 23:14:39.879368+00', NULL, NULL, 'orders', 'new', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226e6577222c226e223a322c226f7264657273223a226f776564222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (56, '2214', '01a2e2fb-c287-713f-ac69-c378ae17570c', '2027-01-04 23:14:39.879375+00', NULL, NULL, 'orders', 'new', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226e6577222c226e223a332c226f7264657273223a226f776564222c226175646974223a226f776564227d');
INSERT INTO postrider.log_0 VALUES (57, '2218', '01a2e2fb-c2d1-7c91-89cc-c907eab80ed6', '2027-01-04 23:14:39.954187+00', NULL, NULL, 'jobs', 'unfinished', 'job1', 'application/json', NULL, '\x31');
INSERT INTO postrider.log_0 VALUES (58, '2219', '01a2e2fb-c2d2-747b-9d95-5fc3e5666223', '2027-01-04 23:14:39.954373+00', NULL, NULL, 'jobs', 'unfinished', 'job2', 'application/json', NULL, '\x32');
INSERT INTO postrider.log_0 VALUES (59, '2251', '01a2e2fb-cfa2-7e39-89b6-3e43197a2a9d', '2027-01-04 23:14:43.235171+00', NULL, NULL, 'jobs', 'unfinished', 'job3', 'application/json', NULL, '\x33');
INSERT INTO postrider.log_0 VALUES (60, '2252', '01a2e2fb-cfa3-76d8-ae4d-983a35ab2634', '2027-01-04 23:14:43.235528+00', NULL, '2000-01-01 00:00:00.373733+00', 'customers', '', '', 'application/x.postrider.erased', NULL, '\x');
INSERT INTO postrider.log_0 VALUES (61, '2274', 'b2fda585-ccbd-4688-b3f9-0f2cc029c428', '2027-01-04 23:14:43.737594+00', NULL, NULL, 'products', '2', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a322c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_0 VALUES (62, '2274', 'a8aa6747-07d9-40bf-8ece-49a39aa68ab4', '2027-01-04 23:14:43.737913+00', NULL, NULL, 'products', '8', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a382c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_0 VALUES (63, '2274', 'adf67594-b357-4cb3-80dd-e5e2afc6894e', '2027-01-04 23:14:43.737974+00', NULL, NULL, 'products', '11', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a31312c226e616d65223a226f6c64227d');


--
-- Data for Name: log_1; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.log_1 VALUES (1, '1923', '22c0010b-8278-47b6-ae8a-9daa826cd1cb', '2027-01-04 23:13:51.960228+00', NULL, NULL, 'suppliers', '1', 'created', 'application/json', NULL, '\x7b226964223a312c226e616d65223a226265666f7265227d');
INSERT INTO postrider.log_1 VALUES (2, '1952', '01a2e2fb-2f42-7cac-83f0-76aa39666ccd', '2027-01-04 23:14:02.181334+00', NULL, NULL, 'mail', 'mail-sent', '', 'application/json', NULL, '\x6d61696c');
INSERT INTO postrider.log_1 VALUES (3, '1954', '01a2e2fb-2f46-74c4-af85-b084e2652459', '2027-01-04 23:14:02.182393+00', NULL, NULL, 'fax', 'fax-dropped', 'later', 'application/json', NULL, '\x666178');
INSERT INTO postrider.log_1 VALUES (4, '1958', '01a2e2fb-2f47-78bf-8eee-b5be30757a2d', '2027-01-04 23:14:02.183678+00', NULL, NULL, 'junk', 'junk', '', 'application/json', NULL, '\x6a756e6b');
INSERT INTO postrider.log_1 VALUES (5, '1959', '01a2e2fb-2f47-7e48-9bfd-6ecb85f057bf', '2027-01-04 23:14:02.184045+00', NULL, NULL, 'news', 'news-old', '', 'application/json', NULL, '\x6e657773');
INSERT INTO postrider.log_1 VALUES (6, '1960', '01a2e2fb-2f49-72ac-8e44-955a0b04a73d', '2027-01-04 23:14:02.185239+00', NULL, NULL, 'metrics', 'metrics', '', 'application/json', NULL, '\x6d657472696373');
INSERT INTO postrider.log_1 VALUES (7, '2109', '01a2e2fb-9026-7ad1-9f4b-70c4cbe83695', '2027-01-04 23:14:26.982922+00', NULL, NULL, 'mail', 'mail-pending', '', 'application/json', NULL, '\x6d61696c');
INSERT INTO postrider.log_1 VALUES (8, '2159', '01a2e2fb-a878-7205-9fec-65106937a699', '2027-01-04 23:14:33.210786+00', NULL, NULL, 'orders', 'failed', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c6564222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (9, '2159', '01a2e2fb-a878-7207-b42a-3e2eb9fdfa1c', '2027-01-04 23:14:33.210825+00', NULL, NULL, 'orders', 'failed', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c6564222c226e223a322c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (10, '2159', '01a2e2fb-a878-7208-9763-80dbf8afc8e5', '2027-01-04 23:14:33.210872+00', NULL, NULL, 'orders', 'failed', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c6564222c226e223a332c226f7264657273223a22626c6f636b6564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (11, '2159', '01a2e2fb-a878-7220-9d44-77d1caca4644', '2027-01-04 23:14:33.211022+00', NULL, NULL, 'orders', 'away3', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617933222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (12, '2159', '01a2e2fb-a878-7221-b257-7d37316c8b5a', '2027-01-04 23:14:33.211034+00', NULL, NULL, 'orders', 'away3', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617933222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (13, '2159', '01a2e2fb-a878-7225-9558-584b5231e459', '2027-01-04 23:14:33.21106+00', NULL, NULL, 'orders', 'away5', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617935222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (14, '2159', '01a2e2fb-a878-7226-88b0-a4c3cca9ea8b', '2027-01-04 23:14:33.211067+00', NULL, NULL, 'orders', 'away5', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617935222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (15, '2159', '01a2e2fb-a878-7229-a487-0926ff05d9ad', '2027-01-04 23:14:33.211088+00', NULL, NULL, 'orders', 'away7', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617937222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (16, '2159', '01a2e2fb-a878-722a-a171-17d3a1007b99', '2027-01-04 23:14:33.211095+00', NULL, NULL, 'orders', 'away7', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617937222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (17, '2159', '01a2e2fb-a878-722d-9eac-7748f12fdd4a', '2027-01-04 23:14:33.211118+00', NULL, NULL, 'orders', 'away9', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617939222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (18, '2159', '01a2e2fb-a878-722e-bd42-9cc9a590546e', '2027-01-04 23:14:33.211125+00', NULL, NULL, 'orders', 'away9', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226177617939222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (19, '2159', '01a2e2fb-a878-722f-be10-c0ba81adfc2f', '2027-01-04 23:14:33.211132+00', NULL, NULL, 'orders', 'away10', 'away', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22617761793130222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (20, '2159', '01a2e2fb-a878-7230-9d3a-7a0d23a20fd9', '2027-01-04 23:14:33.211139+00', NULL, NULL, 'orders', 'away10', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22617761793130222c226e223a322c226f7264657273223a226f776564222c226175646974223a2273656e74227d');
INSERT INTO postrider.log_1 VALUES (26, '2218', '01a2e2fb-c2d1-7c8d-8005-338cdcf73554', '2027-01-04 23:14:39.954124+00', NULL, NULL, 'jobs', 'committed', 'job1', 'application/json', NULL, '\x31');
INSERT INTO postrider.log_1 VALUES (27, '2218', '01a2e2fb-c2d1-7c90-bf48-fda0c149394d', '2027-01-04 23:14:39.95417+00', NULL, NULL, 'jobs', 'unrecorded', 'job1', 'application/json', NULL, '\x31');
INSERT INTO postrider.log_1 VALUES (28, '2218', '01a2e2fb-c2d1-7c92-82ad-66c19c198e92', '2027-01-04 23:14:39.954205+00', NULL, NULL, 'jobs', 'discarded', 'job1', 'application/json', NULL, '\x31');
INSERT INTO postrider.log_1 VALUES (29, '2219', '01a2e2fb-c2d2-7479-80b2-70dcdccd7c8c', '2027-01-04 23:14:39.954349+00', NULL, NULL, 'jobs', 'committed', 'job2', 'application/json', NULL, '\x32');
INSERT INTO postrider.log_1 VALUES (30, '2219', '01a2e2fb-c2d2-747a-93d1-344796e515b9', '2027-01-04 23:14:39.954364+00', NULL, NULL, 'jobs', 'unrecorded', 'job2', 'application/json', NULL, '\x32');
INSERT INTO postrider.log_1 VALUES (31, '2219', '01a2e2fb-c2d2-747d-8ae4-659d5344f9ab', '2027-01-04 23:14:39.954386+00', NULL, NULL, 'jobs', 'discarded', 'job2', 'application/json', NULL, '\x32');
INSERT INTO postrider.log_1 VALUES (32, '2251', '01a2e2fb-cfa2-7e36-9bab-94079d3bff74', '2027-01-04 23:14:43.235114+00', NULL, NULL, 'jobs', 'committed', 'job3', 'application/json', NULL, '\x33');
INSERT INTO postrider.log_1 VALUES (33, '2251', '01a2e2fb-cfa2-7e38-833b-6884325d39ff', '2027-01-04 23:14:43.235152+00', NULL, NULL, 'jobs', 'unrecorded', 'job3', 'application/json', NULL, '\x33');
INSERT INTO postrider.log_1 VALUES (34, '2251', '01a2e2fb-cfa2-7e3a-8fb4-4fe1ea139324', '2027-01-04 23:14:43.235186+00', NULL, NULL, 'jobs', 'discarded', 'job3', 'application/json', NULL, '\x33');
INSERT INTO postrider.log_1 VALUES (36, '2252', '01a2e2fb-cfa3-76da-84b3-9b441b1a0615', '2027-01-04 23:14:43.23555+00', NULL, NULL, 'customers', 'c2', '', 'application/json', NULL, '\x33');
INSERT INTO postrider.log_1 VALUES (38, '2262', '01a2e2fb-d0c9-7bf0-a6f1-c047ba438405', '2027-01-04 23:14:43.529914+00', NULL, NULL, 'customers', 'c2', '', 'application/json', NULL, '\x35');
INSERT INTO postrider.log_1 VALUES (37, '2262', '01a2e2fb-d0c9-7bee-8cc8-9fcae583d66a', '2027-01-04 23:14:43.529885+00', NULL, '2000-01-01 00:00:00.373733+00', 'customers', 'c2', 'fails', 'application/x.postrider.erased', NULL, '\x');
INSERT INTO postrider.log_1 VALUES (35, '2252', '01a2e2fb-cfa3-76d9-a8fe-c1e7dd6f26fe', '2027-01-04 23:14:43.235541+00', NULL, '2000-01-01 00:00:00.373733+00', 'customers', 'c2', 'fails', 'application/x.postrider.erased', NULL, '\x');
INSERT INTO postrider.log_1 VALUES (39, '2269', '01a2e2fb-d14d-7cca-b65f-18f46042b557', '2027-01-04 23:14:43.662007+00', NULL, NULL, 'customers', 'c2', '', 'application/json', NULL, '\x36');
INSERT INTO postrider.log_1 VALUES (40, '2271', 'ff87bef5-701b-4303-aeaf-eaf2767a00f6', '2027-01-04 23:14:43.686049+00', NULL, NULL, 'products', '1', 'updated', 'application/json', NULL, '\x7b226964223a312c226e616d65223a226368616e676564227d');
INSERT INTO postrider.log_1 VALUES (41, '2274', 'c9dcfafe-7141-482b-b538-7ba087cdc53b', '2027-01-04 23:14:43.737404+00', NULL, NULL, 'products', '1', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a312c226e616d65223a226368616e676564227d');
INSERT INTO postrider.log_1 VALUES (42, '2274', '9595fedc-d48b-4b60-a6e1-28afe702563a', '2027-01-04 23:14:43.737735+00', NULL, NULL, 'products', '3', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a332c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_1 VALUES (43, '2274', '30e65ee9-8e4e-4e9c-931d-ecf79b7a4419', '2027-01-04 23:14:43.73779+00', NULL, NULL, 'products', '4', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a342c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_1 VALUES (44, '2274', '11c1491b-7f66-4ce2-b7ad-f1144793b83c', '2027-01-04 23:14:43.737837+00', NULL, NULL, 'products', '6', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a362c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_1 VALUES (45, '2274', '7ce8a272-4996-4ce2-996f-6d270589c71d', '2027-01-04 23:14:43.737886+00', NULL, NULL, 'products', '7', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a372c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_1 VALUES (46, '2274', '390e1637-521d-4e0f-be91-42054ab9b92b', '2027-01-04 23:14:43.737935+00', NULL, NULL, 'products', '9', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a392c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_1 VALUES (47, '2274', '65b818a2-bb24-4163-b140-b2cad0485af7', '2027-01-04 23:14:43.737952+00', NULL, NULL, 'products', '10', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a31302c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_1 VALUES (48, '2274', '0e7ecf2c-7ee0-48df-ab3e-7d758b2ef877', '2027-01-04 23:14:43.73799+00', NULL, NULL, 'products', '12', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a31322c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_1 VALUES (49, '2274', '2705bc9c-7866-44ae-9632-fd5b92b8abd6', '2027-01-04 23:14:43.738006+00', NULL, NULL, 'products', '13', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a31332c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_1 VALUES (50, '2274', '41e969e4-74dc-452e-928f-4b3f686718d9', '2027-01-04 23:14:43.738021+00', NULL, NULL, 'products', '14', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a31342c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_1 VALUES (51, '2274', '67e22406-958c-4401-8a22-f6b27cb2cd44', '2027-01-04 23:14:43.738035+00', NULL, NULL, 'products', '15', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a31352c226e616d65223a226f6c64227d');
INSERT INTO postrider.log_1 VALUES (52, '2274', '6020f2bc-3b22-4381-a4d9-f2e36920d684', '2027-01-04 23:14:43.738051+00', NULL, NULL, 'products', '16', 'snapshot', 'application/json', '{"tenant":"postrider-backfill"}', '\x7b226964223a31362c226e616d65223a226f6c64227d');


--
-- Data for Name: mark; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.mark VALUES ('shipments', 1, '2e3e297e-89b5-4d28-8450-3b7b065611a4', false);
INSERT INTO postrider.mark VALUES ('shipments', 0, 'a7ade7ac-10fa-4d55-b398-2d60a8a35e2c', false);
INSERT INTO postrider.mark VALUES ('notify', 0, '30cf6138-c9b2-4036-af2c-26b271ddf11f', false);
INSERT INTO postrider.mark VALUES ('notify', 1, '7fb7f04b-2c5d-49e8-bc69-673f2167cde3', false);
INSERT INTO postrider.mark VALUES ('print', 0, 'd1d995ef-94bd-41b3-8bca-b3c4230bc4d9', false);
INSERT INTO postrider.mark VALUES ('print', 1, 'd3ee8e91-2e91-4bff-b547-654b73f6d524', false);
INSERT INTO postrider.mark VALUES ('news', 1, '92e0d770-3ce1-4790-9bc6-9a182c4b408f', false);
INSERT INTO postrider.mark VALUES ('news', 0, 'd7861d08-0030-495e-8bd0-65c3944c3087', false);
INSERT INTO postrider.mark VALUES ('reports', 1, '1339ee1b-3cfe-439c-ba72-92c991e76190', false);
INSERT INTO postrider.mark VALUES ('reports', 0, '68edb256-cf77-4270-89bf-282e54a6070d', false);
INSERT INTO postrider.mark VALUES ('invoices', 1, '123c0999-31bf-4ef6-b8f3-e4976f754871', false);
INSERT INTO postrider.mark VALUES ('invoices', 0, '12942f67-3036-40ac-952e-c63b3dd7ec9f', false);
INSERT INTO postrider.mark VALUES ('audit', 0, '688c1b30-aa4a-4c68-9df5-02d3dfc27bc9', false);
INSERT INTO postrider.mark VALUES ('audit', 1, 'bcc70a3e-ba13-4a4c-89d3-060a0ce3f6c8', false);
INSERT INTO postrider.mark VALUES ('orders', 0, '6a8dccea-11ea-4593-a77c-20e105ed6800', false);
INSERT INTO postrider.mark VALUES ('orders', 1, 'f420617c-89a0-4e49-a6ac-dfe9e4d1f4dc', false);
INSERT INTO postrider.mark VALUES ('jobs', 1, '5bbc994a-06ad-4844-9fa7-b687d5d01a0b', false);
INSERT INTO postrider.mark VALUES ('jobs', 0, '001c0772-c8b6-4121-8fb4-47e741f16398', false);
INSERT INTO postrider.mark VALUES ('customers', 1, 'fa096248-744b-4e02-9b72-5c1053018b5b', false);
INSERT INTO postrider.mark VALUES ('customers', 0, '582b96e7-eae1-4855-9669-fdd3ac35592b', false);


--
-- Data for Name: member; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.member VALUES ('worker-1', '{}', '2027-01-04 23:14:39.987576+00', '2027-01-04 23:14:55.02134+00', '{"at": "2027-01-04T23:14:39.98815095Z", "timers": "firing", "sending": {}, "traffic": [{"to": "handler:jobs", "rate": 0, "sent": 0, "route": "jobs", "max_attempts": 10, "first_wait_seconds": 1, "longest_wait_seconds": 300}], "troubles": []}', '2027-01-04 23:14:39.989137+00', '2027-01-04 23:14:43.656706+00');
INSERT INTO postrider.member VALUES ('relay-3', '{customers}', '2027-01-04 23:14:43.530718+00', '2027-01-04 23:15:43.530719+00', NULL, NULL, '2027-01-04 23:14:43.65762+00');


--
-- Data for Name: meta; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.meta VALUES ('postrider_capture_suppliers_d7b19661', '{"key": ["id"], "oid": 18366, "table": "public.suppliers", "topic": "suppliers", "outbox": "postrider", "columns": ["name"], "partitions": 0}');
INSERT INTO postrider.meta VALUES ('adopted_shipments_afe92f', '{"route": "shipments", "stage": "switched", "table": "public.shipments", "topic": "shipments", "columns": ["id", "aggregate_id", "event_type", "payload", "status"], "options": {"mapping": {"id": {"column": "id"}, "key": {"column": "aggregate_id"}, "sent": {"constant": "sent"}, "type": {"column": "event_type"}, "zone": {}, "topic": {"constant": "shipments"}, "decode": {}, "failed": {"constant": "failed"}, "status": {"column": "status"}, "headers": {}, "payload": {"column": "payload"}, "pending": {"constant": "pending"}, "sent_at": {"column": "sent_at"}, "not_before": {}, "abandoned_at": {}, "content_type": {}}}, "version": 1, "can_mark": true, "collected": true, "has_status": true, "relay_marks": true}');
INSERT INTO postrider.meta VALUES ('version', '17');
INSERT INTO postrider.meta VALUES ('shards', '2');
INSERT INTO postrider.meta VALUES ('compatible_from', '1');
INSERT INTO postrider.meta VALUES ('adopted_invoices_0586f3', '{"route": "invoices", "stage": "switched", "table": "public.invoices", "topic": "invoices", "columns": ["id", "aggregate_id", "event_type", "payload", "status"], "options": {"mapping": {"id": {"column": "id"}, "key": {"column": "aggregate_id"}, "sent": {"constant": "sent"}, "type": {"column": "event_type"}, "zone": {}, "topic": {"constant": "invoices"}, "decode": {}, "failed": {"constant": "failed"}, "status": {"column": "status"}, "headers": {}, "payload": {"column": "payload"}, "pending": {"constant": "pending"}, "sent_at": {"column": "sent_at"}, "not_before": {}, "abandoned_at": {}, "content_type": {}}}, "version": 1, "can_mark": true, "collected": true, "has_status": true, "relay_marks": true}');
INSERT INTO postrider.meta VALUES ('postrider_capture_products_577841cb', '{"key": ["id"], "oid": 18678, "table": "public.products", "topic": "products", "outbox": "postrider", "columns": ["name"], "version": 2, "partitions": 0}');


--
-- Data for Name: parked; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.parked VALUES ('notify', 1, 3, 1, 'failed', false, NULL, 0, 1, 'no relay of this route takes the topic any more: add the topic and retry, or discard', '2027-01-04 23:14:02.225747+00', '2027-01-04 23:14:20.517729+00', 'fax-dropped', '01a2e2fb-2f46-74c4-af85-b084e2652459', '2027-01-04 23:14:02.182393+00', NULL, NULL, 'fax', 'later', 'application/json', NULL, '\x666178', '', '[{"at": "2027-01-04T23:14:02.225734+00:00", "class": "retryable", "error": "refused this time", "number": 1}]');
INSERT INTO postrider.parked VALUES ('notify', 0, 10, 5, 'pending', true, '2027-01-04 23:15:23.951819+00', 0, 0, 'waiting for a relay of this route that takes the topic', '2027-01-04 23:14:23.951851+00', '2027-01-04 23:14:23.951851+00', 'pair', '01a2e2fb-843b-70e6-8f78-2ea85d679255', '2027-01-04 23:14:23.931182+00', NULL, NULL, 'sms', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('notify', 0, 11, 6, 'blocked', true, NULL, 0, 0, '', '2027-01-04 23:14:23.951964+00', '2027-01-04 23:14:23.951964+00', 'pair', '01a2e2fb-843b-76bc-b322-f44f46a895ca', '2027-01-04 23:14:23.931499+00', NULL, NULL, 'mail', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('notify', 0, 9, 7, 'retrying', true, '2027-01-04 23:15:23.952064+00', 0, 0, 'snoozed for 1m0s: the address is not confirmed yet', '2027-01-04 23:14:23.952065+00', '2027-01-04 23:14:23.952065+00', 'mail-snoozed', '01a2e2fb-8439-75a4-b579-f222b23aca88', '2027-01-04 23:14:23.93061+00', NULL, NULL, 'mail', 'snoozes', 'application/json', NULL, '\x6d61696c', '', '[]');
INSERT INTO postrider.parked VALUES ('notify', 0, 12, 8, 'discarded', false, NULL, 0, 0, '', '2027-01-04 23:14:27.026916+00', '2027-01-04 23:14:27.026916+00', 'mail-discarded', '01a2e2fb-9024-7c9f-bdc9-1529e98fb314', '2027-01-04 23:14:26.98242+00', NULL, NULL, 'mail', '', 'application/json', NULL, '\x6d61696c', '', '[]');
INSERT INTO postrider.parked VALUES ('invoices', 0, 15, 9, 'failed', false, NULL, 0, 1, 'the customer''s name is too long', '2027-01-04 23:14:33.174317+00', '2027-01-04 23:14:33.174317+00', 'b', '580d9449-ce15-85a0-83b7-78cf11f7227b', '2027-01-04 23:14:33.142434+00', NULL, NULL, 'invoices', 'fails', 'application/json', '{"outbox-id": "3"}', '\x33', 'permanent', '[{"at": "2027-01-04T23:14:33.174309+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('audit', 0, 28, 10, 'expired', false, NULL, 0, 0, '', '2027-01-04 23:14:34.245093+00', '2027-01-04 23:14:34.245093+00', 'expired', '01a2e2fb-a878-720e-9047-ffa3e42d0f73', '2027-01-04 23:14:33.210929+00', NULL, '2027-01-04 23:14:34.207921+00', 'orders', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2265787069726564222c226e223a312c226f7264657273223a2265787069726564222c226175646974223a2265787069726564227d', '', '[]');
INSERT INTO postrider.parked VALUES ('audit', 0, 29, 11, 'scheduled', false, '2027-01-04 23:15:33.207921+00', 0, 0, '', '2027-01-04 23:14:34.255671+00', '2027-01-04 23:14:34.255671+00', 'soon', '01a2e2fb-a878-720f-90b1-0c53257ea1e2', '2027-01-04 23:14:33.210943+00', '2027-01-04 23:15:33.207921+00', NULL, 'orders', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22736f6f6e222c226e223a312c226f7264657273223a226f776564222c226175646974223a226f776564227d', '', '[]');
INSERT INTO postrider.parked VALUES ('audit', 0, 30, 12, 'scheduled', false, '2200-01-01 00:00:00+00', 0, 0, '', '2027-01-04 23:14:34.255736+00', '2027-01-04 23:14:34.255736+00', 'far', '01a2e2fb-a878-7210-8b30-0d5c7200e2a9', '2027-01-04 23:14:33.210954+00', '2200-01-01 00:00:00+00', NULL, 'orders', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22666172222c226e223a312c226f7264657273223a227363686564756c6564222c226175646974223a227363686564756c6564227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 28, 15, 'expired', false, NULL, 0, 0, '', '2027-01-04 23:14:34.264041+00', '2027-01-04 23:14:34.264041+00', 'expired', '01a2e2fb-a878-720e-9047-ffa3e42d0f73', '2027-01-04 23:14:33.210929+00', NULL, '2027-01-04 23:14:34.207921+00', 'orders', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a2265787069726564222c226e223a312c226f7264657273223a2265787069726564222c226175646974223a2265787069726564227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 29, 16, 'scheduled', false, '2027-01-04 23:15:33.207921+00', 0, 0, '', '2027-01-04 23:14:34.264054+00', '2027-01-04 23:14:34.264054+00', 'soon', '01a2e2fb-a878-720f-90b1-0c53257ea1e2', '2027-01-04 23:14:33.210943+00', '2027-01-04 23:15:33.207921+00', NULL, 'orders', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22736f6f6e222c226e223a312c226f7264657273223a226f776564222c226175646974223a226f776564227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 26, 17, 'retrying', true, '2027-01-04 23:15:34.264109+00', 0, 1, 'refused this time', '2027-01-04 23:14:34.264119+00', '2027-01-04 23:14:34.264119+00', 'later', '01a2e2fb-a878-720b-be7f-491c41beb078', '2027-01-04 23:14:33.210908+00', NULL, NULL, 'orders', 'later', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226c61746572222c226e223a312c226f7264657273223a226f776564222c226175646974223a2273656e74227d', 'retryable', '[{"at": "2027-01-04T23:14:34.26411+00:00", "class": "retryable", "error": "refused this time", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 0, 27, 18, 'blocked', true, NULL, 0, 0, '', '2027-01-04 23:14:34.264128+00', '2027-01-04 23:14:34.264128+00', 'later', '01a2e2fb-a878-720c-826a-6cc4333ad434', '2027-01-04 23:14:33.210917+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 30, 19, 'scheduled', false, '2200-01-01 00:00:00+00', 0, 0, '', '2027-01-04 23:14:34.264136+00', '2027-01-04 23:14:34.264136+00', 'far', '01a2e2fb-a878-7210-8b30-0d5c7200e2a9', '2027-01-04 23:14:33.210954+00', '2200-01-01 00:00:00+00', NULL, 'orders', '', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22666172222c226e223a312c226f7264657273223a227363686564756c6564222c226175646974223a227363686564756c6564227d', '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 8, 20, 'failed', true, NULL, 0, 1, 'the customer''s name is too long', '2027-01-04 23:14:34.264974+00', '2027-01-04 23:14:34.264975+00', 'failed', '01a2e2fb-a878-7205-9fec-65106937a699', '2027-01-04 23:14:33.210786+00', NULL, NULL, 'orders', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a226661696c6564222c226e223a312c226f7264657273223a226661696c6564222c226175646974223a2273656e74227d', 'permanent', '[{"at": "2027-01-04T23:14:34.264967+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 1, 9, 21, 'blocked', true, NULL, 0, 0, '', '2027-01-04 23:14:34.265043+00', '2027-01-04 23:14:34.265044+00', 'failed', '01a2e2fb-a878-7207-b42a-3e2eb9fdfa1c', '2027-01-04 23:14:33.210825+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 10, 22, 'blocked', true, NULL, 0, 0, '', '2027-01-04 23:14:34.265059+00', '2027-01-04 23:14:34.265059+00', 'failed', '01a2e2fb-a878-7208-9763-80dbf8afc8e5', '2027-01-04 23:14:33.210872+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 12, 24, 'blocked', true, NULL, 0, 0, '', '2027-01-04 23:14:34.266514+00', '2027-01-04 23:14:34.266514+00', 'away3', '01a2e2fb-a878-7221-b257-7d37316c8b5a', '2027-01-04 23:14:33.211034+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 14, 26, 'blocked', true, NULL, 0, 0, '', '2027-01-04 23:14:34.266533+00', '2027-01-04 23:14:34.266533+00', 'away5', '01a2e2fb-a878-7226-88b0-a4c3cca9ea8b', '2027-01-04 23:14:33.211067+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 32, 34, 'blocked', true, NULL, 0, 0, '', '2027-01-04 23:14:34.271465+00', '2027-01-04 23:14:34.271465+00', 'away0', '01a2e2fb-a878-7212-ad2b-d88e4b14483c', '2027-01-04 23:14:33.210973+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 34, 36, 'blocked', true, NULL, 0, 0, '', '2027-01-04 23:14:34.271487+00', '2027-01-04 23:14:34.271487+00', 'away1', '01a2e2fb-a878-7215-8038-45dae7c2defc', '2027-01-04 23:14:33.210994+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 36, 38, 'blocked', true, NULL, 0, 0, '', '2027-01-04 23:14:34.271501+00', '2027-01-04 23:14:34.271501+00', 'away2', '01a2e2fb-a878-7218-b825-0760183092b8', '2027-01-04 23:14:33.211009+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 38, 40, 'blocked', true, NULL, 0, 0, '', '2027-01-04 23:14:34.271513+00', '2027-01-04 23:14:34.271513+00', 'away4', '01a2e2fb-a878-7224-9f1f-d81e443d898c', '2027-01-04 23:14:33.211048+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 24, 13, 'discarded', false, NULL, 0, 1, 'the customer''s name is too long', '2027-01-04 23:14:34.259414+00', '2027-01-04 23:14:35.686139+00', 'gone', '01a2e2fb-a878-7209-ab88-1fc8cd198e77', '2027-01-04 23:14:33.210886+00', NULL, NULL, 'orders', 'fails', 'application/json', '{"trace":"abc"}', '\x7b226b6579223a22676f6e65222c226e223a312c226f7264657273223a22646973636172646564222c226175646974223a2273656e74227d', 'permanent', '[{"at": "2027-01-04T23:14:34.259406+00:00", "class": "permanent", "error": "the customer''s name is too long", "number": 1}]');
INSERT INTO postrider.parked VALUES ('orders', 0, 39, 41, 'pending', true, '2027-01-04 23:14:38.43842+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-04 23:14:34.271519+00', '2027-01-04 23:14:37.469771+00', 'away6', '01a2e2fb-a878-7227-9fd8-22f2a668db67', '2027-01-04 23:14:33.211074+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 11, 23, 'pending', true, '2027-01-04 23:14:38.513151+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-04 23:14:34.266454+00', '2027-01-04 23:14:37.47105+00', 'away3', '01a2e2fb-a878-7220-9d44-77d1caca4644', '2027-01-04 23:14:33.211022+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 13, 25, 'pending', true, '2027-01-04 23:14:38.507563+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-04 23:14:34.266524+00', '2027-01-04 23:14:37.471139+00', 'away5', '01a2e2fb-a878-7225-9558-584b5231e459', '2027-01-04 23:14:33.21106+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 35, 37, 'pending', true, '2027-01-04 23:14:41.677763+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-04 23:14:34.271494+00', '2027-01-04 23:14:38.456895+00', 'away2', '01a2e2fb-a878-7217-a575-e826432d919f', '2027-01-04 23:14:33.211001+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 16, 28, 'blocked', true, NULL, 0, 0, '', '2027-01-04 23:14:34.26668+00', '2027-01-04 23:14:34.26668+00', 'away7', '01a2e2fb-a878-722a-a171-17d3a1007b99', '2027-01-04 23:14:33.211095+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 18, 30, 'blocked', true, NULL, 0, 0, '', '2027-01-04 23:14:34.266693+00', '2027-01-04 23:14:34.266693+00', 'away9', '01a2e2fb-a878-722e-bd42-9cc9a590546e', '2027-01-04 23:14:33.211125+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 20, 32, 'blocked', true, NULL, 0, 0, '', '2027-01-04 23:14:34.266706+00', '2027-01-04 23:14:34.266706+00', 'away10', '01a2e2fb-a878-7230-9d3a-7a0d23a20fd9', '2027-01-04 23:14:33.211139+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 17, 29, 'pending', true, '2027-01-04 23:14:41.626191+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-04 23:14:34.266686+00', '2027-01-04 23:14:37.623413+00', 'away9', '01a2e2fb-a878-722d-9eac-7748f12fdd4a', '2027-01-04 23:14:33.211118+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 19, 31, 'pending', true, '2027-01-04 23:14:41.594235+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-04 23:14:34.2667+00', '2027-01-04 23:14:37.623497+00', 'away10', '01a2e2fb-a878-722f-be10-c0ba81adfc2f', '2027-01-04 23:14:33.211132+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 1, 15, 27, 'pending', true, '2027-01-04 23:14:41.066631+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-04 23:14:34.266539+00', '2027-01-04 23:14:38.455331+00', 'away7', '01a2e2fb-a878-7229-a487-0926ff05d9ad', '2027-01-04 23:14:33.211088+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 40, 42, 'blocked', true, NULL, 0, 0, '', '2027-01-04 23:14:34.271527+00', '2027-01-04 23:14:34.271527+00', 'away6', '01a2e2fb-a878-7228-93b5-7fe5cc4c3001', '2027-01-04 23:14:33.211081+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 42, 44, 'blocked', true, NULL, 0, 0, '', '2027-01-04 23:14:34.271576+00', '2027-01-04 23:14:34.271576+00', 'away8', '01a2e2fb-a878-722c-a58b-9c3f31025657', '2027-01-04 23:14:33.211111+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 41, 43, 'pending', true, '2027-01-04 23:14:41.258593+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-04 23:14:34.271569+00', '2027-01-04 23:14:37.623318+00', 'away8', '01a2e2fb-a878-722b-b912-84ee08fef64c', '2027-01-04 23:14:33.211104+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 43, 45, 'pending', true, '2027-01-04 23:14:36.36693+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-04 23:14:35.272722+00', '2027-01-04 23:14:35.272722+00', 'away11', '01a2e2fb-a878-7231-9caa-b55c16a38102', '2027-01-04 23:14:33.211146+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 44, 46, 'blocked', true, NULL, 0, 0, '', '2027-01-04 23:14:35.272876+00', '2027-01-04 23:14:35.272876+00', 'away11', '01a2e2fb-a878-7232-91c0-612f2e0ee775', '2027-01-04 23:14:33.211152+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 33, 35, 'pending', true, '2027-01-04 23:14:40.825384+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-04 23:14:34.271476+00', '2027-01-04 23:14:37.623201+00', 'away1', '01a2e2fb-a878-7213-9f33-6aa71b16133b', '2027-01-04 23:14:33.210984+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 37, 39, 'pending', true, '2027-01-04 23:14:40.818043+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-04 23:14:34.271507+00', '2027-01-04 23:14:38.456995+00', 'away4', '01a2e2fb-a878-7223-82e2-0051fd40b203', '2027-01-04 23:14:33.211041+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 31, 33, 'pending', true, '2027-01-04 23:14:41.702109+00', 0, 0, 'waits for destination mem://away: no connection', '2027-01-04 23:14:34.271402+00', '2027-01-04 23:14:38.457016+00', 'away0', '01a2e2fb-a878-7211-aab8-489c7ce1c7bd', '2027-01-04 23:14:33.210964+00', NULL, NULL, 'orders', 'away', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 18, -4611686018427387828, 'pending', false, '0001-01-01 00:00:00+00', 75, 0, '', '2027-01-04 23:14:39.932091+00', '2027-01-04 23:14:39.932091+00', 's0', '01a2e2fb-a878-71f8-9df0-5c2a9bc19a22', '2027-01-04 23:14:33.210656+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 19, -4611686018427387826, 'pending', false, '0001-01-01 00:00:00+00', 77, 0, '', '2027-01-04 23:14:39.93217+00', '2027-01-04 23:14:39.93217+00', 's0', '01a2e2fb-a878-71fb-8c22-fe8a04e75efe', '2027-01-04 23:14:33.210709+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('orders', 0, 20, -4611686018427387824, 'pending', false, '0001-01-01 00:00:00+00', 79, 0, '', '2027-01-04 23:14:39.932178+00', '2027-01-04 23:14:39.932178+00', 's0', '01a2e2fb-a878-71fc-bba8-dba89b1c3cde', '2027-01-04 23:14:33.210726+00', NULL, NULL, 'orders', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('jobs', 0, 58, 85, 'blocked', true, NULL, 0, 0, '', '2027-01-04 23:14:42.084969+00', '2027-01-04 23:14:42.084969+00', 'unfinished', '01a2e2fb-c2d2-747b-9d95-5fc3e5666223', '2027-01-04 23:14:39.954373+00', NULL, NULL, 'jobs', 'job2', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('jobs', 1, 29, 86, 'blocked', true, NULL, 0, 0, '', '2027-01-04 23:14:42.087119+00', '2027-01-04 23:14:42.087119+00', 'committed', '01a2e2fb-c2d2-7479-80b2-70dcdccd7c8c', '2027-01-04 23:14:39.954349+00', NULL, NULL, 'jobs', 'job2', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('jobs', 1, 30, 87, 'blocked', true, NULL, 0, 0, '', '2027-01-04 23:14:42.087233+00', '2027-01-04 23:14:42.087233+00', 'unrecorded', '01a2e2fb-c2d2-747a-93d1-344796e515b9', '2027-01-04 23:14:39.954364+00', NULL, NULL, 'jobs', 'job2', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('jobs', 1, 31, 88, 'blocked', true, NULL, 0, 0, '', '2027-01-04 23:14:42.087247+00', '2027-01-04 23:14:42.087247+00', 'discarded', '01a2e2fb-c2d2-747d-8ae4-659d5344f9ab', '2027-01-04 23:14:39.954386+00', NULL, NULL, 'jobs', 'job2', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('jobs', 1, 26, 82, 'pending', true, '-infinity', 0, 0, 'its shard was released during its call, which then succeeded', '2027-01-04 23:14:42.023859+00', '2027-01-04 23:14:42.169663+00', 'committed', '01a2e2fb-c2d1-7c8d-8005-338cdcf73554', '2027-01-04 23:14:39.954124+00', NULL, NULL, 'jobs', 'job1', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('jobs', 0, 57, 81, 'pending', true, '2027-01-04 23:14:58.027872+00', 0, 0, 'its shard was released during its call, which continued in relay "worker-1" (handover a6b97fc0-074d-4c4c-bfbd-d17deaced934 after 0 crashes)', '2027-01-04 23:14:42.02381+00', '2027-01-04 23:14:42.02381+00', 'unfinished', '01a2e2fb-c2d1-7c91-89cc-c907eab80ed6', '2027-01-04 23:14:39.954187+00', NULL, NULL, 'jobs', 'job1', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('jobs', 1, 27, 83, 'pending', true, '2027-01-04 23:14:58.028509+00', 0, 0, 'its shard was released during its call, which continued in relay "worker-1" (handover 09ac2366-5ec5-4933-870b-7b5a5e0c1815 after 0 crashes)', '2027-01-04 23:14:42.023993+00', '2027-01-04 23:14:42.023993+00', 'unrecorded', '01a2e2fb-c2d1-7c90-bf48-fda0c149394d', '2027-01-04 23:14:39.95417+00', NULL, NULL, 'jobs', 'job1', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('jobs', 1, 28, 84, 'discarded', true, '2027-01-04 23:14:58.028601+00', 0, 0, 'its shard was released during its call, which continued in relay "worker-1" (handover 09ac2366-5ec5-4933-870b-7b5a5e0c1815 after 0 crashes)', '2027-01-04 23:14:42.024009+00', '2027-01-04 23:14:43.228402+00', 'discarded', '01a2e2fb-c2d1-7c92-82ad-66c19c198e92', '2027-01-04 23:14:39.954205+00', NULL, NULL, 'jobs', 'job1', 'application/json', NULL, '\x31', '', '[]');
INSERT INTO postrider.parked VALUES ('customers', 1, 36, 90, 'blocked', true, NULL, 0, 0, '', '2027-01-04 23:14:43.261679+00', '2027-01-04 23:14:43.261679+00', 'c2', '01a2e2fb-cfa3-76da-84b3-9b441b1a0615', '2027-01-04 23:14:43.23555+00', NULL, NULL, 'customers', '', 'application/json', NULL, NULL, '', '[]');
INSERT INTO postrider.parked VALUES ('customers', 1, 35, 89, 'discarded', false, NULL, 0, 1, '', '2027-01-04 23:14:43.261615+00', '2027-01-04 23:14:43.655471+00', 'c2', '01a2e2fb-cfa3-76d9-a8fe-c1e7dd6f26fe', '2027-01-04 23:14:43.235541+00', NULL, '2000-01-01 00:00:00.373733+00', 'customers', 'fails', 'application/x.postrider.erased', NULL, '\x', '', '[]');


--
-- Data for Name: receipt; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.receipt VALUES (0, 18, 'orders', 18, '01a2e2fb-a878-71f8-9df0-5c2a9bc19a22', '2027-01-04 23:14:34.262105+00', 'mem://orders', 'at-01a2e2fb-a878-71f8-9df0-5c2a9bc19a22');
INSERT INTO postrider.receipt VALUES (0, 19, 'orders', 19, '01a2e2fb-a878-71fb-8c22-fe8a04e75efe', '2027-01-04 23:14:34.262105+00', 'mem://orders', 'at-01a2e2fb-a878-71fb-8c22-fe8a04e75efe');
INSERT INTO postrider.receipt VALUES (0, 20, 'orders', 20, '01a2e2fb-a878-71fc-bba8-dba89b1c3cde', '2027-01-04 23:14:34.262105+00', 'mem://orders', 'at-01a2e2fb-a878-71fc-bba8-dba89b1c3cde');
INSERT INTO postrider.receipt VALUES (0, 21, 'orders', 21, '01a2e2fb-a878-71fe-a709-eb57d620fe13', '2027-01-04 23:14:34.262105+00', 'mem://orders', 'at-01a2e2fb-a878-71fe-a709-eb57d620fe13');
INSERT INTO postrider.receipt VALUES (0, 22, 'orders', 22, '01a2e2fb-a878-71ff-85bd-1b84b9a0cba2', '2027-01-04 23:14:34.262105+00', 'mem://orders', 'at-01a2e2fb-a878-71ff-85bd-1b84b9a0cba2');
INSERT INTO postrider.receipt VALUES (0, 23, 'orders', 23, '01a2e2fb-a878-7203-9bb2-f0323adf54dc', '2027-01-04 23:14:34.262105+00', 'mem://orders', 'at-01a2e2fb-a878-7203-9bb2-f0323adf54dc');
INSERT INTO postrider.receipt VALUES (0, 25, 'orders', 25, '01a2e2fb-a878-720a-8776-f9186b9285e1', '2027-01-04 23:14:36.279231+00', 'mem://orders', 'at-01a2e2fb-a878-720a-8776-f9186b9285e1');
INSERT INTO postrider.receipt VALUES (0, 46, 'orders', 46, '01a2e2fb-ba35-72ac-9758-ac9b5f3234ae', '2027-01-04 23:14:37.777337+00', 'mem://orders', 'at-01a2e2fb-ba35-72ac-9758-ac9b5f3234ae');
INSERT INTO postrider.receipt VALUES (0, 47, 'orders', 47, '01a2e2fb-ba35-72af-b924-69f82856aa90', '2027-01-04 23:14:37.777337+00', 'mem://orders', 'at-01a2e2fb-ba35-72af-b924-69f82856aa90');
INSERT INTO postrider.receipt VALUES (0, 48, 'orders', 48, '01a2e2fb-ba35-72b1-af4f-ecacdb67b208', '2027-01-04 23:14:37.777337+00', 'mem://orders', 'at-01a2e2fb-ba35-72b1-af4f-ecacdb67b208');
INSERT INTO postrider.receipt VALUES (0, 49, 'orders', 49, '01a2e2fb-ba35-72b2-86d5-41be7baf5ec3', '2027-01-04 23:14:37.777337+00', 'mem://orders', 'at-01a2e2fb-ba35-72b2-86d5-41be7baf5ec3');
INSERT INTO postrider.receipt VALUES (0, 50, 'orders', 50, '01a2e2fb-ba35-72b4-a5bf-9281dda137fc', '2027-01-04 23:14:37.777337+00', 'mem://orders', 'at-01a2e2fb-ba35-72b4-a5bf-9281dda137fc');
INSERT INTO postrider.receipt VALUES (0, 51, 'orders', 51, '01a2e2fb-c23b-763e-b2b3-d5adbdb7b86e', '2027-01-04 23:14:39.847471+00', 'mem://orders', 'at-01a2e2fb-c23b-763e-b2b3-d5adbdb7b86e');


--
-- Data for Name: retention; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.retention VALUES (0, 0, 0, '2027-01-04 23:14:05.113548+00', '{"survey": {"to": 8, "basis": "8c8512a98e009b12", "suspects": [[2, 2], [6, 6], [8, 8]]}, "removed": [{"topics": ["push"], "numbers": [[1, 8]]}]}');
INSERT INTO postrider.retention VALUES (1, 0, 0, '2027-01-04 23:14:05.115848+00', '{"survey": {"to": 6, "basis": "9eb166a9988928e2", "suspects": [[1, 1], [6, 6]]}, "removed": [{"topics": ["push"], "numbers": [[1, 6]]}], "discarded": [{"at": 1799104445000000, "topic": "junk", "numbers": [[4, 4]]}]}');


--
-- Data for Name: route; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.route VALUES ('shipments', NULL, '', '', '2027-01-04 23:13:51.948001+00');
INSERT INTO postrider.route VALUES ('invoices', NULL, '', '', '2027-01-04 23:14:33.142645+00');
INSERT INTO postrider.route VALUES ('audit', '2027-01-04 23:14:35.740017+00', 'anna', 'the archive moves', '2027-01-04 23:14:35.740017+00');


--
-- Data for Name: timer; Type: TABLE DATA; Schema: postrider; Owner: -
--

INSERT INTO postrider.timer VALUES ('01a2e2fb-d151-741c-b99f-6996ef3583d3', '2027-01-04 23:14:43.667302+00', '2020-01-01 00:00:00+00', NULL, NULL, NULL, 'due', 'reminders', 'remind', 'application/json', NULL, '{"trace":"abc"}', '\x73746f726564');
INSERT INTO postrider.timer VALUES ('01a2e2fb-d153-790f-9be7-69f230724bae', '2027-01-04 23:14:43.667733+00', '2020-01-01 00:00:00+00', NULL, NULL, NULL, 'due-too', 'reminders', 'remind', 'application/json', NULL, '{"trace":"abc"}', '\x73746f726564');
INSERT INTO postrider.timer VALUES ('01a2e2fb-d153-7c3d-bb34-3e59a402ea13', '2027-01-04 23:14:43.667855+00', '2020-01-01 00:00:00+00', '2020-01-01 00:00:00+00', NULL, NULL, 'limited', 'reminders', 'remind', 'application/json', NULL, '{"trace":"abc"}', '\x73746f726564');
INSERT INTO postrider.timer VALUES ('01a2e2fb-d153-7dbb-92e2-1a86c8900fc2', '2027-01-04 23:14:43.66799+00', '2200-01-01 00:00:00+00', NULL, NULL, NULL, 'far', 'reminders', 'remind', 'application/json', NULL, '{"trace":"abc"}', '\x73746f726564');
INSERT INTO postrider.timer VALUES ('01a2e2fb-d154-70a8-96ce-8290856a8846', '2027-01-04 23:14:43.66809+00', '2200-01-01 00:00:00+00', NULL, NULL, NULL, 'far-too', 'reminders', 'remind', 'application/json', NULL, '{"trace":"abc"}', '\x73746f726564');


--
-- Data for Name: invoices; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.invoices VALUES (1, 'a', '', '1', 'sent', '2027-01-04 23:14:33.171354+00');
INSERT INTO public.invoices VALUES (2, 'a', '', '2', 'sent', '2027-01-04 23:14:33.171354+00');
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

INSERT INTO public.shipments VALUES (1, 'a', '', '1', 'sent', '2027-01-04 23:13:52.14597+00');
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

SELECT pg_catalog.setval('postrider.audit_id_seq', 13, true);


--
-- Name: capture_last; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.capture_last', 1, true);


--
-- Name: log_0_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.log_0_seq', 63, true);


--
-- Name: log_1_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.log_1_seq', 53, true);


--
-- Name: parked_arrival_seq; Type: SEQUENCE SET; Schema: postrider; Owner: -
--

SELECT pg_catalog.setval('postrider.parked_arrival_seq', 90, true);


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
-- Name: message_topic wake_relays; Type: CHECK CONSTRAINT; Schema: postrider; Owner: -
--

ALTER DOMAIN postrider.message_topic
    ADD CONSTRAINT wake_relays CHECK (
CASE
    WHEN (NOT has_sequence_privilege(('postrider.wake_budget'::regclass)::oid, 'SELECT'::text)) THEN true
    WHEN (COALESCE(pg_sequence_last_value('postrider.wake_budget'::regclass), (0)::bigint) = 0) THEN true
    WHEN (NOT has_sequence_privilege(('postrider.wake_budget'::regclass)::oid, 'UPDATE'::text)) THEN true
    WHEN (current_setting('transaction_read_only'::text) = 'on'::text) THEN true
    WHEN (current_setting('max_prepared_transactions'::text) <> '0'::text) THEN true
    WHEN (current_setting('synchronous_standby_names'::text) <> ''::text) THEN true
    WHEN (pg_notification_queue_usage() > (0.5)::double precision) THEN true
    WHEN (setval('postrider.wake_budget'::regclass, GREATEST((pg_sequence_last_value('postrider.wake_budget'::regclass) - 1), (0)::bigint)) IS NULL) THEN true
    ELSE (pg_notify('postrider_wake'::text, 'postrider'::text) IS NOT NULL)
END) NOT VALID;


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


