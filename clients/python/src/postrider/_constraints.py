"""Checks PostgreSQL's deferred constraints for `drain`, whose transaction never commits.

SET CONSTRAINTS ... IMMEDIATE runs the pending checks. Rolling it back restores the mode, and makes them pending again.
It covers all rows of the transaction, so a constraint that the test's own rows violate is left out.
"""

from ._drivers import Driver

# Notes in a setting of the transaction which constraints hold: all together, or else single ones.
# The outbox's own triggers never fail. ALL would run them for each message, so it stands in only if a name is unusable.
NOTE = """DO $$
DECLARE
    candidate text;
    holding text[] := '{}';
    names text[];
    together text;
BEGIN
    SELECT array_agg(name), CASE WHEN bool_and(is_usable) THEN string_agg(name, ', ') ELSE 'ALL' END
    INTO names, together FROM (
        SELECT DISTINCT connamespace::regnamespace::text || '.' || quote_ident(conname),
            has_schema_privilege(connamespace, 'USAGE')
        FROM pg_constraint WHERE condeferrable AND NOT pg_is_other_temp_schema(connamespace)
            AND oid NOT IN (SELECT tgconstraint FROM pg_trigger WHERE tgname IN ('commit_order', 'commit_wake')
                AND tgfoid IN (SELECT oid FROM pg_proc WHERE proname = 'commit_trigger'))
    ) AS others (name, is_usable);
    FOREACH candidate IN ARRAY CASE WHEN names IS NULL THEN '{}' ELSE together || names END LOOP
        BEGIN
            EXECUTE 'SET CONSTRAINTS ' || candidate || ' IMMEDIATE';
            RAISE SQLSTATE 'UNDO0';
        EXCEPTION
            WHEN SQLSTATE 'UNDO0' THEN holding := holding || candidate;
            WHEN OTHERS THEN NULL;
        END;
        EXIT WHEN holding = ARRAY[together];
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
