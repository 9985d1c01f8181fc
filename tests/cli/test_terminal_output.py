"""What commands look like in a real pseudo-terminal: their width, their colors, and the pager."""

import re
import shlex
import shutil
import sys
from pathlib import Path

import pytest

from raftsim.cli.main import main
from tests import forked
from tests.cli.pseudo_terminal import CTRL_C, PseudoTerminal
from tests.cli.stub import Stub
from tests.cli.terminal import COMMAND, run

pytestmark = pytest.mark.integration

REPOSITORY = Path(__file__).parents[2]
STYLE_CODE = re.compile(r"\x1b\[[\d;]*m")
ERASED_PROGRESS = re.compile(r".*\r\x1b\[K")
BUG = "figure-8 -mutant=commit-prior-term"
COMMANDS = [
    "list",
    "run leader-crash -seed=1",
    f"run {BUG} -seed=1",
    "run no-such-scenario-with-a-long-name",
    "show leader-crash",
    "new mine",
    "check leader-crash bad.yaml",
    "explain nomad-two-killed.log",
    "explain bug.jsonl",
    "explain bug.jsonl 200",
    "replay bug.jsonl",
    "diff bug.jsonl other.jsonl",
    "judge bug.jsonl",
    "test -new started.py",
    "test template.py -j=1",
    f"sweep {BUG} -seeds=0..1 -j=1",
    f"shrink {BUG} -seed=1 -budget=3 -o=small.yaml",
    f"inevitable {BUG} -seed=1",
    "mutants -list",
    "mutants commit-prior-term -seeds=0..0 -j=1",
    "explore -terms=1 -entries=0",
    "experiment figure16 -trials=2 -draw -j=1",
    "advise -latency=30ms..400ms -trials=50 -j=1",
    "plan leader-crash -do='stop n2; start n2' -runbook -seeds=1 -j=1",
    "config show -origin -config=server.hcl",
    "cluster status",
    "guide",
    "guide limits",
]


@pytest.fixture(scope="module")
def files(tmp_path_factory: pytest.TempPathFactory) -> Path:
    directory = tmp_path_factory.mktemp("terminal")
    shutil.copy(REPOSITORY / "tests/ops/logs/recorded/nomad-two-killed.log", directory)
    shutil.copy(REPOSITORY / "docs/deploy/server.hcl", directory)
    (directory / "bad.yaml").write_text("name: bad\nsteps:\n  - zzzzzz: 1\n")
    assert main(["run", *BUG.split(), "-seed=1", f"-trace={directory / 'bug.jsonl'}"]) == 1
    assert main(["run", "figure-8", "-seed=2", f"-trace={directory / 'other.jsonl'}"]) == 0
    assert main(["test", "-new", str(directory / "template.py")]) == 0
    return directory


def shown(command: str, directory: Path, **variables: str) -> str:
    """Return what a command writes to an 80-column terminal."""
    settings = {"RAFTSIM_HOME": str(directory / "state"), "PAGER": "", **variables}
    with PseudoTerminal([*forked.command(), *shlex.split(command)], cwd=directory, **settings) as terminal:  # type: ignore[arg-type]
        assert terminal.wait() != 70, terminal.transcript
        return terminal.output.decode().replace("\r\n", "\n")


def assert_fits(output: str) -> None:
    """Check that only commands and single words are wider than the terminal."""
    lines = STYLE_CODE.sub("", ERASED_PROGRESS.sub("", output)).splitlines()
    assert lines
    unbreakable = re.compile(r" +raftsim .*|export .*| *\S+")
    assert [line for line in lines if len(line) > 80 and not unbreakable.fullmatch(line)] == []
    assert [line for line in lines if re.search(r"\S: raftsim [a-z]+ ", line)] == [], "a command shares its line"


@pytest.mark.parametrize("command", COMMANDS)
def test_output_fits_80_columns(command: str, files: Path) -> None:
    assert_fits(shown(command, files))


@pytest.mark.live
def test_live_cluster_output_fits_80_columns(tmp_path: Path) -> None:
    home = str(tmp_path / "state")
    try:
        started = shown("cluster start -http-port=0 -rpc-port=0", tmp_path)
        assert_fits(started)
        address = re.findall(r"n1 +http (\S+)", started)[0]
        faults = ("cluster node kill n2", "cluster node kill n3", "cluster node add")
        for command in ("twin -out=mine.yaml", *faults, "why", "cluster status", "record -o=recorded.yaml"):
            assert_fits(shown(command, tmp_path, NOMAD_ADDR=f"http://{address}"))
        table, _, verdict = shown("cluster status", tmp_path).partition("\n\n")
        assert len(table.splitlines()) == 5
        assert "quorum lost" in verdict
        piped = run("cluster", "status", RAFTSIM_HOME=home, COLUMNS="40").out
        assert [len(line.split()) for line in piped.splitlines()] == [11] * 5
    finally:
        run("cluster", "destroy", RAFTSIM_HOME=home)


@pytest.mark.live
@pytest.mark.parametrize("options", ["-plain -rpc-port=0", "-time=virtual"])
def test_plain_demo_fits_80_columns(options: str, tmp_path: Path) -> None:
    with PseudoTerminal([*COMMAND, "demo", "-http-port=0", *options.split()], RAFTSIM_HOME=str(tmp_path)) as terminal:
        terminal.wait_for("Press Ctrl-C")
        terminal.type(CTRL_C)
        assert terminal.wait() == 0
        assert_fits(terminal.output.decode())


def test_scenario_text_escapes_control_characters(tmp_path: Path) -> None:
    (tmp_path / "mine.yaml").write_text('name: mine\nabout: "A \\e]0;title\\a"\nsteps:\n  - wait: 1s\n')
    assert r"A \x1b]0;title\x07" in shown("run mine.yaml", tmp_path)


def test_results_and_roles_are_colored(tmp_path: Path) -> None:
    output = shown("run leader-crash -seed=1", tmp_path)
    assert "\x1b[32mPASS\x1b[0m" in output
    assert "\x1b[1;32mn1 LEADER term 1\x1b[0m" in output
    assert "\x1b" not in run("run", "leader-crash", "-seed=1").out


@pytest.mark.parametrize(
    ("command", "variables", "is_colored"),
    [
        ("check leader-crash", {}, True),
        ("check leader-crash", {"NO_COLOR": ""}, True),
        ("check leader-crash -no-color=false", {}, True),
        ("check leader-crash -force-color", {"NO_COLOR": "1"}, True),
        ("check leader-crash -no-color", {}, False),
        ("-no-color check leader-crash", {}, False),
        ("check leader-crash", {"NO_COLOR": "1"}, False),
        ("check leader-crash", {"NOMAD_CLI_NO_COLOR": "1"}, False),
        ("check leader-crash", {"TERM": "dumb"}, False),
    ],
)
def test_color_settings(command: str, variables: dict[str, str], is_colored: bool, tmp_path: Path) -> None:
    assert ("\x1b[" in shown(command, tmp_path, **variables)) == is_colored


def test_nomad_compatible_output_is_unchanged_on_a_terminal(stub: Stub, tmp_path: Path) -> None:
    peer = {
        "ID": "x" * 60,
        "Node": "n1",
        "Address": "10.0.0.1:4647",
        "Leader": True,
        "Voter": True,
        "RaftProtocol": "3",
    }
    stub.on("GET", "/v1/operator/raft/configuration", {"Servers": [peer]})
    piped = run("operator", "raft", "list-peers", NOMAD_ADDR=stub.address).out
    assert "leader" in piped
    assert shown("operator raft list-peers -force-color", tmp_path, NOMAD_ADDR=stub.address) == piped


@pytest.mark.skipif(not shutil.which("less"), reason="less isn't installed")
def test_long_page_opens_in_less(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("PAGER", raising=False)
    with PseudoTerminal([*COMMAND, "guide", "commands"], LESS="-X") as terminal:
        terminal.wait_for("^:$")
        assert terminal.lines[0] == "Commands"
        terminal.type(CTRL_C)
        terminal.wait_until(lambda: terminal.type("q") or terminal.process.poll() is not None)  # type: ignore[func-returns-value]
        assert terminal.wait() == 0
        assert terminal.is_restored
        assert "Error" not in terminal.transcript


def test_pager_can_quit_without_reading(tmp_path: Path) -> None:
    pager = shlex.join([sys.executable, "-c", "print('paged')"])
    assert shown("guide commands", tmp_path, PAGER=pager) == "paged\n"


@pytest.mark.parametrize("pager", ["no-such-pager", "false", "unbalanced '"])
def test_page_is_printed_if_the_pager_fails(pager: str, tmp_path: Path) -> None:
    assert shown("guide limits", tmp_path, PAGER=pager, NO_COLOR="1").startswith("Limits\n======\n")
