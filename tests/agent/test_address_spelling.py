"""Equal IP addresses are equal however they're written, and an ID that's stored keeps its spelling."""

from ipaddress import IPv6Address

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.agent.peer_ids import Peer, assign_ids
from raftsim.base.address_spelling import normalized
from raftsim.raft.config import Server, initial
from raftsim.server.request_planner import find_member, membership_changes
from raftsim.server.requests import ChangeMembership, RemovePeer
from raftsim.server.storage.file_system import OS_FILES
from raftsim.server.storage.identity import Identity, write_identity
from tests.agent.test_identity import identity_of

A, B, C = "[fd00::a]:4647", "[fd00::b]:4647", "[fd00::c]:4647"
LONG_B = "[FD00:0:0:0:0:0:0:B]:4647"


@given(st.integers(0, 2**128 - 1).map(IPv6Address))
def test_spellings_are_equal(host):
    assert normalized(f"[{host.exploded.upper()}]:1") == normalized(f"[{host}]:1") == f"[{host}]:1"


@pytest.mark.parametrize("text", ["", "n1", "Host:1", "10.0.0.1:1", "[nonsense]:1", "[fe80::1%eth0]:1"])
def test_other_text_is_unchanged(text):
    assert normalized(text) == text


@pytest.mark.parametrize("own", [A, B, LONG_B])
def test_every_server_makes_the_same_plan(tmp_path, own):
    server = {"bootstrap_expect": 3, "server_join": {"retry_join": [A, LONG_B, C]}}
    found = identity_of(tmp_path, {"advertise": {"rpc": own}, "server": server})
    assert (found.id, found.first.voters) == (normalized(own), (A, B, C))


@pytest.mark.parametrize("advertised", [B, LONG_B])
def test_stored_id_keeps_its_spelling(tmp_path, advertised):
    write_identity(OS_FILES.directory(tmp_path / "raft", make=True), Identity("cluster", LONG_B))
    found = identity_of(tmp_path, {"advertise": {"rpc": advertised}, "server": {"bootstrap_expect": 3}})
    assert (found.id, found.address) == (LONG_B, LONG_B)


def test_listed_id_keeps_its_spelling(tmp_path):
    servers = [{"address": address} for address in (A, LONG_B, C)]
    found = identity_of(tmp_path, {"advertise": {"rpc": B}, "raftsim": {"servers": servers}})
    assert found.id == LONG_B
    assert LONG_B in found.first.voters


@pytest.mark.parametrize(("stored", "typed"), [(B, LONG_B), (LONG_B, B)])
def test_requests_and_recoveries_find_a_member_by_any_spelling(stored, typed):
    servers = [Server(A, A), Server(stored, stored)]
    config = initial(servers)
    assert find_member(config, RemovePeer(address=typed)) == find_member(config, RemovePeer(id=typed)) == servers[1]
    (change,) = membership_changes(config, {}, ChangeMembership((("learner", typed, typed),)))
    assert (change.id, change.address) == (stored, stored)
    for own in servers:
        assert assign_ids([Peer(A), Peer(typed)], own, servers)[0].servers == tuple(servers)
