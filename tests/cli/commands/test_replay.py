"""`raftsim replay` reruns a trace and shows the first event that differs."""

import gzip
import json
import re
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.simulated import sim_target
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.sim.world import World
from raftsim.trace.events import NEW_HISTORY
from tests.compatibility.stored import LATEST


def test_replay_works_without_the_scenario_file(crash: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["replay", crash]) == 0
    assert re.fullmatch(r"SAME    leader-crash \(seed 5\): pass, digest [0-9a-f]{32}\n", capsys.readouterr().out)


def test_replay_shows_the_first_different_event(
    crash: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    slower = NetworkModel(Uniform(0.001, 0.003))
    monkeypatch.setattr(sim_target, "World", lambda *args, **given: World(*args, **(given | {"network": slower})))
    assert main(["replay", crash]) == 1
    lines = capsys.readouterr().out.splitlines()
    assert lines[0] == "DIFFERS leader-crash (seed 5), starting at this event:"
    assert re.match(r"recorded +0\.5\d\ds +\d+  n\d ", lines[1])
    assert re.match(r"replayed +0\.5\d\ds +\d+  n\d ", lines[2])
    assert lines[3].startswith("The trace was recorded by raftsim ")


def test_replay_of_an_earlier_release_names_the_field_and_the_version_to_use(capsys):
    trace = LATEST / "failover.jsonl.gz"
    assert main(["replay", str(trace)]) == 1
    output = " ".join(capsys.readouterr().out.split())
    assert re.search(r"The replayed event's fields\S+\['incarnation'\] is \d+ instead of 0", output)
    assert output.endswith("Another version may give a different run, so replay it with that version.")


def test_replay_with_a_different_length(
    crash: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    *lines, end = gzip.decompress(Path(crash).read_bytes()).splitlines(keepends=True)
    shorter = tmp_path / "shorter.jsonl"
    ending = json.loads(end) | {"events": len(lines) - 2}
    shorter.write_bytes(b"".join(lines[:-1]) + json.dumps(ending).encode() + b"\n")
    assert main(["replay", str(shorter)]) == 1
    assert "recorded (end of run)" in capsys.readouterr().out
    monkeypatch.setattr("raftsim.cli.commands.replay.mutant_runner", lambda _: lambda *args: run_simulated(*args[:3]))
    assert main(["replay", crash]) == 1
    assert "replayed (end of run)" in capsys.readouterr().out


def test_replay_of_an_incomplete_trace(crash: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    part = tmp_path / "part.jsonl"
    part.write_bytes(b"".join(gzip.decompress(Path(crash).read_bytes()).splitlines(keepends=True)[:100]))
    assert main(["replay", str(part)]) == 2
    assert capsys.readouterr().err.startswith(str(part))


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"scenario": "name: x\nsteps: 3\n"}, "error: "),
        ({"servers": {"n1": "somewhere"}}, "error: the servers in the trace don't match its scenario"),
    ],
)
def test_modified_header(
    change: dict[str, object], message: str, crash: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    first, *rest = gzip.decompress(Path(crash).read_bytes()).splitlines(keepends=True)
    changed = tmp_path / "changed.jsonl"
    changed.write_bytes(json.dumps(json.loads(first) | change).encode() + b"\n" + b"".join(rest))
    assert main(["replay", str(changed)]) == 2
    assert message in capsys.readouterr().err


def test_trace_from_before_the_note_of_a_new_history_replays(tmp_path, capsys):
    scenario, trace = tmp_path / "rebuild.yaml", tmp_path / "rebuild.jsonl"
    steps = "[{put: 1}, {wipe: all}, {restart: all}, {until: {leader: one}}]"
    scenario.write_text(f"name: a\ntier: agent\nsteps: {steps}\nexpect: {{leader: none}}")
    assert main(["run", str(scenario), "-seed=1", "-trace", str(trace)]) == 1
    header, *records, ending = map(json.loads, trace.read_text().splitlines())
    kept = [record for record in records if record["fields"] != [*NEW_HISTORY]]
    assert len(kept) == len(records) - 1
    kept = [record | {"seq": seq, "cause": None} for seq, record in enumerate(kept, 1)]
    trace.write_text("".join(f"{json.dumps(line)}\n" for line in (header, *kept, ending | {"events": len(kept)})))
    capsys.readouterr()
    assert main(["replay", str(trace)]) == 0
    assert capsys.readouterr().out.startswith("SAME    a (seed 1): violated")
