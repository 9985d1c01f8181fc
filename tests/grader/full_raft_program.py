"""Run full_raft.py as a program that exchanges lines of JSON. It doesn't import raftsim."""

import json
import sys
from random import Random

from full_raft import Raft

DEFAULT_SETTINGS = {"batch": 16, "heartbeat": 0.05, "always_joint": False}


class Node:
    def __init__(self, start):
        self.id, self.peers, self.random = start["id"], start["peers"], Random(start["seed"])
        self.voters = start.get("voters", [self.id, *self.peers])
        self.settings = start.get("settings", DEFAULT_SETTINGS)
        self.actions = []

    def __getattr__(self, action):
        return lambda *arguments: self.actions.append(json.loads(json.dumps([action, *arguments])))


def main():
    for line in sys.stdin:
        call = json.loads(line)
        name, now = call.pop("call"), call.pop("now")
        response = {}
        if name == "start":
            node = Node(call)
            node.now = now
            raft = Raft(node, call["saved"])
            response = {"features": Raft.raftsim_features, "snapshots": True}
        elif name != "disconnected":
            node.now = now
            assert name != "receive" or call.pop("connection") > 0
            response["accepted"] = getattr(raft, name)(**call)
        log = {"from": raft.first_index, "entries": raft.log}
        state = {"term": raft.term, "role": raft.role, "vote": raft.vote, "commit": raft.commit, "log": log}
        actions, node.actions = node.actions, []
        print(json.dumps({**response, "do": actions, "state": state}), flush=True)  # noqa: T201


if __name__ == "__main__":
    main()
