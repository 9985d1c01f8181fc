"""Collects the scenario files that the `raftsim_scenarios` option selects."""

from glob import glob
from pathlib import Path
from typing import Final

import pytest

_SUFFIXES: Final = (".yaml", ".yml", ".json")
_FILES: Final = pytest.StashKey[set[Path]]()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addini("raftsim_scenarios", "patterns for the scenario files to run as tests", type="args")
    parser.addini("raftsim_scenario_seeds", "the number of seeds for each scenario file (default: 1)", default="1")


def pytest_sessionstart(session: pytest.Session) -> None:
    config = session.config
    files = config.stash[_FILES] = set()
    for pattern in config.getini("raftsim_scenarios"):
        names = glob(pattern, root_dir=config.rootpath, recursive=True)
        matches = {(config.rootpath / name).resolve() for name in names if name.endswith(_SUFFIXES)}
        if not matches:
            raise pytest.UsageError(f"raftsim_scenarios: {pattern!r} matches no scenario file in {config.rootpath}")
        files |= matches
    if files and not config.option.file_or_dir and config.invocation_params.dir == config.rootpath:
        searched = [Path(argument).resolve() for argument in config.args]  # `testpaths` may leave the files out.
        config.args += [str(file) for file in sorted(files) if not any(map(file.is_relative_to, searched))]


def pytest_collect_file(file_path: Path, parent: pytest.Collector) -> pytest.Collector | None:
    files = parent.config.stash.get(_FILES, None)
    if not files or file_path.resolve() not in files:
        return None
    from raftsim.pytest_plugin.scenario_items import ScenarioFile  # noqa: PLC0415 - see pytest_plugin

    return ScenarioFile.for_path(parent, file_path)
