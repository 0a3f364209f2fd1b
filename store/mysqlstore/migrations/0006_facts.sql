-- postrider:compatible_from 1

-- reason says why a message waits, and is NULL if no relay of this version has written the row. waits_for is its
-- destination, or the relay that runs its call. call_token and call_crashes describe that call. give_up_error is the
-- handler's last error while the give-up function is next. begun means that a call has begun.
-- Older relays write none of these, and change error without them.
-- MySQL has no ADD COLUMN IF NOT EXISTS.
SET @postrider_change = IF(EXISTS (SELECT 1 FROM information_schema.columns
	WHERE table_schema = DATABASE() AND table_name = 'postrider_parked' AND column_name = 'reason'), 'DO 0',
	'ALTER TABLE postrider_parked ADD COLUMN reason VARBINARY(32), ADD COLUMN waits_for BLOB, ADD COLUMN call_token VARBINARY(255),
		ADD COLUMN call_crashes INT, ADD COLUMN give_up_error MEDIUMBLOB, ADD COLUMN begun BOOLEAN NOT NULL DEFAULT 0');
PREPARE postrider_change FROM @postrider_change;
EXECUTE postrider_change;
DEALLOCATE PREPARE postrider_change;

-- last_local is the time of a schedule's newest run, with the offset that its relay's zone data gave it.
SET @postrider_change = IF(EXISTS (SELECT 1 FROM information_schema.columns
	WHERE table_schema = DATABASE() AND table_name = 'postrider_cron' AND column_name = 'last_local'), 'DO 0',
	'ALTER TABLE postrider_cron ADD COLUMN last_local VARBINARY(255)');
PREPARE postrider_change FROM @postrider_change;
EXECUTE postrider_change;
DEALLOCATE PREPARE postrider_change;
