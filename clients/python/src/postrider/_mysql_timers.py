"""The statements of docs/reference/mysql-sql.md for timers. Each function returns the same text as in _timers.py."""

from typing import Any

from . import _mysql
from ._mysql import GUARDED_ID, Execute, insert_guarded, text_value, time_value

# This ends an INSERT. It locks only the timer's row, whereas an UPDATE or DELETE that finds no row locks a gap.
_OR_LOCK = "ON DUPLICATE KEY UPDATE changes = changes + 1"
# An updated row counts twice: https://dev.mysql.com/doc/refman/8.4/en/insert-on-duplicate.html
_EXISTED = 2
_WHERE_NAME = "WHERE topic = FROM_BASE64(%s) AND message_key = FROM_BASE64(%s) AND type = FROM_BASE64(%s)"


def schedule(row: dict[str, Any], execute: Execute) -> None:
    id, topic, key, type, *content = _mysql.values(row)
    latest = time_value(row["latest"])
    insert = f"""INSERT INTO postrider_timer
        (id, topic, message_key, type, content_type, headers, payload, not_before, expires, latest)
        VALUES ({GUARDED_ID}{", FROM_BASE64(%s)" * 6}, %s, %s, %s) {_OR_LOCK}"""
    update = f"""UPDATE postrider_timer SET id = UNHEX(%s), content_type = FROM_BASE64(%s), headers = FROM_BASE64(%s),
        payload = FROM_BASE64(%s), not_before = %s, expires = %s,
        latest = IF(latest IS NULL OR latest > %s, %s, latest), created_at = UTC_TIMESTAMP(6), retry_at = NULL
        {_WHERE_NAME}"""
    if insert_guarded(insert, (id, topic, key, type, *content, latest), execute) == _EXISTED:
        execute(update, (id, *content, latest, latest, topic, key, type))


def cancel(name: dict[str, str], execute: Execute) -> str:
    values = tuple(text_value(name[field]) for field in ("topic", "key", "type"))
    placeholder = f"""INSERT INTO postrider_timer (id, topic, message_key, type, payload, not_before)
        VALUES ({GUARDED_ID}{", FROM_BASE64(%s)" * 3}, '', '9999-12-31') {_OR_LOCK}"""
    affected = insert_guarded(placeholder, ("0" * 32, *values), execute)
    execute(f"DELETE FROM postrider_timer {_WHERE_NAME}", values)
    return "true" if affected == _EXISTED else "false"


def may_exist(execute: Execute) -> str:
    try:
        return "true" if execute("SELECT topic FROM postrider_timer LIMIT 1", ()) else "false"
    except Exception as error:
        if _mysql.code(error) in (_mysql.NO_SUCH_TABLE, *_mysql.DENIED):
            return "false"
        raise


def scheduled(execute: Execute) -> str:
    return _mysql.read_messages("postrider_timer", ["due", "expires", "latest"], "created_at", execute)
