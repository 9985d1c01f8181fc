"""A pytest plugin that forks the agents of local clusters, except in tests marked `unforked`."""

import os
import sys

import pytest

from raftsim.local_cluster import local_node
from raftsim.local_cluster.local_node import start_agent
from tests.forked import SERVER_ENVIRONMENT, server_path
from tests.forked.agents import UNFORKED, start_forked_agent


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item):
    # A fixture would start too late for the clusters that a module's tests share.
    with pytest.MonkeyPatch.context() as patch:
        if item.get_closest_marker("unforked"):
            patch.setenv(UNFORKED, "1")
        if sys.platform == "linux":
            patch.setattr(local_node, "start_agent", _start_agent)
        return (yield)


def _start_agent(arguments, log_fd, ready_fd):
    if _interpreter_settings(os.environ) != _interpreter_settings(SERVER_ENVIRONMENT):
        return start_agent(arguments, log_fd, ready_fd)
    return start_forked_agent(server_path, arguments, log_fd, ready_fd)


def _interpreter_settings(environment):
    """Return the variables that a fork would ignore, because Python only reads them when it starts."""
    return {name: value for name, value in environment.items() if name.startswith(("PYTHON", "LD_"))}
