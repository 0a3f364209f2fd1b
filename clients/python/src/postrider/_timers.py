"""The statements for timers. Like those of _sql.py, they take and return text."""

import json
from dataclasses import replace
from datetime import datetime
from functools import partial
from typing import NamedTuple, cast
from uuid import UUID

from . import _limits, _mysql_timers, _skipped_time, _sqlite
from ._json import Encoder
from ._message import Message, Received, TimerKey, check_text, encode_key, encode_time, trace_headers
from ._sql import (
    ARGUMENTS,
    COLUMNS,
    FIELDS,
    PLACEHOLDERS,
    Statement,
    check_topic,
    encode_row,
    enqueue_rows,
    parse_message,
    parse_time,
)
from ._uncommitted import Change


class Timer(NamedTuple):
    message: Received
    due: datetime  # which `latest` has already limited
    latest: datetime | None


def schedule(message: Message, latest: datetime | None, schema: str, encoder: Encoder) -> tuple[Statement, UUID]:
    """Return the statement and the message's id."""
    row, id = encode_row(message, trace_headers(), encoder)
    _check_key(row["key"])
    if row["not_before"] is None:
        raise ValueError("not_before is not set: give the time at which the timer is due")
    row["latest"] = encode_time("latest", latest)
    _skipped_time.report((row["topic"], row["key"], row["type"]), latest)
    statement = Statement(
        f"""SELECT {{schema}}.schedule_bytes({ARGUMENTS}, latest)::text
            FROM json_to_record({{json}}) AS m({COLUMNS}, latest timestamptz)""",
        schema,
        row,
        partial(_mysql_timers.schedule, row),
        partial(_sqlite.schedule, row),
        only_row=row,
        call=f"SELECT {{schema}}.schedule_bytes({PLACEHOLDERS}, %s::timestamptz)::text",
        change=Change("schedule", message.topic),
        needs_data=True,
        large_payload=_limits.refusal_if_large([row]),
    )
    return statement, id


def cancel(topic: str, key: TimerKey, type: str, schema: str) -> Statement:
    """The result is "true" if a timer was waiting."""
    name = {"topic": check_topic(topic), "key": _check_key(encode_key(key)), "type": check_text("type", type)}
    _limits.check_texts(name)
    _skipped_time.report_end((name["topic"], name["key"], name["type"]))
    return Statement(
        "SELECT {schema}.cancel(p->>'topic', p->>'key', p->>'type')::text FROM (SELECT {json}) AS given(p)",
        schema,
        name,
        partial(_mysql_timers.cancel, name),
        partial(_sqlite.cancel, name),
        change=Change("cancel", topic),
        needs_data=True,
    )


def _check_key(key: str) -> str:
    if not key:
        raise ValueError("key is empty: a timer needs one, such as the order's id, to be replaced or cancelled by")
    return key


def may_exist(schema: str) -> Statement:
    """If the result is "false", skip `scheduled`. So tests without timers need neither the migration nor its grants."""
    template = """SELECT (count(*) > 0)::text FROM pg_proc AS f JOIN pg_namespace AS n ON n.oid = pronamespace
        WHERE nspname = {json}->>0 AND proname = 'schedule_bytes' AND has_function_privilege(f.oid, 'EXECUTE')"""
    return Statement(template, schema, [schema], _mysql_timers.may_exist, _sqlite.has_timers)


def scheduled(schema: str) -> Statement:
    """The result has the transaction's waiting timers, in the order of scheduling.

    On MySQL and SQLite, it also has committed ones.
    """
    template = f"""SELECT coalesce(json_agg(json_build_array({FIELDS}, extract(epoch FROM latest))), {{json}})::text
        FROM {{schema}}.scheduled()"""
    return Statement(template, schema, [], _mysql_timers.scheduled, _sqlite.scheduled)


def parse_scheduled(result: str) -> list[Timer]:
    timers = []
    for *fields, latest in json.loads(result):
        message = parse_message(fields)
        timers.append(Timer(message, cast(datetime, message.not_before), parse_time(latest)))
    return timers


def enqueue_fired(timer: Received, schema: str) -> Statement:
    """Enqueue a timer's message as a relay does: with its own id and trace, and without a delay."""
    row, _ = encode_row(replace(timer, not_before=None), {}, None)
    return enqueue_rows([row], schema)
