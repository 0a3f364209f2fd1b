-- Raises the limit of headers from 64 KiB to 1 MiB, which is what a relay sends. The other checks
-- are those of 0003_headers. Names that look equal are compared again, in a form in which \u0000
-- and \u0001 differ.
DROP TRIGGER postrider_headers_{shard};
CREATE TRIGGER postrider_headers_{shard} BEFORE INSERT ON postrider_log_{shard} WHEN new.headers <> '{}' AND json_valid(new.headers)
BEGIN
	SELECT CASE
		WHEN size > 1048576 THEN RAISE(ABORT, 'headers have more than 1048576 bytes')
		WHEN twice AND (SELECT count(*) > count(DISTINCT key)
			FROM json_each(replace(replace(new.headers, '\u0001', '\u0001\u0001'), '\u0000', '\u0001\u0002')))
		THEN RAISE(ABORT, 'headers have a name more than once')
		WHEN half THEN RAISE(ABORT, 'headers have half of a surrogate pair, which is no text')
	END FROM (
		SELECT sum(length(CAST(key AS BLOB)) + length(CAST(value AS BLOB))) AS size, count(*) > count(DISTINCT key) AS twice,
			max(replace(key || value, char(65533), '') GLOB '*' || char(65533) || '*') AS half
		FROM (SELECT key, coalesce(value, 'null') AS value FROM json_each(replace(new.headers, '\u0000', '\u0001'))));
END;
