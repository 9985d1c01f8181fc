"""The later of a member's report and the leader's probe decides whether a link is broken."""

import pytest

from raftsim.server.follower_links import LinkEvidence
from raftsim.server.peer_messages import PeerInfo, Ping, Probe
from tests.server.harness import leader_of_three, run_with

LINK = "b", "c"


@pytest.mark.parametrize(
    ("evidence", "is_broken", "lacks_proof"),
    [
        (LinkEvidence(), False, True),
        (LinkEvidence(worked_at={LINK: 4.0}), False, True),
        (LinkEvidence(worked_at={LINK: 5.0}), False, False),
        (LinkEvidence(failed_at={LINK: 4.0}), True, True),
        (LinkEvidence({LINK: 4.0}, {LINK: 6.0}), False, False),
        (LinkEvidence({LINK: 7.0}, {LINK: 6.0}), True, True),
    ],
)
def test_later_evidence_counts(evidence, is_broken, lacks_proof):
    assert evidence.broken("cb") == [LINK] * is_broken
    assert evidence.broken("cb", proof_since=5.0) == [LINK] * lacks_proof
    assert evidence.broken("bd") == []


def leader_with_a_report():
    station = leader_of_three()
    for id in LINK:
        station.node.peer_seen(PeerInfo(id, f"{id}.global", id, 3))
    run_with(station, "bc", 1.5)
    station.receive(Ping("c", "a", silent=("b",)))
    run_with(station, "bc", 0.2)
    return station


def tolerance(station):
    return station.node.autopilot.view()["failure_tolerance"]


@pytest.mark.parametrize(
    ("first_hop", "age_s", "expected"),
    [("b", 0, 1), ("b", 1, 0), ("c", 0, 0)],
    ids=["crossed the link", "sent before the report", "direct"],
)
def test_probe_that_crossed_the_link_overrides_an_earlier_report(first_hop, age_s, expected):
    station = leader_with_a_report()
    raft = station.node.raft
    assert tolerance(station) == 0
    station.receive(Ping(first_hop, "a", Probe("a", "c", raft.term, raft.round, station.now() - age_s, answered=True)))
    assert tolerance(station) == expected


def test_report_ends_with_the_next_ping():
    station = leader_with_a_report()
    station.receive(Ping("c", "a"))
    assert tolerance(station) == 1


def test_report_expires():
    station = leader_with_a_report()
    run_with(station, "bc", 3)
    assert tolerance(station) == 1
