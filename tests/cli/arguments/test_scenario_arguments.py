"""Scenarios by their names, and `-set`: other values than those of the file."""

from pathlib import Path

import pytest

from raftsim.base.data_files import shipped
from raftsim.base.errors import Failure
from raftsim.cli.main import main
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.overrides import override
from raftsim.scenario.library import names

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
def test_a_value_is_replaced_and_every_step_keeps_its_line(setting: str, line: int, text: str) -> None:
    changed = override(FILE, [setting])
    assert changed.splitlines()[line - 1] == text
    assert [step.line for step in parse(changed, "x").steps] == [8, 10]


@pytest.mark.parametrize(
    "setting", ["cluster.nodes", "=5", "a..b=1", "cluster={nodes", "cluster.nodes=.inf", "a=&a [*a]"]
)
def test_unknown_settings_are_refused(setting: str) -> None:
    with pytest.raises(Failure, match=r"^-set: "):
        override(FILE, [setting])


def test_do_and_set_are_checked_and_repeated_in_the_replay_line(capsys: pytest.CaptureFixture[str]) -> None:
    again = "-do='crash leader; until leader one' -seed=3 -set=cluster.nodes=5"
    assert main(["run", "-do", "crash leader; until leader one", "-set", "cluster.nodes=5", "-seed=3"]) == 0
    out = capsys.readouterr().out
    assert "    0.000s  5 servers started\n" in out
    assert out.endswith(f"\nReplay: raftsim run {again}\n")
    assert main(["run", "leader-crash", "-set=cluster.nodes=99", "-set=clutser.x=1"]) == 2
    error = capsys.readouterr().err
    assert " with -set:10:18: error: must be between 1 and 9, got 99\n" in error
    assert "a scenario has no 'clutser' (did you mean 'cluster'?)" in error


def test_bundled_scenarios_are_found_by_name_in_any_directory(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert not list(folder.iterdir())
    assert sorted(path.stem for path in shipped("scenarios").glob("*.yaml")) == list(names())
    assert main(["run", "remove-leader", "-seed=3"]) == 0
    assert capsys.readouterr().out.endswith("Replay: raftsim run remove-leader -seed=3\n")


def test_an_unknown_name_is_answered_with_the_nearest(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (folder / "outage.yaml").write_text("name: outage\nsteps: [{run: 1s}]\n")
    for name, error in (
        ("remove-laeder", "remove-laeder:1:1: error: there is no such scenario (did you mean remove-leader?)"),
        ("outage", "outage:1:1: error: there is no such scenario (did you mean outage.yaml?)"),
        ("zzz", "zzz:1:1: error: there is no such scenario; 'raftsim list' shows those that have a name"),
        ("none.py", "none.py:1:1: error: cannot be read: No such file or directory"),
        ("some/none.yaml", "some/none.yaml:1:1: error: cannot be read: No such file or directory"),
    ):
        assert main(["run", name]) == 2
        assert capsys.readouterr().err.splitlines() == [error, "1 error, nothing was run"]
