"""Checks PostgreSQL's deferred constraints for `drain`, whose transaction never commits.

SET CONSTRAINTS ... IMMEDIATE runs the pending checks. Rolling it back restores the mode, and makes them pending again.
It covers all rows of the transaction, so a constraint that the test's own rows violate is left out.
"""

from ._drivers import Driver

# Notes in a setting of the transaction which constraints hold: ALL, or else their names.
# The outbox's own trigger never fails. If it is the only one, nothing is checked: ALL would run it for each message.
NOTE = """DO $$
DECLARE
    candidate text;
    holding text[] := '{}';
    names text[] := ARRAY(
        SELECT DISTINCT connamespace::regnamespace::text || '.' || quote_ident(conname)
        FROM pg_constraint WHERE condeferrable AND NOT pg_is_other_temp_schema(connamespace)
            AND NOT (conname = 'commit_order' AND conrelid::regclass::text ~ '(^|[.])log_[0-9]+$')
    );
BEGIN
    FOREACH candidate IN ARRAY CASE WHEN names = '{}' THEN names ELSE 'ALL'::text || names END LOOP
        BEGIN
            EXECUTE 'SET CONSTRAINTS ' || candidate || ' IMMEDIATE';
            RAISE SQLSTATE 'UNDO0';
        EXCEPTION
            WHEN SQLSTATE 'UNDO0' THEN holding := holding || candidate;
            WHEN OTHERS THEN NULL;
        END;
        EXIT WHEN holding = '{ALL}';
    END LOOP;
    PERFORM set_config('postrider.holding_constraints', holding::text, true);
END $$"""

# Fails as a commit would, if one of the noted constraints no longer holds.
CHECK = """DO $$
DECLARE
    candidate text;
    holding text[] := nullif(current_setting('postrider.holding_constraints', true), '');
BEGIN
    FOREACH candidate IN ARRAY coalesce(holding, '{}') LOOP
        EXECUTE 'SET CONSTRAINTS ' || candidate || ' IMMEDIATE';
    END LOOP;
    RAISE SQLSTATE 'UNDO0';
EXCEPTION
    WHEN SQLSTATE 'UNDO0' THEN NULL;
END $$"""


def run(driver: Driver, sql: str) -> None:
    """Run NOTE or CHECK. The savepoint flushes a Session, and keeps the transaction usable after an error."""
    if not driver.is_mysql() and not driver.is_sqlite():
        with driver.block():
            driver.command(sql)


async def run_async(driver: Driver, sql: str) -> None:
    if not driver.is_mysql() and not driver.is_sqlite():
        async with driver.block():
            await driver.command(sql)
