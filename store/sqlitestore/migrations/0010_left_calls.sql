-- postrider:compatible_from 1

-- A stopping relay of 0.6.0 has parked the first message of each key in its running calls until the end of its
-- drain, which may be hours away. They become due. Their followers are blocked, and need no change.
-- The cursors lead to the index of the states.
WITH clock (now) AS (SELECT CAST((julianday('now') - 2440587.5) * 86400000000 AS INTEGER))
UPDATE postrider_parked SET due = CASE replay WHEN 0 THEN 0 ELSE -2 END, changed_at = (SELECT now FROM clock)
WHERE route IN (SELECT route FROM postrider_cursor) AND state = 'pending' AND due > (SELECT now FROM clock)
	AND instr(error, 'its handler was still running when relay "') = 1;
