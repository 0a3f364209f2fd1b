INSERT IGNORE INTO postrider_meta (name, value) VALUES ('coverage_{shard}', 0);
