"""The parts of the contract for implementations with several threads: stalls, slow writes, checkpoints, and stacks."""

from random import Random

import pytest

from raftsim.grader.loading.contract import Node, unpacked
from raftsim.grader.loading.implementation import implementation
from raftsim.grader.loading.program import ProgramRaft
from raftsim.grader.results.recording import record
from raftsim.grader.simulating import fault_patterns
from raftsim.grader.simulating.faults import FAULT_PHASE, Plan, PlannedFault
from raftsim.grader.simulating.features.operations import PATTERNS
from raftsim.grader.simulating.run import Options, Run
from raftsim.trace import events
from tests.grader import my_raft


def declaring(base, **features):
    return type("Raft", (base,), {"raftsim_features": features})


class Ticker:
    """A server that never becomes the leader."""

    def __init__(self, node, _saved):
        self.node = node
        self.term, self.role = 0, "follower"
        node.set_timer(1.0)

    def timeout(self):
        self.node.set_timer(1.0)

    def receive(self, sender, message): ...

    def request(self, _command):
        return False


@pytest.mark.parametrize("feature", ["thread_stalls", "slow_writes"])
def test_feature_adds_its_faults_and_leaves_the_others_unchanged(feature) -> None:
    plain, threaded = implementation(my_raft.Raft), implementation(declaring(my_raft.Raft, **{feature: True}))
    added = 0
    for seed in range(10):
        faults = Run(threaded, seed).plan.faults
        assert tuple(fault for fault in faults if fault.pattern != PATTERNS[feature][0]) == Run(plain, seed).plan.faults
        added += sum(fault.pattern == PATTERNS[feature][0] for fault in faults)
    assert added


@pytest.mark.parametrize(
    ("feature", "attribute", "step"),
    [
        ("thread_stalls", "stall_s", "n2's threads may each stall for up to 2 s"),
        ("slow_writes", "write_s", "n2's writes each block their own thread for 0.5 s"),
    ],
)
def test_fault_affects_one_server_is_listed_and_ends_with_the_fault_phase(feature, attribute, step, tmp_path) -> None:
    affected = []

    class Raft(Ticker):
        def timeout(self):
            super().timeout()
            if getattr(self.node, attribute):
                affected.append((self.node.id, self.node.now))

    user = implementation(declaring(Raft, **{feature: True}))
    plan = Plan((PlannedFault(PATTERNS[feature][0], 5.0, 10 * FAULT_PHASE, "n2", "n1", at_leader=False, fraction=0.5),))
    steps = record(user, 0, Options(), plan, trace=str(tmp_path / "trace")).steps
    (start, first_step), (end, _) = steps
    assert first_step == step
    assert end - start == pytest.approx(FAULT_PHASE - 5.0)
    assert {name for name, _ in affected} == {"n2"}
    assert all(start <= time <= end for _, time in affected)


def test_checkpoint_reveals_a_state_that_ends_within_the_call() -> None:
    class Raft(Ticker):
        def timeout(self):
            self.term, self.role = 1, "leader"
            self.node.checkpoint()
            self.role = "follower"

    assert Run(implementation(Raft), 0, plan=Plan(())).simulate().violation.invariant == "election safety"


def test_crash_discards_the_steps_after_a_checkpoint() -> None:
    class Raft(Ticker):
        def timeout(self):
            super().timeout()
            self.node.save({"term": 0})
            self.node.checkpoint()
            self.node.send(self.node.peers[0], "late")

    seen = []
    crash = PlannedFault(fault_patterns.crash_in_call, 5.5, 3.0, "n2", "n1", at_leader=False, fraction=0.0)
    Run(implementation(Raft), 0, plan=Plan((crash,)), observers=[seen.append]).simulate()
    kinds = [event.kind for event in seen if event.node == "n2" and event.kind != events.DROP]
    assert kinds[kinds.index(events.CRASH) + 1] == events.START


def test_stacks_are_collected_after_a_liveness_failure() -> None:
    class Raft(Ticker):
        def stacks(self):
            if self.node.id == "n3":
                raise RuntimeError("a faulty method doesn't hide the failure")
            return "waiting for a lock" if self.node.id == "n2" else ""

    ending = Run(implementation(declaring(Raft, stacks=True)), 0, plan=Plan(())).simulate()
    assert ending.violation.invariant == "service"
    assert ending.stacks == {"n2": "waiting for a lock"}


class Script:
    """A process that gives prepared responses."""

    def __init__(self, *responses):
        self.calls = []
        self._responses = [{"do": [], "state": {"term": 1}}, *responses]

    def request(self, call):
        self.calls.append(call)
        return self._responses.pop(0), ""


def test_program_receives_faults_with_each_call() -> None:
    node, script = Node("n1", ("n2",), Random(0)), Script({"do": []})
    raft = ProgramRaft(script, node, None)
    node.stall_s, node.write_s = 2.0, 0.5
    raft.timeout()
    assert script.calls[-1] == {"call": "timeout", "now": 0.0, "stall": 2.0, "slow_write": 0.5}


def test_program_changes_its_state_between_two_actions() -> None:
    node = Node("n1", ("n2",), Random(0))
    raft = ProgramRaft(Script({"do": [["send", "n2", 1], ["state", {"term": 2}], ["send", "n2", 2]]}), node, None)
    node.observe(lambda *_: raft.currentTerm, str)
    raft.timeout()
    outputs = [(output.kind, output.facts) for output in node.take_outputs()]
    assert outputs == [("send", 1), ("checkpoint", 1), ("checkpoint", 2), ("send", 2)]


def test_program_saves_its_state_and_log_in_one_write() -> None:
    node = Node("n1", ("n2",), Random(0))
    ProgramRaft(Script({"do": [["save_with_log", {"term": 2}, 1, [[2, "x"]]]]}), node, None).timeout()
    (save,) = node.take_outputs()
    restarted = Script()
    ProgramRaft(restarted, node, unpacked(save.value))
    assert (restarted.calls[0]["saved"], restarted.calls[0]["saved_log"]) == ({"term": 2}, [[2, "x"]])
