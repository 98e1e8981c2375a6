"""Makes a process see another number of processors, and so start the threads of another machine."""

import atexit
import functools
import pathlib
import shutil
import subprocess
import tempfile

from . import options, process_faults


@functools.cache
def library() -> pathlib.Path:
    folder = pathlib.Path(tempfile.mkdtemp(prefix="aviary-processors-"))
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    built, source = folder / "processors.so", pathlib.Path(__file__).with_suffix(".c")
    subprocess.run([str(process_faults.compiler()), "-shared", "-fPIC", "-o", built, source, "-ldl"], check=True)
    # Some servers run as another user.
    for path in (folder, built):
        path.chmod(0o755)
    return built


def seeing(count: int) -> dict[str, str]:
    """Variables for the process's environment."""
    return {"LD_PRELOAD": str(library()), "VISIBLE_PROCESSORS": str(count)}


def for_client_loops() -> dict[str, str]:
    """Variables that give a server the run's number of client loops, up to four, without a change to its zoo.cfg."""
    return seeing(options.client_loops() + 1)


def env_command(preload: str | pathlib.Path) -> list[str]:
    """The same as the start of a command. `preload` is the library's path under that command's root."""
    return ["env", *(f"{name}={value}" for name, value in (for_client_loops() | {"LD_PRELOAD": preload}).items())]
