"""A property test shrinks its saved scenario if Hypothesis can't."""

import shlex
from pathlib import Path

import pytest
from hypothesis import Phase, settings
from hypothesis.stateful import run_state_machine_as_test

from raftsim.cli.main import main
from raftsim.scenario.language.load import load
from raftsim.testing import ClusterStateMachine, saved_failure
from tests.machine import tickets

pytestmark = pytest.mark.hypothesis

PADDING = 12
SAVED = Path("raftsim-failures/Padded.yaml")


class Padded(ClusterStateMachine):
    """Hypothesis can't delete the steps in `set_up`."""

    mutant = "removed-leader-counts-itself"
    nodes = 3

    def set_up(self):
        for _ in range(PADDING):
            self.cluster.run("1ms")
            self.cluster.check({"leader": "one"})
        self.break_cluster()

    def break_cluster(self):
        self.cluster.attempt({"remove": "leader"}, within="2s")


@pytest.fixture(autouse=True)
def work_in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(saved_failure, "SHRINK_TIMEOUT_S", None)  # The machine may be busy.


def fail(message, error=Exception, **options):
    with pytest.raises(error, match=message) as raised:
        run_state_machine_as_test(Padded, settings=settings(Padded.TestCase.settings, database=None, **options))
    return raised.value.__notes__


def assert_replays(notes, message, capsys):
    (hint,) = (note for note in notes if note.startswith("To replay: "))
    assert SAVED.read_text(encoding="utf-8").splitlines()[0] == f"# {hint}"
    assert main(shlex.split(hint.removeprefix("To replay: raftsim "))) == 1
    assert message in " ".join(capsys.readouterr().out.split())


def test_users_scenario_with_the_same_name_is_kept():
    mine = "# To replay: raftsim run FILE -seed=1\nname: mine\n"
    SAVED.parent.mkdir()
    SAVED.write_text(mine, encoding="utf-8")
    notes = fail("commit quorum")
    assert SAVED.read_text(encoding="utf-8") == mine
    assert any("already exists" in note and SAVED.name in note for note in notes)


def test_long_scenario_is_shrunk(capsys):
    Path("random.py").write_text("raise ImportError", "utf-8")  # A user's file must not hide a standard module.
    notes = fail("commit quorum")
    Path("random.py").unlink()
    assert len(load(str(SAVED)).steps) <= 3
    assert any("shrunk further" in note for note in notes)
    assert_replays(notes, "commit quorum", capsys)


def test_scenario_is_kept_if_shrinking_is_disabled(capsys):
    notes = fail("commit quorum", phases=[Phase.generate])
    assert len(load(str(SAVED)).steps) > PADDING
    assert_replays(notes, "commit quorum", capsys)


def test_scenario_is_kept_if_shrinking_times_out(monkeypatch, capsys):
    monkeypatch.setattr(saved_failure, "SHRINK_TIMEOUT_S", 0)
    notes = fail("commit quorum")
    assert len(load(str(SAVED)).steps) > PADDING
    assert not any("shrunk further" in note for note in notes)
    assert_replays(notes, "commit quorum", capsys)


def test_interrupted_shrink_still_shows_how_to_replay(monkeypatch, capsys):
    def time_out(*_):
        pytest.fail("Timeout")

    monkeypatch.setattr("raftsim.testing.state_machine.shrink_in_place", time_out)
    assert_replays(fail("Timeout", pytest.fail.Exception), "commit quorum", capsys)


def test_scenario_is_kept_if_a_condition_fails(monkeypatch):
    monkeypatch.setattr(Padded, "break_cluster", lambda self: self.cluster.check({"leader": "none"}))
    fail("leader: none")
    assert len(load(str(SAVED)).steps) > PADDING


def test_scenario_is_kept_if_a_python_assertion_fails(monkeypatch):
    def break_cluster(_):
        raise AssertionError("own check")

    monkeypatch.setattr(Padded, "break_cluster", break_cluster)
    fail("own check")
    assert len(load(str(SAVED)).steps) > PADDING


def test_shrunk_scenario_finds_its_state_machine(monkeypatch, capsys):
    def sell(self):
        for _ in range(PADDING):
            self.cluster.command(b"sell")

    Path("noisy.py").write_text(f"{Path(tickets.__file__).read_text('utf-8')}\nprint('imported')\n", "utf-8")
    monkeypatch.setattr(Padded, "machine", "noisy.py:Forgetful")
    monkeypatch.setattr(Padded, "mutant", "")
    monkeypatch.setattr(Padded, "break_cluster", sell)
    monkeypatch.setattr(saved_failure, "SHRINK_RUNS", 10)
    notes = fail("snapshot is missing")
    assert any("shrunk further" in note for note in notes)
    assert_replays(notes, "snapshot is missing", capsys)
