"""Shares a pool's connections among handlers, and leaves some to the application."""

import itertools
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from ._pools import Pool

Start = Callable[[], object]

_lock = threading.Lock()  # guards all budgets and lanes
_budgets: dict[int, Budget] = {}  # by the id of the pool
_arrivals = itertools.count()


class Lane:
    """The calls of one handler. Any thread may use it."""

    def __init__(self, budget: Budget, concurrency: int) -> None:
        self.budget = budget
        self.concurrency = concurrency
        self.running = 0
        self.waiting: dict[Start, int] = {}  # in the order of arrival

    def request(self, start: Start) -> None:
        """Call `start`, which must not block, once it has a place. The caller must then `release` the place."""
        with _lock:
            self.waiting[start] = next(_arrivals)
        self.budget.grant()

    def withdraw(self, start: Start) -> None:
        with _lock:
            self.waiting.pop(start, None)

    def release(self) -> None:
        with _lock:
            self.running -= 1
            self.budget.running -= 1
        self.budget.grant()

    def priority(self) -> tuple[int, int]:
        return self.running, next(iter(self.waiting.values()))


class Budget:
    def __init__(self, pool: Pool | None) -> None:
        self.pool = pool  # keeps its id in use
        self.places = _places(pool)
        self.running = 0
        self.lanes: list[Lane] = []

    def grant(self) -> None:
        while start := self.take_next():
            start()

    def take_next(self) -> Start | None:
        with _lock:
            ready = [lane for lane in self.lanes if lane.waiting and self.has_place_for(lane)]
            if not ready:
                return None
            lane = min(ready, key=Lane.priority)
            start = next(iter(lane.waiting))
            del lane.waiting[start]
            lane.running += 1
            self.running += 1
            return start

    def has_place_for(self, lane: Lane) -> bool:
        free = self.places - self.running
        if lane.running == 0:
            return free > 0
        kept_for_others = min(len(self.lanes) - 1, _quarter(self.places))
        return lane.running < lane.concurrency and free > kept_for_others


def _places(pool: Pool | None) -> int:
    if pool is None:
        return sys.maxsize
    return max(pool.size - _quarter(pool.size), 1) if pool.is_shared else pool.size


def _quarter(count: int) -> int:
    return max(count // 4, 1)


@contextmanager
def join(pool: Pool | None, concurrency: int) -> Iterator[Lane]:
    """Add a handler to the pool's budget. Without a pool, only its concurrency limits it."""
    with _lock:
        budget = Budget(pool)
        if pool:
            budget = _budgets.setdefault(id(pool.identity), budget)
        budget.places = min(budget.places, _places(pool))  # workers can state different sizes of a hidden pool
        lane = Lane(budget, concurrency)
        budget.lanes.append(lane)
    try:
        yield lane
    finally:
        with _lock:
            budget.lanes.remove(lane)
            if pool and not budget.lanes:
                del _budgets[id(pool.identity)]
        budget.grant()
