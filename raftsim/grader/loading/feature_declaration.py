"""Read the optional features that an implementation declares, and draw its settings for a run."""

from __future__ import annotations

import json
import sys
from collections.abc import Mapping
from dataclasses import dataclass, field
from inspect import getattr_static
from random import Random
from typing import Any, Final

from raftsim.grader.loading.state_facts import COMMIT, LOG, ROLE, TERM

ATTRIBUTE: Final = "raftsim_features"  # the prefix prevents a clash with an existing implementation's own attributes

MEMBERSHIP: Final = "membership"
NONVOTERS: Final = "nonvoters"
JOINT: Final = "joint"
ON_APPLY: Final = "membership_on_apply"
PERMANENT_REMOVAL: Final = "permanent_removal"
TRANSFER: Final = "transfer"
READS: Final = "reads"
CONNECTIONS: Final = "connections"
FREEZES: Final = "freezes"
THREAD_STALLS: Final = "thread_stalls"
SLOW_WRITES: Final = "slow_writes"
STACKS: Final = "stacks"
MONOTONIC: Final = "monotonic"
CRASHLESS: Final = "crashless"
SETTINGS: Final = "settings"

MEMBERSHIP_OPTIONS: Final = (NONVOTERS, JOINT, ON_APPLY, PERMANENT_REMOVAL)
OPERATIONS: Final = frozenset({MEMBERSHIP, *MEMBERSHIP_OPTIONS, TRANSFER, READS})  # `-only` leaves these out
FEATURES: Final = OPERATIONS | {CONNECTIONS, FREEZES, THREAD_STALLS, SLOW_WRITES, STACKS, MONOTONIC, CRASHLESS}
NEEDED_FACTS: Final = {**dict.fromkeys((MEMBERSHIP, ON_APPLY), (TERM, ROLE, LOG, COMMIT)), TRANSFER: (TERM, ROLE)}
NEEDED_METHODS: Final = {
    MEMBERSHIP: "change_membership",
    TRANSFER: "transfer_leadership",
    READS: "read",
    STACKS: "stacks",
}


class BadDeclaration(ValueError):
    """Raised when the declared features are invalid."""


@dataclass(frozen=True, slots=True)
class Declaration:
    """The declared features. Each of the `settings` is a list of choices, or a range with a `min` and a `max`."""

    features: frozenset[str] = frozenset()
    settings: Mapping[str, Any] = field(default_factory=dict)

    def draw_settings(self, seed: int) -> dict[str, Any]:
        """Return a seed's settings. Each has its own generator, so that adding one doesn't change the others."""
        return {name: _draw(Random(f"{seed}/setting/{name}"), values) for name, values in self.settings.items()}


def declaration_of(raft: object) -> Declaration:
    """Return what a class or a running server declares. Raises BadDeclaration."""
    declared = getattr_static(raft, ATTRIBUTE, {})  # a catch-all `__getattr__` doesn't declare anything
    if not isinstance(declared, dict):
        raise BadDeclaration(f'expected features such as {{"{READS}": true}}, got {declared!r:.80}')
    switches = {name: value for name, value in declared.items() if name != SETTINGS}
    for name, value in switches.items():
        if name not in FEATURES:
            raise BadDeclaration(f"unknown feature {name!r:.80} (expected {', '.join(sorted({*FEATURES, SETTINGS}))})")
        if type(value) is not bool:
            raise BadDeclaration(f"the feature {name!r} must be true or false, got {value!r:.80}")
    features = frozenset(name for name, is_on in switches.items() if is_on)
    for name in MEMBERSHIP_OPTIONS:
        if name in features and MEMBERSHIP not in features:
            raise BadDeclaration(f"the feature {name!r} requires {MEMBERSHIP!r}")
    for name, method in NEEDED_METHODS.items():
        if name in features and not callable(getattr(raft, method, None)):
            raise BadDeclaration(f"the feature {name!r} requires a {method} method")
    return Declaration(features, _checked_settings(declared.get(SETTINGS, {})))


def describe_settings(settings: Mapping[str, Any]) -> str:
    return ", ".join(f"{name}={json.dumps(value)}" for name, value in settings.items())


def _checked_settings(settings: Any) -> dict[str, Any]:
    if not isinstance(settings, dict) or not all(isinstance(name, str) for name in settings):
        raise BadDeclaration(f"{SETTINGS!r} must map names to choices or ranges, got {settings!r:.80}")
    for name, values in settings.items():
        if not _is_choices(values) and not _is_range(values):
            raise BadDeclaration(
                f"the setting {name!r:.80} must be a list of strings, numbers, or booleans, or a range such as "
                f'{{"min": 1, "max": 8}}, got {values!r:.80}'
            )
    return settings


def _is_choices(values: Any) -> bool:
    if not isinstance(values, list | tuple) or not values:
        return False
    return all(value is None or type(value) in (str, bool) or _is_number(value) for value in values)


def _is_range(values: Any) -> bool:
    has_bounds = isinstance(values, dict) and values.keys() == {"min", "max"}
    return has_bounds and all(map(_is_number, values.values())) and values["min"] <= values["max"]


def _is_number(value: Any) -> bool:
    return type(value) in (int, float) and abs(value) <= sys.float_info.max


def _draw(rng: Random, values: Any) -> Any:
    if not isinstance(values, dict):
        return rng.choice(values)
    low, high = values["min"], values["max"]
    if type(low) is int and type(high) is int:
        return rng.randint(low, high)
    rounded = float(f"{rng.uniform(low, high):.3g}")  # short enough to copy from a failure
    return min(max(rounded, low), high)
