"""The recordings contain each format that 0.7.0 added, and this version reads it. See record_since_0_7.py."""

import json
import shutil
from dataclasses import asdict
from pathlib import Path
from typing import Any

import pytest

from raftsim import __version__
from raftsim.agent.process import DEAD, PAUSED, ProcessId
from raftsim.base import system
from raftsim.local_cluster.cluster_spec import load_plan
from raftsim.local_cluster.fault_file import faults_file_of, unsent_faults
from raftsim.local_cluster.history import read_history
from raftsim.local_cluster.interrupted_changes import CHANGING_STATE, WIPING, is_marked
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.machine.base import run_to_completion
from raftsim.machine.continuity import RECOVERY_PREFIX
from raftsim.network.wire.client_protocol import decode_hello
from raftsim.network.wire.discovery_messages import decode_discovery_request
from raftsim.network.wire.frames import HEADER_BYTES
from raftsim.network.wire.message_codec import decode
from raftsim.raft.log import COMMAND
from raftsim.scenario.language.load import load
from raftsim.scenario.language.saved_format import has_old_format
from raftsim.server.storage.files import OsDirectory
from raftsim.server.storage.inspection import inspect
from raftsim.server.storage.snapshots import Snapshots
from raftsim.trace.event_json import plain
from tests.compatibility.notes import ADDED, INITIAL, Notes
from tests.compatibility.stored import (
    ADDRESSES,
    COMMIT_INPUTS,
    COMPARISON,
    check_swarm_plan,
    copy,
    field_names,
    has_all_of,
    log_of,
    parse_yaml,
    raftsim,
    read,
    started_cluster,
    unpack_cluster,
)

SINCE_0_7_0 = sorted(path.parent for path in COMMIT_INPUTS.glob("*/resized"))
assert SINCE_0_7_0
pytestmark = pytest.mark.parametrize("commit", SINCE_0_7_0, ids=lambda path: path.name)


def api(path: str) -> Any:
    return json.loads(raftsim("operator", "api", path))


# A local cluster in the middle of a resize


@pytest.fixture
def resized(commit: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    return unpack_cluster(commit / "resized", tmp_path, monkeypatch)


@pytest.fixture
def nodes(resized: Path) -> dict[str, ClusterNode]:
    return {plan.name: ClusterNode(plan, resized / plan.name, tied=False) for plan in load_plan(resized).nodes}


def test_plan_has_the_deleted_joining_and_leaving_servers(resized: Path) -> None:
    plan = load_plan(resized)
    assert ([node.name for node in plan.deleted], plan.joining, plan.leaving) == (["n3"], "n4", "n2")
    assert has_all_of(json.loads(json.dumps(asdict(plan))), read(resized / "cluster.json"))


def test_history_is_read_from_archived_and_rotated_logs(commit: Path, resized: Path) -> None:
    """Lines that aren't recognized are skipped, so only this comparison reveals a format change."""
    stored = read(commit / "resized/history.json")
    kinds = {(event["node"], event["what"]) for event in stored}
    assert kinds >= {("n1", "members"), ("n3", "members"), ("n2", "power_off")}
    assert any(event["details"] for event in stored)
    assert has_all_of([asdict(event) for event in read_history(resized, load_plan(resized))], stored)


def test_unsent_faults_last_until_the_next_boot(nodes: dict[str, ClusterNode], monkeypatch: pytest.MonkeyPatch) -> None:
    stored = read(nodes["n4"].faults_path)
    (nodes["n4"].directory / "pid").unlink()  # Otherwise, it could supply the boot.
    monkeypatch.setattr(system, "boot_id", lambda: stored["boot"])
    assert faults_file_of(nodes["n4"]) == stored
    assert unsent_faults(nodes["n4"]) == {"apply_s": 0.001}

    monkeypatch.setattr(system, "boot_id", lambda: "another boot")
    assert faults_file_of(nodes["n4"]) == {"boot": stored["boot"]}


def test_powered_off_process_is_not_seen_as_paused(
    nodes: dict[str, ClusterNode], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ProcessId, "state", lambda _: PAUSED)
    assert {name: node.state() for name, node in nodes.items()} == {"n1": PAUSED, "n2": DEAD, "n4": PAUSED}
    assert nodes["n2"].is_powered_off()


def test_marks_are_recognized(nodes: dict[str, ClusterNode]) -> None:
    assert [name for name, node in nodes.items() if is_marked(node, CHANGING_STATE)] == ["n1"]
    assert [name for name, node in nodes.items() if is_marked(node, WIPING)] == ["n4"]
    assert [name for name, node in nodes.items() if node.removal_path.exists()] == ["n2"]


@pytest.mark.live
def test_start_completes_the_resize(resized: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with started_cluster(monkeypatch):
        servers = api("/v1/operator/raft/configuration")["Servers"]
        assert {server["Node"]: server["Voter"] for server in servers} == {"n1.global": True, "n4.global": True}
        plan = load_plan(resized)
        assert ([node.name for node in plan.deleted], plan.joining, plan.leaving) == (["n3", "n2"], "", "")
        assert raftsim("var", "get", "-item=number", "app/last") == "1"


# Peer protocol 11


@pytest.fixture
def raised(commit: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Unpack the recovered server, and return its data directory."""
    return unpack_cluster(commit / "raised", tmp_path, monkeypatch) / "n1/data"


def test_snapshot_and_log_each_have_a_recovery_and_a_job(raised: Path) -> None:
    disk = inspect(raised / "server")
    assert (disk.identity.server_id, disk.identity.recovery.renumbers) == (ADDRESSES["n1"], True)
    state = b"".join(Snapshots(OsDirectory(raised / "server/raft/snapshots")).load(disk.restored.snapshot))
    assert state.startswith(RECOVERY_PREFIX)
    assert b"task" in state
    entries = disk.restored.entries[disk.restored.snapshot.index - disk.restored.base_index :]
    commands = [entry.data for entry in entries if entry.kind == COMMAND]
    assert any(command.startswith(RECOVERY_PREFIX) for command in commands)
    assert any(b"put-job-policy" in command for command in commands)


def test_state_and_log_with_raised_indexes_are_unchanged(raised: Path, tmp_path: Path) -> None:
    stored = read(tmp_path / "servers.json")["n1"]
    assert has_all_of(json.loads(raftsim("operator", "raft", "state", raised)), stored["state"])
    assert has_all_of(log_of(raised), stored["log"])


@pytest.mark.live
@pytest.mark.usefixtures("raised")
def test_server_gives_the_same_responses_and_restores_its_backup(commit: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    stored = read(commit / "raised/responses.json")
    policies = {path: response for path, response in stored.items() if "JobACL" in response}
    assert [policy["JobACL"]["JobID"] for policy in policies.values()] == ["snapshot", "log"]
    assert [token["Policies"] for token in stored.values() if "AccessorID" in token] == [[], []]
    assert min(response["ModifyIndex"] for response in stored.values()) > 10**15  # a time in microseconds
    monkeypatch.setenv("NOMAD_TOKEN", read(commit / "raised/token.json")["SecretID"])
    with started_cluster(monkeypatch):
        assert has_all_of({path: api(path) for path in stored}, stored)

        raftsim("acl", "policy", "delete", "log")
        raftsim("operator", "snapshot", "restore", commit / "raised/backup.snap")
        for path, policy in policies.items():
            assert api(path)["JobACL"] == policy["JobACL"]


DECODERS = {"DiscoveryRequest": decode_discovery_request, "OwnerHello": decode_hello}


def test_messages_keep_the_fields_of_protocol_11(commit: Path) -> None:
    """A CommitProbe is recorded as a Ping."""
    stored = [json.loads(line) for line in (commit / "protocol-11.jsonl").read_text().splitlines()]
    new_fields = {"Ping.sync_s", "PeerInfo.bootstraps_alone", "DiscoveryRequest.process", "OwnerHello.token"}
    assert set(field_names(stored)) >= new_fields
    for message in stored:
        decoder = DECODERS.get(message["fields"]["type"], decode)
        assert has_all_of(plain(decoder(bytes.fromhex(message["frame"])[HEADER_BYTES:])), message["fields"])


# Plain classes. Only `repr` tells a set from a frozenset, or 2.0 from 2.


def test_initial_state_replaces_the_defaults(commit: Path) -> None:
    machine = Notes({"another": "default"}).__machine__()
    machine.apply(1, (commit / "notes-initial.bin").read_bytes())
    assert repr(machine.state) == repr(Notes(INITIAL))


def test_snapshot_keeps_the_types_under_any(commit: Path) -> None:
    machine = Notes().__machine__()
    run_to_completion(machine.restore([(commit / "notes.bin").read_bytes()]))
    assert repr(machine.state) == repr(Notes(INITIAL | ADDED))


# Scenarios, traces, plans, and results


@pytest.mark.integration
def test_scenario_keeps_its_keys_and_its_trace_is_explained(commit: Path) -> None:
    file, trace = COMMIT_INPUTS / "power-loss.yaml", commit / "power-loss.jsonl.gz"
    scenario = load(str(file))
    actions = {step.verb: step.action for step in scenario.steps}
    assert (scenario.cluster.probed, scenario.cluster.settings.initial_timeout_multiplier) == (True, 3)
    assert (scenario.needs, actions["until"].within_s, actions["restore"].min_index) == (("virtual_time",), 20, 2**52)
    assert actions["partition"].isolates_unlisted
    assert [kind.__name__ for verb in ("heal", "clear_faults") for kind in actions[verb].kept] == [
        "ClogLinks",
        "SlowApply",
    ]
    assert "zone_of: leader = n1" in raftsim("run", file, "-seed=1")

    assert "restore" in raftsim("judge", trace, code=3)  # No invariant is broken, but the history goes unchecked.
    explanation = raftsim("explain", trace)
    assert "n1 loses power" in explanation
    assert "lose-response" in explanation


def test_saved_scenario_has_the_current_meanings(commit: Path) -> None:
    file = commit / "faults/recorded.yaml"
    assert not has_old_format(file.read_text())
    assert len(load(str(file)).steps) == len(parse_yaml(file.read_text())["steps"])


@pytest.mark.integration
@pytest.mark.parametrize(
    ("name", "words"),
    [
        ("new-actions", "power_off fail_snapshot strain_disks expire_lease replace_leader"),
        ("drill-survive_errors", "survive_errors server:"),
        ("drill-replace_leader", "replace_leader how:"),
        ("drill-wipe_first_server", "wipe_first_server fault: down_s:"),
    ],
    ids=["protocol", "survive_errors", "replace_leader", "wipe_first_server"],
)
def test_swarm_plan_keeps_its_actions_and_drill(commit: Path, name: str, words: str) -> None:
    check_swarm_plan(commit / f"{name}.yaml", words)


@pytest.mark.integration
def test_comparison_resumes_with_the_same_result(commit: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """`-resume` refuses the state of another version, so the test replaces it. No seed is left to run."""
    copy(COMMIT_INPUTS, tmp_path, "failover.yaml")
    monkeypatch.chdir(tmp_path)
    for path in Path(shutil.copytree(commit / "comparison", "comparison")).glob("design-*/state.json"):
        state = read(path)
        state["sweep"]["version"] = __version__
        path.write_text(json.dumps(state))
    stored = read(commit / "comparison.json")
    assert (stored["schema"], len(stored["designs"])) == ("raftsim.comparison/1", 2)
    for result in (stored, *stored["designs"]):
        del result["wall_s"]
    assert has_all_of(json.loads(raftsim(*COMPARISON, "-resume")), stored)
