"""Tests of the peer list that a node gives its network. See test_node.py for removed servers."""

from raftsim.raft.config import Change, of, simple
from raftsim.raft.log import CONFIG, Entry
from raftsim.raft.messages import Append
from raftsim.raft.roles import LEARNER, MOVE, REMOVE
from raftsim.server.requests import Join
from tests.server.harness import Station, follower_of_b, leader_of_three


def test_server_links_to_every_member_but_itself() -> None:
    assert Station("b", of("a", "b", "c")).peers == {"a": "a", "c": "c"}


def test_network_is_notified_only_when_addresses_change() -> None:
    station = follower_of_b()
    config = station.node.raft.config
    steps = [
        (Change(LEARNER, "c"), {"b": "b", "c": "c"}, 0),
        (Change(MOVE, "c", "host:3"), {"b": "b", "c": "host:3"}, 1),
        (Change(REMOVE, "c"), {"b": "b"}, 1),
    ]
    for change, peers, notifications in steps:
        station.used.clear()
        config = simple(config, [change])
        log = station.node.raft.log
        station.receive(
            Append(1, "b", "a", log.last_index, log.last_term, [Entry(1, CONFIG, config)], log.last_index, 0)
        )
        assert (station.peers, station.used.count("set_peers")) == (peers, notifications)


def test_leader_links_to_a_new_member_immediately() -> None:
    station = leader_of_three()
    station.ask(Join("d", "host:4"))
    assert station.peers == {"b": "b", "c": "c", "d": "host:4"}
