"""verify_webhook and the two receivers."""

import hmac
import logging
import socket
import unittest
from base64 import b64decode, b64encode
from unittest import mock

import asyncpg
import drivers
import psycopg
from django.test import Client, override_settings
from django.urls import clear_url_caches, path
from sqlalchemy import create_engine
from starlette.applications import Starlette
from starlette.routing import Route
from vectors import VECTORS, received, to_bytes

import postrider
from postrider import PermanentError, Snooze, UnavailableError, WebhookError

GOOD = VECTORS["webhook"][0]
urlpatterns = []


def to_django(case, handler, method="POST", **options):
    urlpatterns[:] = [path("hooks", postrider.webhook_view(case["secrets"], handler, **options))]
    clear_url_caches()
    headers = dict(case["headers"])
    content_type = headers.pop("content-type", "")
    middleware = ["django.middleware.csrf.CsrfViewMiddleware"]
    with override_settings(ROOT_URLCONF=__name__, MIDDLEWARE=middleware, ALLOWED_HOSTS=["*"]):
        client, body = Client(enforce_csrf_checks=True), to_bytes(case["body"])
        answer = client.generic(method, "/hooks", body, headers=headers, CONTENT_TYPE=content_type)
    return answer.status_code, {name.lower(): value for name, value in answer.items()}, answer.content


def to_asgi(case, handler, method="POST", **options):
    async def handle(m):
        if pending := handler(m):
            await pending

    body, sent = to_bytes(case["body"]), []
    parts = [{"body": body[:3], "more_body": True}, {"body": body[3:]}]

    async def receive():
        return {"type": "http.request"} | parts.pop(0)

    async def send(event):
        sent.append(event)

    app = Starlette(routes=[Route("/hooks", postrider.aio.webhook_app(case["secrets"], handle, **options))])
    headers = [(name.encode(), value.encode()) for name, value in case["headers"].items()]
    drivers.wait(app({"type": "http", "method": method, "path": "/hooks", "headers": headers}, receive, send))
    return sent[0]["status"], {name.decode(): value.decode() for name, value in sent[0]["headers"]}, sent[1]["body"]


class Receiver:
    def post(self, case, handler=lambda m: None, **options):
        with mock.patch("postrider._webhook.time", time=lambda: case["now"]):
            return self.send(case, handler, **options)

    def test_vectors(self):
        for case in VECTORS["webhook"]:
            with self.subTest(case["name"]):
                got = []
                if "status" not in case and "secret" in case["refuse"]:
                    self.assertRaises(ValueError, self.post, case)
                    continue
                status, headers, _ = self.post(case, got.append)
                self.assertEqual(status, case.get("status", 400))
                self.assertEqual(got, [received(case["message"])] if "message" in case and status == 204 else [])
                self.assertLessEqual(case.get("responseHeaders", {}).items(), headers.items())

    def test_limits(self):
        size = len(GOOD["body"])
        self.assertEqual(self.post(GOOD, max_bytes=size)[0], 204)
        self.assertEqual(self.post(GOOD, max_bytes=size - 1)[0], 413)
        self.assertEqual(self.post(GOOD, method="GET")[0], 405)

    def test_a_body_above_the_default_limit_of_django(self):
        headers, body = dict(GOOD["headers"]), "x" * (3 << 20)
        signed = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.{body}".encode()
        key = b64decode(GOOD["secrets"][0].removeprefix("whsec_"))
        headers["webhook-signature"] = "v1," + b64encode(hmac.digest(key, signed, "sha256")).decode()
        self.assertEqual(self.post(GOOD | {"headers": headers, "body": body})[0], 204)

    def test_the_answer_tells_the_relay_what_failed(self):
        def refuse(m):
            raise WebhookError(422, "no such order")

        status, headers, _ = self.post(GOOD, refuse)
        self.assertEqual((status, headers["postrider-error"]), (422, "permanent"))

        with socket.socket() as closed:  # ours, and it does not listen
            closed.bind(("127.0.0.1", 0))
            url = f"postgresql://127.0.0.1:{closed.getsockname()[1]}/none"
            handlers = [
                (500, lambda m: {}["private"]),
                (500, lambda m: drivers.admin("SELECT 'private'::int")),
                (500, lambda m: socket.create_connection(closed.getsockname())),
                (503, lambda m: drivers.admin("DO $$ BEGIN RAISE 'private' USING ERRCODE = 'admin_shutdown'; END $$")),
                (503, lambda m: psycopg.connect(url)),
                (503, lambda m: create_engine(url.replace("://", "+psycopg2://")).connect()),
            ]
            if self.send is to_asgi:
                handlers.append((503, lambda m: asyncpg.connect(url)))
            for n, (want, handler) in enumerate(handlers):
                with self.subTest(n), self.assertLogs("postrider"):
                    status, _, body = self.post(GOOD, handler)
                    self.assertEqual(status, want)
                    self.assertNotIn(b"private", body)

    def test_the_errors_of_a_worker_mean_the_same(self) -> None:
        cases = [
            (PermanentError("private"), 422, {"postrider-error": "permanent"}),
            (UnavailableError("private"), 503, {}),
            (ExceptionGroup("as from a TaskGroup", [UnavailableError("private")]), 503, {}),
            (Snooze(30, "private"), 429, {"postrider-snooze": "30"}),
            (Snooze(0.25), 429, {"postrider-snooze": "0.25"}),
            (Snooze(-1), 429, {"postrider-snooze": "0"}),
            (Snooze(1e10), 429, {"postrider-snooze": "315360000"}),
        ]
        for error, want, want_headers in cases:
            logs = self.assertNoLogs if want == 429 else self.assertLogs
            with self.subTest(repr(error)), logs("postrider"):
                status, headers, body = self.post(GOOD, mock.Mock(side_effect=error))
                own = {name: value for name, value in headers.items() if name.startswith("postrider-")}
                self.assertEqual((status, own), (want, want_headers))
                self.assertNotIn(b"private", body)


class Django(Receiver, unittest.TestCase):
    send = staticmethod(to_django)

    def setUp(self):
        logging.getLogger("django.request").disabled = True


class ASGI(Receiver, unittest.TestCase):
    send = staticmethod(to_asgi)

    def setUp(self):
        self.enterContext(mock.patch.dict("os.environ", DJANGO_ALLOW_ASYNC_UNSAFE="1"))


class Verify(unittest.TestCase):
    def test_a_file_of_secrets_and_names_in_any_case(self):
        file = f"\ufeff# old\r\nwhsec_{'A' * 32}\r\n\r\n{GOOD['secrets'][0]}\r\n"
        args = file, {name.title(): value for name, value in GOOD["headers"].items()}
        with mock.patch("postrider._webhook.time", time=lambda: GOOD["now"]):
            self.assertEqual(postrider.verify_webhook(*args, to_bytes(GOOD["body"])), received(GOOD["message"]))
            self.assertRaises(WebhookError, postrider.verify_webhook, *args, b"other")
            self.assertRaises(TypeError, postrider.verify_webhook, *args, GOOD["body"])

    def test_no_secret_is_an_error(self):
        for secrets in ("", [], [""], ["whsec_"]):
            self.assertRaises(ValueError, postrider.webhook_view, secrets, print)
        self.assertRaisesRegex(TypeError, "not bytes", postrider.webhook_view, b"whsec_", print)
