"""Start every local cluster's agents from the tests' fork server, as the live fixture does from its own."""

import os
import socket
import threading
import weakref

from raftsim.local_cluster.forked_node import fork_agent
from raftsim.local_cluster.local_node import start_agent

UNFORKED = "TEST_UNFORKED_AGENTS"  # a variable, so that it also reaches the clusters that commands start


class _ThreadData(threading.local):
    def __init__(self):
        self.lifetime = threading.Event()  # any object that is freed when the thread exits


_THIS_THREAD = _ThreadData()


def start_forked_agent(server_path, arguments, log_fd, ready_fd):
    """Replace `start_agent` with the fork server at `server_path()`."""
    if UNFORKED in os.environ:
        return start_agent(arguments, log_fd, ready_fd)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as requests:
        requests.connect(server_path())
        agent = fork_agent(requests, arguments, log_fd, ready_fd)
    if "-die-with-parent" in arguments:
        weakref.finalize(_THIS_THREAD.lifetime, _on_thread_exit, agent, os.getpid())
    return agent


def _on_thread_exit(agent, parent_pid):
    """Imitate Linux, which treats the thread that started a process as its parent."""
    if os.getpid() == parent_pid:  # A fork also discards the other threads' data.
        agent.kill()
