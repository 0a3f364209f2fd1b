"""The exceptions of workers and their handlers."""

from datetime import timedelta

from ._seconds import as_timedelta


class WorkerError(RuntimeError):
    """The worker cannot start or continue."""


class PermanentError(Exception):
    """Raise this in a handler to fail the message without further attempts."""


class UnavailableError(Exception):
    """Raise this in a handler when a dependency is down. All messages wait, and spend no attempt."""


class Snooze(Exception):
    """Raise this in a handler to get the message again after `delay`. It spends no attempt."""

    def __init__(self, delay: timedelta | float, reason: str = "") -> None:
        duration = as_timedelta(delay)
        if duration is None:
            raise TypeError("delay must be a timedelta or a number of seconds")
        super().__init__(duration, reason)
        self.delay = duration

    def __str__(self) -> str:
        return str(self.args[1])
