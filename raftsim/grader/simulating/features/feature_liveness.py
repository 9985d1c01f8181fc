"""Check the recovery of an implementation with optional features: membership changes and transfers must complete.

Only the members of the committed configuration have to catch up. A removed server may never learn of its removal and
campaign forever, so it's stopped, as an operator would do.
"""

from collections.abc import Callable, Sequence
from typing import Final

from raftsim.check.expected_state import ExpectedState
from raftsim.grader.invariants.feature_invariants import configurations_from
from raftsim.grader.invariants.rules import CHANGES_COMPLETE, TRANSFERS_COMPLETE
from raftsim.grader.loading.client_commands import PROBE_WRITE
from raftsim.grader.loading.feature_declaration import (
    JOINT,
    MEMBERSHIP,
    NONVOTERS,
    ON_APPLY,
    PERMANENT_REMOVAL,
    READS,
    TRANSFER,
)
from raftsim.grader.simulating.cluster import UserCluster
from raftsim.grader.simulating.features.configurations import (
    ADD_VOTER,
    DEMOTE,
    PROMOTE,
    REMOVE,
    Change,
    eligible_servers,
    is_nonvoter,
)
from raftsim.grader.simulating.features.feature_host import FeatureHost
from raftsim.grader.simulating.host import UserHost
from raftsim.grader.simulating.liveness import ATTEMPT_TIMEOUT, Recovery, current_leader
from raftsim.raft.config import Config
from raftsim.server.requests import Command, Outcome, Query
from raftsim.sim.simulation import Simulation
from raftsim.trace import events

FINAL_TRANSFERS: Final = 3  # enough to make one server the leader twice
FAULT_TOLERANT_SIZE: Final = 3  # the fewest voters that keep their quorum when one is stopped
_GOALS: Final = {ADD_VOTER: "has {} as a voter", DEMOTE: "has {} as a non-voter", REMOVE: "no longer has {}"}


def _is_in_effect(action: str, config: Config, name: str) -> bool:
    state = ADD_VOTER if name in config.voters else DEMOTE if is_nonvoter(config, name) else REMOVE
    return state == action


class FeatureRecovery(Recovery):
    """The fault-free phase of a run. `expected` is the checkers' view of the logs."""

    def __init__(self, world: Simulation[UserHost], cluster: UserCluster, expected: ExpectedState) -> None:
        super().__init__(world, cluster)
        self._expected = expected
        self._features = cluster.user.facts
        self._joining = ""  # the server that the final membership change adds
        self._failed = ""  # the target of the transfer that has to fail
        self._stopped: set[str] = set()
        if MEMBERSHIP in self._features:
            self._run_only_members()
            for kind in (events.COMMIT, events.CONFIG):
                world.listeners[kind].append(lambda _: world.after(0.0, self._run_only_members))

    def check_operations(self) -> frozenset[str]:
        checked = set()
        if {MEMBERSHIP, PERMANENT_REMOVAL} <= self._features:
            self._finish_pending_changes()
        if MEMBERSHIP in self._features and len(eligible_servers(self._cluster, self._committed())) > 1:
            self._change_membership()
            checked.add(CHANGES_COMPLETE)
        if TRANSFER in self._features and len(self._committed().voters) > 1:
            self._fail_transfer()
            self._pass_leadership_around()
            checked.add(TRANSFERS_COMPLETE)
        return frozenset(checked)

    def check_removals(self) -> None:
        """Remove a follower, or two in one joint change. With non-voters, first demote and promote them."""
        if MEMBERSHIP not in self._features:
            return
        self._joining = ""
        self.restart_minority()
        self._finish_pending_changes()
        leader = current_leader(self._world)
        voters = sorted(self._committed().voters, key=lambda name: self._world.hosts[name] is leader)
        if followers := voters[:-1][: 2 if JOINT in self._features else 1]:
            for action in (DEMOTE, ADD_VOTER, REMOVE) if NONVOTERS in self._features else (REMOVE,):
                self._complete(action, followers)

    def kill_minority(self, names: Sequence[str]) -> None:
        super().kill_minority(names)
        self._run_only_members()

    def restart_minority(self) -> None:
        super().restart_minority()
        self._run_only_members()

    def _members(self) -> list[UserHost]:
        return [self._world.hosts[name] for name in self._committed().members() if name not in self._minority]

    def _attempt(self, name: str, request: Command | Query) -> Outcome | None:
        if READS in self._features and isinstance(request, Query):
            self._commit_in_current_term()  # a leader can't serve reads until then, and may not append a no-op
        return super()._attempt(name, request)

    def _committed(self) -> Config:
        log = self._expected.committed
        config: Config = log.config_at(log.last)[1]
        return config

    def _run_only_members(self) -> None:
        """Stop the servers that aren't in the committed configuration, or in any that could still be committed."""
        committed = self._expected.committed
        logs = [committed, *(node.log for node in self._expected.nodes.values())]
        electable = [log for log in logs if log.agrees(committed, committed.last)]
        configs = [config for log in electable for config in configurations_from(log, committed.last)]
        needed = {self._joining, *(name for config in configs for name in config.members())}
        needed = (needed | self._awaited_servers()) - {self._failed}
        for name in self._world.names:
            if name in self._minority:
                continue
            if name in needed and name in self._stopped:
                self._stopped.remove(name)
                self._world.restart(name)
            elif name not in needed and name not in self._stopped:
                self._stopped.add(name)
                self._world.stop(name)

    def _awaited_servers(self) -> set[str]:
        """Return the running servers that a voter still counts on, because it hasn't applied their removal.

        An operator wouldn't wait for a voter that's down, because a removed leader may lead until it's stopped.
        """
        if ON_APPLY not in self._features:
            return set()
        config = self._committed()
        voters = [
            self._expected.node(name) for name in (*config.voters, *config.outgoing) if name not in self._minority
        ]
        return {name for voter in voters for name in voter.config.members()} - self._stopped

    def _finish_pending_changes(self) -> None:
        """Wait for the changes that are under way, so that the next one doesn't add a server that they remove.

        `_retry` first commits a command, which also commits every change before it.
        """
        self._retry(
            lambda _: None, lambda: not self._committed().joint, CHANGES_COMPLETE, "leave a joint configuration"
        )

    def _change_membership(self) -> None:
        """Make one more server a voter. If they all are, remove one."""
        eligible = eligible_servers(self._cluster, self._committed())
        outsiders = [name for name in eligible if name not in self._committed().voters]
        self._joining = outsiders[0] if outsiders else ""
        self._run_only_members()
        self._complete(ADD_VOTER if outsiders else REMOVE, (outsiders or eligible)[:1])

    def _complete(self, action: str, servers: Sequence[str]) -> None:
        """Request the same action for these servers until it's committed. Adding a non-voter promotes it."""

        def changes(config: Config) -> list[Change]:
            return [
                (PROMOTE if action == ADD_VOTER and is_nonvoter(config, name) else action, name)
                for name in servers
                if not _is_in_effect(action, config, name)
            ]

        def is_done() -> bool:
            config = self._committed()
            return not config.joint and not changes(config)

        goal = "commit a configuration that " + " and ".join(_GOALS[action].format(name) for name in servers)
        self._retry(lambda leader: leader.change_membership(changes), is_done, CHANGES_COMPLETE, goal)

    def _fail_transfer(self) -> None:
        """Ask for a transfer to a stopped server. The leader must give up, and accept commands again."""
        self.serve(PROBE_WRITE)
        leader = current_leader(self._world)
        config = self._committed()
        if not isinstance(leader, FeatureHost) or config.joint or len(config.voters) < FAULT_TOLERANT_SIZE:
            return
        self._failed = next(name for name in reversed(config.voters) if name != leader.name)
        self._run_only_members()
        leader.transfer_leadership([self._failed])
        self.serve(PROBE_WRITE)
        self._failed = ""
        self._run_only_members()

    def _pass_leadership_around(self) -> None:
        """Transfer leadership back and forth. Each new leader must accept commands."""
        for _ in range(FINAL_TRANSFERS):
            leader = current_leader(self._world)
            others = [name for name in self._committed().voters if leader is None or name != leader.name]
            if others:
                self._transfer_to(others[0])
        self.serve(PROBE_WRITE)

    def _transfer_to(self, target: str) -> None:
        def is_done() -> bool:
            return self._world.hosts[target].leader_term is not None or target not in self._committed().voters

        goal = f"transfer leadership to {target}"
        self._retry(lambda leader: leader.transfer_leadership([target]), is_done, TRANSFERS_COMPLETE, goal)

    def _retry(self, request: Callable[[FeatureHost], None], is_done: Callable[[], bool], rule: str, goal: str) -> None:
        """Keep asking the leader until `is_done`. A leader can refuse until it has committed an entry in its term."""
        deadline = self._deadline()
        leader: UserHost | None = None
        while self._world.now < deadline:
            self.serve(PROBE_WRITE)
            leader = current_leader(self._world)
            if isinstance(leader, FeatureHost):
                request(leader)
            self._world.run(0)  # raises any violation that the request caused
            if self._world.run_until(is_done, ATTEMPT_TIMEOUT * self._unit_s):
                return
        name = leader.name if leader else ""
        raise self._missed_deadline(rule, name, f"{name or 'the cluster'} didn't {goal}")
