"""Starts a fork server, and requests processes from it. See base/fork_server.py."""

import atexit
import marshal
import os
import socket
import subprocess
from collections.abc import Sequence
from threading import Lock
from typing import Any, Final

from raftsim.agent.process import DEAD, ProcessId
from raftsim.base import system
from raftsim.base.fork_server import READY
from raftsim.base.forking import close_in_children

_NUMBER_BYTES: Final = 16


class ForkServer:
    """Runs until `close` is called or this process exits. Raises OSError if it fails to start.

    `command` must serve the descriptor of `requests`, and `options` are for `Popen`.
    """

    def __init__(self, command: Sequence[str], requests: socket.socket, **options: Any) -> None:
        self._process = subprocess.Popen(
            command,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            pass_fds=(requests.fileno(),),
            start_new_session=True,  # Ctrl-C in the terminal must not stop the monitors.
            **options,
        )
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        self._stdin = self._process.stdin
        close_in_children(self._stdin, lambda pipe: -1 if pipe.closed else pipe.fileno())
        atexit.register(self.close)
        with self._process.stdout as output:
            if not any(line.endswith(READY) for line in output):
                self.close()
                raise OSError("the fork server failed to start")

    def is_running(self) -> bool:
        return self._process.poll() is None

    def close(self) -> None:
        """Stop the server. The processes that it started keep running."""
        atexit.unregister(self.close)
        self._stdin.close()
        self._process.wait()


class ForkedProcess:
    """A process from the server that reads `requests`, with part of the interface of `Popen`. Raises OSError.

    `descriptors` become the process's descriptors 0, 1, 2, and so on.
    """

    def __init__(self, requests: socket.socket, arguments: Sequence[str], descriptors: Sequence[int]) -> None:
        request = marshal.dumps((os.getcwd(), dict(os.environ), list(arguments)))
        connection, other_end = socket.socketpair(type=socket.SOCK_SEQPACKET)
        with connection, other_end:
            connection.settimeout(None)  # The program may have set a default.
            other_end.settimeout(None)
            system.send_fds(requests, [request], [other_end.fileno(), *descriptors])
            other_end.close()
            if not (pid := connection.recv(_NUMBER_BYTES)):
                raise OSError("the fork server didn't start the process")
            # Closing the connection means that the requester has exited, so garbage collection must not close it.
            self._connection = connection.detach()
        close_in_children(self, lambda process: process._connection)
        self.pid = int(pid)
        self.id = ProcessId.of(self.pid)
        self.returncode: int | None = None
        self._lock = Lock()

    def poll(self) -> int | None:
        # The exit code arrives slightly after the process ends, so the connection alone would give a stale answer.
        return None if self.id and self.id.state() != DEAD else self.wait()

    def kill(self) -> None:
        if self.id:
            self.id.signal(system.SIGKILL)

    def wait(self) -> int:
        with self._lock:
            if self.returncode is None:
                code = os.read(self._connection, _NUMBER_BYTES)
                self.returncode = int(code) if code else -system.SIGKILL  # A tied process dies with its monitor.
                connection, self._connection = self._connection, -1
                os.close(connection)
            return self.returncode
