"""The trace reference lists every kind of event and every invariant."""

from typing import get_args

from raftsim.check.all_checkers import INVARIANTS
from raftsim.server.faults.link_model import LossReason
from raftsim.trace.event_schema import OBJECTS
from raftsim.trace.events import RUNTIME_EVENTS, SERVER_EVENTS
from raftsim.trace.file import _ENDING, _HEADER, _RECORD, SCHEMA
from tests.docs.tables import REFERENCE, marked, table, tables

PAGE = REFERENCE / "trace-events.md"


def test_event_kinds() -> None:
    assert tuple(table(PAGE, "Server events").column("Fields")) == SERVER_EVENTS
    assert tuple(table(PAGE, "Simulator events").column("Fields")) == RUNTIME_EVENTS


def test_file_format() -> None:
    first, event, last = tables(PAGE, "File format")
    assert list(first.column("Value")) == list(_HEADER)
    assert first.column("Value")["schema"] == f"`{SCHEMA}`"
    assert tuple(event.column("Value")) == _RECORD
    assert list(last.column("Value")) == list(_ENDING)


def test_message_loss_reasons() -> None:
    cell = table(PAGE, "Simulator events").column("Description")["drop"]
    assert set(marked(cell)) == set(get_args(LossReason))


def test_invariants() -> None:
    expected = [
        (invariant.name, f"{invariant.description[0].upper()}{invariant.description[1:]}.") for invariant in INVARIANTS
    ]
    assert list(table(REFERENCE / "checks.md", "Invariants").column("Description").items()) == expected


def test_objects() -> None:
    messages, objects = tables(PAGE, "Objects")
    described = {name: {"src", "dst", *marked(keys)} for name, keys in messages.column("Additional keys").items()}
    described |= {name: set(marked(keys)) for name, keys in objects.column("Keys").items()}
    assert described == {name: set(keys) for name, keys in OBJECTS.items()}
