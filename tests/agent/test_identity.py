"""Tests for a server's identity and its cluster's initial configuration."""

import json
import shutil
import signal
import uuid
from contextlib import ExitStack
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest

from raftsim.agent import ConfigError
from raftsim.agent.cluster_file import write_cluster_file
from raftsim.agent.config import AgentConfig, load
from raftsim.agent.free_ports import free_ports
from raftsim.agent.identity import expected_owner, identify
from raftsim.agent.stored_state import read_stored_state
from raftsim.raft.config import Config
from raftsim.raft.log import HardState
from raftsim.raft.output import Write
from raftsim.server.discovery_view import Decision
from raftsim.server.history import History
from raftsim.server.storage.data_dir import DataDir
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.file_system import OS_FILES
from tests.agent.machines import Machines
from tests.agent.processes import raftsim, running
from tests.polling import wait_until

A, B, C = "127.0.0.1:4647", "127.0.0.1:4657", "127.0.0.1:4667"
ID_A, ID_B = "11111111-1111-4111-8111-111111111111", "aaaaaaaa-1111-4111-8111-111111111111"


@dataclass
class Identity:
    id: str
    address: str
    first: Config | None


def voters(found: Identity) -> tuple[str, ...]:
    assert found.first is not None
    return found.first.voters


def config_in(directory: Path, document: dict[str, Any], *, dev: bool = False) -> AgentConfig:
    document = {"name": "n1", "data_dir": str(directory), **document}
    document["server"] = {"enabled": True} | document.get("server", {})
    file = directory / "agent.json"
    file.write_text(json.dumps(document))
    return load([file], {}, dev=dev)


def identity_of(directory: Path, document: dict[str, Any], *, dev: bool = False) -> Identity:
    own, settings = identify(
        config_in(directory, document, dev=dev), directory, read_stored_state(directory, OS_FILES), OS_FILES
    )
    return Identity(own.id, own.address, settings.plan)


def owner_of(directory: Path, document: dict[str, Any]) -> str:
    """Return the ID of the cluster that the data must belong to."""
    config, stored = config_in(directory, document), read_stored_state(directory, OS_FILES)
    own, _ = identify(config, directory, stored, OS_FILES)
    return expected_owner(config, directory, stored, own, OS_FILES).cluster_id


def store_data(directory: Path, server_id: str) -> None:
    data = DataDir.open(directory, cluster_id="stored", server_id=server_id)
    data.append([Write(0, HardState(1))])
    data.close()


def test_single_server_is_identified_by_its_address(tmp_path: Path) -> None:
    for found in (identity_of(tmp_path, {}, dev=True), identity_of(tmp_path, {"server": {"bootstrap_expect": 1}})):
        assert (found.id, found.address, voters(found)) == (A, A, (A,))
    assert uuid.UUID((tmp_path / "node-id").read_text())


def test_node_id_from_protocol_2_yields_to_a_configured_id(tmp_path: Path) -> None:
    identity_of(tmp_path, {})
    document = {"server": {"raft_protocol": 3}, "raftsim": {"servers": [{"address": A, "id": ID_A}]}}
    assert identity_of(tmp_path, document).id == (tmp_path / "node-id").read_text() == ID_A


def test_all_servers_agree_on_the_initial_servers_in_retry_join(tmp_path: Path) -> None:
    one = identity_of(tmp_path, {"server": {"bootstrap_expect": 3, "retry_join": [A, B, C]}})
    server = {"bootstrap_expect": 3, "retry_join": [B, "127.0.0.1"]}
    other = identity_of(tmp_path, {"ports": {"rpc": 4667}, "server": server})
    assert (one.id, other.id) == (A, C)
    assert one.first == other.first
    assert voters(one) == (A, B, C)


def test_listed_servers_are_found_by_name_then_by_address(tmp_path: Path) -> None:
    servers = [{"address": B, "name": "n1"}, {"address": A, "id": A}]
    assert identity_of(tmp_path, {"raftsim": {"servers": servers}}).id == B
    assert identity_of(tmp_path, {"name": "other", "raftsim": {"servers": servers}}).id == A


def test_server_waiting_to_be_added_does_not_bootstrap(tmp_path: Path) -> None:
    found = identity_of(tmp_path, {"raftsim": {"join": True, "cluster_id": "c"}})
    assert found == Identity(A, A, None)
    three = identity_of(tmp_path, {"server": {"raft_protocol": 3}, "raftsim": {"join": True, "cluster_id": "c"}})
    assert three.id == (tmp_path / "node-id").read_text()


@pytest.mark.parametrize(
    ("document", "why"),
    [
        ({"raftsim": {"join": True, "cluster_id": "c", "servers": [{"address": A}]}}, "remove raftsim.servers"),
        ({"raftsim": {"join": True, "cluster_id": "c"}, "server": {"bootstrap_expect": 3}}, "remove raftsim.servers"),
        ({"raftsim": {"join": True, "cluster_id": "c"}, "server": {"retry_join": [B]}}, "remove raftsim.servers"),
    ],
)
def test_join_excludes_bootstrap_settings(tmp_path: Path, document: dict[str, Any], why: str) -> None:
    with pytest.raises(ConfigError, match=why):
        identity_of(tmp_path, document)


def test_server_list_order_is_ignored(tmp_path: Path) -> None:
    servers = [{"address": A, "name": "n1"}, {"address": B}]
    one = identity_of(tmp_path, {"raftsim": {"servers": servers}})
    other = identity_of(tmp_path, {"raftsim": {"servers": servers[::-1]}})
    assert one.first == other.first


def test_protocol_3_id_is_generated_once_and_persisted(tmp_path: Path) -> None:
    document = {"server": {"raft_protocol": 3, "bootstrap_expect": 1}}
    found = identity_of(tmp_path, document)
    assert str(uuid.UUID(found.id)) == found.id
    assert (tmp_path / "node-id").read_text() == found.id
    assert identity_of(tmp_path, document).id == found.id


def test_protocol_3_stored_id_is_lowercased(tmp_path: Path) -> None:
    (tmp_path / "node-id").write_text(f"{ID_B.upper()}\n")
    assert identity_of(tmp_path, {"server": {"raft_protocol": 3, "bootstrap_expect": 1}}).id == ID_B


def test_protocol_3_listed_id_is_written_and_cannot_change(tmp_path: Path) -> None:
    servers = [{"address": A, "id": ID_A, "name": "n1"}, {"address": B, "id": ID_B}]
    document = {"server": {"raft_protocol": 3}, "raftsim": {"servers": servers}}
    found = identity_of(tmp_path, document)
    assert (found.id, voters(found)) == (ID_A, (ID_A, ID_B))
    assert (tmp_path / "node-id").read_text() == ID_A
    (tmp_path / "node-id").write_text(ID_B)
    with pytest.raises(ConfigError, match=f"node-id .*{ID_B}.*{ID_A}"):
        identity_of(tmp_path, document)


def test_invalid_node_id_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "node-id").write_bytes(b"\xff\xff")
    with pytest.raises(ConfigError, match="node-id: not a valid UUID"):
        identity_of(tmp_path, {"server": {"raft_protocol": 3, "bootstrap_expect": 1}})


@pytest.mark.parametrize(
    ("document", "expected"),
    [
        ({"raftsim": {"servers": [{"address": B}]}}, f"this server (name n1, address {A}) isn't in the list"),
        ({"raftsim": {"servers": [{"address": A, "id": "x"}]}}, "with raft_protocol 2, the ID of"),
        ({"raftsim": {"servers": [{"address": A}, {"address": A}]}}, "raftsim.servers: duplicate address"),
        (
            {"raftsim": {"servers": [{"address": A, "id": "x"}]}, "server": {"raft_protocol": 3}},
            "must be a lowercase UUID",
        ),
        (
            {"raftsim": {"servers": [{"address": A, "id": ID_B.upper()}]}, "server": {"raft_protocol": 3}},
            "must be a lowercase UUID",
        ),
        (
            {"raftsim": {"servers": [{"address": B, "name": "n1"}]}, "advertise": {"rpc": A}},
            f"n1 has address {B}, but advertise.rpc is {A}",
        ),
    ],
)
def test_invalid_initial_server_settings_are_rejected(tmp_path: Path, document: dict[str, Any], expected: str) -> None:
    with pytest.raises(ConfigError) as raised:
        identity_of(tmp_path, document)
    assert expected in str(raised.value)
    assert not (tmp_path / "node-id").exists()


@pytest.mark.parametrize(
    ("server", "has_plan"),
    [
        ({"bootstrap_expect": 3, "retry_join": [B]}, False),
        ({"retry_join": [B]}, False),
        ({"bootstrap_expect": 3, "raft_protocol": 3, "retry_join": [A, B, C]}, False),
        ({"bootstrap_expect": 3, "retry_join": [A, B, C]}, True),
        ({"bootstrap_expect": 1, "retry_join": [B]}, True),
        ({"bootstrap_expect": 3}, False),
        ({}, False),
        ({"bootstrap_expect": 3, "retry_join": ["127.0.0.1:4648", "127.0.0.2:4648"]}, False),  # no RPC ports
    ],
)
def test_complete_initial_server_list_is_detected(tmp_path: Path, server: dict[str, Any], has_plan: bool) -> None:
    assert (identity_of(tmp_path, {"server": server}).first is not None) == has_plan


def test_data_must_belong_to_the_discovered_or_configured_cluster(tmp_path: Path) -> None:
    store_data(tmp_path, A)
    configured = {"raftsim": {"cluster_id": "configured"}}
    assert owner_of(tmp_path, {}) == "stored"
    assert owner_of(tmp_path, configured) == "configured"
    write_cluster_file(tmp_path, Decision("discovered", History("discovered"), None), {}, OS_FILES)
    assert owner_of(tmp_path, configured) == "discovered"
    assert owner_of(tmp_path, {"raftsim": {"cluster_id": "configured", "join": True}}) == "configured"


def test_member_that_joined_through_discovery_does_not_have_to_be_listed(tmp_path: Path) -> None:
    store_data(tmp_path, A)
    write_cluster_file(tmp_path, Decision("stored", History("stored"), None), {}, OS_FILES)
    assert identity_of(tmp_path, {"raftsim": {"servers": [{"address": B}, {"address": C}]}}).id == A


def test_log_without_an_identity_is_rejected(tmp_path: Path) -> None:
    store_data(tmp_path, A)
    (tmp_path / "raft" / "identity.json").unlink()
    with pytest.raises(StorageError, match=r"identity\.json is missing"):
        owner_of(tmp_path, {})


@pytest.mark.parametrize(
    ("before", "after", "cause"),
    [
        ({}, {"server": {"raft_protocol": 3}}, "server.raft_protocol is 3.*protocol 2"),
        ({"server": {"raft_protocol": 3}}, {}, "server.raft_protocol is 2.*protocol 3"),
        ({}, {"ports": {"rpc": 4657}}, ".*ID is its address"),
    ],
)
def test_id_mismatch_reports_the_responsible_setting(
    tmp_path: Path, before: dict[str, Any], after: dict[str, Any], cause: str
) -> None:
    def alone(document: dict[str, Any]) -> dict[str, Any]:
        return {**document, "server": {"bootstrap_expect": 1} | document.get("server", {})}

    store_data(tmp_path, identity_of(tmp_path, alone(before)).id)
    with pytest.raises(ConfigError, match=f"raft belongs to server .*: {cause}"):
        owner_of(tmp_path, alone(after))


@pytest.mark.live
def test_cloned_server_stops_but_a_restarted_or_moved_one_does_not(tmp_path: Path) -> None:
    machines = Machines(tmp_path, 3)
    with ExitStack() as stack:
        agents = {number: stack.enter_context(running(*machines.agent(number, 1, expect=3))) for number in (1, 2, 3)}
        wait_until(lambda: len(machines.peers(1)) == 3)
        agents[3].process.send_signal(signal.SIGSTOP)  # A write during the copy would make it corrupt.
        shutil.copytree(tmp_path / "n3", tmp_path / "copy", ignore=shutil.ignore_patterns("*.tmp.tmp"))
        agents[3].process.send_signal(signal.SIGCONT)
        ports = free_ports("127.0.0.1", 2)
        elsewhere = f"-http-port={ports[0]}", f"-rpc-port={ports[1]}"
        with running(*machines.agent(3, 1, expect=3), f"-data-dir={tmp_path / 'copy'}", *elsewhere) as copy:
            assert copy.wait() == 1
        conflict = f"two servers are running as n3.global (at {machines.rpc[2]} and 127.0.0.1:{ports[1]})"
        assert f"stopping the server: {conflict}" in copy.output
        assert sum("closed the connection" in line for line in copy.lines) < 10
        agents[1].wait_for(conflict)
        assert conflict in raftsim("why", env={"NOMAD_ADDR": f"http://{machines.http[0]}"}).stdout
        assert sorted(machines.addresses(1)) == sorted(machines.rpc)

        for number, options in ((2, ()), (3, elsewhere)):
            agents[number].end(signal.SIGKILL)
            agents[number] = stack.enter_context(running(*machines.agent(number, 1, expect=3), *options))
        wait_until(lambda: f"127.0.0.1:{ports[1]}" in machines.addresses(1))
        assert all(agent.process.poll() is None for agent in agents.values())
        assert "two servers" not in agents[2].output + agents[3].output


@pytest.mark.parametrize(("has_data", "discovered"), [(True, False), (False, True)])
def test_unlisted_server_needs_both_data_and_a_cluster_file(tmp_path: Path, has_data, discovered) -> None:
    if has_data:
        store_data(tmp_path, A)
    if discovered:
        write_cluster_file(tmp_path, Decision("stored", History("stored"), None), {}, OS_FILES)
    with pytest.raises(ConfigError, match="isn't in the list"):
        identity_of(tmp_path, {"raftsim": {"servers": [{"address": B}]}})


def test_listed_server_can_move_in_protocol_3(tmp_path: Path) -> None:
    document = {"server": {"raft_protocol": 3}, "raftsim": {"servers": [{"address": B, "id": ID_A, "name": "n1"}]}}
    assert identity_of(tmp_path, document).address == B
    moved = identity_of(tmp_path, document | {"advertise": {"rpc": C}})
    assert (moved.id, moved.address) == (ID_A, C)


def test_listed_server_must_advertise_its_listed_address_in_protocol_2(tmp_path: Path) -> None:
    document = {"raftsim": {"servers": [{"address": A, "name": "n0"}, {"address": B}, {"address": C, "name": "n2"}]}}
    assert identity_of(tmp_path, document | {"advertise": {"rpc": B}}).id == B
    with pytest.raises(ConfigError, match=f"{A}.*{B}"):
        identity_of(tmp_path, document | {"name": "n0", "advertise": {"rpc": B}})


@pytest.mark.parametrize(
    ("changes", "has_plan"),
    [
        ({"retry_join": (B, C)}, False),
        ({"retry_join": (B,), "gossip_bind": ("127.0.0.1", 5648)}, False),
        ({"retry_join": ("n2:4647",)}, False),
        ({"retry_join": ("n2:4647",), "rpc_advertise": "n1"}, False),  # It may resolve to both servers.
        ({"retry_join": ("n1:4647", "n2:4647"), "rpc_advertise": "n1"}, True),
        ({"retry_join": (B,), "rpc_advertise": "n1"}, True),
    ],
)
def test_join_list_that_may_contain_aliases_is_not_a_plan(tmp_path: Path, changes, has_plan) -> None:
    config = replace(config_in(tmp_path, {}), bootstrap_expect=2, **changes)
    _, settings = identify(config, tmp_path, read_stored_state(tmp_path, OS_FILES), OS_FILES)
    assert (settings.plan is not None) == has_plan


@pytest.mark.parametrize(("own", "other"), [(ID_A, ID_B), (ID_B, ID_A)])
def test_another_servers_node_id_file_is_rejected(tmp_path: Path, own: str, other: str) -> None:
    store_data(tmp_path, own)
    (tmp_path / "node-id").write_text(other, encoding="utf-8-sig")
    document = {"server": {"raft_protocol": 3}}
    with pytest.raises(ConfigError, match="node-id file"):
        owner_of(tmp_path, document)
    with pytest.raises(ConfigError, match=f"{other}.*{own}"):
        identity_of(tmp_path, document | {"raftsim": {"servers": [{"address": A, "id": own}]}})


def test_duplicate_listed_id_is_rejected(tmp_path: Path) -> None:
    servers = [{"address": address, "id": ID_A} for address in (A, B)]
    with pytest.raises(ConfigError, match="duplicate id"):
        identity_of(tmp_path, {"server": {"raft_protocol": 3}, "raftsim": {"servers": servers}})
