"""The threads of a sync worker.

An application can keep a connection for each thread, as Django does. So all handlers share the threads, and an idle
thread lasts as long as the worker: nothing would return its connection to the application's pool.
"""

import threading
from collections.abc import Callable
from queue import SimpleQueue

from . import _django_state
from ._relay import log

# A job returns what to do once its thread can take the next job, or None to end the thread.
Job = Callable[[], Callable[[], object] | None]


class Threads:
    def __init__(self, name: str) -> None:
        self.name = name
        self.lock = threading.Lock()
        self.alive: set[threading.Thread] = set()
        self.idle: list[SimpleQueue[Job | None]] = []
        self.is_closed = False

    def submit(self, job: Job) -> None:
        with self.lock:
            if self.idle:
                self.idle.pop().put(job)
                return
        self.start(job)

    def start(self, job: Job) -> None:
        """Run the job in a new thread."""
        jobs: SimpleQueue[Job | None] = SimpleQueue()
        jobs.put(job)
        thread = threading.Thread(target=self.serve, args=(jobs,), name=self.name, daemon=True)
        with self.lock:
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
        job = jobs.get()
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
