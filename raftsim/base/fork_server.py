"""A process that imports a program once, and then forks a copy of itself for each request to run that program.

Usage: `python -m raftsim.base.fork_server SOCKET_FD MODULE:FUNCTION [MODULE...]`. It exits when stdin is closed.

A request is a datagram that has a marshaled (directory, environment, arguments). It carries a connection, followed by
the descriptors that become 0, 1, 2, and so on. The connection receives the new process's ID, and later its exit code.

The new process's parent is a *monitor*, which stands in for the requester and exits when the connection is closed. So
`system.die_with_parent` ties the process to the requester.

The fork server in `multiprocessing` can't do that. It's also shared with the user's code, and needs a short TMPDIR.
"""

import gc
import marshal
import os
import signal
import socket
import sys
from contextlib import suppress
from importlib import import_module
from pkgutil import resolve_name
from threading import Thread
from typing import Final, NoReturn

from raftsim.base import system

READY: Final = b"ready\n"
_REQUEST_BYTES: Final = 1 << 22  # more than Linux allows in a datagram
_DESCRIPTORS: Final = 8


def serve(requests: socket.socket) -> bool:
    """Return True in each new process, which should run the program, and False in this one when it's done."""
    gc.freeze()  # A collection would copy every shared page.
    signal.signal(system.SIGCHLD, _reap)
    os.write(1, READY)
    inputs = system.poll()  # `select` rejects a descriptor above 1023, and the socket keeps the requester's number.
    inputs.register(0, system.POLLIN)
    inputs.register(requests, system.POLLIN)
    with requests:
        while 0 not in dict(inputs.poll()):
            request, descriptors, flags, _ = system.recv_fds(requests, _REQUEST_BYTES, _DESCRIPTORS)
            if not flags and system.fork() == 0:
                break
            for descriptor in descriptors:
                os.close(descriptor)
        else:
            return False
    signal.signal(system.SIGCHLD, signal.SIG_DFL)
    connection, *streams = descriptors
    if pid := system.fork():
        for stream in streams:
            os.close(stream)
        _monitor(pid, connection)
    os.close(connection)
    _take_over(streams, *marshal.loads(request))
    return True


def _reap(*_: object) -> None:
    with suppress(ChildProcessError):
        while os.waitpid(-1, system.WNOHANG)[0]:
            pass


def _monitor(pid: int, connection: int) -> NoReturn:
    with suppress(OSError):
        os.write(connection, b"%d" % pid)
        Thread(target=_exit_when_closed, args=(connection,), daemon=True).start()
        os.write(connection, b"%d" % os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
    os._exit(0)


def _exit_when_closed(connection: int) -> NoReturn:
    with suppress(OSError):
        os.read(connection, 1)
    os._exit(0)


def _take_over(streams: list[int], directory: str, environment: dict[str, str], arguments: list[str]) -> None:
    """Give this process what it would have inherited from the requester."""
    system.setsid()
    for number, stream in enumerate(streams):  # They arrive in ascending order, so none is overwritten too early.
        os.dup2(stream, number)
        if stream != number:
            os.close(stream)
    os.chdir(directory)
    os.environ.clear()
    os.environ.update(environment)
    system.tzset()
    sys.argv[1:] = arguments


if __name__ == "__main__":
    _, socket_fd, function, *modules = sys.argv
    main = resolve_name(function)
    for module in modules:
        with suppress(ImportError):  # It may be optional. If it isn't, the program reports the error.
            import_module(module)
    if serve(socket.socket(fileno=int(socket_fd))):
        sys.exit(main())
