"""This version reads all data that an earlier release has stored."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from raftsim import __version__
from raftsim.cli.commands.replay import DIFFERENT, SAME
from raftsim.cli.main import main
from raftsim.server.peer_messages import PEER_PROTOCOL
from tests.agent import processes
from tests.agent.processes import running
from tests.compatibility.stored import RELEASES, copy, raftsim, read, unpack_home
from tests.polling import wait_until


@pytest.fixture(params=RELEASES, ids=lambda path: path.name)
def release(request: pytest.FixtureRequest) -> Path:
    found: Path = request.param
    return found


@pytest.fixture
def home(release: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    found = unpack_home(release, tmp_path)
    monkeypatch.setenv("RAFTSIM_HOME", str(found))
    return found


# traces, scenarios and their results


@pytest.mark.parametrize("name", ["everything.jsonl.gz", "retried.jsonl.gz"])
def test_trace_can_be_replayed(release: Path, name: str, capsys: pytest.CaptureFixture[str]) -> None:
    """In a later version servers may send other messages. Then the command shows the first difference."""
    assert main(["replay", str(release / name)]) in (SAME, DIFFERENT)
    assert capsys.readouterr().out.startswith(("SAME ", "DIFFERS "))


@pytest.mark.parametrize("name", ["everything.jsonl.gz", "retried.jsonl.gz", "rare.jsonl", "live.jsonl.gz"])
def test_trace_can_be_explained_and_exported(release: Path, name: str) -> None:
    assert "is the leader in term 1" in raftsim("explain", release / name)
    for form in ("shiviz", "perfetto"):
        assert raftsim("export", form, release / name)
    raftsim("diff", release / name, release / name)


def test_trace_history_is_checked(release: Path) -> None:
    found = json.loads(raftsim("judge", "-json", release / "retried.jsonl.gz", code=1))
    assert (found["verdict"], len(found["operations"])) == ("violated", 4)


REFUSED = '  - operator: {put: "/v1/agent/join?address=127.0.0.1:4657"}\n    status: 400\n'
BY_CHANCE = 'acked: ">= 2"'


@pytest.mark.parametrize("number", [0, 1])
def test_scenario_result_is_unchanged(
    release: Path, number: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The verdict and the faults that had an effect; the single events may differ between versions.

    The copy differs in two steps. In virtual time 0.1.0 refused every request to contact other servers; this version
    carries it out, as real servers do. And the last writes go to the leader: at any server they meet the failing disk
    by chance, and a seed draws other chances in another version.
    """
    was = json.loads((release / "runs.jsonl").read_text().splitlines()[number])
    text = (release / was["file"]).read_text()
    (tmp_path / was["file"]).write_text(text.replace(REFUSED, "\n\n").replace(BY_CHANCE, "via: leader"))
    monkeypatch.chdir(tmp_path)
    found = json.loads(raftsim("run", was["file"], f"-seed={was['seed']}", "-json"))
    was["failed_check"] = was.pop("judge")
    assert was.keys() <= found.keys()
    for key in ("schema", "name", "file", "verdict", "reason", "failed_check", "line", "seed"):
        assert found[key] == was[key]
    assert [fault["fault"] for fault in found["faults"]] == [fault["fault"] for fault in was["faults"]]


def test_report_keys_are_preserved(release: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(release)
    raftsim("run", "falling.py", "-seed=3", f"-report={tmp_path}/report.html")
    (found,), (was,) = (read(path / "report.json")["runs"] for path in (tmp_path, release))
    assert was.keys() <= found.keys()
    assert was["facts"].keys() - {"judge"} <= found["facts"].keys()
    assert found["facts"]["verdict"] == was["facts"]["verdict"]


def test_interrupted_sweep_resumes(release: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """`-resume` refuses the state of another version, whose runs may differ. So the test replaces the version."""
    copy(release, tmp_path, "everything.yaml")
    monkeypatch.chdir(tmp_path)
    state = read(release / "sweep" / "state.json")
    state["sweep"]["version"] = __version__
    (tmp_path / "state.json").write_text(json.dumps(state))
    words = ("sweep", "everything.yaml", "-seeds=1..8", "-j=1", f"-dir={tmp_path}", "-json")
    found = json.loads(raftsim(*words, "-resume", code=1))
    assert found["done"] == 8
    assert not (tmp_path / "seed-1.json").exists()  # seed 1 did not run again


# configurations


@pytest.mark.parametrize("form", ["hcl", "json", "toml", "yaml"])
def test_configuration_parses_to_same_settings(release: Path, form: str) -> None:
    """A later version may have more settings. Each one speaks its own peer protocol by default."""
    found = json.loads(raftsim("config", "show", "-json", f"-config={release}/config/agent.{form}"))
    was = read(release / "config" / "settings.json") | {"raftsim.peer_protocol": PEER_PROTOCOL}
    assert {key: found[key] for key in was} == was


# the data of servers


def test_data_directory_state_is_unchanged(release: Path, home: Path) -> None:
    for name in ("n1", "n2", "n3"):
        found = json.loads(raftsim("operator", "raft", "state", home / "clusters" / "released" / name / "data"))
        assert found == read(release / "cluster.json")
    assert json.loads(raftsim("operator", "raft", "state", home / "agent")) == read(release / "agent.json")


def test_archive_state_is_unchanged(release: Path) -> None:
    found = json.loads(raftsim("operator", "snapshot", "state", release / "backup.snap"))
    assert found == read(release / "backup.json")


@pytest.fixture
def cluster(release: Path, home: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """The stored cluster, running on its stored ports: in raft protocol 2 the address of a server is its id.

    If the same test of another checkout uses these ports, this one waits.
    """
    assert home.is_dir()
    wait_until(lambda: processes.raftsim("cluster", "start", "-name=released").returncode == 0)
    monkeypatch.setenv("NOMAD_ADDR", "http://127.0.0.1:14646")
    monkeypatch.setenv("NOMAD_TOKEN", read(release / "token.json")["SecretID"])
    yield
    assert processes.raftsim("cluster", "destroy", "-name=released").returncode == 0


@pytest.mark.live
@pytest.mark.usefixtures("cluster")
def test_stored_cluster_starts_with_its_state(release: Path, tmp_path: Path) -> None:
    members = json.loads(raftsim("operator", "api", "/v1/operator/raft/configuration"))
    assert _without(members["Servers"], "Leader") == _without(read(release / "members.json")["Servers"], "Leader")
    was = read(release / "backup.json")
    assert _state(tmp_path) == {key: was[key] for key in _STATE}
    raftsim("var", "purge", "app/1")
    raftsim("operator", "snapshot", "restore", release / "backup.snap")
    assert raftsim("var", "get", "-item=number", "app/1") == "21"


@pytest.fixture
def _peers_json(release: Path, home: Path) -> None:
    """Copy the stored peers.json into the data directories of the two servers that it lists."""
    for name in ("n1", "n2"):
        copy(release, home / "clusters" / "released" / name / "data" / "server" / "raft", "peers.json")


@pytest.mark.live
@pytest.mark.usefixtures("_peers_json", "cluster")
def test_stored_peers_json_is_applied(release: Path) -> None:
    members = json.loads(raftsim("operator", "api", "/v1/operator/raft/configuration"))
    assert [server["Address"] for server in members["Servers"]] == read(release / "peers.json")
    assert raftsim("var", "get", "-item=number", "app/1") == "21"


_STATE = ("Autopilot", "Policies", "Scheduler", "Sessions", "Tokens", "Variables")


def _state(directory: Path) -> dict[str, Any]:
    """The state of the running cluster, from a new archive."""
    raftsim("operator", "snapshot", "save", directory / "now.snap")
    found = json.loads(raftsim("operator", "snapshot", "state", directory / "now.snap"))
    return {key: found[key] for key in _STATE}


def _without(objects: list[dict[str, Any]], key: str) -> list[dict[str, Any]]:
    return [{name: value for name, value in found.items() if name != key} for found in objects]


@pytest.mark.live
def test_stored_agent_starts_with_its_state(release: Path, home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """In raft protocol 3 a server has an id besides its address, so it can start on other ports."""
    where = ("-http-port=0", "-rpc-port=0", f"-data-dir={home}/agent")
    with running("agent", "-server", "-bootstrap-expect=1", "-raft-protocol=3", *where) as agent:
        address = agent.wait_for("Advertise Addrs").split()[3].rstrip(";")
        monkeypatch.setenv("NOMAD_ADDR", f"http://{address}")
        wait_until(lambda: raftsim("operator", "raft", "list-peers").count("leader") == 1)
        for variable in read(release / "agent.json")["Variables"]:
            found = json.loads(raftsim("var", "get", "-out=json", variable["Path"]))
            assert found["Items"] == variable["Items"]
