"""The page on report data lists every key."""

from collections.abc import Iterator
from dataclasses import is_dataclass
from typing import Any, get_args, get_type_hints

import pytest

from raftsim.report.plan_section import PlanRun
from raftsim.report.report_model import SCHEMA, Clients, Facts, Trace, document, json_keys
from tests.docs.tables import REFERENCE, marked, table
from tests.report.runs import broken

PAGE = REFERENCE / "trace-events.md"
PARTS = {"facts": Facts, "clients": Clients, "trace": Trace}
TABLES = {**PARTS, "plan": PlanRun}


def parts(hint: Any) -> Iterator[type]:
    """The dataclasses in a type hint, also within containers such as tuples."""
    if is_dataclass(hint) and isinstance(hint, type):
        yield hint
    for argument in get_args(hint):
        yield from parts(argument)


def test_run_sections_and_schema() -> None:
    assert list(document([broken()])["runs"][0]) == [*PARTS, "figures"]
    assert f"`{SCHEMA}`" in PAGE.read_text()


@pytest.mark.parametrize("part", TABLES)
def test_every_key_is_documented(part: str) -> None:
    """A row names one or more keys. If their values are objects, it also lists the keys of those objects."""
    hints = get_type_hints(TABLES[part])
    rows = [(marked(keys), marked(value)) for keys, value in table(PAGE, part).rows]
    assert sorted(key for keys, _ in rows for key in keys) == sorted(json_keys(TABLES[part]))
    for keys, named in rows:
        held = {name for key in keys for kind in parts(hints[key]) for name in json_keys(kind)}
        assert not held or set(named) == held, keys
