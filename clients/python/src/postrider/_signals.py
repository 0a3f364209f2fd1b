"""Turns the first signal into a graceful shutdown. A second one has its usual effect."""

import os
import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager


class Trap:
    """A signal handler that all workers of the main thread share. It only sets a flag, so it cannot deadlock."""

    def __init__(self, signals: list[signal.Signals]) -> None:
        self.caught = False
        self.users = 0
        self.previous = {number: signal.getsignal(number) for number in signals}
        for number in signals:
            signal.signal(number, self)

    def __call__(self, *_: object) -> None:
        self.caught = True
        self.restore()

    def restore(self) -> None:
        for number, handler in self.previous.items():
            if signal.getsignal(number) is self:
                signal.signal(number, handler or signal.SIG_DFL)


@contextmanager
def trap(signals: list[signal.Signals]) -> Iterator[Trap]:
    if threading.current_thread() is not threading.main_thread():
        signals = []
    installed = signal.getsignal(signals[0]) if signals else None
    shared = installed if isinstance(installed, Trap) else Trap(signals)
    shared.users += 1
    try:
        yield shared
    finally:
        shared.users -= 1
        if not shared.users:
            shared.restore()


def is_unclaimed(number: signal.Signals) -> bool:
    handler = signal.getsignal(number)
    return handler == signal.SIG_DFL or isinstance(handler, Trap)


_forking = threading.local()


def _before_fork() -> None:
    """Delay trapped signals. Python drops those that reach a child before its hooks have run."""
    trapped = [number for number in (signal.SIGTERM, signal.SIGINT) if isinstance(signal.getsignal(number), Trap)]
    _forking.blocked = set(trapped) - signal.pthread_sigmask(signal.SIG_BLOCK, trapped)


def _after_fork() -> None:
    signal.pthread_sigmask(signal.SIG_UNBLOCK, vars(_forking).pop("blocked", ()))


def _after_fork_in_child() -> None:
    """A forked process runs no worker. multiprocessing ends its processes with SIGTERM, and waits for them."""
    for number in signal.SIGTERM, signal.SIGINT:
        if isinstance(installed := signal.getsignal(number), Trap):
            installed.restore()
    _after_fork()


if hasattr(os, "register_at_fork"):  # not on Windows
    os.register_at_fork(before=_before_fork, after_in_parent=_after_fork, after_in_child=_after_fork_in_child)
