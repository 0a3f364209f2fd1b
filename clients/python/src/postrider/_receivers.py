"""Receivers of webhooks for Django and ASGI. Their status codes tell the relay what to do next."""

import inspect
import logging
from collections.abc import Awaitable, Callable, Mapping
from datetime import timedelta
from typing import Any

from . import _outcome
from ._errors import PermanentError, Snooze, UnavailableError
from ._handler import call, call_async
from ._message import Received
from ._outage import is_outage
from ._webhook import TOLERANCE, Secrets, WebhookError, parse_secrets, respond, verify

_MAX_BYTES = 16 << 20
_TEXT = {"content-type": "text/plain; charset=utf-8"}
_PERMANENT = {**_TEXT, "postrider-error": "permanent"}
_Answer = tuple[int, dict[str, str], str]  # status, headers, body


def webhook_view(
    secrets: Secrets,
    handler: Callable[[Received], None],
    /,
    *,
    tolerance: timedelta = TOLERANCE,
    max_bytes: int = _MAX_BYTES,
) -> Callable[..., Any]:
    """Return a Django view that calls handler(message) for each signed request. It needs no CSRF token or login.

    The answer is 204 if the handler returns, 503 for an UnavailableError or if the database is unavailable,
    422 for a PermanentError, 429 for a Snooze, the status of a WebhookError, and otherwise 500.
    The logger "postrider" gets the handler's errors.
    """
    from django.conf import settings
    from django.http import HttpResponse

    if inspect.iscoroutinefunction(handler):
        raise TypeError("the handler is async, but Django's transactions are not: define it with `def`")
    receiver = _Receiver(secrets, tolerance, max_bytes)

    def view(request: Any) -> Any:
        headers = {name.lower(): value for name, value in request.headers.items()}
        answer = receiver.before_body(request.method, headers)
        if not answer:
            try:
                # Not request.body, which has a smaller limit of its own.
                call(handler, receiver.message(headers, request.read(max_bytes + 1)))
                answer = 204, {}, ""
            except Exception as error:
                answer = _failure(error, headers)
        return HttpResponse(answer[2], status=answer[0], headers=answer[1])

    # As csrf_exempt, login_not_required and non_atomic_requests do. With ATOMIC_REQUESTS, a stranger's
    # request would begin a transaction, and an unavailable database would be a 500.
    vars(view).update(csrf_exempt=True, login_required=False, _non_atomic_requests=set(settings.DATABASES))
    return view


def webhook_app(
    secrets: Secrets,
    handler: Callable[[Received], Awaitable[object]],
    /,
    *,
    tolerance: timedelta = TOLERANCE,
    max_bytes: int = _MAX_BYTES,
) -> Callable[..., Awaitable[None]]:
    """Return an ASGI application that awaits handler(message) for each signed request.

    It answers as `postrider.webhook_view` does.
    """
    return _App(_Receiver(secrets, tolerance, max_bytes), handler)


class _Receiver:
    def __init__(self, secrets: Secrets, tolerance: timedelta, max_bytes: int) -> None:
        if tolerance <= timedelta(0) or max_bytes <= 0:
            raise ValueError("tolerance and max_bytes must be positive")
        self.keys, self.tolerance, self.max_bytes = parse_secrets(secrets), tolerance, max_bytes

    def before_body(self, method: str, headers: Mapping[str, str]) -> _Answer | None:
        if challenge := headers.get("webhook-challenge"):
            return 204, {"webhook-challenge-response": respond(self.keys, challenge)}, ""
        if method != "POST":
            return 405, {"allow": "POST", **_TEXT}, "a webhook is a POST"
        return None

    def message(self, headers: Mapping[str, str], body: bytes) -> Received:
        if len(body) > self.max_bytes:
            raise WebhookError(413, f"the body has more than {self.max_bytes} bytes")
        length = headers.get("content-length", "")
        if length.isdecimal() and len(body) < int(length):
            raise WebhookError(408, "the body did not arrive whole")
        return verify(self.keys, headers, body, self.tolerance)


class _App:
    """A class, because Starlette takes a function for a handler of requests, not for an application."""

    def __init__(self, receiver: _Receiver, handler: Callable[[Received], Awaitable[object]]) -> None:
        self.receiver, self.handler = receiver, handler

    async def __call__(self, scope: Any, receive: Any, send: Any) -> None:
        if scope["type"] != "http":
            return
        headers = {name.decode("latin-1").lower(): value.decode(errors="replace") for name, value in scope["headers"]}
        answer = self.receiver.before_body(scope["method"], headers)
        if not answer:
            body, more = bytearray(), True
            while more and len(body) <= self.receiver.max_bytes:
                event = await receive()
                if event["type"] == "http.disconnect":
                    return
                body += event.get("body", b"")
                more = event.get("more_body", False)
            try:
                await call_async(self.handler, self.receiver.message(headers, bytes(body)))
                answer = 204, {}, ""
            except Exception as error:
                answer = _failure(error, headers)
        pairs = [(name.encode(), value.encode()) for name, value in answer[1].items()]
        await send({"type": "http.response.start", "status": answer[0], "headers": pairs})
        await send({"type": "http.response.body", "body": answer[2].encode()})


def _failure(error: BaseException, headers: Mapping[str, str]) -> _Answer:
    error = _outcome.unwrap(error)
    if isinstance(error, WebhookError):
        return error.status, _PERMANENT if error.status == 422 else _TEXT, str(error)
    if isinstance(error, Snooze):
        seconds = _outcome.of_function(error)["delay_ms"] / 1000
        return 429, {**_TEXT, "postrider-snooze": f"{seconds:.12g}"}, "the handler has snoozed this message"
    logging.getLogger("postrider").error("cannot handle the webhook %r", headers.get("webhook-id"), exc_info=error)
    if isinstance(error, PermanentError):
        return 422, _PERMANENT, "the handler rejects this message; the receiver's log says why"
    if isinstance(error, UnavailableError):
        return 503, _TEXT, "the handler needs something that is unavailable; the receiver's log says what"
    if is_outage(error):
        return 503, _TEXT, "the database is unavailable; the receiver's log says more"
    return 500, _TEXT, "the handler has failed; the receiver's log says why"
