"""Load the published results from published.json."""

import json
from functools import cache
from importlib.resources import files
from typing import Any

from raftsim.measure.published.experiment_result import Curve


@cache
def published(experiment: str) -> dict[str, Curve]:
    """Return an experiment's published curves, keyed by series name."""
    return {
        name: Curve(data["mean_ms"], tuple((fraction, time) for fraction, time in data["points"]))
        for name, data in published_data(experiment).items()
    }


def published_data(experiment: str) -> dict[str, Any]:
    """Return an experiment's raw published results. The format depends on the experiment."""
    text = files("raftsim.measure.published").joinpath("published.json").read_text(encoding="utf-8")
    data: dict[str, Any] = json.loads(text)[experiment]
    return data
