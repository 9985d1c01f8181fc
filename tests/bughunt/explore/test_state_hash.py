"""The model checker finds the same events and violations with and without its reductions."""

from typing import Any

import pytest

from raftsim.bughunt.explore.action_text import describe_action
from raftsim.bughunt.explore.bounds import Bounds
from raftsim.bughunt.explore.cluster_states import World
from raftsim.bughunt.explore.server_transitions import TIMEOUT, ServerSummary
from raftsim.bughunt.explore.state_search import Explorer, Result
from tests.bughunt.explore.injected_bugs import BUGS, Inject

pytestmark = pytest.mark.integration


EXHAUSTIVE = [pytest.mark.soak, pytest.mark.exhaustive, pytest.mark.timeout(6 * 3600)]
Cluster = tuple[ServerSummary, ...]


class Watched(Explorer):
    """Records the views of all servers in every state, without their names."""

    def __init__(self, bounds: Bounds, *, reduced: bool) -> None:
        super().__init__(bounds, reduced=reduced)
        self.clusters: set[Cluster] = set()
        self._seen_servers: set[tuple[int, ...]] = set()

    def _is_new(self, world: World) -> bool:
        if world.servers not in self._seen_servers:
            self._seen_servers.add(world.servers)
            self.clusters.add(tuple(sorted(self.worlds.summaries(world), key=repr)))
        return super()._is_new(world)


def watched(bounds: dict[str, Any], *, reduced: bool) -> tuple[Result, set[Cluster]]:
    explorer = Watched(Bounds(**bounds), reduced=reduced)
    return explorer.run(), explorer.clusters


@pytest.mark.parametrize(
    "bounds",
    [
        {"terms": 1, "entries": 1, "crashes": 0},
        {"terms": 1, "entries": 0, "crashes": 1},
        {"terms": 2, "entries": 0, "crashes": 1, "nodes": 2},
        {"terms": 2, "entries": 1, "crashes": 0, "nodes": 2, "drop": True},
        {"terms": 1, "entries": 0, "crashes": 1, "drop": True, "duplicate": True, "nodes": 2},
        pytest.param({"terms": 1, "entries": 1, "crashes": 1}, marks=EXHAUSTIVE),
        pytest.param({"terms": 2, "entries": 0, "crashes": 0}, marks=EXHAUSTIVE),
        pytest.param(
            {"terms": 2, "entries": 0, "crashes": 1, "max_states": 100_000_000},
            marks=EXHAUSTIVE,
        ),
        pytest.param({"terms": 2, "entries": 1, "crashes": 0}, marks=EXHAUSTIVE),
    ],
)
def test_reductions_preserve_the_reachable_states(bounds: dict[str, Any]) -> None:
    (less, some), (more, every) = (watched(bounds, reduced=reduced) for reduced in (True, False))
    assert less.states < more.states
    assert some == every
    assert less.seen == more.seen
    assert less.complete
    assert more.complete


@pytest.mark.parametrize("duplicate", [False, True])
def test_restart_after_a_vote_is_a_new_state_only_if_requests_repeat(duplicate: bool) -> None:
    table = Explorer(Bounds(nodes=2, crashes=1, duplicate=duplicate)).worlds.table
    candidate, voter = table.initial()
    (request,) = table.act(candidate, TIMEOUT)[0].sent
    voted = table.deliver(voter, request)[0].state
    (restart,) = table.crash(voted)
    assert (restart.state != voted) == duplicate


@pytest.mark.parametrize(("inject", "bounds", "invariant"), BUGS)
def test_reductions_find_the_same_violation_at_the_same_depth(
    inject: Inject, bounds: dict[str, Any], invariant: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    inject(monkeypatch)
    explorer = Explorer(Bounds(**bounds))
    less, more = explorer.run(), Explorer(Bounds(**bounds), reduced=False).run()
    assert less.violation is not None
    assert more.violation is not None
    assert less.violation.invariant == more.violation.invariant == invariant
    assert len(less.story) == len(more.story) == less.depth
    assert all(describe_action(explorer.worlds, before, action) for before, action in less.story)
