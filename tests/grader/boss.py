"""An incorrect implementation that doesn't import raftsim. Tests also check modified copies of this file."""

from random import Random


class Boss:
    """n1 is always the leader, and applies commands without replicating them."""

    def __init__(self, node, _saved):
        self.node = node
        self.index = 0
        assert isinstance(node.random, Random)
        node.set_timer(0.1)

    def receive(self, _sender, message):
        self.index += 1
        self.node.apply(self.index, message)

    def timeout(self):
        self.node.set_timer(0.1)

    def request(self, command):
        if self.node.id != "n1":
            return False
        self.index += 1
        self.node.apply(self.index, command)
        for peer in self.node.peers:
            self.node.send(peer, command)
        return True
