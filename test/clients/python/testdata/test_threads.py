"""A `transaction` that keeps a connection for each thread."""

import threading
import unittest
from contextlib import nullcontext
from queue import SimpleQueue
from unittest import mock

import psycopg
from test_hangs import Misbehaving
from test_worker import URL, Worker, setUpModule  # noqa: F401 (unittest calls setUpModule)


class ExpiringQueue(SimpleQueue):
    """Any timeout has already passed."""

    def get(self, block=True, timeout=None):
        return super().get(block and timeout is None)


class Threads(unittest.TestCase):
    def setUp(self):
        self.opened = []

    def connect(self):
        connection = psycopg.connect(URL)
        self.addCleanup(connection.close)
        self.opened.append(connection)
        return connection

    def handle_three_in_turn(self, keep):
        w = Worker("django", [], concurrency=1, transaction=lambda: nullcontext(keep()))
        with w:
            for step in "abc":
                w.send(step)
                w.until(lambda step=step: step in w.handled())

    def test_an_idle_thread_lasts(self):
        def keep():
            if not hasattr(local, "connection"):
                local.connection = self.connect()
            return local.connection

        local = threading.local()
        with mock.patch("postrider._threads.SimpleQueue", ExpiringQueue):
            self.handle_three_in_turn(keep)
        self.assertEqual(len(self.opened), 1)

    def test_abandoning_a_call_ends_no_other_thread(self):
        def handler(tx, message):
            threads.append(threading.current_thread())
            w.handle_sync(tx, message)

        threads = []
        with (w := Misbehaving("django", ["hang"], concurrency=2, handler=handler)):
            w.until(lambda: w.calls["hanging"])
            w.send("next")
            w.until(w.handled)
            w.kill_relay()
            w.until(lambda: "hang" in w.handled())
            self.assertTrue(threads[1].is_alive())
            w.proceed.set()
