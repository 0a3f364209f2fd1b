"""The threads of a sync worker. All handlers share them, because in Django each thread has its own connection."""

import threading
from collections.abc import Callable
from queue import Empty, SimpleQueue

from . import _django_state
from ._relay import log

_IDLE_SECONDS = 60

# A job returns what to do once its thread can take the next job, or None to end the thread.
Job = Callable[[], Callable[[], object] | None]


class Threads:
    def __init__(self, name: str) -> None:
        self.name = name
        self.lock = threading.Lock()
        self.alive: set[threading.Thread] = set()
        self.idle: list[SimpleQueue[Job | None]] = []  # the last is used first, so that the others expire
        self.is_closed = False

    def submit(self, job: Job) -> None:
        with self.lock:
            if self.idle:
                self.idle.pop().put(job)
                return
            jobs: SimpleQueue[Job | None] = SimpleQueue()
            jobs.put(job)
            thread = threading.Thread(target=self.serve, args=(jobs,), name=self.name, daemon=True)
            thread.start()
            self.alive.add(thread)

    def close(self) -> None:
        """Let each thread end after its job."""
        with self.lock:
            self.is_closed = True
            while self.idle:
                self.idle.pop().put(None)

    def running(self) -> set[threading.Thread]:
        with self.lock:
            return set(self.alive)

    def serve(self, jobs: SimpleQueue[Job | None]) -> None:
        try:
            while self.run_next(jobs):
                pass
        finally:
            _django_state.release_connections(exiting=True)
            with self.lock:
                self.alive.discard(threading.current_thread())

    def run_next(self, jobs: SimpleQueue[Job | None]) -> bool:
        job = self.wait(jobs)
        finish = job() if job else None
        if finish is None:
            return False
        with self.lock:
            if self.is_closed:
                jobs.put(None)
            else:
                self.idle.append(jobs)
        try:
            finish()
        except Exception:  # the thread may already have its next job
            log.exception("cannot report the result of a handler")
        return True

    def wait(self, jobs: SimpleQueue[Job | None]) -> Job | None:
        try:
            return jobs.get(timeout=_IDLE_SECONDS)
        except Empty:
            with self.lock:
                if jobs in self.idle:
                    self.idle.remove(jobs)
                    return None
            return jobs.get()
