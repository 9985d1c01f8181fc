"""A pytest plugin that hides the user's clusters, proxies, and state directory from every test."""

import json
import os
from collections.abc import Generator

import pytest

from benchmarks.isolation import SYSTEM_PROXY_OVERRIDE, is_proxy_variable, isolate
from raftsim.agent.client_environment import reach_loopback

_INSTALLING_MARKERS = ("downloads", "go")

# xdist's workers start after the proxy variables are gone, so they inherit this copy.
_proxies = {name: value for name, value in os.environ.items() if is_proxy_variable(name)}
_INSTALLER_PROXIES = json.loads(os.environ.setdefault("TEST_INSTALLER_PROXIES", json.dumps(_proxies)))

# A hook would be too late, because some test modules copy the environment when they're imported.
isolate()
# An interactive bash would add the tests' commands to the user's history, and truncate it to 500 lines.
os.environ.update(HISTFILE="", LESSHISTFILE="-")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Generator[None, object, object]:
    """Let tests that install packages use the proxy, except for loopback addresses."""
    with pytest.MonkeyPatch.context() as patch:
        if any(map(item.get_closest_marker, _INSTALLING_MARKERS)):
            patch.delenv(SYSTEM_PROXY_OVERRIDE)
            for name, value in (_INSTALLER_PROXIES | reach_loopback(_INSTALLER_PROXIES)).items():
                patch.setenv(name, value)
        return (yield)
