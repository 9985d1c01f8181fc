"""A leader that saves its commit index has committed, even if it crashes before the call returns."""

from raftsim.grader.loading.implementation import implementation
from raftsim.grader.simulating.faults import Plan
from raftsim.grader.simulating.run import Options, Run
from raftsim.trace import events


class Solo:
    """The only server commits one entry, and keeps its commit index across restarts."""

    raftsim_features = {"freezes": True}  # noqa: RUF012

    def __init__(self, node, saved):
        self.node = node
        self.role = "follower"
        self.term, self.log, self.commit = (saved["term"], saved["log"], saved["commit"]) if saved else (0, [], 0)
        node.set_timer(1.0)

    def timeout(self):
        self.term, self.role, self.log, self.commit = 1, "leader", [(1, None)], 1
        self.node.save({"term": 1, "vote": "n1", "log": self.log, "commit": 1})
        self.node.apply(1, None)

    def receive(self, sender, message): ...

    def request(self, _command):
        return False


def test_commit_is_reported_at_the_save() -> None:
    seen: list = []
    world = Run(implementation(Solo), 0, Options(1), Plan(()), observers=[seen.append]).world
    world.start("n1")
    world.hosts["n1"].crash_in_call(0.5)  # between the save and the apply
    world.run(1.5)
    assert world.hosts["n1"].node is None
    commits = [event.subject for event in seen if event.kind == events.COMMIT]
    assert [(commit.index, commit.role) for commit in commits] == [(1, "leader")]
    world.restart("n1")
    world.run(0)  # raises a violation if the restored commit index is beyond any leader's
