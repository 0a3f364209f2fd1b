-- postrider:compatible_from 1

-- coverage says which topics the route has read, and owes, for which numbers. Older relays do not
-- maintain it. covered_to shows where they took over. A lease that is outdated must read no further.
ALTER TABLE postrider_cursor ADD COLUMN coverage TEXT;
ALTER TABLE postrider_cursor ADD COLUMN covered_to INTEGER NOT NULL DEFAULT 0;
ALTER TABLE postrider_cursor ADD COLUMN outdated INTEGER NOT NULL DEFAULT 0;

-- For each shard: outcomes that belong to no present route, and where unrouted messages may be.
ALTER TABLE postrider_meta ADD COLUMN coverage TEXT;
