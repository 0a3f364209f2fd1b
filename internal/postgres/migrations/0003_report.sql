-- postrider:compatible_from 1
-- postrider:locks member

-- What troubles each relay, for people who look at the database alone: JSON that
-- relay.Report describes. Its times are by the relay's clock; reported_at is by the
-- server's, and tells how far the two are apart.
ALTER TABLE {{.Schema}}.member ADD COLUMN report json, ADD COLUMN reported_at timestamptz;
