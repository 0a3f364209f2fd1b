-- postrider:compatible_from 17
--
-- Relays of 0.6.0 and earlier cannot work beside this version. This migration locks no table, and can run again.

-- A stopping relay of 0.6.0 has parked the first message of each key in its running calls until the end of its
-- drain, which may be hours away. They become due. Their followers are blocked, and need no change.
-- A row that is not due is in no lease's memory. Cursors are locked first, as always.
DO $calls$
DECLARE
	one record;
BEGIN
	FOR one IN
		SELECT route, shard, pg_catalog.array_agg(seq) AS seqs, error FROM {{.Schema}}.parked
		WHERE state = 'pending' AND due_at > pg_catalog.now() AND pg_catalog.starts_with(error, 'its handler was still running when relay "')
		GROUP BY route, shard, error ORDER BY route, shard
	LOOP
		PERFORM FROM {{.Schema}}.cursor WHERE route = one.route AND shard = one.shard FOR UPDATE;
		UPDATE {{.Schema}}.parked SET changed_at = pg_catalog.clock_timestamp(),
			due_at = CASE WHEN replay = 0 THEN '-infinity' ELSE '0001-01-01 00:00:00+00'::timestamptz END
		WHERE route = one.route AND shard = one.shard AND seq = ANY (one.seqs) AND state || '' = 'pending' AND error = one.error;
	END LOOP;
END
$calls$;

-- Workers need this function. A roles script of 0.6.0 or earlier revokes the privilege that version 17 has granted.
GRANT EXECUTE ON FUNCTION {{.Schema}}.inbox_claim(text, uuid[]) TO PUBLIC;
