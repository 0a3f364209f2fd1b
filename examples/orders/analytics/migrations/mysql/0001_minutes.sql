-- Revenue is cents_high * 2^32 + cents_low, so that no sum of amounts of 64 bits
-- can overflow.
CREATE TABLE IF NOT EXISTS analytics_minutes (
    minute     VARBINARY(32) PRIMARY KEY, -- ISO 8601, UTC, to the minute
    orders     BIGINT NOT NULL,
    cents_high BIGINT NOT NULL,
    cents_low  BIGINT NOT NULL
) ENGINE = InnoDB;
