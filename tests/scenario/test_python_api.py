"""Python scenarios: `Cluster`, `.py` files, and a Hypothesis state machine."""

from collections import Counter
from pathlib import Path

import pytest
from hypothesis import settings
from hypothesis.stateful import RuleBasedStateMachine, initialize, precondition, rule, run_state_machine_as_test
from hypothesis.strategies import booleans, integers, sampled_from

from raftsim.cli.main import main
from raftsim.scenario import BadScenario, Cluster, Ended
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.read_steps import VERBS
from raftsim.scenario.model.target import TargetError
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_report import INVALID, PASS, VACUOUS, VIOLATED

PROGRAM = '''\
"""Leaders crash one at a time. The cluster recovers."""

HEAD = {"cluster": {"nodes": 5}, "clients": [{"name": "app", "count": 2}]}


def scenario(c):
    c.until({"leader": "one"})
    for _ in range(3):
        c.crash("leader", as_="old")
        c.until({"leader": "one", "not": ["old"]}, within="5s")
        c.restart("old")
    c.until({"converged": True})
    c.expect({"acked": "present"})
'''


def test_every_step_has_a_documented_method() -> None:
    missing = [verb for verb in VERBS if not (getattr(Cluster, verb).__doc__ or "").strip()]
    assert not missing


def test_steps_on_a_simulated_cluster() -> None:
    output: list[str] = []
    with Cluster.simulated(7, lambda line: output.append(line.text), cluster={"nodes": 5}) as c:
        c.until({"leader": "one"})
        (victim,) = c.pick("leader", as_="old")
        assert c.leader == victim
        c.isolate("old")
        c.until({"leader": "one", "not": ["old"]}, within="5s")
        c.put(3, via="leader", wait=False)
        c.run("1s", throughout={"node": "old", "committed": "unchanged"})
        assert not c.holds({"node": "old", "role": "leader"})
        status = c.status(victim)
        assert status is not None
        assert status["role"] != "leader"
        c.heal()
        c.until({"converged": True})
        c.expect({"acked": "present"}, {"voters": 5})
        assert c.now > 1
    assert f"pick leader = {victim} (as old)" in output


@pytest.mark.live
def test_steps_on_a_live_cluster() -> None:
    with Cluster.live(7, slack=6.0) as c:
        c.until({"leader": "one"})
        c.put(3)
        c.crash("leader", as_="old")
        c.until({"leader": "one", "not": ["old"]})
        c.restart("old")
        c.until({"converged": True})
        c.expect({"acked": "present"})
        with pytest.raises(TargetError, match="live servers don't support disk: lie"):
            c.disk("old", lie=True)


def test_failures_raise_exceptions() -> None:
    c = Cluster.simulated()
    c.until({"leader": "one"})
    with pytest.raises(Ended) as ended:
        c.until({"voters": 9}, within="1s")
    assert ended.value.verdict == VIOLATED
    with pytest.raises(BadScenario, match=r"unknown server 'n7'"):
        c.crash("n7")
    with pytest.raises(BadScenario, match=r"unknown key 'witin' in 'until' \(did you mean 'within'\?\)"):
        c.until({"leader": "one"}, witin="1s")
    with pytest.raises(BadScenario, match="unknown key 'nods' in 'cluster'"):
        Cluster.simulated(cluster={"nods": 3})
    other = Cluster.simulated()
    other.until({"leader": "one"})
    other.isolate("leader")
    with pytest.raises(Ended, match="no messages were dropped"):
        other.finish()


def test_python_file_runs_as_a_scenario(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "falling_leaders.py"
    file.write_text(PROGRAM)
    assert main(["run", str(file), "-seed=3"]) == 0
    out = capsys.readouterr().out
    assert out.startswith("falling-leaders  Leaders crash one at a time  (seed 3, virtual time)\n")
    assert out.count("ok\n") >= 5
    first, second = (run_simulated(parse(PROGRAM, str(file)), 3, lambda _: None) for _ in range(2))
    assert first.verdict == PASS
    assert first.elections == 4
    assert first.digest == second.digest


@pytest.mark.parametrize(
    ("change", "verdict", "line", "reason"),
    [
        (('"leader", as_', '"n9", as_'), INVALID, 9, "unknown server 'n9'"),
        (("range(3)", "range(x)"), INVALID, 8, "NameError: name 'x' is not defined"),
        (("range(3)", "range(0)"), PASS, 0, ""),
        (("range(3)", "exit(0)"), INVALID, 8, "SystemExit: 0"),
        (('c.until({"converged": True})', "assert not c.leader"), VIOLATED, 12, "assertion failed"),
        (("    c.expect({", "    c.heal()\n    c.expect({"), VACUOUS, 0, "heal all: no server was isolated"),
    ],
)  # fmt: skip
def test_python_scenario_verdicts(change: tuple[str, str], verdict: str, line: int, reason: str) -> None:
    report = run_simulated(parse(PROGRAM.replace(*change), "my.py"), 3, lambda _: None)
    assert (report.verdict, report.line) == (verdict, line), report.reason
    assert reason in report.reason
    assert "my.py" not in report.reason  # The report stores the file separately.


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("def scenario(c:\n", "1:13: error: invalid Python: '(' was never closed"),
        ("x = 1\n", "1:1: error: a Python scenario must define a function 'scenario'"),
        ("x = 1\ny = z\n", "2:1: error: NameError: name 'z' is not defined"),
        ("x = 1\nexit(0)\n", "2:1: error: SystemExit: 0"),
        ("HEAD = 3\ndef scenario(c): ...\n", "1:1: error: 'HEAD' must be a dictionary"),
        ("HEAD = {'vary': {}}\ndef scenario(c): ...\n", "Python scenarios don't support 'vary'"),
        (
            "HEAD = {'clster': 3}\ndef scenario(c): ...\n",
            "unknown key 'clster' in a scenario (did you mean 'cluster'?)",
        ),
    ],
)
def test_invalid_programs_are_rejected(text: str, problem: str) -> None:
    with pytest.raises(BadScenario) as bad:
        parse(text, "my.py")
    assert problem in str(bad.value)


def test_trace_from_a_program_is_not_replayed(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file, trace = tmp_path / "my.py", str(tmp_path / "x.jsonl")
    file.write_text(PROGRAM)
    assert main(["run", str(file), "-seed=3", f"-trace={trace}"]) == 0
    assert main(["replay", trace]) != 0
    assert "can't replay a trace recorded from a program" in capsys.readouterr().err


def test_programs_cannot_be_shrunk_or_changed_by_set(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "my.py"
    file.write_text(PROGRAM)
    assert main(["shrink", str(file), "-seed=1"]) == 2
    assert "Python scenarios can't be shrunk" in capsys.readouterr().err
    assert main(["run", str(file), "-set=cluster.nodes=3"]) == 2
    assert "HEAD" in capsys.readouterr().err
    file.write_text("def scenario(c):\n    assert not c\n")
    assert main(["sweep", str(file), "-seeds=1"]) == 1
    out = capsys.readouterr().out
    assert "Replay: " in out
    assert "Shrink: " not in out


class FaultyCluster(RuleBasedStateMachine):
    """After a random sequence of steps, the cluster retains all acknowledged writes and serves requests again."""

    def __init__(self, reached: Counter[str]) -> None:
        super().__init__()
        self.reached = reached
        self.down: set[str] = set()

    @initialize(seed=integers(0, 1000))
    def start(self, seed: int) -> None:
        self.cluster = Cluster.simulated(seed, cluster={"nodes": 3})
        self.cluster.until({"leader": "one"})
        self.cluster.put(1)
        self.first_leader = self.cluster.leader

    @rule(name=sampled_from(["n1", "n2", "n3"]))
    def crash_or_restart(self, name: str) -> None:
        if name in self.down:
            self.cluster.restart(name)
            self.down.remove(name)
            self.reached["restarts"] += 1
        else:
            self.cluster.crash(name)
            self.down.add(name)
            self.reached["quorum losses"] += len(self.down) == 2

    @precondition(lambda self: len(self.down) <= 1)
    @rule(crash_leader=booleans())
    def write(self, crash_leader: bool) -> None:
        self.cluster.run("1s")  # A leader that recently lacked a quorum can still step down.
        self.cluster.until({"leader": "one"}, within="20s")
        self.cluster.put(2, within="20s")
        self.reached["commits with a server down"] += bool(self.down)
        if crash_leader and (leader := self.cluster.leader):
            self.crash_or_restart(leader)

    @rule(duration=sampled_from(["100ms", "1s"]))
    def wait(self, duration: str) -> None:
        self.cluster.run(duration)

    def teardown(self) -> None:
        if hasattr(self, "cluster"):
            self.cluster.clear_faults()
            self.cluster.until({"converged": True}, within="20s")
            self.cluster.expect({"acked": "present"}, {"fresh_write": "ok"})
            self.reached["leader changes"] += self.cluster.leader != self.first_leader


@pytest.mark.hypothesis
def test_acknowledged_writes_survive_random_crashes() -> None:
    reached: Counter[str] = Counter()
    run_state_machine_as_test(lambda: FaultyCluster(reached), settings=settings(stateful_step_count=10))
    for event in ("restarts", "quorum losses", "leader changes", "commits with a server down"):
        assert reached[event] >= 2, reached


@pytest.mark.parametrize("body", ["def scenario(c):\n    yield c.run('1s')", "async def scenario(c):\n    c.run('1s')"])
def test_async_and_generator_functions_are_rejected(body: str) -> None:
    with pytest.raises(BadScenario, match="can't use 'async' or 'yield'"):
        parse(f"\n{body}\n", "x.py")


@pytest.mark.parametrize(
    "condition", [{"votrs": 99}, {"leader": "n9"}, {"voters": 3, "role": "leader"}, {"acked": "present"}, {}]
)
def test_holds_rejects_an_invalid_condition(condition: dict[str, object]) -> None:
    with pytest.raises(BadScenario):
        Cluster.simulated(1).holds(condition)
