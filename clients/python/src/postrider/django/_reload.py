"""Runs postrider_work in a subprocess, and restarts it when the project's source changes.

Django's reloader watches from inside the process that it restarts. It would not let handlers finish, and outside of
runserver it ends at a syntax error in the settings or models.
"""

import os
import signal
import subprocess
import sys
import sysconfig
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from django.apps import apps
from django.utils.autoreload import get_child_arguments

from .. import _signals

_SUPERVISOR_VARIABLE = "POSTRIDER_RELOADER_PID"
_POLL_SECONDS = 0.5
_INSTALLED_PACKAGES = {"site-packages", "dist-packages"}


def is_supervised() -> bool:
    return _SUPERVISOR_VARIABLE in os.environ


def stop_with_supervisor() -> None:
    """Shut down gracefully if the supervisor is killed. On Windows, a process cannot see that from its parent's id."""
    supervisor = int(os.environ.pop(_SUPERVISOR_VARIABLE))

    def watch() -> None:
        while os.getppid() == supervisor:
            time.sleep(_POLL_SECONDS)
        os.kill(os.getpid(), signal.SIGTERM)

    if os.name == "posix":
        threading.Thread(target=watch, name="postrider-reload", daemon=True).start()


def supervise(say: Callable[[str], object]) -> None:
    """Run this command again after each change, until SIGINT or SIGTERM. Two workers never overlap."""
    roots = _source_roots()
    env = {**os.environ, _SUPERVISOR_VARIABLE: str(os.getpid())}
    with _signals.trap([signal.SIGTERM, signal.SIGINT]) as trap:
        while not trap.caught:
            before = _modification_times(roots)
            # In its own session, the worker misses Ctrl-C. With our SIGTERM, that would be two signals, and kill it.
            worker = subprocess.Popen(get_child_arguments(), env=env, start_new_session=True)
            try:
                while not trap.caught:
                    time.sleep(_POLL_SECONDS)
                    if changes := before.items() ^ _modification_times(roots).items():
                        path, _ = min(changes)
                        say(f"{path} has changed. Reloading.")
                        break
                    if worker.returncode is None and worker.poll() is not None:
                        say(f"The worker exited with code {worker.returncode}. It starts again when a file changes.")
                worker.terminate()
                worker.wait()
            finally:
                worker.kill()  # in case of a second interrupt


def _source_roots() -> set[Path]:
    """Return the directories of the project and its apps, without those of Python and installed packages."""
    standard_library = Path(sysconfig.get_path("stdlib")).resolve()
    paths = {Path(path).resolve() for path in [*sys.path, *(app.path for app in apps.get_app_configs())]}
    return {
        path
        for path in paths
        if not path.is_relative_to(standard_library) and _INSTALLED_PACKAGES.isdisjoint(path.parts)
    }


def _is_source_directory(path: Path) -> bool:
    if path.name in ("__pycache__", "node_modules"):
        return False
    return path.name.isidentifier() and not os.path.exists(path / "pyvenv.cfg")


def _modification_times(roots: set[Path]) -> dict[str, int]:
    times = {}
    for root in roots:
        for directory, subdirectories, files in os.walk(root):
            subdirectories[:] = [name for name in subdirectories if _is_source_directory(Path(directory, name))]
            for name in files:
                if name.endswith(".py") and not name.startswith("."):
                    path = os.path.join(directory, name)
                    with suppress(OSError):  # an editor is replacing the file
                        times[path] = os.stat(path).st_mtime_ns
    return times
