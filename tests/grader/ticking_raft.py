"""A correct Raft in the style of etcd: logical ticks, a progress record per follower, and a window of batches."""

from dataclasses import dataclass
from enum import Enum

TICK = 0.02
HEARTBEAT_TICKS = 3
BATCH = 8
WINDOW = 32  # entries in flight


class Role(Enum):
    FOLLOWER = 1
    CANDIDATE = 2
    LEADER = 3


@dataclass
class Progress:
    next: int
    match: int = 0
    probing: bool = True


class Raft:
    def __init__(self, node, saved):
        self.node = node
        self.term, self.vote, self.log = 0, None, [{"term": 0, "command": None}]
        if saved:
            self.term, self.vote, self.log = saved["term"], saved["vote"], saved["log"]
        self.commit = self.applied = 0
        self.progress = {}
        self.become(Role.FOLLOWER)
        node.set_timer(TICK)

    def become(self, role):
        self.role = role
        self.ticks_left = HEARTBEAT_TICKS if role is Role.LEADER else self.node.random.randrange(15, 30)

    def persist(self):
        self.node.save({"term": self.term, "vote": self.vote, "log": self.log})

    def post(self, peer, kind, **fields):
        self.node.send(peer, dict(fields, type=kind, term=self.term))

    def is_quorum(self, count):
        return 2 * count > len(self.node.peers) + 1

    def timeout(self):
        self.node.set_timer(TICK)
        self.ticks_left -= 1
        if self.ticks_left > 0:
            return
        if self.role is Role.LEADER:
            self.become(Role.LEADER)
            for peer in self.node.peers:
                self.send_batch(peer)
            return
        self.become(Role.CANDIDATE)
        self.term, self.vote, self.voters = self.term + 1, self.node.id, set()
        self.persist()
        for peer in self.node.peers:
            self.post(peer, "request_vote", last_log_index=len(self.log) - 1, last_log_term=self.log[-1]["term"])
        self.tally(self.node.id)

    def tally(self, voter):
        self.voters.add(voter)
        if self.is_quorum(len(self.voters)):
            self.become(Role.LEADER)
            self.progress = {peer: Progress(len(self.log)) for peer in self.node.peers}
            self.request(None)

    def request(self, command):
        if self.role is not Role.LEADER:
            return False
        self.log.append({"term": self.term, "command": command})
        self.persist()
        for peer, progress in self.progress.items():
            if command is None or not progress.probing:
                self.fill_window(peer)
        self.update_commit()
        return True

    def fill_window(self, peer):
        progress = self.progress[peer]
        if progress.probing:
            self.send_batch(peer)
        while not progress.probing and progress.next < min(len(self.log), progress.match + WINDOW):
            self.send_batch(peer)

    def send_batch(self, peer):
        progress = self.progress[peer]
        entries = self.log[progress.next : progress.next + BATCH]
        previous = {"prev_log_index": progress.next - 1, "prev_log_term": self.log[progress.next - 1]["term"]}
        self.post(peer, "append_entries", entries=entries, leader_commit=self.commit, **previous)
        if not progress.probing:
            progress.next += len(entries)

    def update_commit(self):
        matches = sorted([len(self.log) - 1, *(progress.match for progress in self.progress.values())])
        index = matches[(len(matches) - 1) // 2]
        if self.log[index]["term"] == self.term:
            self.commit_to(index)

    def commit_to(self, index):
        if index > self.commit:
            self.commit = index
        for self.applied in range(self.applied + 1, self.commit + 1):  # noqa: B020
            self.node.apply(self.applied, self.log[self.applied]["command"])

    def receive(self, sender, message):
        if message["term"] > self.term:
            self.term, self.vote = message["term"], None
            self.persist()
            if self.role is not Role.FOLLOWER:
                self.become(Role.FOLLOWER)
        is_current = message["term"] == self.term
        match message["type"]:
            case "request_vote":
                self.answer_candidate(sender, message, is_current)
            case "request_vote_response" if is_current and self.role is Role.CANDIDATE and message["vote_granted"]:
                self.tally(sender)
            case "append_entries" if is_current:
                self.follow(sender, message)
            case "append_entries":
                self.post(sender, "append_entries_response", success=False, index=-1, hint=0)
            case "append_entries_response" if is_current and self.role is Role.LEADER:
                self.track(sender, message)

    def answer_candidate(self, sender, message, is_current):
        is_fresh = (message["last_log_term"], message["last_log_index"]) >= (self.log[-1]["term"], len(self.log) - 1)
        grant = is_current and is_fresh and self.vote in (None, sender)
        if grant:
            self.vote = sender
            self.persist()
            self.become(Role.FOLLOWER)
        self.post(sender, "request_vote_response", vote_granted=grant)

    def follow(self, leader, message):
        self.become(Role.FOLLOWER)
        previous = message["prev_log_index"]
        if previous >= len(self.log) or self.log[previous]["term"] != message["prev_log_term"]:
            hint = min(previous, len(self.log))
            while hint > 1 and previous < len(self.log) and self.log[hint - 1]["term"] == self.log[previous]["term"]:
                hint -= 1
            self.post(leader, "append_entries_response", success=False, index=previous, hint=hint)
            return
        for index, entry in enumerate(message["entries"], start=previous + 1):
            if index >= len(self.log) or self.log[index]["term"] != entry["term"]:
                self.log[index:] = message["entries"][index - previous - 1 :]
                self.persist()
                break
        last_new = previous + len(message["entries"])
        self.commit_to(min(message["leader_commit"], last_new))
        self.post(leader, "append_entries_response", success=True, index=last_new)

    def track(self, peer, message):
        progress = self.progress[peer]
        if message["success"] and message["index"] >= progress.match:
            progress.match, progress.probing = message["index"], False
            progress.next = max(progress.next, progress.match + 1)
            self.update_commit()
            self.fill_window(peer)
        elif not message["success"] and message["index"] > progress.match and message["hint"] < progress.next:
            progress.next, progress.probing = max(message["hint"], progress.match + 1), True
            self.send_batch(peer)
