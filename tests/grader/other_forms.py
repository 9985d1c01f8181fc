"""Raft without snapshots, in other forms than my_raft.py.

It has an enum for roles, objects as entries, an unused element 0 in its log, and saves a tuple without that element.
"""

import enum


class State(enum.Enum):
    FOLLOWER = 0
    CANDIDATE = 1
    LEADER = 2


class Entry:
    def __init__(self, term, command):
        self.term, self.command = term, command


class Raft:
    def __init__(self, node, saved):
        self.node = node
        self.state = State.FOLLOWER
        self.current_term, self.voted_for, log = saved or (0, None, [])
        self.log = [Entry(0, None)] + [Entry(t, c) for t, c in log]
        self.commit_index = self.last_applied = 0
        self.reset_timer()

    def persist(self):
        self.node.save((self.current_term, self.voted_for, [(e.term, e.command) for e in self.log[1:]]))

    def reset_timer(self):
        self.node.set_timer(self.node.random.uniform(0.3, 0.6))

    def become_follower(self, term):
        self.state = State.FOLLOWER
        self.current_term = term
        self.voted_for = None
        self.persist()

    def timeout(self):
        if self.state is State.LEADER:
            self.broadcast()
            return
        self.state = State.CANDIDATE
        self.current_term += 1
        self.voted_for = self.node.id
        self.persist()
        self.votes = {self.node.id}
        self.reset_timer()
        last = len(self.log) - 1
        for peer in self.node.peers:
            self.node.send(
                peer,
                {
                    "type": "request_vote",
                    "term": self.current_term,
                    "candidate_id": self.node.id,
                    "last_log_index": last,
                    "last_log_term": self.log[last].term,
                },
            )

    def broadcast(self):
        self.node.set_timer(0.1)
        for peer in self.node.peers:
            prev = self.next_index[peer] - 1
            self.node.send(
                peer,
                {
                    "type": "append_entries",
                    "term": self.current_term,
                    "leader_id": self.node.id,
                    "prev_log_index": prev,
                    "prev_log_term": self.log[prev].term,
                    "entries": [(e.term, e.command) for e in self.log[prev + 1 :]],
                    "leader_commit": self.commit_index,
                },
            )

    def request(self, command):
        if self.state is not State.LEADER:
            return False
        self.log.append(Entry(self.current_term, command))
        self.persist()
        self.broadcast()
        return None

    def receive(self, sender, m):
        if m["term"] > self.current_term:
            self.become_follower(m["term"])
        if m["type"] == "request_vote":
            ok = (
                m["term"] == self.current_term
                and self.voted_for in (None, sender)
                and (m["last_log_term"], m["last_log_index"]) >= (self.log[-1].term, len(self.log) - 1)
            )
            if ok:
                self.voted_for = sender
                self.persist()
                self.reset_timer()
            self.node.send(sender, {"type": "request_vote_reply", "term": self.current_term, "vote_granted": ok})
        elif m["type"] == "request_vote_reply":
            if self.state is State.CANDIDATE and m["term"] == self.current_term and m["vote_granted"]:
                self.votes.add(sender)
                if len(self.votes) > (len(self.node.peers) + 1) / 2:
                    self.state = State.LEADER
                    self.next_index = {p: len(self.log) for p in self.node.peers}
                    self.match_index = dict.fromkeys(self.node.peers, 0)
                    self.broadcast()
        elif m["type"] == "append_entries":
            self.on_append(sender, m)
        elif self.state is State.LEADER:
            if m["success"]:
                self.match_index[sender] = m["match_index"]
                self.next_index[sender] = m["match_index"] + 1
                self.advance()
            else:
                self.next_index[sender] = max(1, self.next_index[sender] - 1)

    def on_append(self, sender, m):
        if m["term"] < self.current_term:
            self.node.send(sender, {"type": "append_entries_reply", "term": self.current_term, "success": False})
            return
        self.state = State.FOLLOWER
        self.reset_timer()
        prev = m["prev_log_index"]
        if prev >= len(self.log) or self.log[prev].term != m["prev_log_term"]:
            self.node.send(sender, {"type": "append_entries_reply", "term": self.current_term, "success": False})
            return
        for i, (t, c) in enumerate(m["entries"], prev + 1):
            if i >= len(self.log) or self.log[i].term != t:
                self.log[i:] = [Entry(t, c) for t, c in m["entries"][i - prev - 1 :]]
                break
        self.persist()
        if m["leader_commit"] > self.commit_index:
            self.commit_index = min(m["leader_commit"], len(self.log) - 1)
            self.apply()
        self.node.send(
            sender,
            {
                "type": "append_entries_reply",
                "term": self.current_term,
                "success": True,
                "match_index": prev + len(m["entries"]),
            },
        )

    def advance(self):
        for n in range(len(self.log) - 1, self.commit_index, -1):
            copies = sum(i >= n for i in self.match_index.values()) + 1
            if copies > (len(self.node.peers) + 1) / 2 and self.log[n].term == self.current_term:
                self.commit_index = n
                self.apply()
                break

    def apply(self):
        while self.last_applied < self.commit_index:
            self.last_applied += 1
            self.node.apply(self.last_applied, self.log[self.last_applied].command)
