"""Translates the times of messages and timers to those of a test's Clock.

A Clock runs ahead of datetime.now(), from which the application derives its times. So the time that it has skipped
counts for each of them only from when that was set. `advance` has no connection with which to see what is set already.
Instead, `enqueue` and `schedule` report their times here.
"""

from collections.abc import Hashable
from datetime import UTC, datetime, timedelta
from threading import Lock
from weakref import WeakSet

_END = datetime.max.replace(tzinfo=UTC)
_in_use: WeakSet[SkippedTime] = WeakSet()  # empty outside of tests
_lock = Lock()


class SkippedTime:
    def __init__(self) -> None:
        self.total = timedelta(0)
        self._at_last_read = timedelta(0)
        self._when_set: dict[tuple[Hashable, float], timedelta] = {}
        self._noted: dict[Hashable, set[float]] = {}  # the times that do not count as new if they are set again
        self.written: dict[Hashable, datetime] = {}  # the clock's time at which each owner was first reported
        with _lock:
            _in_use.add(self)

    def note(self, owner: Hashable, at: datetime) -> None:
        noted = self._noted.setdefault(owner, set())
        if at.timestamp() not in noted:
            noted.add(at.timestamp())
            self._when_set[owner, at.timestamp()] = self.total

    def note_end(self, owner: Hashable) -> None:
        self._noted.pop(owner, None)  # _when_set stays, in case of a rollback

    def on_clock(self, owner: Hashable, at: datetime) -> datetime:
        """Return the clock's time for `at`. A time that plain SQL has set counts from the last read that lacked it."""
        skipped = self._when_set.setdefault((owner, at.timestamp()), self._at_last_read)
        return min(at.astimezone(UTC), _END - skipped) + skipped

    def written_at(self, owner: Hashable) -> datetime:
        """Return the clock's time at which a message was enqueued. Plain SQL counts as in on_clock."""
        return self.written.setdefault(owner, datetime.now(UTC) + self._at_last_read)

    def finish_read(self) -> None:
        """Call this after on_clock and written_at have seen all messages and timers of the transaction."""
        self._at_last_read = self.total


def report(owner: Hashable, *times: datetime | None) -> None:
    """Tell each Clock that the times are set now. Their owner is a message's id, or for `latest` a timer's name."""
    if not _in_use:
        return
    with _lock:
        for skipped in _in_use:
            skipped.written.setdefault(owner, datetime.now(UTC) + skipped.total)
            for at in filter(None, times):
                skipped.note(owner, at)


def report_end(name: Hashable) -> None:
    """Tell each Clock that a timer ends. The next one's `latest` is new, even if a frozen time makes it equal."""
    if not _in_use:
        return
    with _lock:
        for skipped in _in_use:
            skipped.note_end(name)
