"""The hint follows the verdict's next step, and otherwise suggests a safe experiment."""

from dataclasses import replace
from itertools import product

import pytest

from raftsim.cli.dashboard.advice import hint
from raftsim.cli.dashboard.cluster_view import ClusterView
from raftsim.cli.dashboard.keyboard import Key
from raftsim.local_cluster.cluster_spec import ClusterSpec
from tests.cli.dashboard.views import view_of

HEALTHY = "leader follower follower"


@pytest.mark.parametrize(
    ("view", "succeeded", "expected"),
    [
        (view_of(HEALTHY), "", "Press [w]"),
        (view_of(HEALTHY), "w", "Press [k]"),
        (view_of("dead follower candidate"), "wk", "Press [r] to bring n1 back"),
        (view_of("dead leader follower"), "wk", "Press [d] to remove n1"),
        (view_of("dead leader follower", removed="n1"), "wkd", "press [r]"),
        (view_of("follower leader follower", removed="n1"), "wkdr", "Press [a]"),
        (view_of(HEALTHY), "k", "Press [i]"),
        (view_of("leader follower"), "w", "One more failure would stop all writes"),
        (view_of("leader follower dead", cursor="n2"), "w", "The quorum needs n2"),
        (view_of(HEALTHY, isolated="n2"), "ki", "[h] to heal"),
        (view_of("dead dead follower"), "k", "Press [r] to bring n1 back"),
        (view_of("leader paused follower"), "", "Press [r] to resume n2"),
        (view_of(HEALTHY), "ki", "web UI"),
        (view_of(HEALTHY, cursor="n2"), "w", "n2: [k] kill, [i] isolate, [r] restart, [d] remove."),
        (view_of("leader follower dead", removed="n3", cursor="n3"), "", "n3: [r] restart."),
    ],
)
def test_next_step(view: ClusterView, succeeded: str, expected: str) -> None:
    assert expected in hint(view, ClusterSpec(), [Key(key) for key in succeeded])


def test_hint_says_that_the_verdict_is_loading() -> None:
    assert "[" not in hint(replace(view_of(HEALTHY), verdict=None), ClusterSpec(), [])


@pytest.mark.parametrize("roles", ["leader", "leader follower", "leader follower dead", "leader follower paused"])
def test_no_suggested_key_ends_the_quorum(roles: str) -> None:
    for cursor, succeeded in product(["", "n1"], ["", "w", "wk"]):
        text = hint(view_of(roles, cursor=cursor), ClusterSpec(), [Key(key) for key in succeeded])
        assert "[k]" not in text
        assert "[i]" not in text
