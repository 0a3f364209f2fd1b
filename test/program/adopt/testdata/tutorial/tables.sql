CREATE TABLE orders (
	id           uuid PRIMARY KEY DEFAULT gen_random_uuid(),
	customer_id  text NOT NULL,
	amount_cents int NOT NULL,
	created_at   timestamptz DEFAULT now()
);
CREATE TABLE outbox (
	id         uuid PRIMARY KEY DEFAULT gen_random_uuid(),
	event_type text,
	payload    jsonb,
	status     text DEFAULT 'pending',
	created_at timestamptz DEFAULT now(),
	sent_at    timestamptz
);
CREATE INDEX ON outbox (created_at) WHERE status = 'pending';
