"""Run `raftsim` by forking a process that has already imported it, which cuts startup time by 90%.

`command()` replaces `python -m raftsim` in a command line. Arguments, environment, directory, standard streams,
signals and exit code behave as in a separate process. The PID and other file descriptors don't, so tests that need
those, or the start itself, run the real command. plugin.py also forks the agents of local clusters.
"""

import atexit
import os
import shutil
import socket
import sys
import tempfile
from functools import cache
from pathlib import Path

from raftsim.local_cluster.fork_client import ForkServer

_CLIENT = Path(__file__).with_name("client.py")
# The server outlives the test that happens to start it, so it must not inherit that test's variables.
SERVER_ENVIRONMENT = dict(os.environ)


def command() -> tuple[str, ...]:
    """The words before the arguments of `raftsim`. Other systems than Linux run the real command."""
    if sys.platform != "linux":
        return sys.executable, "-m", "raftsim"
    return sys.executable, "-I", "-S", str(_CLIENT), server_path()


@cache
def server_path() -> str:
    """Start the fork server, and return the path of its socket."""
    # No TemporaryDirectory: multiprocessing forgets exit handlers in its forks, and they would delete the directory.
    # The test that starts the server may have a temporary directory that is short-lived, or too deep for a socket.
    directory = tempfile.mkdtemp(prefix="raftsim-forks-", dir="/tmp")
    atexit.register(shutil.rmtree, directory)
    path = f"{directory}/socket"
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as requests:
        requests.bind(path)
        server = [sys.executable, "-m", "tests.forked.server", str(requests.fileno())]
        ForkServer(server, requests, cwd=Path(__file__).parents[2], env=SERVER_ENVIRONMENT)
    return path
