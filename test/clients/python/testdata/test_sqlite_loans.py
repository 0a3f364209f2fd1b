"""Taking SQLite's connection from a running handler must not freeze the process."""

import faulthandler
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from queue import SimpleQueue

import drivers  # noqa: F401  (it configures Django)
from django.db import OperationalError, connections, transaction

from postrider._loans import _DjangoSQLiteLoan

SLOW_ROWS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i FROM n WHERE i % 3000 = 0"
FROZEN_SECONDS = 120


class Revoking(unittest.TestCase):
    def test_between_two_rows(self):
        faulthandler.dump_traceback_later(FROZEN_SECONDS, exit=True)  # it needs no GIL
        self.addCleanup(faulthandler.cancel_dump_traceback_later)
        for _ in range(400):
            loans, revoked = SimpleQueue(), threading.Event()
            with ThreadPoolExecutor(1) as thread:
                reading = thread.submit(read_forever, loans, revoked)
                loans.get().revoke()
                revoked.set()
                self.assertRaisesRegex(OperationalError, "interrupted", reading.result)


def read_forever(loans, revoked):
    connection = connections["default"]
    try:
        with transaction.atomic():
            loan = _DjangoSQLiteLoan(connection)
            cursor = connection.cursor()
            cursor.execute(SLOW_ROWS)
            loans.put(loan)
            try:
                while cursor.fetchmany(100):
                    pass
            finally:
                revoked.wait()
    finally:
        connection.close()
