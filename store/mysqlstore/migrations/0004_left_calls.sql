-- postrider:compatible_from 1

-- A stopping relay of 0.6.0 has parked the first message of each key in its running calls until the end of its
-- drain, which may be hours away. They become due. Their followers are blocked, and need no change.
--
-- An UPDATE would lock every row that it reads. So a query finds the rows, and builds conditions for their keys.
SET @postrider_concat = @@group_concat_max_len, group_concat_max_len = 16777216;
SELECT GROUP_CONCAT(of_shard SEPARATOR ' OR '), GROUP_CONCAT(of_shard, ' AND seq IN (', seqs, ')' SEPARATOR ' OR ')
INTO @postrider_cursors, @postrider_calls
FROM (SELECT CONCAT('route = 0x', HEX(c.route), ' AND shard = ', c.shard) AS of_shard, GROUP_CONCAT(p.seq) AS seqs
	FROM postrider_cursor AS c STRAIGHT_JOIN postrider_parked AS p FORCE INDEX (by_state)
		ON p.route = c.route AND p.shard = c.shard AND p.state = 'pending'
	WHERE p.due > UNIX_TIMESTAMP() * 1000000 AND LOCATE('its handler was still running when relay "', p.error) = 1
	GROUP BY c.route, c.shard) AS found;
SET group_concat_max_len = @postrider_concat;

-- Cursors are locked first, as always.
START TRANSACTION;
SET @postrider_change = COALESCE(CONCAT('SELECT COUNT(*) INTO @postrider_cursors FROM postrider_cursor FORCE INDEX (PRIMARY) WHERE ',
	@postrider_cursors, ' FOR UPDATE'), 'DO 0');
PREPARE postrider_change FROM @postrider_change;
EXECUTE postrider_change;
SET @postrider_change = COALESCE(CONCAT('UPDATE postrider_parked FORCE INDEX (PRIMARY)
	SET due = IF(replay = 0, 0, -2), changed_at = UNIX_TIMESTAMP() * 1000000
	WHERE (', @postrider_calls, ') AND state = ''pending'' AND LOCATE(''its handler was still running when relay "'', error) = 1'), 'DO 0');
PREPARE postrider_change FROM @postrider_change;
EXECUTE postrider_change;
DEALLOCATE PREPARE postrider_change;
COMMIT;
