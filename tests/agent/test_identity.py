"""Tests for a server's identity and its cluster's initial configuration."""

from __future__ import annotations

import json
import shutil
import signal
import uuid
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from raftsim.agent import ConfigError, identity
from raftsim.agent.cluster_file import write_cluster_file
from raftsim.agent.config import load
from raftsim.agent.free_ports import free_ports
from raftsim.agent.identity import Identity, drop_changed_plan, establish, is_undecided
from raftsim.raft.config import Config, Server, initial
from raftsim.raft.log import HardState, bootstrapped
from raftsim.raft.output import Write
from raftsim.server.discovery import Decision
from raftsim.server.storage.data_dir import DataDir
from tests.agent.machines import Machines
from tests.agent.processes import raftsim, running, wait_until

A, B, C = "127.0.0.1:4647", "127.0.0.1:4657", "127.0.0.1:4667"
ID_A, ID_B = "11111111-1111-4111-8111-111111111111", "aaaaaaaa-1111-4111-8111-111111111111"


def voters(found: Identity) -> tuple[str, ...]:
    assert found.first is not None
    return found.first.voters


def identity_of(directory: Path, document: dict[str, Any], *, dev: bool = False) -> Identity:
    document = {"name": "n1", "data_dir": str(directory), **document}
    document["server"] = {"enabled": True} | document.get("server", {})
    file = directory / "agent.json"
    file.write_text(json.dumps(document))
    return establish(load([file], {}, dev=dev), directory)


def test_single_server_is_identified_by_its_address(tmp_path: Path) -> None:
    for found in (identity_of(tmp_path, {}, dev=True), identity_of(tmp_path, {"server": {"bootstrap_expect": 1}})):
        assert (found.id, found.address, voters(found)) == (A, A, (A,))
    assert not (tmp_path / "node-id").exists()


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
    assert identity_of(tmp_path, {"raftsim": {"servers": servers, "cluster_id": "mine"}}).cluster_id == "mine"


def test_server_waiting_to_be_added_does_not_bootstrap(tmp_path: Path) -> None:
    found = identity_of(tmp_path, {"raftsim": {"join": True, "cluster_id": "c"}})
    assert found == Identity(A, A, "c", None)
    three = identity_of(tmp_path, {"server": {"raft_protocol": 3}, "raftsim": {"join": True, "cluster_id": "c"}})
    assert three.id == (tmp_path / "node-id").read_text()


@pytest.mark.parametrize(
    ("document", "why"),
    [
        ({"raftsim": {"join": True}}, "raftsim.join requires raftsim.cluster_id"),
        ({"raftsim": {"join": True, "cluster_id": "c", "servers": [{"address": A}]}}, "remove raftsim.servers"),
        ({"raftsim": {"join": True, "cluster_id": "c"}, "server": {"bootstrap_expect": 3}}, "remove raftsim.servers"),
        ({"raftsim": {"join": True, "cluster_id": "c"}, "server": {"retry_join": [B]}}, "remove raftsim.servers"),
    ],
)
def test_join_requires_a_cluster_id_and_no_bootstrap_settings(
    tmp_path: Path, document: dict[str, Any], why: str
) -> None:
    with pytest.raises(ConfigError, match=why):
        identity_of(tmp_path, document)


def test_the_order_of_the_list_does_not_matter(tmp_path: Path) -> None:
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


def test_single_server_cluster_id_is_lost_with_its_disk(tmp_path: Path) -> None:
    document = {"server": {"bootstrap_expect": 1}}
    first = identity_of(tmp_path, document).cluster_id
    DataDir.open(tmp_path, cluster_id=first, server_id=A).close()
    assert identity_of(tmp_path, document).cluster_id == first
    shutil.rmtree(tmp_path / "raft")
    assert identity_of(tmp_path, document).cluster_id != first
    assert identity_of(tmp_path, {**document, "raftsim": {"cluster_id": "mine"}}).cluster_id == "mine"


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
    with pytest.raises(ConfigError, match=f"node-id contains the ID {ID_B}, but raftsim.servers specifies {ID_A}"):
        identity_of(tmp_path, document)


def test_invalid_node_id_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "node-id").write_bytes(b"\xff\xff")
    with pytest.raises(ConfigError, match="node-id: not a valid UUID"):
        identity_of(tmp_path, {"server": {"raft_protocol": 3, "bootstrap_expect": 1}})


@pytest.mark.parametrize(
    ("document", "expected"),
    [
        ({}, "can't determine the initial servers: set server.bootstrap_expect to 1"),
        ({"server": {"bootstrap_expect": 3}}, "list servers to contact in server.server_join.retry_join"),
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


@pytest.mark.slow
@pytest.mark.parametrize(
    ("server", "undecided"),
    [
        ({"bootstrap_expect": 3, "retry_join": [B]}, True),
        ({"retry_join": [B]}, True),
        ({"bootstrap_expect": 3, "raft_protocol": 3, "retry_join": [A, B, C]}, True),
        ({"bootstrap_expect": 3, "retry_join": [A, B, C]}, False),
        ({"bootstrap_expect": 1, "retry_join": [B]}, False),
        ({"bootstrap_expect": 3}, True),
        ({}, True),
        ({"bootstrap_expect": 3, "retry_join": ["127.0.0.1:4648", "127.0.0.2:4648"]}, True),  # no RPC ports
    ],
)
def test_which_servers_need_discovery(tmp_path: Path, server: dict[str, Any], undecided: bool) -> None:
    file = tmp_path / "agent.json"
    file.write_text(json.dumps({"name": "n1", "data_dir": str(tmp_path), "server": {"enabled": True, **server}}))
    config = load([file], {}, dev=False)
    assert is_undecided(config, tmp_path) == undecided
    write_cluster_file(tmp_path, Decision("c", None))
    assert not is_undecided(config, tmp_path)


@pytest.mark.parametrize("first", [None, initial([Server(A, A), Server(B, B)])])
def test_decision_is_persisted(tmp_path: Path, first: Config | None) -> None:
    write_cluster_file(tmp_path, Decision("c", first))
    for server in ({"retry_join": [B]}, {"bootstrap_expect": 1}):
        assert identity_of(tmp_path, {"server": server}) == Identity(A, A, "c", first)


@pytest.mark.parametrize(
    "text", ["", "{}", '{"cluster_id": "c", "first_servers": [7]}', '{"cluster_id": "", "first_servers": []}']
)
def test_invalid_cluster_file_is_rejected(tmp_path: Path, text: str) -> None:
    (tmp_path / "cluster.json").write_text(text)
    with pytest.raises(ConfigError, match=r"cluster.json: not a valid cluster file"):
        identity_of(tmp_path, {"server": {"retry_join": [B]}})


def test_server_with_data_does_not_need_bootstrap_settings(tmp_path: Path) -> None:
    found = identity_of(tmp_path, {"server": {"bootstrap_expect": 2, "retry_join": [B]}})
    DataDir.open(tmp_path, cluster_id=found.cluster_id, server_id=A).close()
    for server in ({}, {"retry_join": [C]}):
        assert identity_of(tmp_path, {"server": server}) == Identity(A, A, found.cluster_id, None)


FIRST = {"server": {"bootstrap_expect": 2, "retry_join": [B]}}


def started(directory: Path, document: dict[str, Any], *, hard: HardState | None = None) -> Identity:
    """Return the identity after a start. `hard` is the state that the server then writes to its log."""
    file = directory / "agent.json"
    server = {"enabled": True} | document.get("server", {})
    file.write_text(json.dumps({"name": "n1", "data_dir": str(directory), **document, "server": server}))
    config = load([file], {}, dev=False)
    drop_changed_plan(config, directory)
    if is_undecided(config, directory):
        return Identity(A, A, "", None)
    found = establish(config, directory)
    data = DataDir.open(directory, cluster_id=found.cluster_id, server_id=found.id, incarnation=1)
    if found.first is not None:
        data.bootstrap(bootstrapped(found.first))
    if hard is not None:
        data.append([Write(0, hard)])
    data.close()
    return found


@pytest.mark.slow
@pytest.mark.parametrize(
    ("corrected", "first"),
    [
        ({"server": {"bootstrap_expect": 2, "retry_join": [C]}}, (A, C)),
        ({"server": {"bootstrap_expect": 1}}, (A,)),
        ({"server": {"bootstrap_expect": 2, "retry_join": [B]}, "advertise": {"rpc": C}}, (B, C)),
        ({"raftsim": {"servers": [{"address": A}, {"address": B}, {"address": C}]}}, (A, B, C)),
    ],
)
def test_initial_servers_can_change_before_the_first_leader(
    tmp_path: Path, corrected: dict[str, Any], first: tuple[str, ...]
) -> None:
    before = started(tmp_path, FIRST)
    assert started(tmp_path, FIRST) == before
    after = started(tmp_path, corrected)
    assert voters(after) == first
    assert after.cluster_id != before.cluster_id
    assert started(tmp_path, corrected) == after
    assert started(tmp_path, FIRST).first == before.first


def test_server_can_switch_to_discovery_before_the_first_leader(tmp_path: Path) -> None:
    started(tmp_path, FIRST)
    assert started(tmp_path, {"server": {"bootstrap_expect": 3, "retry_join": [B]}}).cluster_id == ""
    assert not (tmp_path / "raft").exists()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "hard", "stays"),
    [
        ({}, None, True),
        ({"bootstrap_expect": 2, "retry_join": [C, B]}, None, False),
        ({"retry_join": [C]}, None, False),
        ({"bootstrap_expect": 4}, HardState(1), True),
    ],
)
def test_decision_is_kept_unless_settings_change_before_the_first_leader(
    tmp_path: Path, change: dict[str, Any], hard: HardState | None, stays: bool
) -> None:
    settings = {"bootstrap_expect": 3, "retry_join": [B]}
    three = initial([Server(A, A), Server(B, B), Server(C, C)])
    write_cluster_file(tmp_path, Decision("c", three), {**settings, "address": A})
    started(tmp_path, {"server": settings}, hard=hard)
    after = started(tmp_path, {"server": settings | change})
    assert (after.cluster_id == "c") == stays
    assert (tmp_path / "cluster.json").exists() == stays


@pytest.mark.slow
@pytest.mark.parametrize("hard", [HardState(1), HardState(0, None, founder=True)])
def test_bootstrapped_cluster_keeps_its_members_regardless_of_settings(tmp_path: Path, hard: HardState) -> None:
    before = started(tmp_path, FIRST, hard=hard)
    for server in ({"bootstrap_expect": 2, "retry_join": [C]}, {"bootstrap_expect": 1}, {"retry_join": [C]}, {}):
        assert started(tmp_path, {"server": server}).cluster_id == before.cluster_id


@pytest.mark.slow
def test_operator_recovery_is_not_discarded(tmp_path: Path) -> None:
    before = started(tmp_path, FIRST)
    (tmp_path / "raft" / "peers.json").write_text("[]")
    assert started(tmp_path, {"server": {"bootstrap_expect": 2, "retry_join": [C]}}).cluster_id == before.cluster_id


@pytest.mark.parametrize(
    ("before", "after", "cause"),
    [
        ({}, {"server": {"raft_protocol": 3}}, "server.raft_protocol is 3, but the data was written with protocol 2"),
        ({"server": {"raft_protocol": 3}}, {}, "server.raft_protocol is 2, but the data was written with protocol 3"),
        ({}, {"ports": {"rpc": 4657}}, "in Raft protocol 2, a server's ID is its address"),
    ],
)
def test_id_mismatch_reports_the_responsible_setting(
    tmp_path: Path, before: dict[str, Any], after: dict[str, Any], cause: str
) -> None:
    def alone(document: dict[str, Any]) -> dict[str, Any]:
        return {**document, "server": {"bootstrap_expect": 1} | document.get("server", {})}

    started(tmp_path, alone(before), hard=HardState(1))
    with pytest.raises(ConfigError, match=f"raft belongs to server .*: {cause}"):
        started(tmp_path, alone(after))


@pytest.mark.live
@pytest.mark.slow
def test_cloned_server_stops_but_a_restarted_or_moved_one_does_not(tmp_path: Path) -> None:
    machines = Machines(tmp_path, 3)
    with ExitStack() as stack:
        agents = {number: stack.enter_context(running(*machines.agent(number, 1, expect=3))) for number in (1, 2, 3)}
        wait_until(lambda: len(machines.peers(1)) == 3)
        shutil.copytree(tmp_path / "n3", tmp_path / "copy")
        ports = free_ports("127.0.0.1", 2)
        elsewhere = f"-http-port={ports[0]}", f"-rpc-port={ports[1]}"
        with running(*machines.agent(3, 1, expect=3), f"-data-dir={tmp_path / 'copy'}", *elsewhere) as copy:
            assert copy.wait() == 1
        told = f"two servers are running as n3.global (at {machines.rpc[2]} and 127.0.0.1:{ports[1]})"
        assert f"stopping the server: {told}" in copy.output
        assert sum("closed the connection" in line for line in copy.lines) < 10
        agents[1].wait_for(told)
        assert told in raftsim("why", env={"NOMAD_ADDR": f"http://{machines.http[0]}"}).stdout
        assert sorted(machines.addresses(1)) == sorted(machines.rpc)

        for number, options in ((2, ()), (3, elsewhere)):
            agents[number].end(signal.SIGKILL)
            agents[number] = stack.enter_context(running(*machines.agent(number, 1, expect=3), *options))
        wait_until(lambda: f"127.0.0.1:{ports[1]}" in machines.addresses(1))
        assert all(agent.process.poll() is None for agent in agents.values())
        assert "two servers" not in agents[2].output + agents[3].output


def test_a_listed_server_that_joins_without_its_plan_keeps_its_identity(tmp_path: Path) -> None:
    listed = [{"name": "n1", "address": C}, {"address": B}]
    planned = identity_of(tmp_path, {"raftsim": {"servers": listed}})
    config = load([tmp_path / "agent.json"], {}, dev=False)
    identity.record_decision(config, tmp_path, Decision("running", None))
    assert establish(config, tmp_path) == Identity(C, C, "running", None)

    # Without a log, it can take part in another bootstrap.
    assert identity.plan_without_cluster_id(config, tmp_path) is not None
    identity.record_decision(config, tmp_path, Decision("new", planned.first))
    assert establish(config, tmp_path, "new") == Identity(C, C, "new", planned.first)
