-- postrider:compatible_from 1

-- coverage says which topics the route has read, and owes, for which numbers. Older relays do not
-- maintain it. covered_to shows where they took over. A lease that is outdated must read no further.
-- MySQL has no ADD COLUMN IF NOT EXISTS.
SET @postrider_change = IF(EXISTS (SELECT 1 FROM information_schema.columns
	WHERE table_schema = DATABASE() AND table_name = 'postrider_cursor' AND column_name = 'coverage'), 'DO 0',
	'ALTER TABLE postrider_cursor ADD COLUMN coverage LONGBLOB, ADD COLUMN covered_to BIGINT NOT NULL DEFAULT 0, ADD COLUMN outdated BOOLEAN NOT NULL DEFAULT 0');
PREPARE postrider_change FROM @postrider_change;
EXECUTE postrider_change;

-- For each shard: outcomes that belong to no present route, and where unrouted messages may be.
-- Privileges are per table, and both relays and operators may already update this one.
SET @postrider_change = IF(EXISTS (SELECT 1 FROM information_schema.columns
	WHERE table_schema = DATABASE() AND table_name = 'postrider_meta' AND column_name = 'coverage'), 'DO 0',
	'ALTER TABLE postrider_meta ADD COLUMN coverage LONGBLOB');
PREPARE postrider_change FROM @postrider_change;
EXECUTE postrider_change;
DEALLOCATE PREPARE postrider_change;
