"""Checks PostgreSQL's deferred constraints for `drain`, whose transaction never commits.

SET CONSTRAINTS ... IMMEDIATE runs the pending checks. Rolling it back restores the mode, and makes them pending again.
It covers all rows of the transaction, so a constraint that the test's own rows violate is left out.
"""

from ._drivers import Driver

# The deferrable constraints, except for the outbox's own triggers, which never fail.
_CONSTRAINTS = """(
    SELECT DISTINCT connamespace::regnamespace::text || '.' || quote_ident(conname),
        has_schema_privilege(connamespace, 'USAGE')
    FROM pg_constraint WHERE condeferrable AND NOT pg_is_other_temp_schema(connamespace)
        AND oid NOT IN (SELECT tgconstraint FROM pg_trigger WHERE tgname IN ('commit_order', 'commit_wake')
            AND tgfoid IN (SELECT oid FROM pg_proc WHERE proname = 'commit_trigger'))
) AS constraints (name, is_usable)"""

# Runs the checks of `candidate`. ALL would run those triggers for each message, so it stays only if a name is unusable.
_RUN = f"""
    IF candidate = 'ALL' THEN
        names := (SELECT CASE WHEN bool_or(NOT is_usable) THEN 'ALL' ELSE string_agg(name, ', ') END
            FROM {_CONSTRAINTS});
    ELSE
        names := candidate;
    END IF;
    IF names IS NOT NULL THEN
        EXECUTE 'SET CONSTRAINTS ' || names || ' IMMEDIATE';
    END IF;"""

# Notes in a setting of the transaction which constraints hold: ALL, or else their names.
NOTE = f"""DO $$
DECLARE
    candidate text;
    names text;
    holding text[] := '{{}}';
BEGIN
    FOREACH candidate IN ARRAY 'ALL'::text || ARRAY(SELECT name FROM {_CONSTRAINTS}) LOOP
        BEGIN
            {_RUN}
            RAISE SQLSTATE 'UNDO0';
        EXCEPTION
            WHEN SQLSTATE 'UNDO0' THEN holding := holding || candidate;
            WHEN OTHERS THEN NULL;
        END;
        EXIT WHEN holding = '{{ALL}}';
    END LOOP;
    PERFORM set_config('postrider.holding_constraints', holding::text, true);
END $$"""

# Fails as a commit would, if one of the noted constraints no longer holds.
CHECK = f"""DO $$
DECLARE
    candidate text;
    names text;
    holding text[] := nullif(current_setting('postrider.holding_constraints', true), '');
BEGIN
    FOREACH candidate IN ARRAY coalesce(holding, '{{}}') LOOP
        {_RUN}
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
