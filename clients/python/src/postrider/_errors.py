"""The exceptions of workers and their handlers."""

from datetime import timedelta


class WorkerError(RuntimeError):
    """The worker cannot start or continue."""


class PermanentError(Exception):
    """Raise this in a worker's handler to fail the message without further attempts."""


class UnavailableError(Exception):
    """Raise this in a worker's handler when a dependency is down. All messages wait, and spend no attempt."""


class Snooze(Exception):
    """Raise this in a worker's handler to get the message again after `delay`. It spends no attempt."""

    def __init__(self, delay: timedelta, reason: str = "") -> None:
        if not isinstance(delay, timedelta):
            raise TypeError("delay must be a timedelta, such as timedelta(seconds=30)")
        super().__init__(delay, reason)
        self.delay = delay

    def __str__(self) -> str:
        return str(self.args[1])
