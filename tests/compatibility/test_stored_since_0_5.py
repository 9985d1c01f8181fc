"""The recordings contain each format that 0.5.0 added, and this version reads it. See record_since_0_5.py."""

import asyncio
import json
from pathlib import Path

import pytest
from ruamel.yaml import YAML

from raftsim.agent.free_ports import free_ports
from raftsim.agent.peers_json import complete_interrupted_recovery
from raftsim.agent.reserved_incarnation import reserve_incarnation
from raftsim.agent.server_files import node_id_for, read_node_id
from raftsim.bughunt.agent_swarm.cluster_setup import Setup
from raftsim.bughunt.plans.plan_file import plan_text, read_plan
from raftsim.cli.commands.replay import DIFFERENT, SAME
from raftsim.cli.main import main
from raftsim.embed import serve
from raftsim.machine.base import run_to_completion
from raftsim.machine.continuity import WithContinuity
from raftsim.machine.results import Unsendable
from raftsim.machine.sessions import Sessions, session_command
from raftsim.network.wire.frames import HEADER_BYTES
from raftsim.network.wire.message_codec import decode
from raftsim.raft.log import RESTORE_STEP
from raftsim.replicated import Call
from raftsim.replicated.adapter import ClassAdapter
from raftsim.scenario.language.load import load
from raftsim.server.operator_restore import RestoreBuffer
from raftsim.server.storage import peer_protocols
from raftsim.server.storage.archive_content import split_state
from raftsim.server.storage.file_system import OS_FILES
from raftsim.server.storage.files import OsDirectory
from raftsim.server.storage.inspection import inspect
from raftsim.server.storage.snapshots import Snapshots
from raftsim.trace.event_json import plain
from tests.agent import processes
from tests.compatibility.ledger import IN_LOG, IN_SNAPSHOT, Declined, Ledger
from tests.compatibility.stored import (
    ADDRESSES,
    COMMIT_INPUTS,
    field_names,
    has_all_of,
    log_of,
    raftsim,
    read,
    records_of,
    unpack_home,
)

SINCE_0_5_0 = sorted(path.parent for path in COMMIT_INPUTS.glob("*/ledger"))
assert SINCE_0_5_0
pytestmark = pytest.mark.parametrize("commit", SINCE_0_5_0, ids=lambda path: path.name)


def unpack_servers(recording: Path, directory: Path) -> dict[str, Path]:
    """Unpack a recording, and return each server's `data/server` directory by name."""
    home = unpack_home(recording, directory)
    return {path.parts[-3]: path for path in home.glob("clusters/stored/*/data/server")}


# Membership


@pytest.fixture
def servers(commit: Path, tmp_path: Path) -> dict[str, Path]:
    return unpack_servers(commit / "removed", tmp_path)


def test_removal_is_read_from_log_and_snapshot(servers: dict[str, Path]) -> None:
    (removal,) = inspect(servers["n1"]).restored.snapshot.config.removed
    assert (removal.id, removal.cause) == (ADDRESSES["n3"], "requested")
    assert removal.join_id
    assert inspect(servers["n2"]).restored.entries[removal.index - 1].data.removed == (removal,)


def test_state_and_log_with_a_removal_are_unchanged(servers: dict[str, Path], tmp_path: Path) -> None:
    for name in ("n1", "n2"):
        stored, data_dir = read(tmp_path / "servers.json")[name], servers[name].parent
        assert has_all_of(json.loads(raftsim("operator", "raft", "state", data_dir)), stored["state"])
        assert has_all_of(log_of(data_dir), stored["log"])


def test_first_entry_has_every_incarnation(servers: dict[str, Path]) -> None:
    disks = {ADDRESSES[name]: read(path / "raft/identity.json")["incarnation"] for name, path in servers.items()}
    restored = inspect(servers["n2"]).restored
    assert restored.base_index == 0
    assert {server.id: server.incarnation for server in restored.entries[0].data.servers} == disks


def test_commit_index_and_peer_protocols_are_read(servers: dict[str, Path]) -> None:
    """Either file is ignored if it's unreadable, so starting a server wouldn't reveal a format change."""
    disks = [inspect(servers[name]) for name in ("n1", "n2")]
    assert max(disk.restored.commit for disk in disks) == disks[0].last_index
    assert peer_protocols.read(OsDirectory(servers["n1"] / "raft/wal"))[ADDRESSES["n2"]] >= 10


def test_node_id_of_raft_protocol_2_is_recognized(servers: dict[str, Path]) -> None:
    for name, address in ADDRESSES.items():
        assert read_node_id(servers[name] / "node-id", OS_FILES) == node_id_for(address)


def test_reserved_incarnation_is_kept(commit: Path, tmp_path: Path) -> None:
    raft_dir = unpack_servers(commit / "waiting", tmp_path)["n1"] / "raft"
    stored = read(raft_dir / "incarnation")
    assert reserve_incarnation(OsDirectory(raft_dir)) == stored


# Recoveries


def test_interrupted_recovery_installs_the_new_id(commit: Path, tmp_path: Path) -> None:
    server = unpack_servers(commit / "new-id", tmp_path)["n1"]
    new_id = (server / "raft/recovering/server-files/node-id").read_text()
    assert read_node_id(server / "node-id", OS_FILES) != new_id

    assert complete_interrupted_recovery(server, OS_FILES)

    assert read_node_id(server / "node-id", OS_FILES) == inspect(server).identity.server_id == new_id
    assert inspect(server).latest_config.address(new_id) == ADDRESSES["n2"]
    assert "app/last" in raftsim("operator", "raft", "state", server.parent)


# Plain classes


@pytest.fixture
def ledger_dir(commit: Path, tmp_path: Path) -> Path:
    return unpack_servers(commit / "ledger", tmp_path)["n1"]


def test_snapshot_has_the_fields_and_each_kind_of_result(ledger_dir: Path) -> None:
    meta = inspect(ledger_dir).restored.snapshot
    state = list(Snapshots(OsDirectory(ledger_dir / "raft/snapshots")).load(meta))
    assert b"replicated 1\n" in b"".join(state)
    adapter = ClassAdapter(Ledger())
    machine = Sessions(adapter)
    run_to_completion(WithContinuity(machine, None).restore(state))

    outer, _ = split_state(machine.snapshot())
    (session,) = outer.sessions
    call = Call(Ledger.pay, "rent", IN_LOG)  # A retry gets the stored result, whatever its command is.
    paid, lost, declined = (
        machine.apply(meta.index + sequence, session_command(session, sequence, call.request)) for sequence in (1, 2, 3)
    )

    assert call.result(paid["value"]) == IN_SNAPSHOT[-1]
    assert isinstance(lost, Unsendable)
    assert repr(call.rejection(declined["value"])) == repr(Declined("nothing to pay"))
    assert adapter.state == Ledger({"rent": IN_SNAPSHOT})


@pytest.mark.live
async def test_embedded_server_applies_its_log_and_restores_its_backup(commit: Path, ledger_dir: Path) -> None:
    """Only the log has the last payment, as the previous test shows."""
    bind, http = (f"127.0.0.1:{port}" for port in free_ports("127.0.0.1", 2))
    async with serve(
        Ledger, data_dir=ledger_dir.parent, bind=bind, advertise=ADDRESSES["n1"], peers=[], http=http
    ) as raft:
        assert await raft.call(Ledger.payments, "rent") == IN_SNAPSHOT + IN_LOG
        await raft.call(Ledger.pay, "rent", IN_LOG)
        restore = "operator", "snapshot", "restore", f"-address=http://{http}", str(commit / "ledger.snap")
        assert (await asyncio.to_thread(processes.raftsim, *restore)).returncode == 0
        assert await raft.call(Ledger.payments, "rent") == IN_SNAPSHOT + IN_LOG


def test_abort_step_ends_the_restore(ledger_dir: Path) -> None:
    disk = inspect(ledger_dir)
    buffer = RestoreBuffer(ClassAdapter(Ledger()))
    in_progress_by_step = {}
    for index, entry in enumerate(disk.restored.entries, disk.first_index):
        if entry.kind == RESTORE_STEP:
            buffer.apply(index, entry)
            in_progress_by_step[entry.data[0]] = buffer.in_progress(index)
    assert in_progress_by_step == {0: True, 3: False}
    assert not buffer.replaced


# Messages, traces, scenarios, and plans

MESSAGE_FIELDS = {
    "Ping.probe",
    "Ping.silent",
    "PeerInfo.join_id",
    "Join.join_id",
    "Join.removal",
    "ChangeMembership.rule",
}


def test_messages_keep_the_fields_of_protocol_10(commit: Path) -> None:
    stored = [json.loads(line) for line in (commit / "protocol-10.jsonl").read_text().splitlines()]
    assert not MESSAGE_FIELDS - set(field_names(stored))
    for message in stored:
        assert has_all_of(plain(decode(bytes.fromhex(message["frame"])[HEADER_BYTES:])), message["fields"])


def test_traces_with_the_new_fields_are_checked(commit: Path) -> None:
    removals, joins = commit / "removals.jsonl.gz", commit / "joins.jsonl.gz"
    found = set(field_names([record.fields for record in records_of(removals) + records_of(joins)]))
    assert not {*MESSAGE_FIELDS, "Config.removed", "Restored.commit"} - found
    raftsim("judge", removals)
    assert main(["replay", str(joins)]) in (SAME, DIFFERENT)


def test_scenario_keeps_its_keys_and_reported_changes(commit: Path, tmp_path: Path) -> None:
    file = COMMIT_INPUTS / "removals.yaml"
    scenario = load(str(file))
    assert (scenario.cluster.check_rules, scenario.requires_effects) == (True, False)
    raftsim("run", file, "-seed=1", f"-report={tmp_path}/report.html")
    for directory in (commit, tmp_path):
        (run,) = read(directory / "report.json")["runs"]
        assert "remove n4" in [configuration["change"] for configuration in run["trace"]["configurations"]]


@pytest.mark.integration
def test_swarm_plan_keeps_every_action(commit: Path) -> None:
    file = commit / "every-action.yaml"
    plan = read_plan(str(file)).plan
    actions = {step.action for step in plan.steps}
    assert actions >= {"make_spare", "reuse_address", "change_members", "advertise_wrong_address"}
    assert actions >= {"inject", "cut_link", "drop_messages", "reset_connections"}
    assert "remote" in {step.arguments.get("kind") for step in plan.steps}
    assert plan.setup.keys() >= {"join_limit", "minority"}
    assert "degraded" in [drill["action"] for drill in Setup(**plan.setup).drills]
    assert has_all_of(YAML(typ="safe").load(plan_text(plan, file.name)), YAML(typ="safe").load(file.read_text()))
    assert "PASS" in raftsim("run", file)
