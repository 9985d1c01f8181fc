"""Finds the attributes and methods of a stateful test that look like settings, hooks, or rules, but have no effect."""

import ast
import inspect
import sys
from collections.abc import Iterable, Iterator
from dataclasses import fields

from hypothesis import settings
from hypothesis.strategies import SearchStrategy

from raftsim.base.signatures import annotations_of, signature_of
from raftsim.scenario.language.head_types import Head
from raftsim.scenario.language.suggestions import intended
from raftsim.testing.cluster_settings import ClusterSettings
from raftsim.testing.hypothesis_rules import is_called_by_hypothesis
from raftsim.testing.replica_invariants import is_replica_invariant


def unused_names(test: type, base: type) -> Iterator[str]:
    """Yield a message for each such name in `test`, which is a subclass of `base`."""
    known = [name for name in vars(base) if not name.startswith("_")]
    classes = [cls for cls in test.__mro__ if cls not in base.__mro__]
    try:
        used = _names_read(classes)
    except KeyError, OSError, TypeError:  # There's no source to show which names are unused.
        return
    for cls in classes:
        for name, value in vars(cls).items():
            # Overriding a rule with a plain method turns it off.
            if name.startswith("_") or sum(name in vars(other) for other in test.__mro__) > 1:
                continue
            is_called = is_called_by_hypothesis(value) or is_replica_invariant(value)
            if name in used or is_called or isinstance(value, SearchStrategy):
                continue
            # A base class may have helpers that only other tests call.
            if advice := _advice(name, value, known, may_be_helper=cls is not test or "getattr" in used):
                yield f"{name} has no effect. {advice}"


def _advice(name: str, value: object, known: list[str], *, may_be_helper: bool) -> str:
    if isinstance(value, ClusterSettings):
        return "Assign it to cluster_settings"
    longer_names = (other for other in known if "_" in name and other.startswith(name))
    if meant := intended(name, known) or next(longer_names, None):
        return f"Did you mean {meant}?"
    if inspect.isfunction(value):
        is_test_code = "cluster" in value.__code__.co_names and not may_be_helper
        return "Nothing calls it, so add @rule() or @invariant()" if is_test_code else ""
    if meant := intended(name, [setting.name for setting in fields(ClusterSettings)]):
        return f"Use cluster_settings = ClusterSettings({meant}=...)"
    if meant := intended(name, annotations_of(Head)):
        return f'Use head = {{"{meant}": ...}}'
    if meant := intended(name, signature_of(settings.__init__).parameters):
        return f"Set {meant} in TestCase.settings"
    return ""


def _names_read(classes: Iterable[type]) -> set[str]:
    """Return the variables and attributes that the classes' modules read."""
    names: set[str] = set()
    for module in {cls.__module__ for cls in classes}:
        for node in ast.walk(ast.parse(inspect.getsource(sys.modules[module]))):
            match node:
                case ast.Name(id="settings"):  # Hypothesis's function
                    pass
                case ast.Attribute(attr="settings", value=owner) if ast.unparse(owner) not in ("self", "cls"):
                    pass
                case ast.Attribute(value=ast.Attribute(attr="cluster") | ast.Name(id="cluster")):
                    pass
                case ast.Attribute(attr=name, ctx=ast.Load()) | ast.Name(id=name, ctx=ast.Load()):
                    names.add(name)
    return names
