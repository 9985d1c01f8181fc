"""The state at the end of a call isn't attributed to the call's earlier outputs."""

from raftsim.grader.loading import contract
from raftsim.grader.loading.implementation import implementation
from raftsim.grader.simulating.run import Run


class RepliesThenSaves:
    """Sends a message, and then saves an entry and commits it, as two goroutines can do in a single call."""

    def __init__(self, node, _saved) -> None:
        self.node = node
        self.currentTerm, self.role, self.votedFor = 0, "follower", None
        self.log, self.first_index, self.commitIndex = [], 1, 0

    def receive(self, _sender, _message) -> None: ...
    def request(self, _command) -> None: ...

    def timeout(self) -> None:
        self.node.send("n2", "reply")
        self.log, self.commitIndex = [(0, None)], 1
        self.node.save({"currentTerm": 0, "votedFor": None, "log": self.log})
        self.node.apply(1, None)


def test_follower_commit_is_reported_after_the_save_that_it_depends_on() -> None:
    kinds = []
    run = Run(implementation(RepliesThenSaves), 0, observers=[lambda event: kinds.append(event.kind)])
    host = run.world.hosts["n1"]
    host.start()
    kinds.clear()
    host._call(contract.TIMEOUT, host.node.timeout)
    assert kinds[:4] == ["send", "write", "synced", "commit"]
