"""Decides for `drain` what a relay would deliver next. It runs nothing."""

import re
from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from enum import Enum, auto
from functools import partial
from typing import Any, cast
from uuid import UUID

from . import _middleware, _outcome, _seconds
from ._dispatch import NoFunctionError
from ._handler import Handler, Kind
from ._message import Failure, Received, encode_time
from ._options import HANDLER_KEYS, Given, HandlerConfig, Options, common_schema, handler_configs
from ._skipped_time import SkippedTime
from ._stored import Unhandled
from ._timers import Timer

_MAX_ROUNDS = 100
_WORKER_ARGUMENTS = {*HANDLER_KEYS, "database_url", "transaction", "stop", *Options.__optional_keys__}

# The relay's defaults and limits.
_RETRY: dict[str, Any] = {"max_attempts": 10, "initial": "1s", "factor": 2, "max": "5m"}
_BLOCKING_RETRY = {**_RETRY, "max_attempts": 25, "max": "1h"}  # for a message whose failure would block its key
_MIN_SNOOZE = timedelta(milliseconds=100)
_EXPIRY = Failure("expired", "the message expired before it was handled")


class State(Enum):
    PENDING = auto()
    SENT = auto()
    FAILED = auto()
    EXPIRED = auto()


@dataclass
class Progress:
    """How far one handler is with one message."""

    state: State = State.PENDING
    attempt: int = 1
    due: datetime | None = None
    has_begun: bool = False  # so a retry is a call, even if middleware has failed after the inbox record
    runs_alone: bool = False  # because its batch has failed, or it is given up
    failure: Failure | None = None  # with one, the next call is for the give-up function

    def give_up(self, failure: Failure) -> None:
        self.failure, self.due, self.runs_alone = failure, None, True


class Clock:
    """The time of a test. It also remembers which messages wait or have failed, from one `drain` to the next.

    A clock does not change datetime.now(), so the time that it skips counts for `not_before`, `latest` and `expires`
    only from when they were set. A timer for datetime.now(UTC) plus 30 minutes fires after 30 more minutes of the
    clock, whatever it skipped before. For fixed dates, pass `now` to `drain` instead.

    A time that plain SQL sets counts from the previous `drain`, so call that after each `advance`.
    """

    def __init__(self) -> None:
        self._skipped = SkippedTime()
        self._start = datetime.now(UTC)
        self._progress: dict[tuple[str, UUID], Progress] = {}
        self._enqueued_at: dict[UUID, datetime] = {}

    def advance(self, duration: timedelta) -> None:
        """Make it later for the next `drain`.

        This does not change datetime.now(). So it counts only for the timers and messages that exist already.
        """
        if not isinstance(duration, timedelta) or duration < timedelta(0):
            raise ValueError("a clock advances by a timedelta that is not negative, such as timedelta(hours=1)")
        self._skipped.total += duration

    def _now(self) -> datetime:
        """Return the time for not_before and expires, which the application derives from the real time."""
        return datetime.now(UTC) + self._skipped.total

    def _retry_time(self) -> datetime:
        """Return the time for retries and snoozes. It stands still, so that a slow test makes none of them due."""
        return self._start + self._skipped.total

    def _translate(self, message: Received) -> Received:
        """Return the message with the clock's times."""
        on_clock = partial(self._skipped.on_clock, str(message.id))
        not_before, expires = (at and on_clock(at) for at in (message.not_before, message.expires))
        return replace(message, not_before=not_before, expires=expires)

    def _due(self, timer: Timer) -> datetime:
        """Return the clock's time at which the timer is due."""
        message = timer.message
        due = cast(datetime, self._translate(message).not_before)
        if timer.latest is None:
            return due
        # A limit outlives replacements, so it belongs to the timer's name.
        latest = self._skipped.on_clock((message.topic, message.key, message.type), timer.latest)
        return latest if timer.due == timer.latest else min(due, latest)

    def _positions(self, messages: list[Received]) -> dict[UUID, datetime]:
        """Return each message's place in its key. A scheduled one counts as enqueued at its time."""
        positions: dict[UUID, datetime] = {}
        latest: dict[str, datetime] = {}  # by key, so that the others keep the order of the list
        for message in messages:
            written = self._skipped.written_at(str(message.id))
            latest[message.key] = max(written, latest.get(message.key, written))
            positions.setdefault(message.id, max(latest[message.key], message.not_before or written))
        return positions


@dataclass
class Delivery:
    handler: HandlerConfig
    messages: list[Received]

    @property
    def trace_headers(self) -> Mapping[str, str]:
        return {} if self.handler.kind is Kind.BATCH else self.messages[0].headers


class Backlog:
    def __init__(
        self,
        handlers: Sequence[Given],
        options: Mapping[str, Any],
        now: datetime | None,
        clock: Clock | None,
        failures: list[Exception] | None,
        schema: str | None,
        default_schema: Callable[[], str | None],
    ) -> None:
        _check_arguments(options)
        encode_time("now", now)
        if now and clock:
            raise TypeError("pass either now= or clock=")
        own: list[Given] = []
        for given in handlers:
            if isinstance(given, Handler):
                own.append(given)
            else:  # the mappings of postrider_work can have any argument of `work`
                _check_arguments(given)
                schema = given.get("schema", schema)
                own.append({key: given[key] for key in HANDLER_KEYS if key in given})
        self.handlers = handler_configs(own, cast(Options, options))
        self.middleware = _middleware.checked(options.get("middleware", ()))
        self.names = [handler.name for handler in self.handlers]
        self.schema: str = common_schema(own, schema, default_schema)
        self.now = now
        self.has_clock = clock is not None
        self.clock = clock or Clock()
        self.failures = failures
        self.messages: list[Received] = []
        self.positions: dict[UUID, datetime] = {}
        self.seen: set[UUID] = set()
        self.has_found_any = False  # message or timer for one of the handlers, due or not
        self.rounds = 0  # that have found new messages
        self.timer_rounds: dict[UUID, int] = {}  # the round that has scheduled each timer
        self.timer: Received | None = None  # the next to fire
        self.fired_at: datetime | None = None  # the due time of the last one

    def refill(self, messages: list[Received], timers: list[Timer]) -> bool:
        """Take all messages and timers of the transaction, and return whether one is due."""
        found = [*messages, *(timer.message for timer in timers)]
        self.has_found_any |= any(_takes(handler, message) for message in found for handler in self.handlers)
        now = self.now or self.clock._now()
        messages = [self.clock._translate(message) for message in messages]
        waiting = [(self.clock._due(timer), timer.message) for timer in timers]
        self.positions = self.clock._positions(messages)
        self.clock._skipped.finish_read()
        for timer in timers:
            self.timer_rounds.setdefault(timer.message.id, self.rounds)
        due_timers = [(at, message) for at, message in waiting if at <= now]
        due, first = min(due_timers, key=lambda entry: entry[0], default=(now, None))
        # Timers and delayed messages take turns by their times, because each can cancel or replace a timer.
        if self.select(messages, min(self.fired_at or due, due), now) or self.select(messages, due, now):
            return True
        self.timer, self.fired_at = first, due
        if first:
            self.clock._skipped.written[str(first.id)] = due
        return first is not None

    def would_take(self, row: Unhandled) -> bool:
        message = Received(row.topic, payload=b"", type=row.type, id=UUID(int=0))
        return any(handler.name == row.handler and _takes(handler, message) for handler in self.handlers)

    def take_timer(self) -> Received | None:
        """Return the timer that the caller must fire now. There is none while a message is due for a handler."""
        timer, self.timer = self.timer, None
        if timer:
            self.rounds = self.timer_rounds[timer.id]  # many timers are no endless chain
        return timer

    def select(self, messages: list[Received], due: datetime, now: datetime) -> bool:
        """Keep the messages that begin by `due`. Return whether a handler can take one."""
        current: dict[UUID, Received] = {}
        for message in messages:
            self.clock._enqueued_at.setdefault(message.id, self.clock._now())
            if message.not_before is None or message.not_before <= due:
                current.setdefault(message.id, message)
        for message in current.values():
            if message.expires is not None and message.expires <= now:
                self.expire(message)
        self.messages = self.in_key_order(list(current.values()))
        if current.keys() - self.seen:
            self.rounds += 1
            self.seen.update(current)
        delivery = next(self.deliveries(), None)
        if delivery and self.rounds > _MAX_ROUNDS:
            topic = delivery.messages[0].topic
            text = f"after {_MAX_ROUNDS} rounds a handler still enqueues to the topic {topic!r}"
            if self.now and self.fired_at:
                text += ": if it schedules from datetime.now(), pass clock= instead of now="
            raise RuntimeError(text)
        return delivery is not None

    def expire(self, message: Received) -> None:
        """A message with a give-up function stays pending, and keeps its place in its key."""
        for handler in self.handlers:
            progress = self.progress(handler, message)
            if progress.state is not State.PENDING or progress.failure:
                continue
            if handler.dispatch.can_give_up(message):
                progress.give_up(_EXPIRY)
            else:
                progress.state = State.EXPIRED

    def in_key_order(self, messages: list[Received]) -> list[Received]:
        """Sort the messages of each key among themselves."""
        by_key: dict[str, deque[Received]] = defaultdict(deque)
        for message in sorted(messages, key=lambda message: self.positions[message.id]):
            by_key[message.key].append(message)
        return [by_key[message.key].popleft() if message.key else message for message in messages]

    def deliveries(self) -> Iterator[Delivery]:
        """Go through the messages once. The caller settles each delivery before it takes the next."""
        waiting_keys: dict[str, set[str]] = {handler.name: set() for handler in self.handlers}
        for index, message in enumerate(self.messages):
            for handler in self.handlers:
                waiting = waiting_keys[handler.name]
                if self.is_ready(handler, message, waiting):
                    batch = self.batch(handler, index, waiting.copy())
                    is_alone = len(batch) == 1
                    yield Delivery(handler, [self.as_delivered(handler, member, is_alone) for member in batch])
                self.note_if_waiting(handler, message, waiting)

    def batch(self, handler: HandlerConfig, index: int, waiting: set[str]) -> list[Received]:
        batch = [self.messages[index]]
        if handler.batch_size is None or self.progress(handler, batch[0]).runs_alone:
            return batch
        for message in self.messages[index + 1 :]:
            if len(batch) == handler.batch_size:
                break
            if self.is_ready(handler, message, waiting) and not self.progress(handler, message).runs_alone:
                batch.append(message)
            else:
                self.note_if_waiting(handler, message, waiting)
        return batch

    def progress(self, handler: HandlerConfig, message: Received) -> Progress:
        return self.clock._progress.setdefault((handler.name, message.id), Progress())

    def is_ready(self, handler: HandlerConfig, message: Received, waiting: set[str]) -> bool:
        if not _takes(handler, message) or message.key in waiting:
            return False
        progress = self.progress(handler, message)
        is_due = progress.due is None or progress.due <= self.clock._retry_time()
        return progress.state is State.PENDING and is_due

    def note_if_waiting(self, handler: HandlerConfig, message: Received, waiting: set[str]) -> None:
        """Make the later messages of the key wait, if this one is not finished."""
        if not message.key or handler.route.get("order") == "none" or not _takes(handler, message):
            return
        state = self.progress(handler, message).state
        is_held = state is State.FAILED and handler.route.get("on_failure") != "release"
        if state is State.PENDING or is_held:
            waiting.add(message.key)

    def as_delivered(self, handler: HandlerConfig, message: Received, is_alone: bool) -> Received:
        progress = self.progress(handler, message)
        is_last = progress.failure is not None or progress.attempt >= _retry(handler, message)["max_attempts"]
        return replace(
            message,
            headers=dict(message.headers),
            not_before=None,
            expires=None,
            attempt=progress.attempt,
            last_attempt=is_alone and is_last,  # a batch's error fails no message
            failure=progress.failure,
            enqueued_at=self.clock._enqueued_at[message.id],
        )

    @contextmanager
    def settling(self, delivery: Delivery) -> Iterator[None]:
        """Record the outcome. An exception propagates unless the test has asked for retries or snoozes."""
        progresses = [self.progress(delivery.handler, message) for message in delivery.messages]
        try:
            yield
        except Exception as error:
            result = _outcome.of_function(_outcome.unwrap(error))
            if isinstance(error, NoFunctionError):
                raise
            if not self.absorbs(result["outcome"]):
                if self.failures is None and delivery.handler.dispatch.can_give_up(delivery.messages[0]):
                    error.add_note("To let drain call the give-up function, pass it a list as failures=")
                raise
            if len(progresses) == 1:
                self.postpone(delivery, progresses[0], result, error)
            for progress in progresses:
                progress.runs_alone = True
        else:
            for progress in progresses:
                progress.state = State.SENT

    def absorbs(self, outcome: str) -> bool:
        if outcome == "snooze":
            return self.has_clock
        return outcome != "unavailable" and self.failures is not None

    def postpone(self, delivery: Delivery, progress: Progress, result: _outcome.Result, error: Exception) -> None:
        now = self.clock._retry_time()
        if result["outcome"] == "snooze":
            progress.due = now + max(timedelta(milliseconds=result["delay_ms"]), _MIN_SNOOZE)
        elif result["outcome"] == "permanent" or delivery.messages[0].last_attempt:
            self.fail(delivery, progress, result["error"], error)
        else:
            if self.has_clock:
                progress.due = now + _backoff(_retry(delivery.handler, delivery.messages[0]), progress.attempt)
            progress.attempt += 1

    def fail(self, delivery: Delivery, progress: Progress, text: str, error: Exception) -> None:
        """End the message, unless its give-up function is still to come."""
        first = progress.failure
        if first is None and delivery.handler.dispatch.can_give_up(delivery.messages[0]):
            progress.attempt += 1
            progress.give_up(Failure("failed", text))
            return
        if first is not None and first.error != text:
            cause, error = error, RuntimeError(f"{first.error}; then its give-up function failed: {text}")
            error.__cause__ = cause
        progress.state = State.FAILED
        if self.failures is not None:
            self.failures.append(error)


def _check_arguments(names: Iterable[str]) -> None:
    if unknown := sorted(set(names) - _WORKER_ARGUMENTS):
        raise TypeError(f"unknown argument {unknown[0]!r}")


def _takes(handler: HandlerConfig, message: Received) -> bool:
    patterns = (re.escape(topic).replace(r"\*\*", ".*").replace(r"\*", "[^.]*") for topic in handler.topics)
    has_topic = any(re.fullmatch(pattern, message.topic, re.DOTALL) for pattern in patterns)
    return has_topic and not handler.dispatch.ignores(message)


def _retry(handler: HandlerConfig, message: Received) -> dict[str, Any]:
    route = handler.route
    given = route.get("retry") or {}
    blocks = message.key and route.get("order") != "none" and route.get("on_failure") != "release"
    if blocks and all(value is None for value in given.values()) and not handler.dispatch.can_give_up(message):
        return _BLOCKING_RETRY
    return {key: given.get(key) or default for key, default in _RETRY.items()}


def _backoff(retry: Mapping[str, Any], attempt: int) -> timedelta:
    """Return the delay after an attempt, without jitter."""
    delay = _seconds.parse(retry["initial"])
    longest = max(_seconds.parse(retry["max"]), delay)
    for _ in range(attempt - 1):
        delay = min(delay * retry["factor"], longest)
    return timedelta(seconds=delay)
