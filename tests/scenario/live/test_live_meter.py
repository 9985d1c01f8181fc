"""A product's servers are polled, so their figures say how far apart the polls were."""

import pytest

from raftsim.scenario.live.live_meter import PolledLeaders
from raftsim.trace.timeline.leader_watch import Window
from raftsim.trace.timeline.measurement import measure


def leader(name, term, *followers):
    servers = [{"id": id, "voter": True} for id in "abc"]
    status = {"id": name, "role": "leader", "term": term, "configuration": {"servers": servers}}
    return {name: status | {"followers": [{"id": id} for id in followers]}}


def figures_of(*polls):
    polled = PolledLeaders()
    for time_s, statuses in polls:
        polled.note(Window(time_s, time_s), statuses)
    return measure(polled.leadership(polls[-1][0] if polls else 0.0), (), (), polls[-1][0] if polls else 0.0)


def test_failover_between_two_polls_is_an_outage_of_unknown_length():
    figures = figures_of((0.0, leader("a", 1, "b")), (2.0, leader("b", 2, "c")))
    [outage] = figures.outages
    assert outage.length_s + outage.precision_s >= 2.0
    assert (figures.precision_s, figures.elections) == (2.0, 2)


def test_leader_without_followers_does_not_count():
    figures = figures_of((0.0, leader("a", 1, "b")), (0.1, leader("a", 1)), (0.6, leader("a", 1)))
    assert figures.no_leader_s == pytest.approx(0.55)


def test_nothing_is_measured_without_polls():
    assert (figures_of().outages, figures_of().elections) == (None, None)
