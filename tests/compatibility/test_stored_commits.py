"""This version reads all the data that earlier commits stored. record_commit.py recorded it; see README.md."""

import json
import re
import tarfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from raftsim.agent.peers_json import complete_interrupted_recovery
from raftsim.cli.commands.replay import DIFFERENT, SAME
from raftsim.cli.main import main
from raftsim.grader.findings.baseline import parse_baseline
from raftsim.grader.loading.client_commands import READ
from raftsim.local_cluster.cluster_spec import load_plan
from raftsim.local_cluster.credentials import GOSSIP_KEY
from raftsim.local_cluster.recovery_journal import Journal, is_unfinished, load_journal
from raftsim.scenario.language.load import load
from raftsim.server.storage import durable_end
from raftsim.server.storage.file_system import OS_FILES
from raftsim.server.storage.files import OsDirectory
from raftsim.server.storage.identity import read_identity
from raftsim.server.storage.quorum_recovery import _read_entered
from raftsim.web.trace_parts import TraceParts
from tests.agent import processes
from tests.compatibility.stored import (
    ADDRESSES,
    COMMIT_INPUTS,
    COMMITS,
    HERE,
    PLAN_OPTIONS,
    STORED_HTTP_PORT,
    has_all_of,
    log_of,
    raftsim,
    read,
    records_of,
    started_cluster,
    unpack_cluster,
)
from tests.polling import wait_until

SINCE_F72E7D9F = [commit for commit in COMMITS if commit.name != "693641c2"]
SINCE_71616699 = [commit for commit in SINCE_F72E7D9F if commit.name != "f72e7d9f"]
RECOVERED = sorted(COMMIT_INPUTS.glob("*/recovered"))
INTERRUPTED = sorted(COMMIT_INPUTS.glob("*/interrupted"))
SINCE_0_4_0 = [interrupted.parent for interrupted in INTERRUPTED]
SWARM_PLANS = sorted(COMMIT_INPUTS.glob("*/swarm-*.yaml"))


def for_commits(commits: list[Path]) -> pytest.MarkDecorator:
    assert commits
    return pytest.mark.parametrize("commit", commits, ids=lambda path: path.name)


@pytest.fixture
def cluster_dir(commit: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Unpack the stopped cluster and its servers.json into `tmp_path`, and return the cluster's directory."""
    return unpack_cluster(commit, tmp_path, monkeypatch)


# Data directories, cluster directories and snapshot archives


@for_commits([*COMMITS, *RECOVERED])
def test_stored_state_and_log_are_unchanged(cluster_dir: Path, tmp_path: Path) -> None:
    stored = read(tmp_path / "servers.json")
    assert stored
    for name in stored:
        data_dir = cluster_dir / name / "data"
        assert list(data_dir.glob("server/raft/snapshots/*.snap"))
        assert has_all_of(json.loads(raftsim("operator", "raft", "state", data_dir)), stored[name]["state"])
        assert has_all_of(log_of(data_dir), stored[name]["log"])


@for_commits(SINCE_F72E7D9F)
def test_durable_end_is_read(cluster_dir: Path) -> None:
    """An unreadable file is treated as missing, so opening the log wouldn't reveal a format change."""
    end = durable_end.read(OsDirectory(cluster_dir / "n1/data/server/raft/wal"))
    assert end.number == 1
    assert 0 < end.offset <= end.size


@for_commits([recovered.parent for recovered in RECOVERED])
def test_initial_servers_disks_are_read(cluster_dir: Path) -> None:
    identities = [read_identity(OsDirectory(path)) for path in cluster_dir.glob("*/data/server/raft")]
    disks = {identity.server_id: identity.incarnation for identity in identities}
    assert [dict(identity.started) for identity in identities] == [disks] * 3


@for_commits(SINCE_71616699)
def test_log_has_a_rolled_back_configuration(cluster_dir: Path) -> None:
    configurations = [
        entry["Body"] for entry in log_of(cluster_dir / "n1/data") if entry["LogType"] == "LogConfiguration"
    ]
    non_voters = [sum(server["Suffrage"] for server in body["Servers"]) for body in configurations]
    assert non_voters[-2:] == [1, 0]


@for_commits(SINCE_71616699)
def test_product_keys_in_cluster_json_are_read(commit: Path) -> None:
    plan = load_plan(commit / "product")
    stored_nodes = read(commit / "product" / "cluster.json")["nodes"]
    assert (plan.spec.program, plan.spec.pre_vote) == ("/usr/local/bin/nomad", False)
    assert [node.gossip_port for node in plan.nodes] == [node["gossip_port"] for node in stored_nodes]


def archive_metadata(path: Path) -> Any:
    with tarfile.open(path) as archive:
        meta = archive.extractfile("meta.json")
        assert meta is not None
        return json.load(meta)


@pytest.mark.parametrize(
    ("directory", "version"), [("0.1.0", 1), ("commits/693641c2", 1), ("commits/f72e7d9f", 1), ("commits/71616699", 2)]
)
def test_both_archive_versions_are_stored(directory: str, version: int) -> None:
    assert archive_metadata(HERE / directory / "backup.snap")["Version"] == version


@for_commits(COMMITS)
def test_archive_state_is_unchanged(commit: Path) -> None:
    found = json.loads(raftsim("operator", "snapshot", "state", commit / "backup.snap"))
    assert has_all_of(found, read(commit / "backup.json"))


@pytest.fixture
def running_cluster(commit: Path, cluster_dir: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    if commit not in RECOVERED:
        monkeypatch.setenv("NOMAD_TOKEN", read(commit / "token.json")["SecretID"])
    with started_cluster(monkeypatch):
        yield cluster_dir


@pytest.mark.live
@for_commits(COMMITS)
def test_stored_cluster_starts_and_restores_its_backup(commit: Path, running_cluster: Path, tmp_path: Path) -> None:
    def api(path: str) -> Any:
        return json.loads(raftsim("operator", "api", path))

    def members(configuration: Any) -> list[tuple[str, str, bool]]:
        return [(server["ID"], server["Address"], server["Voter"]) for server in configuration["Servers"]]

    assert members(api("/v1/operator/raft/configuration")) == members(read(commit / "members.json"))
    raftsim("operator", "snapshot", "save", tmp_path / "now.snap")
    state = json.loads(raftsim("operator", "snapshot", "state", tmp_path / "now.snap"))
    stored_state = {key: value for key, value in read(commit / "backup.json").items() if key != "SnapshotMeta"}
    assert has_all_of(state, stored_state)

    if commit in SINCE_F72E7D9F:
        with tarfile.open(commit / "home.tar.xz") as archive:
            stored_key = archive.extractfile(f"home/clusters/stored/{GOSSIP_KEY}")
            assert stored_key is not None
            assert (running_cluster / GOSSIP_KEY).read_bytes() == stored_key.read()
    if commit in SINCE_71616699:
        assert [role["Name"] for role in api("/v1/acl/roles")] == ["readers"]
        assert api("/v1/namespace/team")["Description"] == "Stored as a policy"
    assert [policy["Name"] for policy in api("/v1/acl/policies")] == ["reader"]

    raftsim("var", "purge", "app/last")
    raftsim("operator", "snapshot", "restore", commit / "backup.snap")
    assert raftsim("var", "get", "-item=number", "app/last") == "25"


@pytest.mark.live
@for_commits(RECOVERED)
def test_recovered_server_keeps_its_history_and_raised_index(running_cluster: Path) -> None:
    identity = read(running_cluster / "n1/data/server/raft/identity.json")
    status = json.loads(raftsim("operator", "api", "/v1/raftsim/status"))
    assert (identity["format"], identity["history"]["id"]) == (2, status["history_id"])
    variable = json.loads(raftsim("operator", "api", "/v1/var/app/session"))
    assert variable["Items"] == {"number": "2"}
    assert variable["ModifyIndex"] > 2000


@pytest.mark.live
@for_commits([commit / "recovered" for commit in SINCE_0_4_0])
@pytest.mark.usefixtures("running_cluster")
def test_recovered_servers_backup_is_restored(commit: Path) -> None:
    index = archive_metadata(commit / "backup.snap")["Index"]
    assert index > 2000
    assert re.search(rf"Index += {index}\b", raftsim("operator", "snapshot", "inspect", commit / "backup.snap"))
    raftsim("var", "purge", "app/session")
    raftsim("operator", "snapshot", "restore", commit / "backup.snap")
    assert raftsim("var", "get", "-item=number", "app/session") == "2"


@for_commits(INTERRUPTED)
@pytest.mark.parametrize("is_file_changed", [False, True])
def test_interrupted_recovery_is_completed(cluster_dir: Path, is_file_changed: bool) -> None:
    data_dir = cluster_dir / "n1/data"
    raft_dir = data_dir / "server/raft"
    history_ids = [read(path / "identity.json")["history"]["id"] for path in (raft_dir, raft_dir / "recovering")]
    if is_file_changed:
        (raft_dir / "peers.json").write_text('["127.0.0.1:1"]')

    assert complete_interrupted_recovery(raft_dir.parent, OS_FILES)

    assert read_identity(OsDirectory(raft_dir)).history.id == history_ids[-1]
    assert _read_entered(raft_dir.parent, OS_FILES) == history_ids
    assert (raft_dir / "peers.json").exists() == is_file_changed
    assert "app/session" in raftsim("operator", "raft", "state", data_dir)


@pytest.mark.live
@for_commits(sorted(COMMIT_INPUTS.glob("*/unfinished")))
def test_interrupted_cluster_recover_is_completed(cluster_dir: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    assert load_journal(cluster_dir, ADDRESSES) == Journal("n1", 0, {"n1": True, "n2": True})
    monkeypatch.setenv("NOMAD_ADDR", f"http://127.0.0.1:{STORED_HTTP_PORT}")
    try:
        # Another test may be using the stored ports.
        wait_until(lambda: processes.raftsim("cluster", "recover", "-name=stored").returncode == 0)
        servers = json.loads(raftsim("operator", "api", "/v1/operator/raft/configuration"))["Servers"]
        assert {server["ID"]: server["Voter"] for server in servers} == {ADDRESSES["n1"]: True, ADDRESSES["n2"]: True}
        assert raftsim("var", "get", "-item=number", "app/last") == "1"
        assert not is_unfinished(cluster_dir)
    finally:
        assert processes.raftsim("cluster", "destroy", "-name=stored").returncode == 0


@for_commits(SWARM_PLANS)
def test_swarm_plan_runs(commit: Path) -> None:
    assert "PASS" in raftsim("run", commit)


def test_model_keeps_its_keys() -> None:
    model = COMMIT_INPUTS / "model.yaml"
    assert not load(str(model)).cluster.node_settings.first_autopilot.cleanup_dead_servers
    assert "the quorum needs a slow server" in raftsim("plan", model, "-do=stop n1", "-seeds=1", code=1)


# Traces and results

TRACES = sorted(COMMIT_INPUTS.glob("*/*.jsonl.gz"))


@pytest.mark.parametrize("trace", TRACES, ids=lambda path: f"{path.parent.name}-{path.name}")
def test_trace_is_read_and_explained(trace: Path) -> None:
    assert records_of(trace)
    assert "term 1" in raftsim("explain", trace)


@for_commits(COMMITS)
def test_trace_is_checked_and_replayed(commit: Path) -> None:
    """A later version may send other messages, so the replay may differ."""
    trace = commit / "failover.jsonl.gz"
    raftsim("judge", trace)
    assert main(["replay", str(trace)]) in (SAME, DIFFERENT)


@for_commits(COMMITS)
def test_trace_parts_cover_all_events(commit: Path) -> None:
    trace = commit / "failover.jsonl.gz"
    parts = TraceParts(trace)
    starts = [before for before, _ in parts.overview["parts"]]
    assert len(starts) > 2
    numbers = set()
    for before in starts:
        _header, *events, _ending = parts.read(before + 1).splitlines()
        numbers |= {json.loads(event)["seq"] for event in events}
    assert numbers == {record.seq for record in records_of(trace)}


@for_commits(SINCE_F72E7D9F)
def test_captions_in_a_trace_are_shown(commit: Path) -> None:
    explanation = raftsim("explain", commit / "captions.jsonl.gz")
    for caption in ("Three servers start.", "Which server wins the election?", "The first server to time out"):
        assert caption in explanation


@for_commits(SINCE_F72E7D9F)
def test_trace_with_read_entries_is_checked(commit: Path) -> None:
    """Only traces of `raftsim test` have log entries of kind 4."""
    trace = commit / "user-raft.jsonl.gz"
    assert READ in {kind for record in records_of(trace) for kind in entry_kinds(record.fields)}
    raftsim("judge", trace)


@for_commits(SINCE_0_4_0)
@pytest.mark.parametrize(("fault", "words"), [("failed-writes", "start to fail"), ("paused-apply", "pauses applying")])
def test_opt_in_fault_in_a_trace_is_explained(commit: Path, fault: str, words: str) -> None:
    assert words in raftsim("explain", commit / f"{fault}.jsonl.gz")


@for_commits(SINCE_0_4_0)
def test_baseline_is_read(commit: Path) -> None:
    (stored,) = read(commit / "baseline.json")["findings"]
    (finding,) = parse_baseline((commit / "baseline.json").read_text()).findings
    assert stored["symptom"]["blockage"]
    assert finding.symptom.document() == stored["symptom"]


def entry_kinds(plain: Any) -> Iterator[int]:
    """Yield the kind of every log entry in an event's fields."""
    if isinstance(plain, dict):
        if {"term", "kind", "data"} <= plain.keys():
            yield plain["kind"]
        plain = list(plain.values())
    if isinstance(plain, list):
        for item in plain:
            yield from entry_kinds(item)


@pytest.mark.integration
@for_commits(COMMITS)
@pytest.mark.sampled(4)
def test_plan_result_keeps_its_keys(commit: Path) -> None:
    """raftsim never reads a `raftsim.plan/1` document, but other programs do."""
    found = json.loads(raftsim("plan", COMMIT_INPUTS / "plan.yaml", *PLAN_OPTIONS))
    stored = read(commit / "plan.json")
    assert stored.keys() <= found.keys()
    assert (found["schema"], found["safe"]) == (stored["schema"], stored["safe"])
    for found_step, stored_step in zip(found["steps"], stored["steps"], strict=True):
        assert stored_step.keys() <= found_step.keys()
        assert has_all_of(found_step, {key: stored_step[key] for key in ("step", "voters", "working", "may_fail")})


@pytest.mark.integration
@for_commits(SINCE_0_4_0)
def test_runbook_keeps_its_expectations(commit: Path) -> None:
    found = json.loads(raftsim("plan", COMMIT_INPUTS / "plan.yaml", *PLAN_OPTIONS, "-runbook"))
    stored_steps = read(commit / "runbook.json")["runbook_steps"]
    expected = [{key: step[key] for key in ("action", "expect")} for step in stored_steps]
    assert has_all_of(found["runbook_steps"], expected)
