"""The status line claims no more than the servers show, and the hint fits the situation."""

from itertools import combinations_with_replacement, product

import pytest

from raftsim.cli.dashboard.advice import health, next_step
from raftsim.cli.dashboard.cluster_view import ClusterView
from raftsim.cli.dashboard.keyboard import Key
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.injected_fault import InjectedFault
from tests.cli.dashboard.views import view_of

HEALTHY = "leader follower follower"


@pytest.mark.parametrize(
    ("view", "expected"),
    [
        (view_of(HEALTHY), "Healthy: leader n1, 3/3 servers up, tolerates 1 failure"),
        (view_of("leader follower dead"), "Degraded: leader n1, 2/3 servers up, no fault tolerance"),
        (view_of("leader follower unreachable"), "Degraded: leader n1, 2/3 servers reachable, no fault tolerance"),
        (view_of("leader follower dead", removed="n3"), "Healthy: leader n1, 2/2 servers up, no fault tolerance"),
        (view_of(HEALTHY, isolated="n1"), "No quorum: leader n1 reaches 1/3 servers, 2 required"),
        (view_of(HEALTHY, isolated="n3"), "Degraded: leader n1, 2/3 connected, no fault tolerance"),
        (view_of("stale leader follower", isolated="n1"), "Degraded: leader n2, 2/3 connected, no fault tolerance"),
        (
            view_of(HEALTHY, other_faults=[InjectedFault("hold", (("n1",),))]),
            "Degraded: leader n1, 3/3 servers up, faults in effect",
        ),
        (view_of("dead follower candidate"), "No leader: waiting for an election, 2/3 servers up"),
        (view_of("dead dead dead"), "Stopped: no server is running"),
        (view_of("dead dead pre-candidate"), "No leader: quorum lost (1/3 servers up, 2 required)"),
    ],
)
def test_status_line(view: ClusterView, expected: str) -> None:
    state, details, _ = health(view)
    assert f"{state}: {details}" == expected


@pytest.mark.parametrize(
    ("view", "succeeded", "expected"),
    [
        (view_of(HEALTHY), "", "Press [w]"),
        (view_of(HEALTHY), "w", "Press [k]"),
        (view_of("dead follower candidate"), "wk", "Watch the servers elect"),
        (view_of("dead leader follower"), "wk", "Press [d] to remove n1"),
        (view_of("dead leader follower", removed="n1"), "wkd", "press [r]"),
        (view_of("follower leader follower", removed="n1"), "wkdr", "Press [a]"),
        (view_of(HEALTHY), "k", "Press [i]"),
        (view_of(HEALTHY, wiped="n3"), "w", "One more failure would stop all writes"),
        (view_of(HEALTHY, wiped="n3", cursor="n2"), "w", "The quorum needs n2"),
        (view_of(HEALTHY, isolated="n2"), "ki", "[h] to heal"),
        (view_of("dead dead follower"), "k", "Press [r] to bring n1 back"),
        (view_of("leader paused follower"), "", "Press [r] to resume n2"),
        (view_of(HEALTHY), "ki", "web UI"),
        (view_of(HEALTHY, cursor="n2"), "w", "n2: [k] kill, [i] isolate, [r] restart, [d] remove."),
        (view_of("leader follower dead", removed="n3", cursor="n3"), "", "n3: [r] restart."),
    ],
)
def test_next_step(view: ClusterView, succeeded: str, expected: str) -> None:
    assert expected in next_step(view, ClusterSpec(), [Key(key) for key in succeeded], "heal -all")


@pytest.mark.parametrize("program", ["", "etcd"])
@pytest.mark.parametrize("size", [1, 2, 3, 4, 5])
def test_no_suggested_key_ends_the_quorum(program: str, size: int) -> None:
    for roles in combinations_with_replacement(["follower", "dead", "paused", "unreachable"], size - 1):
        for removed, cursor, succeeded in product(["", "n2"], ["", "n1", "n2"], ["", "w", "wk"]):
            view = view_of(" ".join(["leader", *roles]), removed=removed, cursor=cursor)
            hint = next_step(view, ClusterSpec(size, program=program), [Key(key) for key in succeeded], "")
            target = view.selected or view.leader
            if view.voters_with_leader == view.quorum and target.is_with_leader and target in view.voters:
                assert "[k]" not in hint
                assert "[i]" not in hint
