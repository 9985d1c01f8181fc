"""The pytest plugin's entry point.

pytest loads this module in every project that has raftsim installed, so it must work with any version of pytest. The
rest of raftsim isn't imported until a test uses one of the fixtures.

- `live_hooks.py`, `virtual_hooks.py`, `virtual_state.py`: always loaded, so they import the simulator and the servers
  only inside functions
- `live_clusters.py`, `virtual_runs.py`: loaded when a test needs them
"""

from __future__ import annotations

import inspect

import pytest

# The fixtures need the stash from pytest 7 and the hook wrappers from pluggy 1.1.
if hasattr(pytest, "StashKey") and "wrapper" in inspect.signature(pytest.hookimpl).parameters:
    pytest_plugins = ["raftsim.pytest_plugin.live_hooks", "raftsim.pytest_plugin.virtual_hooks"]
else:

    def pytest_report_header() -> str:
        return "raftsim: fixtures are disabled, because they require pytest 7 and pluggy 1.1 or later"
