-- postrider:compatible_from 1

-- reason says why a message waits, and is NULL if no relay of this version has written the row. waits_for is its
-- destination, or the relay that runs its call. call_token and call_crashes describe that call. give_up_error is the
-- handler's last error while the give-up function is next. begun means that a call has begun.
-- Older relays write none of these, and change error without them.
ALTER TABLE postrider_parked ADD COLUMN reason TEXT;
ALTER TABLE postrider_parked ADD COLUMN waits_for TEXT;
ALTER TABLE postrider_parked ADD COLUMN call_token TEXT;
ALTER TABLE postrider_parked ADD COLUMN call_crashes INTEGER;
ALTER TABLE postrider_parked ADD COLUMN give_up_error TEXT;
ALTER TABLE postrider_parked ADD COLUMN begun INTEGER NOT NULL DEFAULT 0;

-- last_local is the time of a schedule's newest run, with the offset that its relay's zone data gave it.
ALTER TABLE postrider_cron ADD COLUMN last_local TEXT;
