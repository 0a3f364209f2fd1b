-- The id is binary, because collations ignore case or trailing blanks.
CREATE TABLE IF NOT EXISTS analytics_customers (
    customer_id VARBINARY(800) PRIMARY KEY,
    orders      BIGINT NOT NULL,
    cents_high  BIGINT NOT NULL,
    cents_low   BIGINT NOT NULL
) ENGINE = InnoDB;
