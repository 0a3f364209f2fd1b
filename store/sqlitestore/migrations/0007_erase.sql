-- postrider:compatible_from 1

-- An erased message keeps its row in the message table. The row is empty, has expired, and has the
-- content type below. So every relay parks the message instead of sending it. These triggers make
-- such a parked message a discarded one, and keep it so. Older programs know nothing of erasure.
CREATE TRIGGER postrider_erased_park AFTER INSERT ON postrider_parked
WHEN new.content_type = 'application/x.postrider.erased' AND new.state <> 'discarded'
BEGIN
	UPDATE postrider_parked SET state = 'discarded', due = CASE WHEN closes THEN 0 END WHERE arrival = new.arrival;
END;
CREATE TRIGGER postrider_erased_replay BEFORE INSERT ON postrider_parked
WHEN new.content_type = 'application/x.postrider.erased' AND new.state <> 'discarded' AND new.replay <> 0
BEGIN
	SELECT RAISE(IGNORE);
END;
CREATE TRIGGER postrider_erased_retry BEFORE UPDATE OF state ON postrider_parked
WHEN new.content_type = 'application/x.postrider.erased' AND new.state <> 'discarded'
BEGIN
	SELECT RAISE(IGNORE);
END;

-- A relay repeats its last errors in each report, and an error may quote a message. This trigger
-- hides the errors from before the last erasure. The times in a report are by the relay's clock. The
-- 10 seconds allow for the time that a report takes to arrive.
--
-- The trigger writes the row itself, instead of the statement. Otherwise the error would be in the
-- file for a moment, and stay in its free space.
ALTER TABLE postrider_member ADD COLUMN erased INTEGER;
CREATE TRIGGER postrider_erased_errors BEFORE UPDATE OF report, erased ON postrider_member
WHEN CASE WHEN new.erased IS NOT NULL AND json_valid(new.report) THEN EXISTS (
	SELECT 1 FROM json_each(new.report, '$.troubles') AS t
	WHERE CASE t.type WHEN 'object' THEN json_extract(t.value, '$.error') <> '(hidden by an erasure)'
		AND new.reported - (julianday(json_extract(new.report, '$.at')) - julianday(json_extract(t.value, '$.last_at'))) * 86400000000 < new.erased + 10000000 END) END
BEGIN
	UPDATE postrider_member SET reported = new.reported, erased = new.erased, report = json_set(new.report, '$.troubles', json((
		SELECT json_group_array(json(CASE
			WHEN new.reported - (julianday(json_extract(new.report, '$.at')) - julianday(json_extract(t.value, '$.last_at'))) * 86400000000 < new.erased + 10000000
			THEN json_set(t.value, '$.error', '(hidden by an erasure)') ELSE t.value END))
		FROM json_each(new.report, '$.troubles') AS t WHERE t.type = 'object')))
	WHERE owner = new.owner;
	SELECT RAISE(IGNORE); -- skips this row of the statement
END;
