"""The configuration that a new one replaces can commit the new one's entry, but nothing after it."""

import pytest

from raftsim.grader.loading.implementation import implementation
from raftsim.grader.simulating.faults import Plan
from raftsim.grader.simulating.run import Options, Run


class Solo:
    """The only voter adds n2, and then commits entries without hearing from n2."""

    raftsim_features = {"membership": True}  # noqa: RUF012
    commit_up_to = 0

    def __init__(self, node, _saved):
        self.node = node
        self.term, self.role, self.log, self.commit = 0, "follower", [], 0
        if node.id == "n1":
            node.set_timer(1.0)

    def timeout(self):
        self.term, self.role = 1, "leader"
        command = {"voters": ["n1", "n2"]} if len(self.log) == 1 else None
        self.log.append((1, command))
        self.node.save({"term": 1, "vote": "n1", "log": self.log})
        self.commit = len(self.log)
        if self.commit < self.commit_up_to:
            self.node.set_timer(1.0)

    def receive(self, sender, message): ...

    def change_membership(self, changes): ...

    def request(self, _command):
        return False


@pytest.mark.parametrize(("index", "is_allowed"), [(2, True), (3, False)])
def test_old_quorum_commits_only_the_configuration_entry(index, is_allowed) -> None:
    user = implementation(type("Raft", (Solo,), {"commit_up_to": index}))
    violation = Run(user, 0, Options(1), Plan(())).simulate().violation
    assert violation.invariant == ("service" if is_allowed else "commit quorum")
