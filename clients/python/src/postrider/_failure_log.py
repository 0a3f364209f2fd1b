"""Logs a handler's errors without flooding the log."""

import threading
import time

from ._relay import log

_WINDOW_SECONDS = 60
_MAX_LINES = 10
_MAX_LINES_FOR_REPEATS = 5  # the others are kept for new errors


class FailureLog:
    def __init__(self, route: str) -> None:
        self.route = route
        self.lock = threading.Lock()
        self.recent: list[tuple[float, str]] = []  # the time and error of each line in the window
        self.left_out = 0

    def write(self, subject: str, text: str, error: BaseException | None = None, stack: str = "") -> None:
        with self.lock:
            if not self.admit(text):
                self.left_out += 1
                return
            left_out, self.left_out = self.left_out, 0
        suffix = f" ({left_out} earlier failures were left out)" if left_out else ""
        if stack:
            suffix += f"\nThe handler is at:\n{stack}"
        log.error("handler failed route=%r %s error=%r%s", self.route, subject, text, suffix, exc_info=error)

    def admit(self, text: str) -> bool:
        now = time.monotonic()
        self.recent = [(at, logged) for at, logged in self.recent if now - at < _WINDOW_SECONDS]
        is_repeat = any(logged == text for _, logged in self.recent)
        if len(self.recent) >= (_MAX_LINES_FOR_REPEATS if is_repeat else _MAX_LINES):
            return False
        self.recent.append((now, text))
        return True
