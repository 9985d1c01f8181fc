"""A state machine that records its commands."""

import json

from raftsim.machine import InvalidRequest


class Journal:
    def __init__(self):
        self.lines = []

    def check_command(self, data):
        if not data:
            raise InvalidRequest("empty line")

    def apply(self, _index, data):
        self.lines.append(data.decode())
        return len(self.lines)

    def query(self, query):
        return self if query == ("self",) else {"index": len(self.lines), "lines": self.lines}

    def snapshot(self):
        return iter([json.dumps(self.lines).encode()])

    def restore(self, state):
        yield
        self.lines = json.loads(b"".join(state))

    def replace(self, _index, state):
        yield from self.restore(state)
