"""Start a local cluster's agents from the fork server. Each agent still has its own PID, sockets, and files."""

import marshal
import os
import signal
import socket
import threading
import weakref

from raftsim.agent.process import DEAD, ProcessId
from raftsim.local_cluster.local_node import start_agent

UNFORKED = "TEST_UNFORKED_AGENTS"  # a variable, so that it also reaches the clusters that commands start


class _ThreadData(threading.local):
    def __init__(self):
        self.lifetime = threading.Event()  # any object that is freed when the thread exits


_THIS_THREAD = _ThreadData()


def fork_agent(server_path, arguments, log_fd, ready_fd):
    """Replace `start_agent` with the fork server at `server_path()`."""
    if UNFORKED in os.environ:
        return start_agent(arguments, log_fd, ready_fd)
    return ForkedAgent(server_path(), arguments, log_fd, ready_fd)


class ForkedAgent:
    """The part of `Popen` that `ClusterNode` and the tests use."""

    def __init__(self, server_path, arguments, log_fd, ready_fd):
        self.returncode = None
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as server, open(os.devnull, "rb") as stdin:
            server.connect(server_path)
            request = marshal.dumps((os.getcwd(), dict(os.environ), arguments, []))
            socket.send_fds(server, [request], [stdin.fileno(), log_fd, log_fd, ready_fd])
            self.pid = int(server.recv(16))
            # Closing the connection means that the parent has exited, so garbage collection must not close it.
            self._connection = server.detach()
        self._process = ProcessId.of(self.pid)
        self._lock = threading.Lock()
        if "-die-with-parent" in arguments:
            weakref.finalize(_THIS_THREAD.lifetime, self._on_thread_exit, os.getpid())

    def _on_thread_exit(self, parent_pid):
        """Imitate Linux, which treats the thread that started a process as its parent."""
        if os.getpid() == parent_pid:  # A fork also discards the other threads' data.
            self.kill()

    def poll(self):
        # The exit code arrives slightly after the process ends, so the connection alone would give a stale answer.
        return None if self._process and self._process.state() != DEAD else self.wait()

    def kill(self):
        if self._process:
            self._process.signal(signal.SIGKILL)

    def wait(self):
        with self._lock:
            if self.returncode is None:
                self.returncode = int(os.read(self._connection, 16))
                os.close(self._connection)
        return self.returncode
