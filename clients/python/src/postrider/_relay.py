"""Runs `postrider worker` as a child process, and restarts it. docs/design/worker.md describes the protocol."""

import json
import logging
import subprocess
import threading
import time
from base64 import b64decode
from collections.abc import Callable
from contextlib import suppress
from typing import IO, Any, cast
from uuid import UUID

from . import _binary
from ._errors import WorkerError
from ._message import Received

log = logging.getLogger("postrider")

_PROTOCOL = 1
_MIN_BACKOFF, _MAX_BACKOFF = 0.1, 10.0
_EXIT_SECONDS = 60  # how long a stopping child may take beyond the handlers' time
_TERMINATED = (-2, -9, -15)  # by SIGINT, SIGKILL or SIGTERM
_LEVELS = {"debug": logging.DEBUG, "info": logging.INFO, "warn": logging.WARNING}


class Child:
    """One run of the binary. Any thread may send."""

    def __init__(self, binary: str) -> None:
        self.process = subprocess.Popen([binary, "worker"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.stdin, self.stdout = cast(IO[bytes], self.process.stdin), cast(IO[bytes], self.process.stdout)
        self.calls: dict[int, Call] = {}
        self.started = False
        self.lock = threading.Lock()

    def send(self, **event: object) -> None:
        line = json.dumps(event).encode() + b"\n"
        with self.lock, suppress(OSError, ValueError):  # the reader notices that the child is gone
            self.stdin.write(line)
            self.stdin.flush()

    def close(self) -> int:
        with suppress(subprocess.TimeoutExpired):
            self.process.wait(1)
        self.process.kill()
        with self.lock, suppress(OSError):
            self.stdin.close()
        self.stdout.close()
        return self.process.wait()


class Call:
    """One delivery of a message."""

    def __init__(self, child: Child, number: int, message: dict[str, Any]) -> None:
        fields = {name: message[name] for name in ("topic", "key", "type", "content_type", "headers")}
        self.message = Received(id=UUID(message["id"]), payload=b64decode(message["payload"]), **fields)
        self.child, self.number = child, number
        self.cancelled = False
        self.interrupt: Callable[[], object] | None = None  # set while an async handler runs

    def finish(self, result: dict[str, object]) -> None:
        del self.child.calls[self.number]
        self.child.send(type="result", call=self.number, **result)


class Relay(threading.Thread):
    """Reads the child's events until it has stopped, or has failed with `error`.

    `schedule(function, *args)` runs a function where handlers are dispatched, and `dispatch` starts a handler there.
    """

    def __init__(
        self, binary: str, config: dict[str, Any], dispatch: Callable[[Call], object], schedule: Callable[..., object]
    ) -> None:
        super().__init__(name=f"postrider-{config['name']}", daemon=True)
        self.binary, self.config, self.dispatch, self.schedule = binary, config, dispatch, schedule
        self.error: Exception | None = None
        self.child: Child | None = None
        self.owner: str | None = None  # known once a child has been ready
        self.stopping = threading.Event()
        self.lock = threading.Lock()  # orders `stop` after `start`
        self.killer = threading.Timer((config["drain_ms"] or 0) / 1000 + _EXIT_SECONDS, self.kill)
        self.killer.daemon = True

    def stop(self, error: Exception | None = None) -> None:
        """Begin a graceful shutdown."""
        with self.lock:
            self.error = self.error or error
            if self.stopping.is_set():
                return
            self.stopping.set()
            if self.child and self.child.started:
                self.killer.start()
                self.child.send(type="stop")
            else:
                self.kill()

    def kill(self) -> None:
        if self.child:
            self.child.process.kill()

    def run(self) -> None:
        backoff = 0.0
        try:
            while not self.stopping.wait(backoff):
                began = time.monotonic()
                reason = self.run_child()
                was_stable = time.monotonic() - began > _MAX_BACKOFF
                backoff = _MIN_BACKOFF if was_stable else min(max(2 * backoff, _MIN_BACKOFF), _MAX_BACKOFF)
                if not self.stopping.is_set():
                    log.warning("worker %s: restarting the relay in %.1f s: %s", self.config["name"], backoff, reason)
        except Exception as error:
            self.error = self.error or error
        finally:
            self.killer.cancel()

    def run_child(self) -> str:
        """Return why the child has ended. Raise if a restart cannot help."""
        try:
            child = self.child = Child(self.binary)
        except OSError as error:
            if self.owner is None:
                raise WorkerError(f"cannot run {self.binary}: {error.strerror}: {_binary.ADVICE}") from error
            return str(error)
        try:
            fatal = self.read(child)
        finally:
            for call in child.calls.copy().values():
                self.cancel(call)
            code = child.close()
        if fatal:
            if self.owner is None or not fatal.get("retryable"):
                raise WorkerError(f"worker {self.config['name']}: {fatal['error']}")
            return str(fatal["error"])
        reason = f"{self.binary} exited with code {code}"
        if self.owner is None and code not in _TERMINATED and not self.stopping.is_set():
            raise WorkerError(reason) if child.started else self.incompatible()
        return reason

    def read(self, child: Child) -> dict[str, Any] | None:
        """Handle the child's events, and return the fatal one, if any."""
        for line in child.stdout:
            if not line.endswith(b"\n"):  # the child died while writing
                break
            try:
                event: dict[str, Any] = json.loads(line)
                kind = event["type"]
            except (ValueError, TypeError, KeyError):
                raise self.incompatible() from None
            match kind:
                case "deliver":
                    call = child.calls[event["call"]] = Call(child, event["call"], event["message"])
                    self.schedule(self.dispatch, call)
                case "cancel" if running := child.calls.get(event["call"]):
                    self.cancel(running)
                case "ping":
                    self.schedule(lambda: child.send(type="pong"))
                case "log":
                    fields = "".join(f" {name}={value!r}" for name, value in (event.get("fields") or {}).items())
                    log.log(_LEVELS.get(event["level"], logging.ERROR), "%s%s", event["message"], fields)
                case "hello":
                    self.greet(child, event)
                case "ready":
                    self.owner = event["owner"]
                    log.info("worker %s is ready (relay pid %d)", self.config["name"], child.process.pid)
                case "fatal":
                    return event
        return None

    def greet(self, child: Child, hello: dict[str, Any]) -> None:
        if hello.get("protocol") != _PROTOCOL:
            raise self.incompatible()
        with self.lock:
            if self.stopping.is_set():
                self.kill()
            else:
                child.send(type="start", protocol=_PROTOCOL, owner=self.owner, **self.config)
                child.started = True

    def cancel(self, call: Call) -> None:
        if not call.cancelled:
            call.cancelled = True
            with suppress(RuntimeError):  # the event loop is closed
                self.schedule(lambda: call.interrupt and call.interrupt())

    def incompatible(self) -> WorkerError:
        return WorkerError(
            f"{self.binary} does not speak worker protocol {_PROTOCOL}. "
            f"Use the binary of this package's version: {_binary.ADVICE}"
        )
