"""Two snapshots' difference is described by variable, or else by byte."""

import pytest

from raftsim.machine.continuity import WithContinuity, prepare_restore_command
from raftsim.machine.standard import standard_machine
from raftsim.machine.variables import put_command
from raftsim.trace.snapshot_text import snapshot_difference

LABELS = ("n1's", "n2's")


def snapshot(**values):
    machine = WithContinuity(standard_machine(), None)
    machine.apply(1, prepare_restore_command(1, same_history=True))  # adds a header that isn't MessagePack
    for path, value in values.items():
        machine.apply(2, put_command("default", path, {"v": value}, None, 0))
    return b"".join(machine.snapshot())


def test_only_the_different_variable_is_shown():
    assert snapshot_difference(LABELS, snapshot(a="1", b="2"), snapshot(a="1")) == (
        "Variable b is {'v': '2'} (created at index 2, modified at 2) in n1's, but missing in n2's"
    )


def test_many_differences_are_counted():
    text = snapshot_difference(LABELS, snapshot(**dict.fromkeys("abcde", "1")), snapshot(**dict.fromkeys("abcde", "2")))
    assert text.endswith("Other differences: 2")


@pytest.mark.parametrize(
    ("first", "second"),
    [
        (b'{"stock": 4}', b'{"stock": 5}'),
        (b"\xc1" * 1000 + b"4}", b"\xc1" * 1000 + b"5}"),
        (snapshot(a="x" * 500 + "4}" + "x" * 500), snapshot(a="x" * 500 + "5}" + "x" * 500)),
    ],
    ids=["custom", "markers", "long value"],
)
def test_other_differences_show_the_bytes(first, second):
    shown_first, _, shown_second = snapshot_difference(LABELS, first, second).partition(", but ")
    assert "4}" in shown_first
    assert "5}" in shown_second
