// Checks deferred constraints for `drain`. PostgreSQL would do so at the commit, which a test never reaches.

import { driverOf, has, type Transaction } from './drivers.js';
import { mysqlDriverOf } from './mysql-drivers.js';

/** The errors by the name of their constraint. If there are any, the first is also under "ALL". */
type Violations = Record<string, { code: string; message: string }>;

// SET CONSTRAINTS runs the pending checks. Each block ends with an error, whose rollback restores the constraints'
// modes and makes the checks pending again. No error may reach the driver: postgres.js would fail the transaction.
// The outbox's own triggers never fail. ALL would run them for each message, so it stands in only if a name is unusable.
const probe = `DO $probe$
DECLARE
  target text;
  names text;
  violations jsonb := '{}';
BEGIN
  FOR target, names IN
    WITH others (name, is_usable) AS (
      SELECT format('%s.%I', connamespace::regnamespace, conname), has_schema_privilege(connamespace, 'USAGE')
      FROM pg_catalog.pg_constraint
      WHERE condeferrable AND NOT pg_is_other_temp_schema(connamespace) AND oid NOT IN (
        SELECT tgconstraint FROM pg_catalog.pg_trigger WHERE tgname IN ('commit_order', 'commit_wake')
          AND tgfoid IN (SELECT oid FROM pg_catalog.pg_proc WHERE proname = 'commit_trigger'))
    )
    SELECT 'ALL', CASE WHEN bool_and(is_usable) THEN string_agg(name, ', ') ELSE 'ALL' END FROM others HAVING count(*) > 0
    UNION ALL SELECT name, name FROM others WHERE is_usable
  LOOP
    BEGIN
      EXECUTE format('SET CONSTRAINTS %s IMMEDIATE', names);
      RAISE SQLSTATE 'PRUND';
    EXCEPTION
      WHEN SQLSTATE 'PRUND' THEN
        EXIT WHEN target = 'ALL';
      WHEN OTHERS THEN
        violations := violations || jsonb_build_object(target, jsonb_build_object('code', SQLSTATE, 'message', SQLERRM));
    END;
  END LOOP;
  PERFORM set_config('postrider.violations', violations::text, true);
END
$probe$`;

// In base64, because some plugins parse each text that looks like JSON.
const result = `SELECT encode(convert_to(current_setting('postrider.violations'), 'UTF8'), 'base64') AS v`;

/** Calls `run`, and throws if a deferred constraint that held before is then violated. */
export async function withConstraintCheck(tx: Transaction, handler: string, run: () => Promise<void>): Promise<void> {
  const before = await violationsIn(tx);
  await run();
  for (const [name, { code, message }] of Object.entries(await violationsIn(tx))) {
    if (name in before) continue;
    throw Object.assign(new Error(`postrider: handler ${handler} would fail at its commit: ${message}`), { code });
  }
}

async function violationsIn(tx: Transaction): Promise<Violations> {
  // MikroORM writes its entities only just before the commit.
  if ('getTransactionContext' in tx && 'flush' in tx && has(tx.flush)) await (tx.flush as () => Promise<void>)();
  if (mysqlDriverOf(tx)) return {}; // MySQL defers no constraints
  const driver = driverOf(tx);
  await driver.value(probe);
  const encoded = (await driver.value(result)) ?? '';
  return JSON.parse(Buffer.from(encoded, 'base64').toString()) as Violations;
}
