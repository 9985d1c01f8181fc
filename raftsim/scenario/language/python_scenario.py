"""Reads Python scenarios: files with a function `scenario(c)`, for scenarios that need loops.

The function gets a `Cluster`. The dictionary `HEAD` has the keys that a YAML file has above its steps. The docstring
of the file describes the scenario.
"""

from __future__ import annotations

import traceback
from inspect import isasyncgenfunction, iscoroutinefunction, isgeneratorfunction
from pathlib import Path
from typing import Any

from raftsim.scenario.language.problems import BadScenario, Problem
from raftsim.scenario.language.read_scenario import headed
from raftsim.scenario.model.scenario_model import Scenario


def program(text: str, file: str) -> Scenario:
    """The scenario in a Python file, which is executed for that. Raises BadScenario."""
    module: dict[str, Any] = {"__name__": Path(file).stem, "__file__": file}
    try:
        exec(compile(text, file, "exec"), module)
    except SyntaxError as error:
        raise BadScenario(file, [Problem(error.lineno or 1, error.offset or 1, f"not Python: {error.msg}")]) from None
    except (Exception, SystemExit) as error:  # noqa: BLE001 - whatever a program does
        raise BadScenario(file, [Problem(line_in(file, error), 1, error_text(error))]) from None
    play = module.get("scenario")
    head = module.get("HEAD", {})
    if not callable(play):
        raise BadScenario(file, [Problem(1, 1, "a program needs a function 'scenario', which is given the cluster")])
    if isgeneratorfunction(play) or iscoroutinefunction(play) or isasyncgenfunction(play):
        problem = "'scenario' must be a function without 'async' and 'yield', or its steps are not taken"
        raise BadScenario(file, [Problem(play.__code__.co_firstlineno, 1, problem)])
    if not isinstance(head, dict):
        raise BadScenario(file, [Problem(1, 1, "'HEAD' must be a dictionary, such as {'cluster': {'nodes': 5}}")])
    about = " ".join((module.get("__doc__") or "").split())
    return headed({"name": Path(file).stem.replace("_", "-"), "about": about, **head}, file, text, play)


def error_text(error: BaseException) -> str:
    """The message for an exception in a Python scenario, without its place."""
    return error.told() if isinstance(error, BadScenario) else f"{type(error).__name__}: {error}"


def line_in(file: str, error: BaseException) -> int:
    """The last line of `file` in the traceback of this exception."""
    frames = traceback.extract_tb(error.__traceback__)
    return next((frame.lineno or 1 for frame in reversed(frames) if frame.filename == file), 1)
