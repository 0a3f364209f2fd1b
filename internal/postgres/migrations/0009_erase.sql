-- postrider:compatible_from 1
-- postrider:locks parked member

-- An erased message keeps its row in the message table. The row is empty, has expired, and has the
-- content type below. So every relay parks the message instead of sending it. This trigger makes
-- such a parked message a discarded one, and keeps it so. Older programs know nothing of erasure.
CREATE FUNCTION {{.Schema}}.keep_erased() RETURNS trigger
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $keep$
BEGIN
	IF NEW.state <> 'discarded' AND (TG_OP = 'UPDATE' OR NEW.replay <> 0) THEN
		RETURN NULL; -- a retry or a replay
	END IF;
	NEW.state := 'discarded';
	NEW.due_at := CASE WHEN NEW.closes THEN '-infinity'::timestamptz END;
	RETURN NEW;
END
$keep$;
CREATE TRIGGER keep_erased BEFORE INSERT OR UPDATE ON {{.Schema}}.parked FOR EACH ROW
	WHEN (NEW.content_type OPERATOR(pg_catalog.=) 'application/x.postrider.erased') EXECUTE FUNCTION {{.Schema}}.keep_erased();

-- A relay repeats its last errors in each report, and an error may quote a message. This trigger
-- hides the errors from before the last erasure. The times in a report are by the relay's clock. The
-- 10 seconds allow for the time that a report takes to arrive.
ALTER TABLE {{.Schema}}.member ADD COLUMN erased_at timestamptz;
CREATE FUNCTION {{.Schema}}.hide_erased_errors() RETURNS trigger
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $hide$
DECLARE
	report jsonb;
BEGIN
	report := NEW.report::jsonb;
	FOR i IN 0 .. coalesce(jsonb_array_length(report -> 'troubles'), 0) - 1 LOOP
		IF NEW.reported_at - ((report ->> 'at')::timestamptz - (report -> 'troubles' -> i ->> 'last_at')::timestamptz) < NEW.erased_at + interval '10 seconds' THEN
			report := jsonb_set(report, ARRAY['troubles', i::text, 'error'], '"(hidden by an erasure)"');
		END IF;
	END LOOP;
	NEW.report := report::json;
	RETURN NEW;
EXCEPTION WHEN data_exception THEN
	NEW.report := NULL;
	RETURN NEW;
END
$hide$;
CREATE TRIGGER hide_erased_errors BEFORE UPDATE OF report, erased_at ON {{.Schema}}.member FOR EACH ROW
	WHEN (NEW.erased_at IS NOT NULL AND NEW.report IS NOT NULL) EXECUTE FUNCTION {{.Schema}}.hide_erased_errors();

-- A trigger runs its function without this privilege.
REVOKE ALL ON FUNCTION {{.Schema}}.keep_erased, {{.Schema}}.hide_erased_errors FROM PUBLIC;
