"""What counts running calls or workers, if these start and end in any order."""

import signal
import unittest
from contextlib import ExitStack
from types import SimpleNamespace
from unittest import mock

from postrider import _signals, _worker


def orders(count, started=0, running=()):
    """Yield each order. A number stands first for a start, and then for its end."""
    if started == count and not running:
        yield []
    if started < count:
        yield from ([started, *rest] for rest in orders(count, started + 1, (*running, started)))
    for ended in running:
        others = tuple(other for other in running if other != ended)
        yield from ([ended, *rest] for rest in orders(count, started, others))


class Overlap(unittest.TestCase):
    def steps(self, manager):
        """Enter and exit managers in each order. After a step, yield whether it was a start, and how many are open."""
        for order in orders(3):
            running = {}
            for number in order:
                if number in running:
                    running.pop(number).close()
                else:
                    running[number] = self.enterContext(ExitStack())
                    running[number].enter_context(manager())
                yield number in running, len(running)

    def test_a_signal_is_trapped_until_the_last_worker_ends(self):
        before = signal.getsignal(signal.SIGTERM)
        for _, running in self.steps(lambda: _signals.trap([signal.SIGTERM])):
            self.assertEqual(signal.getsignal(signal.SIGTERM) == before, running == 0)

    def test_a_name_is_shared_while_any_other_worker_has_it(self):
        config = SimpleNamespace(database_url="postgres://", schema="postrider")
        handler = SimpleNamespace(name="billing", dispatch=SimpleNamespace(functions=[orders]))
        with mock.patch.object(_worker.log, "warning") as warning:
            for is_start, running in self.steps(lambda: _worker._using_name(config, handler)):
                self.assertEqual(warning.called, is_start and running > 1)
                warning.reset_mock()
