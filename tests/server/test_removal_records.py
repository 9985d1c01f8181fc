"""What the log records about a removal, and when."""

from dataclasses import replace

import pytest

from raftsim.raft.config import MAX_REMOVALS, Change, Removal, of, with_removals
from raftsim.raft.entry_serialization import config_from_plain, config_to_plain
from raftsim.raft.errors import ProtocolViolation
from raftsim.raft.roles import REMOVE
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.requests import OK, ChangeMembership, Relay, RemovePeer
from tests.server.harness import leader_of_three, run_with


def leader_with_peers(**protocols):
    station = leader_of_three()
    for id, protocol in protocols.items():
        station.node.peer_seen(PeerInfo(id, f"{id}.global", id, 3, peer_protocol=protocol, join_id=f"process {id}"))
    return station


@pytest.mark.parametrize("protocols", [{"b": 10, "c": 11}, {}])
def test_removal_is_recorded_even_if_a_member_was_never_seen(protocols):
    station = leader_with_peers(**protocols)
    outcomes = station.ask(RemovePeer(id="c"))
    run_with(station, "bc", 0.5)
    assert outcomes[0].kind == OK
    assert [removal.id for removal in station.node.raft.config.removed] == ["c"]


def test_records_outlast_joint_consensus():
    station = leader_with_peers(b=10, c=10)
    station.ask(ChangeMembership(((REMOVE, "b", ""), (REMOVE, "c", ""))))
    run_with(station, "b", 4)
    config = station.node.raft.config
    assert config == replace(of("a"), removed=(Removal("b", 3, "requested", "process b"), Removal("c", 3, "requested")))
    assert config_from_plain(config_to_plain(config)) == config


@pytest.mark.parametrize("removals", [(), 5, (5,), (("c", 0, "dead", ""),), (("c", 3, "dead"),)])
def test_malformed_records_are_rejected(removals):
    with pytest.raises(ProtocolViolation):
        config_from_plain((*config_to_plain(of("a")), (), removals))


def test_records_are_limited_and_exclusions_are_kept_longest():
    config = of("a")
    for index in range(1, 101):
        change = Change(REMOVE, str(index), cause="requested", join_id="process" if index == 2 else "")
        config = with_removals(config, [change], index, 1 << 20)
    assert [removal.index for removal in config.removed] == [2, *range(102 - MAX_REMOVALS, 101)]
    assert [removal.index for removal in with_removals(config, [], 101, 70).removed] == [2, 100]


@pytest.mark.parametrize(
    ("sender", "process", "kept_out"),
    [("c", "process c", "process c"), ("c", "restarted", ""), ("b", "restarted", "restarted")],
    ids=["leave", "leave and restart", "operator"],
)
def test_leave_does_not_keep_a_later_process_out(sender, process, kept_out):
    station = leader_with_peers(b=10, c=10)
    station.receive(Relay(sender, "a", 1, RemovePeer(id="c")))
    station.node.peer_seen(PeerInfo("c", "c.global", "c", 3, peer_protocol=10, join_id=process))
    run_with(station, "bc", 0.5)
    assert [removal.join_id for removal in station.node.raft.config.removed] == [kept_out]
