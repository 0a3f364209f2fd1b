"""What the three Python workers share. ../description_test.go says what the description and the steps mean."""

import ctypes
import inspect
import json
import logging
import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from contextvars import ContextVar, copy_context
from dataclasses import asdict, dataclass, field
from datetime import UTC, datetime, timedelta
from functools import cache, partial
from typing import Any

import postrider

DESCRIPTION = json.loads(os.environ["WORKER"])
URL: str = DESCRIPTION["database_url"]
MYSQL = URL.startswith("mysql")
INSERT = "INSERT INTO effects (handler, k, n) VALUES (%s, %s, %s)"
POLL_SECONDS = 0.05
WAIT = {"wait_for_database": True} if DESCRIPTION["wait"] else {}

value: ContextVar[str] = ContextVar("value", default="unset")
framework_globals: list[Any] = []  # the g of Flask or Quart, if the worker runs in its application context


@dataclass
class Step:
    do: str
    arg: str


@dataclass
class Payload:
    n: int = 0
    steps: list[Step] = field(default_factory=list)
    give_up: list[Step] = field(default_factory=list)
    at: str = ""

    def __post_init__(self) -> None:
        if self.at:
            self.steps = [Step(**step) for step in DESCRIPTION["run_steps"] or []]


def say(*words: object) -> None:
    """Print an event with one write, so that threads do not mix their lines."""
    os.write(1, (" ".join(map(str, words)).replace("\n", " ") + "\n").encode())


@contextmanager
def application() -> Iterator[None]:
    """Set up logging and the caller's context, and report what the worker raises."""
    logging.basicConfig(format="%(name)s: %(levelname)s: %(message)s")
    logging.getLogger("psycopg").setLevel(logging.CRITICAL)  # the log must be the product's
    value.set("caller")
    if DESCRIPTION["caller_trace"]:
        from opentelemetry import context, trace

        span = trace.SpanContext(int(DESCRIPTION["caller_trace"], 16), 1, is_remote=False)
        context.attach(trace.set_span_in_context(trace.NonRecordingSpan(span)))
    try:
        yield
    except Exception as error:
        say("raised", repr(error))
        sys.exit(1)


def handlers(handle: Callable[..., Any]) -> list[Any]:
    """Declare each handler. They call handle(name, tx, messages), where tx is None for a call."""
    described = [h for h in DESCRIPTION["handlers"] if h["kind"] != "task"]
    return [typed_handler(h, handle) if h["kind"] else untyped_handler(h, handle) for h in described]


def separately(work: Callable[..., Any], handler: Any, call: int) -> Callable[..., Any]:
    """Return a call of work for one handler."""
    bound = partial(work, **handler) if isinstance(handler, dict) else partial(work, handler)
    return partial(bound, **options(call))


def function_of(h: dict[str, Any], handle: Callable[..., Any]) -> Callable[..., Any]:
    """Return a function with the parameters of the handler's kind. It is async if handle is."""

    def function(*arguments: Any) -> Any:
        tx = None if h["kind"] == "call" else arguments[0]
        messages = arguments[-1] if h["kind"] == "batch" else [arguments[-1]]
        report_receipts(h, messages)
        return handle(h["name"], tx, messages)

    async def async_function(*arguments: Any) -> None:
        await function(*arguments)

    return async_function if inspect.iscoroutinefunction(handle) else function


def give_up_of(h: dict[str, Any], handle: Callable[..., Any]) -> dict[str, Any]:
    """Return the option for a give-up function, if the handler has one. That takes one message, also for a batch."""
    if not h["give_up"]:
        return {}
    kind = "handle" if h["kind"] == "batch" else h["kind"]
    return {"give_up": function_of(h | {"name": f"give up {h['name']}", "kind": kind}, handle)}


def cron_of(h: dict[str, Any]) -> dict[str, Any]:
    return {"cron": h["cron"], "time_zone": h["time_zone"]} if h["cron"] else {}


def untyped_handler(h: dict[str, Any], handle: Callable[..., Any]) -> dict[str, Any]:
    delay = timedelta(milliseconds=h["retry_ms"])
    return {
        "name": h["name"],
        "topics": [h["topic"]],
        "handler": function_of(h, handle),
        **give_up_of(h, handle),
        **cron_of(h),
        "concurrency": h["concurrency"],
        **({"timeout": timedelta(milliseconds=h["timeout_ms"])} if h["timeout_ms"] else {}),
        "route": {
            "continue": h["continue"] or None,
            "retry": {"max_attempts": h["max_attempts"], "initial": delay, "max": delay},
        },
    }


@cache
def events_of(name: str) -> dict[str, Any]:
    """Declare a topic, and return its events by their type."""
    topic = postrider.Topic(name, Payload)
    return {"": topic} | {event: topic.event(event, Payload) for event in DESCRIPTION["events"]}


def typed_handler(h: dict[str, Any], handle: Callable[..., Any]) -> Any:
    event = events_of(h["topic"])[h["event"]]
    decorators = {
        "handle": event.handle,
        "call": event.handle_without_tx,
        "batch": partial(event.handle_batch, batch_size=h["batch_size"]),
    }
    declare = decorators[h["kind"]](h["name"], **settings_of(h), **give_up_of(h, handle), **cron_of(h))
    return declare(function_of(h, handle))


def settings_of(h: dict[str, Any]) -> dict[str, Any]:
    """Return the options of a typed handler or a task backend."""
    delay = h["retry_ms"] / 1000
    settings = {"concurrency": h["concurrency"], "max_attempts": h["max_attempts"]}
    if h["timeout_ms"]:
        settings["timeout"] = h["timeout_ms"] / 1000
    if h["continue"]:
        settings["route"] = {"continue": h["continue"]}
    if h["ignore"]:
        settings["ignore"] = h["ignore"]
    return {"retry_initial": delay, "retry_max": delay, **settings}


def payload_of(message: postrider.Received) -> Payload:
    if data := getattr(message, "data", None):
        return data
    return decode(message.json())


def decode(untyped: dict[str, Any]) -> Payload:
    own, give_up = ([Step(**step) for step in untyped.get(name) or []] for name in ("steps", "give_up"))
    return Payload(untyped.get("n", 0), own, give_up, untyped.get("at", ""))


def failure_of(message: postrider.Received) -> dict[str, str] | None:
    failure = getattr(message, "failure", None)  # a task has none
    return asdict(failure) if failure else None


def report_receipts(h: dict[str, Any], messages: list[postrider.Received]) -> None:
    if not messages:
        say("empty batch", h["name"])
    for message in messages:
        receipt = {
            "handler": h["name"],
            "event": h["event"],
            "id": str(message.id),
            "topic": message.topic,
            "key": message.key,
            "type": message.type,
            "tenant": message.headers.get("tenant"),
            "n": payload_of(message).n,
            "at": payload_of(message).at,
            "attempt": message.attempt,
            "last_attempt": message.last_attempt,
            "enqueued_ms": (message.enqueued_at - datetime.fromtimestamp(0, UTC)) // timedelta(milliseconds=1),
            "among": len(messages),
            "failure": failure_of(message),
        }
        say("received", json.dumps(receipt))


def options(call: int = 0) -> dict[str, Any]:
    """Return the options of a call. Only the first gets the port."""
    return {
        "binary": DESCRIPTION["binary"],
        "shutdown_timeout": timedelta(milliseconds=DESCRIPTION["drain_ms"]) or None,
        "settings": {"lease": f"{DESCRIPTION['lease_ms']}ms", "http": "off" if call else DESCRIPTION["http"]},
    }


def is_open(gate: str) -> bool:
    return os.path.exists(os.path.join(DESCRIPTION["gates"], gate))


def wait_until(condition: Callable[[], bool], *, cancellable: bool = True) -> None:
    while not condition():
        if cancellable and postrider.cancelled():
            raise RuntimeError("cancelled")
        time.sleep(POLL_SECONDS)


def rows_after(gate: str) -> Iterator[tuple[int]]:
    wait_until(lambda: is_open(gate))
    yield (1,)


def take_step(do: str, arg: str, message: postrider.Received) -> None:
    """Take a step that needs no database."""
    match do:
        case "fail":
            raise RuntimeError(arg)
        case "closed":
            if not is_open(arg):
                raise RuntimeError(arg)
        case "reject":
            raise postrider.PermanentError(arg)
        case "postpone":
            raise postrider.Snooze(timedelta(hours=1))
        case "wait" | "hang":
            wait_until(lambda: is_open(arg), cancellable=do == "wait")
        case "outlast":
            wait_until(postrider.cancelled, cancellable=False)
            say("cancelled", message.key)
            take_step("hang", arg, message)
        case "snooze":
            if not is_open(arg):
                raise postrider.Snooze(timedelta(milliseconds=200))
        case "sleep":
            end = time.monotonic() + int(arg) / 1000
            wait_until(lambda: time.monotonic() >= end)
        case "block":
            ctypes.PyDLL(None).usleep(int(arg) * 1000)  # PyDLL keeps the interpreter lock
        case "kill":
            os.kill(os.getpid(), signal.SIGKILL)
        case "context":
            report_context(message, value.get())
        case _:
            raise ValueError(f"unknown step {do}")


def use_globals(g: Any) -> None:
    g.value = "caller"
    framework_globals.append(g)


def report_context(message: postrider.Received, seen: str) -> None:
    from opentelemetry import trace

    for g in framework_globals:
        if g.value != "caller":
            seen = f"g.value={g.value}"
        g.value = "leaked"
    say("context", message.key, f"{trace.get_current_span().get_span_context().trace_id:032x}", seen)
    value.set("leaked")


@contextmanager
def steps(name: str, message: postrider.Received) -> Iterator[list[tuple[str, str]]]:
    say("started", name, message.key)
    try:
        payload = payload_of(message)
        yield [(step.do, step.arg) for step in (payload.give_up if failure_of(message) else payload.steps)]
    finally:
        say("ended", name, message.key)


def on_command(obey: Callable[[str], object]) -> None:
    """Call obey in another thread for each line of stdin."""

    def read() -> None:
        # At its exit, Python would wait for the lock of the buffered sys.stdin.
        for line in open(0, "rb", buffering=0, closefd=False):
            command = line.decode().strip()
            try:
                obey(command)
                say("done", command)
            except Exception as error:
                say("failed", command, repr(error))
        os._exit(1)  # the test is gone

    threading.Thread(target=read, daemon=True).start()


def obey_commands(connect: Callable[[], AbstractContextManager[Any]], query: Callable[[], object]) -> None:
    held = ExitStack()

    def obey(command: str) -> None:
        if command == "query":
            query()
        elif command == "hold":
            for _ in range(DESCRIPTION["pool"]):
                held.enter_context(connect())
        else:
            held.close()

    on_command(obey)


def run_separately(calls: list[Callable[..., object]]) -> None:
    """Run the first call in the main thread, where it gets the signals, and the others until it returns."""
    stop = threading.Event()
    others = [threading.Thread(target=copy_context().run, args=[partial(call, stop=stop)]) for call in calls[1:]]
    for thread in others:
        thread.start()
    try:
        calls[0]()
    finally:
        stop.set()
        for thread in others:
            thread.join()
