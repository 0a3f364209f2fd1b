-- postrider:compatible_from 1
-- postrider:locks cursor mark retention

-- coverage says which topics the route has read, and owes, for which numbers. Older relays do not
-- maintain it. covered_to shows where they took over.
ALTER TABLE {{.Schema}}.cursor ADD COLUMN coverage jsonb, ADD COLUMN covered_to bigint NOT NULL DEFAULT 0;

-- The route's topics have changed, so the lease must read no further.
ALTER TABLE {{.Schema}}.mark ADD COLUMN outdated boolean NOT NULL DEFAULT false;

-- Outcomes that belong to no present route, and where unrouted messages may be.
ALTER TABLE {{.Schema}}.retention ADD COLUMN coverage jsonb;

-- Removing a route and replaying now write these columns, and discarding a pending message moves the
-- position. Roles that may remove routes get these privileges.
DO $coverage$
DECLARE
	role pg_catalog.text;
BEGIN
	FOR role IN
		SELECT DISTINCT a.grantee::pg_catalog.regrole::pg_catalog.text FROM pg_catalog.pg_class AS c, pg_catalog.aclexplode(c.relacl) AS a
		WHERE c.oid = '{{.SchemaLiteral}}.cursor'::pg_catalog.regclass AND a.privilege_type = 'DELETE' AND a.grantee NOT IN (0, c.relowner)
	LOOP
		EXECUTE pg_catalog.format('GRANT UPDATE (pos, unsettled, seen, coverage) ON %1$s.cursor TO %2$s; GRANT INSERT, UPDATE (coverage) ON %1$s.retention TO %2$s', '{{.SchemaLiteral}}', role);
	END LOOP;
END
$coverage$;

-- A message up to topics_from is sent or skipped if coverage knows it.
CREATE OR REPLACE VIEW {{.Schema}}.messages AS
{{- range $i, $shard := .Shards}}{{if $i}}
UNION ALL{{end}}
SELECT c.route, c.shard, l.seq,
	CASE WHEN p.state IS NOT NULL THEN p.state
		WHEN l.seq > c.pos OR c.unsettled @> l.seq
			OR EXISTS (SELECT FROM {{$.Schema}}.gap AS g WHERE g.route = c.route AND g.shard = c.shard AND g.numbers @> l.seq) THEN 'pending'
		WHEN l.seq > c.topics_from THEN 'sent'
		ELSE coalesce((SELECT pg_catalog.min(h.state) FROM (VALUES ('sent', c.coverage -> 'read'), ('unknown', c.coverage -> 'unknown'),
					('sent', pg_catalog.jsonb_build_array(pg_catalog.jsonb_build_object('topics', c.coverage -> 'topics', 'numbers',
						CASE WHEN k.current OR l.seq <= c.covered_to THEN c.coverage -> 'current' END)))) AS h (state, spans),
				pg_catalog.jsonb_to_recordset(h.spans) AS s (topics text[], topic text, numbers jsonb)
				WHERE (s.topic = l.topic OR {{$.Schema}}.takes_topic(s.topics, l.topic))
					AND pg_catalog.jsonb_path_exists(s.numbers, 'strict $[*] ? (@[0] <= $n && @[1] >= $n)', pg_catalog.jsonb_build_object('n', l.seq))),
			CASE WHEN k.current THEN 'skipped' ELSE 'unknown' END) END AS state,
	coalesce(p.attempts, 0) AS attempts, coalesce(p.error, '') AS error, p.due_at, p.changed_at,
	l.id, l.topic, l.key, l.type, l.content_type, l.created_at, l.not_before, l.expires, l.headers, l.payload
FROM {{$.Schema}}.cursor AS c
CROSS JOIN LATERAL (SELECT c.coverage -> 'topics' = pg_catalog.to_jsonb(c.topics) AND (c.coverage ->> 'topics_from')::bigint >= c.topics_from) AS k (current)
JOIN {{$.Schema}}.log_{{$shard}} AS l ON l.seq > c.started
LEFT JOIN {{$.Schema}}.parked AS p ON p.route = c.route AND p.shard = c.shard AND p.seq = l.seq
WHERE c.shard = {{$shard}} AND (p.state IS NOT NULL OR {{$.Schema}}.takes_topic(c.topics, l.topic))
UNION ALL
SELECT p.route, p.shard, p.seq, p.state, p.attempts, p.error, p.due_at, p.changed_at,
	p.id, p.topic, p.key, p.type, p.content_type, p.created_at, p.not_before, p.expires, p.headers, p.payload
FROM {{$.Schema}}.parked AS p
WHERE p.shard = {{$shard}} AND NOT EXISTS (SELECT FROM {{$.Schema}}.log_{{$shard}} AS l WHERE l.seq = p.seq)
{{- end}};

-- Tools such as Knex replaced each question mark in earlier scripts with a numbered parameter.
DO $repair$
DECLARE
	definition text;
BEGIN
	FOR definition IN
		SELECT pg_get_functiondef(oid) FROM pg_proc WHERE proname IN ('takes_topic', 'checked_payload')
			AND pronamespace = '{{.SchemaLiteral}}'::regnamespace AND coalesce(pg_get_function_sqlbody(oid), prosrc) ~ '[()+][$][0-9]'
	LOOP
		EXECUTE regexp_replace(definition, '([()+])[$][0-9]+', '\1?', 'g');
	END LOOP;
END
$repair$;
