"""If a handler entered SQLite while the worker takes its connection away, the whole process could freeze."""

import threading
import unittest
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import closing

import drivers  # noqa: F401  (it configures Django)
from django.db import connections

from postrider._loans import _DjangoSQLiteLoan

READS = {
    "fetchone": lambda cursor: cursor.fetchone(),
    "fetchmany": lambda cursor: cursor.fetchmany(100),
    "fetchall": lambda cursor: cursor.fetchall(),
    "iteration": list,
}


class Revoking(unittest.TestCase):
    def test_a_handler_waits_with_its_next_row(self):
        for name, read in READS.items():
            with self.subTest(name), closing(connections.create_connection("default")) as connection:
                self.assertFalse(reads_during_revocation(connection, read))


def reads_during_revocation(connection, read):
    connection.inc_thread_sharing()
    connection.ensure_connection()
    loan = _DjangoSQLiteLoan(connection)
    cursor = connection.cursor()
    cursor.execute("VALUES (1), (2), (3)")
    has_read = threading.Event()
    with ThreadPoolExecutor(1) as handler:

        def let_the_handler_try():
            if wait([handler.submit(read, cursor)], timeout=0.2).done:
                has_read.set()

        loan.await_statement = let_the_handler_try
        loan.revoke()
    return has_read.is_set()
