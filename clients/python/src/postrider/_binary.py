"""Finds the postrider binary."""

import os
import shutil
import sysconfig
from pathlib import Path

from ._errors import WorkerError
from ._version import __version__

ADVICE = (
    "install the wheel for this platform, which includes the binary (pip needs --force-reinstall to replace the same "
    "version), or put `postrider` on the PATH, or pass binary= (see docs/guide/install.md)"
)


def other_release(binary: str, version: object) -> WorkerError:
    """The advice names a file, because the name on PyPI is not ours."""
    return WorkerError(
        f"the package is version {__version__}, but the binary {binary} is version {version}, and both must be of one "
        f"release: run `pip install --force-reinstall ./vendor/postrider-{__version__}-*.whl` with the wheel for this "
        "platform, which includes the binary, and pass no other as binary= (see docs/guide/install.md)"
    )


def find(explicit: str | os.PathLike[str] | None) -> str:
    if explicit is not None:
        if found := shutil.which(os.fspath(explicit)):
            return os.path.abspath(found)
        raise WorkerError(f"binary={os.fspath(explicit)!r} is not an executable file: correct or remove the argument")
    directories = [*_script_directories(), None]  # None means PATH
    for directory in directories:
        if found := shutil.which("postrider", path=directory):
            return os.path.abspath(found)
    for directory in directories:
        if found := shutil.which("postrider", mode=os.F_OK, path=directory):
            raise WorkerError(
                f"{found} is not executable: run chmod +x on it, and check that its file system is not mounted noexec"
            )
    raise WorkerError(f"the postrider binary was not found: {ADVICE}")


def _script_directories() -> list[Path]:
    """Return where the installer may have put this wheel's binary, also with --user, --prefix or --target."""
    from importlib.metadata import distributions

    packages = Path(__file__).parent.parent
    recorded = [
        Path(file.locate()).parent
        for distribution in distributions(name="postrider", path=[str(packages)])
        for file in distribution.files or []
        if file.name in ("postrider", "postrider.exe")
    ]
    # With --target, pip moves the scripts after it has recorded their paths.
    return [packages / "bin", *recorded, Path(sysconfig.get_path("scripts"))]
