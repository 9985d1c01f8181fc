"""A snapshot is read back before a server publishes it, and one of the wrong shape is never loaded."""

from dataclasses import dataclass, field
from typing import Annotated, Any, TypedDict

import pytest
from msgspec import Meta

from raftsim.machine import run_to_completion
from raftsim.machine.boundary import Boundary
from raftsim.machine.plain_class import adapted
from raftsim.machine.user_errors import MachineError
from raftsim.replicated import snapshot_format
from raftsim.replicated.snapshot_format import CHILD, DEFAULT, END, ITEMS, LIST, MAGIC, MAP
from raftsim.replicated.snapshot_reader import SnapshotReader
from tests.replicated.banks import Bank
from tests.replicated.test_adapter import Point, Tree, box, restored, saved


class Totals(TypedDict):
    counts: list[int]


@dataclass
class Indexed(Bank):
    names: list[str] = field(default_factory=list)

    def __post_init__(self):
        self.index = {name: self.balances[name] for name in self.names}


@dataclass(frozen=True)
class Price:
    cents: Any


def published(state):
    return b"".join(Boundary(adapted(state), None, copies_results=False).snapshot())


@pytest.mark.parametrize("size", [2, 300, 5000])
def test_a_snapshot_that_cannot_be_restored_fails_at_any_size(size):
    with pytest.raises(MachineError, match=r"log will grow.*Box\.value"):
        published(box(set, {Price(seat) for seat in range(size)}))
    state = Indexed(dict.fromkeys(map(str, range(size)), 0), list(map(str, range(size))))
    assert published(state).endswith(saved(state))
    del state.balances["1"]
    with pytest.raises(MachineError, match=r"KeyError: '1' \(Indexed.__post_init__"):
        published(state)


def test_a_large_set_item_is_checked():
    with pytest.raises(MachineError, match=r"Box\.value"):
        published(box(set, {Price(tuple(range(300)))}))


def test_a_check_does_not_keep_the_state():
    state = box(dict[str, list[Tree]], {"a": [Tree() for _ in range(1000)]})
    assert run_to_completion(SnapshotReader([saved(state)]).read(type(state), keeps=False)).value == {}


def records(*items):
    return b"".join(snapshot_format._record(*item) for item in items)


@pytest.mark.parametrize("version", [0, 1])
@pytest.mark.parametrize(
    ("hint", "start"),
    [
        (dict[str, int], [[LIST]]),
        (str, [[LIST]]),
        (int | Tree, [[LIST]]),
        (Point, [[LIST]]),
        (Annotated[list[int], Meta(min_length=1)], [[LIST]]),
        (Totals, [[MAP], [CHILD, "counts"], [LIST]]),
        (Totals, [[MAP], [CHILD, "other"], [LIST]]),
        (str | dict[str, int], [[MAP], [CHILD, "a"], [LIST]]),
    ],
    ids=str,
)
def test_a_backup_of_the_wrong_shape_is_refused_before_it_is_loaded(hint, start, version):
    parts = iter([MAGIC + records([version], [MAP], [CHILD, "value"], *start), *[records([ITEMS, [{}] * 9])] * 10])
    with pytest.raises(ValueError, match=r"Box\.value"):
        run_to_completion(box(hint, None).__machine__().check_class_snapshot(parts))
    assert len(list(parts)) >= 9


def test_a_skipped_field_is_not_kept(monkeypatch):
    sizes = []
    monkeypatch.setattr(
        "raftsim.replicated.snapshot_reader._add", lambda items, *_: sizes.append(len(items)) or items.append(0)
    )
    unknown = records([DEFAULT, "new"], [LIST], *[[ITEMS, [{}]]] * 3, [END], [END])
    assert restored(Bank(), saved(Bank()).removesuffix(records([END])) + unknown) == Bank()
    assert sizes == [0, 0, 0]


@pytest.mark.parametrize(
    ("old", "new", "value"),
    [
        (list[int], Annotated[list[int], Meta(min_length=1)], list(range(999))),
        (dict[str, list[int]], Totals, {"counts": list(range(999))}),
        (dict[tuple[int, int], list[int]], dict[tuple[int, int], list[int]] | str, {(1, 2): list(range(999))}),
    ],
    ids=["constraint", "TypedDict", "union"],
)
def test_a_split_value_opens_with_a_hint_that_cannot_be_split(old, new, value):
    assert restored(box(new, None), saved(box(old, value))).value == value
