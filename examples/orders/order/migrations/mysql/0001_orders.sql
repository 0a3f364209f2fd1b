-- Texts from clients are binary, because collations ignore case or trailing blanks.
CREATE TABLE IF NOT EXISTS orders (
    id              CHAR(36)       PRIMARY KEY,
    customer_id     VARBINARY(800) NOT NULL,
    amount_cents    BIGINT         NOT NULL CHECK (amount_cents > 0),
    created_at      CHAR(24)       NOT NULL, -- ISO 8601, UTC
    -- what the client called its request; NULL for none
    idempotency_key VARBINARY(255) UNIQUE
) ENGINE = InnoDB;
