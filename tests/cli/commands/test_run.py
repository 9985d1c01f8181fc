"""`raftsim run`: its exit codes, its output, its determinism, and what it leaves behind."""

import contextlib
import gzip
import json
import os
import re
import shlex
import signal
import subprocess
import sys
import time
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest

from raftsim.cli.main import main
from raftsim.scenario import library
from tests.cli.terminal import CRASH, run_on_terminal
from tests.docs.pages import DOCS, blocks
from tests.polling import wait_until

PASSES = "name: passes\nsteps:\n  - until: {leader: one}\n"
VIOLATED = "name: violated\nsteps:\n  - until: {term: '> 90'}\n    within: 1s\n"
VACUOUS = "name: vacuous\nsteps:\n  - heal: all\n"
SIMULATED = "name: simulated\nneeds: [virtual_time]\nsteps:\n  - run: 1s\n"


@pytest.fixture
def files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Create a scenarios directory in the working directory."""
    folder = tmp_path / "scenarios"
    folder.mkdir()
    for text in (PASSES, VIOLATED, VACUOUS, SIMULATED):
        (folder / f"{text.split()[1]}.yaml").write_text(text)
    monkeypatch.chdir(tmp_path)
    return folder


def test_json_output(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["run", CRASH, "-seed=42", "-json"]) == main(["run", CRASH, "-seed=43", "-json"]) == 0
    one, other = map(json.loads, capsys.readouterr().out.splitlines())
    assert one.pop("wall_s") > 0
    assert one["digest"] != other["digest"]
    assert one == {
        "schema": "raftsim.run/1",
        "name": "leader-crash",
        "file": CRASH,
        "verdict": "pass",
        "reason": "",
        "failed_check": "",
        "line": 0,
        "seed": 42,
        "story": one["story"],
        "figures": one["figures"],
        "faults": one["faults"],
        "checked": one["checked"],
        "digest": one["digest"],
        "events": one["events"],
        "virtual_s": one["virtual_s"],
    }
    assert all(fault["effect_count"] for fault in one["faults"])
    assert one["story"].startswith("No leader for ")
    assert one["checked"]["acknowledged_writes"] >= 40
    assert len(one["digest"]) == 32
    assert one["events"] > 100
    assert one["virtual_s"] > 0.5


@pytest.mark.parametrize(
    ("names", "code"),
    [
        (["passes"], 0),
        (["violated"], 1),
        (["vacuous"], 3),
        (["passes", "vacuous"], 3),
        (["vacuous", "violated", "passes"], 1),
        (["passes", "nonexistent"], 2),
    ],
)
def test_exit_code_reflects_the_worst_verdict(
    names: list[str], code: int, files: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert files.is_dir()
    assert main(["run", *names]) == code
    out = capsys.readouterr().out
    assert out.count("Replay: ") == (0 if code == 2 else len(names))


def test_summary_counts_attempted_commands(files: Path, capsys: pytest.CaptureFixture[str]) -> None:
    requests = [{"command": "sheep"}, {"command": "x" * 101}, {"query": ["count", "sheep"]}]
    path = files / "commands.yaml"
    path.write_text(PASSES + "".join(f"  - attempt: {json.dumps(request)}\n" for request in requests))
    page = blocks(DOCS / "reference/state-machines.md")
    (counter,) = (block for block in page if block.options.get("file") == "counter.py")
    Path("named_counters.py").write_text("\n".join(counter.body))
    assert main(["run", str(path), "-machine=named_counters.py:Counter", "-seed=1"]) == 0
    assert "2 writes: 1 acknowledged, 1 refused" in capsys.readouterr().out


def test_text_output(files: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["run", "violated", "-seed=5"]) == 1
    out, err = capsys.readouterr()
    lines = out.splitlines()
    assert lines[0].endswith("(seed 5, virtual time)")
    assert lines[1] == "    0.000s  3 servers started"
    assert any(line.endswith("LEADER term 1") for line in lines)
    assert lines[-3].startswith("FAIL  scenarios/violated.yaml:3: until {term: > 90} timed out after 1 s: term is 1, ")
    assert lines[-2].startswith("      0 expectations, 1 election, no writes, ")
    assert lines[-1] == "Replay: raftsim run scenarios/violated.yaml -seed=5"
    assert not err

    assert main(["run", f"{files}/passes.yaml", "scenarios/vacuous.yaml"]) == 3
    summary = capsys.readouterr().out.splitlines()[-2:]
    assert summary == [f"PASS    {files}/passes.yaml", "VACUOUS scenarios/vacuous.yaml"]


@pytest.mark.parametrize("name", ["my run (1).yaml", "it's & that.yaml"])
def test_replay_command_is_shell_quoted(name: str, files: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (files / name).write_text("name: a\nsteps:\n  - until: {leader: one}\n")
    for command in (["run", "-seed=5"], ["show", "-seed=5"]):
        assert main([*command, f"{files}/{name}"]) == 0
        _, again = capsys.readouterr().out.rstrip().rsplit("\nReplay: ", 1)
        assert shlex.split(again) == ["raftsim", "run", f"{files}/{name}", "-seed=5"]


def test_parallel_runs_match_individual_runs(files: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """The files hide the bundled scenarios of the same names, so that only they are run."""
    own = sorted(path.stem for path in files.glob("*.yaml"))
    assert main(["run", *own, "-seed=5", "-json"]) == 1
    reports = {found["name"]: found for found in map(json.loads, capsys.readouterr().out.splitlines())}
    assert list(reports) == own
    for name in own:  # runs in parallel equal single runs
        main(["run", name, "-seed=5", "-json"])
        alone = json.loads(capsys.readouterr().out)
        assert {**alone, "wall_s": 0} == {**reports[name], "wall_s": 0}


def test_run_all_runs_every_listed_scenario(
    files: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(library, "bundled_directory", lambda _: files / "none")
    assert main(["run", "all", "-seed=5"]) == 1
    lines = capsys.readouterr().out.splitlines()
    assert [line.split(":")[0] for line in lines[:-1] if line[:1].strip()] == [
        "PASS     passes",
        "PASS     simulated",
        "VACUOUS  vacuous",
        "FAIL     violated",
    ]
    replays = [line.strip() for line in lines if "Replay: " in line]
    assert replays == [f"Replay: raftsim run scenarios/{name}.yaml -seed=5" for name in ("vacuous", "violated")]
    assert re.fullmatch(r"4 scenarios in [\d.]+ s: 1 FAIL, 1 VACUOUS, 2 PASS", lines[-1])


def test_junit_output(files: Path) -> None:
    assert main(["run", "passes", "violated", "vacuous", "-seed=5", "-junit=found.xml"]) == 1
    (suite,) = ET.parse(files.parent / "found.xml").getroot()
    assert [suite.get(key) for key in ("tests", "failures", "errors")] == ["3", "1", "1"]
    assert [[case.get("classname"), *(found.tag for found in case)] for case in suite] == [
        ["passes"],
        ["violated", "failure"],
        ["vacuous", "error"],
    ]
    assert "Replay: raftsim run scenarios/violated.yaml -seed=5" in (suite[1][0].text or "")


def test_run_stopped_by_until_is_inconclusive(files: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert files.is_dir()
    assert main(["run", "simulated", "-seed=5", "-until=300ms"]) == 3
    lines = capsys.readouterr().out.splitlines()
    assert lines[-3] == "STOPPED  scenarios/simulated.yaml:4: the run was stopped after 0.3 s"
    assert ", 0.3 s of virtual time in " in lines[-2]
    assert lines[-1] == "Replay: raftsim run scenarios/simulated.yaml -seed=5 -until=300ms"
    assert main(["run", "simulated", "-seed=5", "-until=1m"]) == 0


@pytest.mark.parametrize(("until", "seconds"), [("0.25", "0.25"), ("2", "2"), ("1.5x", "3")])
def test_until_takes_the_durations_of_a_scenario(tmp_path, capsys, until, seconds):
    file = tmp_path / "x.yaml"
    file.write_text("name: x\ncluster: {election: [2s, 4s]}\nsteps: [{run: 10s}]\n")
    assert main(["run", str(file), f"-until={until}"]) == 3
    assert f"the run was stopped after {seconds} s" in capsys.readouterr().out


@pytest.mark.integration
def test_speed_and_watch_pace_the_run_without_changing_it(files: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """Neither the speed nor the display changes the run."""
    assert files.is_dir()
    reports = {}
    for option in ("-speed=4x", "-watch", "-seed=5"):
        began = time.monotonic()
        assert main(["run", "simulated", "-seed=5", option]) == 0
        took_s, out = time.monotonic() - began, capsys.readouterr().out
        reports[out.partition(" s of virtual time in ")[0]] = option
        assert took_s >= {"-speed=4x": 0.2, "-watch": 0.8}.get(option, 0.0)
    assert len(reports) == 1


@pytest.mark.integration
def test_watch_view_in_a_terminal() -> None:
    """At this speed, the whole run is shorter than the redraw interval, but every state must still be shown."""
    code, shown = run_on_terminal("run", CRASH, "-seed=1", "-watch", "-speed=100x")
    assert code == 0
    pictures = shown.split("\x1b[J")
    assert any("  n1  -" in picture and "crashed\n" in picture for picture in pictures)
    assert any(re.search(r"\n  n\d  LEADER +term 1  commit \d", picture) for picture in pictures)
    assert any("\n  > until: {leader: one, not: [old]}\n" in picture for picture in pictures)
    assert "\nPASS  " in pictures[-1]


def test_random_seed_is_printed(files: Path, capsys: pytest.CaptureFixture[str]) -> None:
    seeds = set()
    for _ in range(2):
        assert main(["run", f"{files}/passes.yaml", "-json"]) == 0
        seeds.add(json.loads(capsys.readouterr().out)["seed"])
    assert len(seeds) == 2


@pytest.mark.parametrize(
    ("args", "message"),
    [
        ([], "This command takes at least one argument"),
        (["passes", "-sed=1"], "flag provided but not defined: -sed (did you mean -seed?)"),
        (["passes", "-seed=x"], "'x' is not a valid integer."),
        (["passes", "-seed=-1"], "-1 is not in the range"),
        (["passes", "violated", "-trace=x"], "one scenario"),
        (["passes", "-live", "-trace=x"], "-trace can't be used with -live"),
        (["all", "-trace=x"], "one scenario"),
        (["passes", "-until=soon"], "-until: not a valid duration: 'soon'"),
        (["passes", "-until=0x"], "-until: must be greater than 0s, got 0x"),
        (["passes", "-until=0s"], "-until: must be greater than 0s, got 0s"),
        (["passes", "-speed=fast"], "got 'fast'"),
        (["passes", "-speed=0x"], "got '0x'"),
        (["passes", "-speed=2x", "-live"], "-speed can't be used with -live"),
        (["passes", "-watch", "-json"], "-json can't be used with -watch"),
        (["passes", "-slack=2"], "-slack requires -live"),
        (["passes", "-live", "-slack=0.5"], "0.5 is not in the range"),
        (
            ["passes", "simulated", "-live"],
            "scenarios/simulated.yaml: error: -live doesn't support needs: virtual_time",
        ),
    ],
)
def test_invalid_arguments_are_rejected_before_any_run(
    args: list[str], message: str, files: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["run", *args]) == 2
    out, err = capsys.readouterr()
    assert message in err
    assert not out
    assert list(files.parent.iterdir()) == [files]


# A file among the temporary files, or a line of the output, at which the signal is sent.
TRIGGERS = {
    "a directory": "raftsim-run-*",
    "a configuration": "raftsim-run-*/cluster/n1/agent.json",
    "a process": "raftsim-run-*/cluster/n1/pid",
    "a log": "raftsim-run-*/cluster/n1/data/server/raft/wal/*",
    "a run": "",
}


@pytest.mark.integration
@pytest.mark.live
@pytest.mark.parametrize(
    ("trigger", "number"),
    [*((trigger, signal.SIGINT) for trigger in TRIGGERS), ("a process", signal.SIGTERM), ("a run", signal.SIGKILL)],
)
@pytest.mark.linux
def test_interrupted_live_run_cleans_up(trigger: str, number: signal.Signals, tmp_path: Path) -> None:
    scenario = tmp_path / "long.yaml"
    scenario.write_text(
        "name: long\ncluster: {nodes: 1}\nclients: [{name: app}]\nsteps:\n  - until: {leader: one}\n"
        "    within: 30s\n  - run: 60m\n"
    )
    command = [sys.executable, "-m", "raftsim", "run", str(scenario), "-live"]
    env = {**os.environ, "TMPDIR": str(tmp_path)}
    with subprocess.Popen(command, env=env, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout is not None
            if TRIGGERS[trigger]:
                wait_until(lambda: list(tmp_path.glob(TRIGGERS[trigger])), interval_s=0.002)
            else:
                assert any(line.endswith("run 3600 s\n") for line in process.stdout)
            process.send_signal(number)
            process.send_signal(number)  # a second signal must not leave more behind
            assert process.wait(60) == (-number if number == signal.SIGKILL else 128 + number)
        finally:
            process.kill()
    if number == signal.SIGKILL:
        wait_until(lambda: not servers_of(tmp_path))
    assert not list(tmp_path.glob("raftsim-*"))
    wait_until(lambda: not servers_of(tmp_path))


def servers_of(directory: Path) -> list[str]:
    """The processes with a path below `directory` in their command."""
    found = []
    for path in Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):  # the process has ended
            if f"{directory}/raftsim-run-" in path.read_text(errors="replace"):
                found.append(path.parent.name)
    return found


def test_trace_does_not_change_the_run(crash: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["run", CRASH, "-seed=5", "-json"]) == 0
    report = json.loads(capsys.readouterr().out)
    ending = json.loads(gzip.decompress(Path(crash).read_bytes()).splitlines()[-1])
    assert (ending["digest"], ending["verdict"]) == (report["digest"], report["verdict"])
    assert main(["run", CRASH, "-seed=5", f"-trace={tmp_path}/no/such"]) == 2
    assert f"-trace: can't write {tmp_path}/no/such: the directory" in capsys.readouterr().err
