"""Record a user's manual actions as scenario steps, including the delays between them.

A new run may elect a different leader. So after each leader change, the scenario transfers leadership to the server
that was the leader in the recorded run.
"""

from collections.abc import Iterable
from math import ceil
from typing import Final

from raftsim.scenario.language.read_steps import MAX_STEPS
from raftsim.scenario.language.yaml_output import Document, Step, duration

MAX_PAUSE_S: Final = 10.0  # maximum recorded delay between steps; an idle cluster has settled by then
MAX_STEPS_PER_ACTION: Final = 12  # maximum number of steps needed for one more action plus the closing steps
ONE_LEADER: Final[Step] = {"until": {"leader": "one"}}


class RecordedSteps:
    def __init__(self, initial_steps: Iterable[Step]) -> None:
        self.steps: list[Step] = list(initial_steps)
        self.action_count = 0
        self.waited_s = 0.0  # the total of the recorded delays
        self._run_started_s: float | None = None  # set while a scenario's own `run` step is the last step
        self._last_s: float | None = None  # when the last recorded step finished
        self._leadership = 0  # the latest leadership number that the scenario has reproduced
        self._transferred_to = ""  # the target of the latest leadership transfer since that leader change

    @property
    def is_full(self) -> bool:
        """Whether another action could exceed the length limit for a scenario."""
        return len(self.steps) > MAX_STEPS - MAX_STEPS_PER_ACTION

    def add(
        self, action: Iterable[Step], time_s: float, leader: str | None, leadership: int, done_s: float | None = None
    ) -> None:
        """Record an action that started at `time_s` and finished at `done_s`, or immediately if that's None.

        `leader` is the leader when the action started. `leadership` is a number that changes with every new leader.
        """
        steps = list(action)
        if not steps or self.is_full:
            return
        if self._run_started_s is not None:  # The action splits that wait in two.
            self.steps.pop()
            self._last_s, self._run_started_s = self._run_started_s, None
        self.pass_time(time_s)
        if "transfer" in steps[0]:
            self._transferred_to = steps[0]["transfer"]
        elif leader is not None and leadership != self._leadership:
            self._leadership = leadership
            self._elect(leader, len(self.steps))
        self.steps += steps
        self.action_count += 1
        self._last_s = time_s if done_s is None else done_s

    def add_scripted(self, step: Step, time_s: float) -> None:
        """Record the start of a step of the scenario that the user is watching."""
        if self.is_full:
            return
        self.pass_time(time_s)
        self._last_s = None
        self._run_started_s = time_s if step.keys() == {"run"} else None
        self.steps.append(step)

    def pin_scripted(self, step: Step, leader: str | None) -> None:
        """Replace the last step with one that names its server, so that later actions find it under any seed."""
        self.steps[-1] = step
        if leader is not None:
            self._elect(leader, len(self.steps) - 1)

    def end_scripted(self, time_s: float) -> None:
        """Record the end of the scenario that the user is watching."""
        self._run_started_s = None
        if self._last_s is None:
            self._last_s = time_s

    def _elect(self, leader: str, position: int) -> None:
        """Insert the steps that make `leader` the leader, unless a recorded transfer already has."""
        if leader != self._transferred_to:
            wait = [] if self.steps[position - 1 : position] == [ONE_LEADER] else [ONE_LEADER]
            self.steps[position:position] = [*wait, *transfer_steps(leader)]
        self._transferred_to = ""

    def pass_time(self, now_s: float) -> None:
        """Add a delay for the time since the last step, rounded up to a tenth of a second.

        It's never rounded down, because a step may depend on the previous step's effect, such as the promotion of a
        server that just joined.
        """
        if self._last_s is None:
            return
        passed_ms = round(1000 * min(now_s - self._last_s, MAX_PAUSE_S))
        if passed_ms > 0:
            delay_s = ceil(passed_ms / 100) / 10
            self.steps.append({"run": duration(delay_s)})
            self.waited_s += delay_s


def transfer_steps(name: str) -> list[Step]:
    return [{"transfer": name}, {"until": {"leader": name}}]


def cluster_section(nodes: int, heartbeat_s: float, election_s: Iterable[float], raft_protocol: int) -> Document:
    """Build a scenario's `cluster` section."""
    cluster = {"nodes": nodes, "heartbeat": duration(heartbeat_s), "election": [duration(time) for time in election_s]}
    return cluster | ({"raft_protocol": raft_protocol} if raft_protocol != 2 else {})
