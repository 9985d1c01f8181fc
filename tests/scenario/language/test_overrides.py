"""`-set` replaces values in the text of a scenario file."""

import pytest

from raftsim.base.errors import Failure
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.overrides import override

FILE = """\
name: x
cluster:
  nodes: 3
  heartbeat: 100ms

network: {loss: 1%}  # weather
steps:
  - until: {leader: one}
    within: 5s
  - run: 1s
"""


@pytest.mark.parametrize(
    ("setting", "line", "text"),
    [
        ("cluster.nodes=5", 3, "  nodes: 5"),
        ("cluster.prevote=false", 3, "  {nodes: 3, heartbeat: 100ms, prevote: false}"),
        ("cluster={nodes: 4}", 3, "  {nodes: 4}"),
        ("network.loss=5%", 6, "network: {loss: 5%}  # weather"),
        ("network.delay=[1ms, 2ms]", 6, "network: {loss: 1%, delay: [1ms, 2ms]}  # weather"),
        ("settings.max_append_entries=1", 11, "settings: {max_append_entries: 1}"),
        ("steps.2.run=3s", 10, "  - run: 3s"),
        ("steps.1.as=chief", 8, "  - {until: {leader: one}, within: 5s, as: chief}"),
    ],
)
def test_override_preserves_step_line_numbers(setting: str, line: int, text: str) -> None:
    changed = override(FILE, [setting])
    assert changed.splitlines()[line - 1] == text
    assert [step.line for step in parse(changed, "x").steps] == [8, 10]


@pytest.mark.parametrize(
    "setting", ["cluster.nodes", "=5", "a..b=1", "cluster={nodes", "cluster.nodes=.inf", "a=&a [*a]"]
)
def test_malformed_override_is_rejected(setting: str) -> None:
    with pytest.raises(Failure, match=r"^-set: "):
        override(FILE, [setting])
