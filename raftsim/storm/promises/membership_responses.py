"""A response about the membership describes a configuration that was committed while the request was pending."""

from collections.abc import Sequence
from typing import ClassVar

from raftsim.raft.config import Config
from raftsim.raft.roles import LEADER, LEARNER, REMOVE, VOTER
from raftsim.server.requests import NOT_FOUND, OK, ChangeMembership, Outcome, RemovePeer, TransferLeadership
from raftsim.sim.world import World
from raftsim.storm.change_history import expected_state
from raftsim.storm.promises.check_names import MEMBERSHIP
from raftsim.storm.promises.received import Promises, Received, Report


class MembershipResponses(Promises):
    request_types: ClassVar[tuple[type, ...]] = (ChangeMembership, RemovePeer, TransferLeadership)

    def __init__(self, world: World, report: Report) -> None:
        super().__init__(world, report)
        self._expected = expected_state(world)
        self._config_indexes: dict[Received, int] = {}  # of the committed configuration when the request arrived

    def on_request(self, received: Received) -> None:
        committed = self._expected.committed
        self._config_indexes[received], _ = committed.config_at(committed.last)

    def on_outcome(self, received: Received, outcome: Outcome) -> None:
        request, first_index = received.request, self._config_indexes.pop(received)
        if outcome.forwarded:
            return
        if isinstance(request, TransferLeadership):
            if outcome.kind == OK and not outcome.value["noop"] and received.node.raft.role == LEADER:
                self._report(MEMBERSHIP, received.server, "reported a successful transfer, but is still the leader")
        elif isinstance(request, RemovePeer):
            if request.id and (outcome.kind == OK or outcome.reason == NOT_FOUND):
                claim = "was removed" if outcome.kind == OK else "wasn't found"
                self._require(received, first_index, [(REMOVE, request.id)], claim)
        elif isinstance(request, ChangeMembership) and outcome.kind == OK:
            self._require(received, first_index, [(op, id) for op, id, _ in request.changes if id], "had changed")

    def _require(self, received: Received, first_index: int, changes: Sequence[tuple[str, str]], claim: str) -> None:
        expected = self._expected
        configs = [config for index, config in expected.committed.configs if index >= first_index]
        if configs and not any(all(_has_role(config, op, id) for op, id in changes) for config in configs):
            op, id = next((op, id) for op, id in changes if not _has_role(configs[-1], op, id))
            role = "a member" if op == REMOVE else f"a {'voter' if id in _voters(configs[-1]) else 'non-voter'}"
            state = f"{'is still' if id in configs[-1].members() else 'is not'} {role} in the committed configuration"
            self._report(MEMBERSHIP, received.server, f"reported that {expected.name(id)} {claim}, but it {state}")


def _voters(config: Config) -> tuple[str, ...]:
    return *config.voters, *config.outgoing


def _has_role(config: Config, op: str, id: str) -> bool:
    """During joint consensus, an outgoing voter is still needed."""
    if op == VOTER:
        return id in config.voters
    return id not in _voters(config) and (id in config.learners) == (op == LEARNER)
