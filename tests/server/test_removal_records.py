"""What the log records about a removal, and when."""

from dataclasses import replace

import pytest

from raftsim.raft.config import MAX_REMOVALS, Change, Removal, of, with_removals
from raftsim.raft.entry_serialization import config_from_plain, config_to_plain
from raftsim.raft.errors import ProtocolViolation
from raftsim.raft.roles import REMOVE
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.requests import OK, ChangeMembership, Join, Relay, RemovePeer
from tests.server.harness import leader_of_three, run_with


def leader_with_peers(**protocols):
    station = leader_of_three()
    for id, protocol in protocols.items():
        station.node.peer_seen(PeerInfo(id, f"{id}.global", id, 3, peer_protocol=protocol, join_id=f"process {id}"))
    return station


@pytest.mark.parametrize(
    ("protocols", "is_recorded"),
    [
        ({"b": 10, "c": 10}, True),
        ({"b": 10}, True),
        ({"c": 10}, False),
        ({"b": 9, "c": 10}, False),
        ({"b": 10, "c": 9}, False),
    ],
)
def test_removal_is_recorded_only_if_every_recipient_can_decode_it(protocols, is_recorded):
    station = leader_with_peers(**protocols)
    outcomes = station.ask(RemovePeer(id="c"))
    run_with(station, "bc", 0.5)
    assert outcomes[0].kind == OK
    assert len(config_to_plain(station.node.raft.config)) == (8 if is_recorded else 6)


@pytest.mark.parametrize(("known", "is_recorded"), [("b", False), ("c", False), ("bc", True)])
def test_cleanup_does_not_shut_out_a_server_that_may_have_missed_the_upgrade(known, is_recorded):
    station = leader_with_peers(**dict.fromkeys(known, 10))
    outcomes = station.ask(ChangeMembership(((REMOVE, "c", ""),), "dead"))
    run_with(station, "b", 0.5)
    assert outcomes[0].kind == OK
    assert bool(station.node.raft.config.removed) == is_recorded


def test_first_record_shows_for_good_that_the_upgrade_is_complete():
    station = leader_with_peers(b=10, c=10)
    for request in (RemovePeer(id="c"), Join("c", "c"), Join("unknown", "d"), RemovePeer(id="c")):
        station.ask(request)
        run_with(station, "bc", 0.5)
    assert station.node.raft.config.removed == (Removal("c", 6, "requested", "process c"),)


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
