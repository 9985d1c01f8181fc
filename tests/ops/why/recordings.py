"""Surveys of real servers, which `raftsim why` saved to the file in RAFTSIM_WHY_RECORD.

Each file is named PRODUCT.SITUATION.ACCESS. A stuck Nomad, Consul, or Vault follower had a file size limit, and stuck
etcd followers lost every packet over 1,400 bytes. A hanging disk never returned from a sync. In these situations, a
write was attempted before the survey. `leader-only` means that a firewall rejected the followers' API ports, and
`weak-token` that the token only had operator:read.
"""

import gzip
from collections.abc import Callable
from dataclasses import replace
from functools import cache
from pathlib import Path

from raftsim.products.observation import Observation, Survey
from tests.products.survey_json import load_survey

_DIRECTORY = Path(__file__).with_name("recorded")
NAMES = sorted(path.name.removesuffix(".json.gz") for path in _DIRECTORY.glob("*.json.gz"))


@cache
def recorded(name: str) -> Survey:
    return load_survey(gzip.decompress((_DIRECTORY / f"{name}.json.gz").read_bytes()).decode())


def edited(survey: Survey, edit: Callable[[Observation], Observation | None]) -> Survey:
    """Apply `edit` to every observation, and drop those for which it returns None."""
    rounds = (replace(past, observations=tuple(filter(None, map(edit, past.observations)))) for past in survey.rounds)
    return replace(survey, rounds=tuple(rounds))
