"""A simulated cluster that follows a plan, and the checkpoints from which any process can continue it."""

import pickle
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import lru_cache
from math import inf

from raftsim.ops.plan.plan import STARTING, parse_scenario
from raftsim.ops.plan.saved_state import dump_state
from raftsim.scenario.language.load import resolve_vary
from raftsim.scenario.model.scenario_model import Scenario, Step
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.scenario.steps import run_phases
from raftsim.scenario.steps.coroutines import run_until_complete
from raftsim.scenario.steps.run_context import Ended, RunContext
from raftsim.scenario.steps.run_report import Report

Position = tuple[int | None, float, str | None]


@dataclass(frozen=True, slots=True)
class Checkpoint:
    """A point in a simulation. `text` comes from `Plan.scenario`, and `done` counts the steps that have run.

    `state` is the simulation at that point. If that couldn't be saved, it's from an earlier point or None, and each
    copy replays the steps in between.
    """

    text: str
    seed: int
    done: int = 0
    position: Position | None = None
    state: bytes | None = None


class Simulation:
    """An independent copy of the cluster at a checkpoint. `start_failure` is set if the cluster couldn't be set up."""

    def __init__(self, checkpoint: Checkpoint) -> None:
        self.scenario, self._steps = _read(checkpoint.text, checkpoint.seed)
        self.start_failure: Ended | None = None
        self._checkpoint = checkpoint
        if checkpoint.state is None:
            self.target = SimTarget(self.scenario, checkpoint.seed, digested=False)
            self.context = RunContext(self.target, Report(self.scenario.name, "", checkpoint.seed), lambda _: None)
            self._done = 0
            self._start()
        else:
            self.target, self.context, self._done = pickle.loads(checkpoint.state)
        while self._done < checkpoint.done:
            with suppress(Ended):
                self.advance()
        if checkpoint.position not in (None, self._position()):
            raise RuntimeError("the replay diverged from the original run")

    @property
    def next_verb(self) -> str | None:
        """The verb of the step that follows the next wait for a leader, or None at the end of the plan."""
        return self._steps[self._done + 1].verb if self._done < len(self._steps) else None

    def advance(self) -> None:
        """Run the next step, which is either a wait for a leader or one of the plan's own steps. Raises Ended."""
        follows_start = self._done > 0 and self._steps[self._done - 1].verb in STARTING
        self._done += 1
        run_until_complete(run_phases.execute(self.context, self._steps[self._done - 1]))
        if follows_start:  # The step has waited for a leader, and the runbook also waits for the members to catch up.
            self.target.wait(self._members_follow_leader, self.scenario.cluster.settings.election_timeout_max_s)

    def save(self) -> Checkpoint:
        """Return the current point."""
        state = dump_state((self.target, self.context, self._done)) or self._checkpoint.state
        self._checkpoint = replace(self._checkpoint, done=self._done, position=self._position(), state=state)
        return self._checkpoint

    def term(self) -> int:
        """Return the leader's term, or 0 if there's no leader."""
        status = self.context.view().leader_status()
        return int(status["term"]) if status else 0

    def uptimes_s(self) -> tuple[float, ...]:
        """Return the uptimes of the voters that may still have their initial timeouts, longest first.

        They're rounded down to whole heartbeats, so that similar states share one prediction.
        """
        settings = self.scenario.cluster.settings
        uptimes_s = (
            host.clock.now() - raft.started
            for host in self.target.world.hosts.values()
            if host.node and (raft := host.node.raft).initial_timeouts_end > -inf and raft.config.is_voter(raft.id)
        )
        recent_s = (uptime_s for uptime_s in uptimes_s if uptime_s < settings.initial_timeouts_s)
        heartbeat_s = settings.heartbeat_interval_s
        return tuple(sorted((uptime_s // heartbeat_s * heartbeat_s for uptime_s in recent_s), reverse=True))

    def _start(self) -> None:
        try:
            run_until_complete(run_phases.begin(self.context, self.scenario))
        except Ended as end:
            self.start_failure = end

    def _members_follow_leader(self) -> bool:
        """Return whether every member that's in service follows the leader and has caught up."""
        view = self.context.view()
        expected = set(view.members_in_service()) - {view.leader()}
        return expected <= {name for name in view.followers() if view.is_caught_up(self.target.ids[name])}

    def _position(self) -> Position:
        """Return values that a diverging replay would change. A digest of the events would cost half as much again."""
        return self.target.events(), self.target.now(), self.target.leader()


@lru_cache
def _read(text: str, seed: int) -> tuple[Scenario, tuple[Step, ...]]:
    """Return the scenario and the steps to run: the first election, and each plan step after a wait for a leader."""
    scenario = resolve_vary(parse_scenario(text), seed)
    first, *others = scenario.steps
    pairs = zip(others[1::2], others[:-1:2], strict=True)
    return scenario, (first, *(step for pair in pairs for step in pair))
