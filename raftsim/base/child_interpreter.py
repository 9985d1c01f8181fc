"""Runs a function in another interpreter, which imports from the same directories as this one.

A worker reads requests from its standard input, but responds on a dedicated pipe. Anything may write to its standard
output, including a `sitecustomize` module or a `.pth` file before the worker's own code has started.
"""

import errno
import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from io import FileIO
from pkgutil import resolve_name
from typing import Any, Final, NamedTuple

_RUN_WORKER: Final = "raftsim.base.child_interpreter:_run_worker"  # A mutant's copy has another `__name__`.
_PROGRAM: Final = (
    "import json, sys; function, arguments, sys.path[:] = json.loads(sys.argv.pop()); "
    "import pkgutil; pkgutil.resolve_name(function)(*arguments)"
)


class WorkerLaunch(NamedTuple):
    """Pass `command` and `options` to `Popen` or asyncio's equivalent. The caller then owns `responses`."""

    command: list[str]
    options: dict[str, Any]
    responses: FileIO


def python_command(function: str, *arguments: object) -> list[str]:
    """Return a command that calls `function`, which is a "module:name", with arguments that JSON can encode.

    Raises OSError if this program has no interpreter.
    """
    if not sys.executable or getattr(sys, "frozen", False):  # A frozen program would start a copy of itself.
        raise OSError(errno.ENOEXEC, "sys.executable isn't a Python interpreter")
    path = [entry for entry in sys.path if isinstance(entry, str)]  # Imports ignore the others too.
    return [sys.executable, "-P", "-c", _PROGRAM, json.dumps([function, arguments, path])]


@contextmanager
def launching_worker(function: str, *arguments: object) -> Iterator[WorkerLaunch]:
    """Prepare a worker that calls `function(requests, responses, *arguments)`. Start it inside the block."""
    read_fd, write_fd = os.pipe()
    responses = FileIO(read_fd)
    try:
        handle, inheritance = _share(write_fd)
        command = python_command(_RUN_WORKER, handle, function, *arguments)
        streams = {"stdin": subprocess.PIPE, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        yield WorkerLaunch(command, streams | inheritance, responses)
    except BaseException:
        responses.close()
        raise
    finally:
        os.close(write_fd)  # Otherwise, the responses wouldn't end when the worker exits.


def _run_worker(handle: int, function: str, *arguments: object) -> None:
    with open(os.dup(0), "rb") as requests, open(_adopt(handle), "wb") as responses:
        with open(os.devnull, "rb") as nothing:  # The worker may run a user's code, which must not read the requests.
            os.dup2(nothing.fileno(), 0)
        os.set_inheritable(responses.fileno(), False)  # noqa: FBT003
        main: Callable[..., None] = resolve_name(function)
        main(requests, responses, *arguments)


if sys.platform == "win32":
    import msvcrt

    def _share(fd: int) -> tuple[int, dict[str, Any]]:
        """Return the number by which a child can open `fd`, and the options that make it inherit `fd`."""
        os.set_inheritable(fd, True)  # noqa: FBT003
        handle = msvcrt.get_osfhandle(fd)
        return handle, {"startupinfo": subprocess.STARTUPINFO(lpAttributeList={"handle_list": [handle]})}

    def _adopt(handle: int) -> int:
        return msvcrt.open_osfhandle(handle, os.O_WRONLY)

else:

    def _share(fd: int) -> tuple[int, dict[str, Any]]:
        return fd, {"pass_fds": (fd,)}

    def _adopt(handle: int) -> int:
        return handle
