"""Runs ministack on a free port of loopback, prints its URL, and ends with its standard input."""

import asyncio
import os
import socket
import sys
import threading
import time
from types import SimpleNamespace
from unittest import mock

os.environ["LOG_LEVEL"] = "ERROR"
os.environ["SERVICES"] = "sqs,sns,sts,dynamodb,events,s3"
# At its start, ministack removes containers that it takes for its own. There is no Docker here.
os.environ["DOCKER_HOST"] = "unix:///nonexistent/docker.sock"

from hypercorn.asyncio import serve
from hypercorn.config import Config
from ministack.app import app
from ministack.services import sqs


def receive_at_one_moment(queue, *arguments, collect=sqs._collect_msgs):
    """Moves dead letters and collects messages with one reading of the clock.

    ministack reads the clock for each step. If a message becomes visible between the two, it is
    received more often than maxReceiveCount allows. SQS moves it to the dead-letter queue:
    https://docs.aws.amazon.com/AWSSimpleQueueService/latest/SQSDeveloperGuide/sqs-dead-letter-queues.html
    """
    now = time.time()
    with mock.patch.object(sqs, "time", SimpleNamespace(time=lambda: now)):
        sqs._dlq_sweep(queue)
        return collect(queue, *arguments)


sqs._collect_msgs = receive_at_one_moment


def end_with_input():
    sys.stdin.read()
    os._exit(0)


listener = socket.create_server(("127.0.0.1", 0), backlog=128)
config = Config()
config.bind = [f"fd://{listener.fileno()}"]
config.keep_alive_timeout = 75
config.loglevel = "ERROR"
threading.Thread(target=end_with_input, daemon=True).start()
print("http://127.0.0.1:%d" % listener.getsockname()[1], flush=True)
asyncio.run(serve(app, config))
