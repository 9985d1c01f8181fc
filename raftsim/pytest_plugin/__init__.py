"""The pytest plugin's entry point.

pytest loads this module in every project that has raftsim installed, so it must work with any version of pytest. The
rest of raftsim isn't imported until a test uses one of the fixtures.

- `live_hooks.py`, `virtual_hooks.py`: the fixtures and markers for live servers and for virtual time. Like
  `virtual_state.py`, they're always loaded, so they import the simulator and the servers only inside functions.
- `shell_variables.py`: always loaded, because it records the environment that pytest started with
- `report_section.py`: always loaded, because both kinds of cluster add to a failed test's report
- `redirect_notice.py`: always loaded, because pytest-xdist's main process prints the notice
- `evidence_summary.py`, `scenario_files.py`: the hooks for property tests and scenario files, also always loaded
- `search_summary.py`: always loaded, because pytest-xdist's main process prints the summary
- `short_tracebacks.py`: always loaded, because any test may use a `Cluster`
- `installed_bytecode.py`: always loaded, to keep pytest from recompiling the rest of raftsim
- `live_clusters.py`, `default_port.py`, `virtual_runs.py`, `scenario_items.py`: loaded when a test needs them
"""

import pytest

from raftsim.base.signatures import signature_of

# The fixtures need the stash from pytest 7 and the hook wrappers from pluggy 1.1.
if hasattr(pytest, "StashKey") and "wrapper" in signature_of(pytest.hookimpl).parameters:
    pytest_plugins = [
        "raftsim.pytest_plugin.live_hooks",
        "raftsim.pytest_plugin.virtual_hooks",
        "raftsim.pytest_plugin.evidence_summary",
        "raftsim.pytest_plugin.installed_bytecode",
        "raftsim.pytest_plugin.scenario_files",
        "raftsim.pytest_plugin.search_summary",
        "raftsim.pytest_plugin.short_tracebacks",
    ]
else:

    def pytest_report_header() -> str:
        return "raftsim: fixtures are disabled, because they require pytest 7 and pluggy 1.1 or later"
