"""The worker for sync handlers, which run in threads."""

import operator
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager, suppress
from queue import SimpleQueue
from typing import Any, Unpack

from . import _binary, _signals
from ._attempt import Attempt
from ._message import Received
from ._options import Options, check_functions, relay_config
from ._relay import Call, Relay, log

POLL_SECONDS = 0.1
ROLLBACK_SECONDS = 5  # how long a stopped worker waits for cancelled handlers
STILL_RUNNING = "worker %s has stopped, but %d cancelled handlers are still running; they will roll back"


def work(
    *,
    name: str,
    topics: Iterable[str],
    database_url: str,
    transaction: Callable[[], AbstractContextManager[Any]],
    handler: Callable[[Any, Received], None],
    stop: threading.Event | None = None,
    **options: Unpack[Options],
) -> None:
    """Call handler(tx, message) for each message of the topics. Each transaction commits once, in key order.

    `name` names the route and its inbox. `transaction` returns a context manager for a connection or a
    transaction, as pool.connection, Session.begin and Django's transaction.atomic do.

    This blocks until `stop` is set or, without `stop`, until SIGINT or SIGTERM. It then lets running
    handlers finish. It raises WorkerError if the worker cannot start or continue.
    """
    check_functions(transaction, handler, is_async=False)
    config = relay_config(name, topics, database_url, options)
    calls: SimpleQueue[Call | None] = SimpleQueue()
    threads: list[threading.Thread] = []

    def dispatch(call: Call) -> None:
        calls.put(call)
        if len(threads) < config["route"]["concurrency"]:
            thread = threading.Thread(target=serve, name=f"{relay.name}-{len(threads)}", daemon=True)
            thread.start()
            threads.append(thread)

    def serve() -> None:
        while call := calls.get():
            attempt = Attempt(relay, call, transaction, handler)
            while True:
                attempt.run()
                _release_django_connections()
                if not attempt.reconnect():
                    break
            attempt.report()
        _release_django_connections(exiting=True)

    relay = Relay(_binary.find(options.get("binary")), config, dispatch, operator.call)
    with _signals.trap([] if stop else [signal.SIGTERM, signal.SIGINT]) as trap:
        relay.start()
        try:
            while relay.is_alive() and not (stop.is_set() if stop else trap.caught):
                time.sleep(POLL_SECONDS)
        finally:
            relay.stop()
            try:
                relay.join()
            finally:
                relay.kill()  # in case of a second interrupt
                for _ in threads:
                    calls.put(None)
            deadline = time.monotonic() + ROLLBACK_SECONDS
            for thread in threads:
                thread.join(deadline - time.monotonic())
            if running := sum(thread.is_alive() for thread in threads):
                log.warning(STILL_RUNNING, name, running)
    if relay.error:
        raise relay.error


def _release_django_connections(*, exiting: bool = False) -> None:
    """Do for this thread what Django does after a request, but treat CONN_MAX_AGE = 0 as unlimited."""
    if "django.db" not in sys.modules or not sys.modules["django.conf"].settings.configured:
        return
    for connection in sys.modules["django.db"].connections.all(initialized_only=True):
        connection.queries_log.clear()
        if not connection.settings_dict["CONN_MAX_AGE"]:
            connection.close_at = None
        with suppress(Exception):  # Django drops the connection even if closing it fails
            if exiting or connection.settings_dict["OPTIONS"].get("pool"):
                connection.close()
            else:
                connection.close_if_unusable_or_obsolete()
