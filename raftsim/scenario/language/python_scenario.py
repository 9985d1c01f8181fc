"""Load Python scenarios, which are useful when a scenario needs loops.

The file defines a function `scenario(c)` that receives a `Cluster`. An optional `HEAD` dictionary holds the keys that
would precede the steps in a YAML file. The module docstring is the scenario's description.
"""

import traceback
from inspect import isasyncgenfunction, iscoroutinefunction, isgeneratorfunction
from pathlib import Path
from typing import Any

from raftsim.base.lazy_imports import finish_imports
from raftsim.scenario.language.problems import BadScenario, Problem
from raftsim.scenario.language.read_scenario import scenario_from_head
from raftsim.scenario.model.scenario_model import Scenario


def program(text: str, file: str) -> Scenario:
    """Execute a Python file and return the scenario it defines. Raises BadScenario if that fails."""
    finish_imports()  # The file may patch raftsim, or change the import path.
    module: dict[str, Any] = {"__name__": Path(file).stem, "__file__": file}
    try:
        exec(compile(text, file, "exec"), module)
    except SyntaxError as error:
        raise BadScenario(
            file, [Problem(error.lineno or 1, error.offset or 1, f"invalid Python: {error.msg}")]
        ) from None
    except (Exception, SystemExit) as error:  # noqa: BLE001 - user code can raise anything
        raise BadScenario(file, [Problem(line_in(file, error), 1, error_text(error))]) from None
    function = module.get("scenario")
    head = module.get("HEAD", {})
    if not callable(function):
        raise BadScenario(
            file, [Problem(1, 1, "a Python scenario must define a function 'scenario' that takes the cluster")]
        )
    if isgeneratorfunction(function) or iscoroutinefunction(function) or isasyncgenfunction(function):
        problem = "'scenario' can't use 'async' or 'yield', because its steps would never run"
        raise BadScenario(file, [Problem(function.__code__.co_firstlineno, 1, problem)])
    if not isinstance(head, dict):
        raise BadScenario(file, [Problem(1, 1, "'HEAD' must be a dictionary, such as {'cluster': {'nodes': 5}}")])
    description = " ".join((module.get("__doc__") or "").split())
    return scenario_from_head(
        {"name": Path(file).stem.replace("_", "-"), "about": description, **head}, file, text, function
    )


def error_text(error: BaseException) -> str:
    """Format an exception from a Python scenario, without its location."""
    return error.summary() if isinstance(error, BadScenario) else f"{type(error).__name__}: {error}"


def line_in(file: str, error: BaseException) -> int:
    """Return the line number of the innermost traceback frame in `file`."""
    frames = traceback.extract_tb(error.__traceback__)
    return next((frame.lineno or 1 for frame in reversed(frames) if frame.filename == file), 1)
