"""The tests' fork server. It runs the real entry point for each command that client.py or agents.py asks for."""

import atexit
import importlib
import os
import signal
import socket
import sys
import warnings
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import raftsim.cli.commands.agent
from raftsim.__main__ import main
from raftsim.base import lazy_imports, system
from raftsim.base.fork_server import serve
from raftsim.local_cluster import local_node
from tests.forked.agents import start_forked_agent

PRELOADED = ("cli", "agent", "scenario", "sim")  # with these, most commands import nothing more
IGNORED_SIGNALS = "TEST_IGNORED_SIGNALS"  # only client.py sets it


def _import_commands() -> None:
    """Load the modules that commands need, but leave the proxies that a real command would have."""
    lazy_imports.defer_imports()
    root = Path(raftsim.__path__[0])
    for package in PRELOADED:
        for path in sorted((root / package).rglob("[!_]*.py")):
            with suppress(ImportError):  # of an optional dependency
                importlib.import_module(".".join(("raftsim", *path.relative_to(root).with_suffix("").parts)))
    count = 0
    while count < len(sys.modules):
        count = len(sys.modules)
        for _, _, proxy in lazy_imports.deferred_imports():
            proxy.resolve()


def _run() -> int:
    if (ignored := os.environ.pop(IGNORED_SIGNALS, None)) is not None:
        system.die_with_parent()  # The command is killed if its client is.
        for number in ignored.split():
            signal.signal(int(number), signal.SIG_IGN)
    if os.environ.get("PYTHONWARNINGS") == "error":  # Python only reads this variable when it starts.
        warnings.simplefilter("error")
    sys.path[0] = os.getcwd()
    stdout: Any = sys.stdout
    stdout.reconfigure(line_buffering=os.isatty(1))
    if sys.argv[1:2] == ["test"]:  # It never has proxies. Nor does an agent, whose modules were loaded first.
        lazy_imports.finish_imports()
    return main()


def _end(codes: list[int]) -> None:
    """End without taking down all modules, which takes longer than most commands."""
    for stream in (sys.stdout, sys.stderr):
        with suppress(OSError):
            stream.flush()
    os._exit(*codes)


if __name__ == "__main__":
    codes: list[int] = []
    if "COVERAGE_PROCESS_START" not in os.environ:  # coverage saves its data still later
        atexit.register(_end, codes)  # before the commands are imported, and so called after their functions
    requests = socket.socket(fileno=int(sys.argv[1]))
    path = requests.getsockname()
    local_node.start_agent = partial(start_forked_agent, lambda: path)
    _import_commands()
    codes.append(_run() if serve(requests) else 0)
    sys.exit(*codes)
