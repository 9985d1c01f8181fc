"""A correct Raft with pre-votes, a leader that steps down without a quorum, logical ticks, and custom messages."""

TICK = 0.05
ELECTION_TICKS = 8
HEARTBEAT_TICKS = 2
BATCH = 5


class Raft:
    def __init__(self, node, saved):
        self.node = node
        self.term, self.vote, self.log, self.base, self.base_term, self.image = saved or (0, None, [], 0, 0, None)
        self.commit = self.base
        if self.base:
            node.restore(self.base, self.image)
        self.role, self.backers, self.is_polling = "follower", set(), False
        self.reset_ticks()
        node.set_timer(TICK)

    @property
    def first_index(self):
        return self.base + 1

    def end(self):
        return self.base + len(self.log)

    def term_at(self, index):
        return self.log[index - self.base - 1][0] if index > self.base else self.base_term

    def store(self):
        self.node.save((self.term, self.vote, self.log, self.base, self.base_term, self.image))

    def post(self, peer, verb, *arguments):
        self.node.send(peer, [verb, self.term, *arguments])

    def is_quorum(self, others):
        return 2 * (len(others) + 1) > len(self.node.peers) + 1

    def reset_ticks(self):
        self.ticks, self.patience = 0, self.node.random.randrange(ELECTION_TICKS, 2 * ELECTION_TICKS)

    def timeout(self):
        self.node.set_timer(TICK)
        self.ticks += 1
        if self.role == "leader" and self.ticks >= self.patience:
            self.reset_ticks()
            self.role = "leader" if self.is_quorum(self.backers) else "follower"
            self.backers = set()
        if self.role == "leader" and self.ticks % HEARTBEAT_TICKS == 0:
            for peer in self.node.peers:
                self.feed(peer)
        elif self.ticks >= self.patience:
            self.canvass(is_poll=True)

    def request(self, command):
        if self.role == "leader":
            self.log.append((self.term, command))
            self.store()
            self.tally_acks()
        return self.role == "leader"

    def receive(self, sender, message):
        verb, term, *arguments = message
        if term > self.term:
            self.term, self.vote, self.role, self.is_polling = term, None, "follower", False
            self.store()
        if term == self.term:
            getattr(self, verb)(sender, *arguments)
        elif verb in ("ask", "add", "install"):
            self.post(sender, "outdated")

    def outdated(self, _sender):
        """Do nothing, because the message's term has already been noted."""

    def canvass(self, *, is_poll):
        self.reset_ticks()
        self.role, self.backers, self.is_polling = "follower" if is_poll else "candidate", set(), is_poll
        if not is_poll:
            self.term, self.vote = self.term + 1, self.node.id
            self.store()
        for peer in self.node.peers:
            self.post(peer, "ask", is_poll, self.term_at(self.end()), self.end())
        self.tally_votes()

    def ask(self, sender, is_poll, last_term, last_index):
        if (last_term, last_index) < (self.term_at(self.end()), self.end()):
            return
        if is_poll and self.role != "leader":
            self.post(sender, "back", is_poll)
        elif not is_poll and self.vote in (None, sender):
            self.vote = sender
            self.store()
            self.reset_ticks()
            self.post(sender, "back", is_poll)

    def back(self, sender, is_poll):
        if self.is_polling if is_poll else self.role == "candidate":
            self.backers.add(sender)
            self.tally_votes()

    def tally_votes(self):
        if self.is_quorum(self.backers) and self.is_polling:
            self.canvass(is_poll=False)
        elif self.is_quorum(self.backers):
            self.role = "leader"
            self.reset_ticks()
            self.cursor = dict.fromkeys(self.node.peers, self.end())
            self.acked = dict.fromkeys(self.node.peers, 0)
            self.request(None)

    def feed(self, peer):
        after = self.cursor[peer]
        if after < self.base:
            self.post(peer, "install", self.base, self.base_term, self.image)
        else:
            self.post(peer, "add", after, self.term_at(after), self.log[after - self.base :][:BATCH], self.commit)

    def follow(self):
        self.role, self.is_polling = "follower", False
        self.reset_ticks()

    def add(self, sender, after, after_term, entries, commit):
        self.follow()
        if after < self.base:
            self.post(sender, "have", self.commit)
        elif after > self.end() or self.term_at(after) != after_term:
            self.post(sender, "lack", self.commit)
        else:
            for index, (term, command) in enumerate(entries, after + 1):
                if index > self.end() or self.term_at(index) != term:
                    self.log[index - self.base - 1 :] = [(term, command)]
            self.store()
            self.advance(min(commit, after + len(entries)))
            self.post(sender, "have", after + len(entries))

    def install(self, sender, index, term, image):
        self.follow()
        if index > self.commit:
            self.compact(index, term, image)
            self.commit = index
            self.node.restore(index, image)
        self.post(sender, "have", index)

    def have(self, sender, index):
        if self.role == "leader":
            self.backers.add(sender)
            if index > self.acked[sender]:
                self.acked[sender] = self.cursor[sender] = index
                self.tally_acks()
                if index < self.end():
                    self.feed(sender)

    def lack(self, sender, commit):
        if self.role == "leader":
            self.backers.add(sender)
            self.cursor[sender] = max(self.acked[sender], commit)

    def tally_acks(self):
        index = sorted([self.end(), *self.acked.values()])[len(self.node.peers) // 2]
        if index > self.commit and self.term_at(index) == self.term:
            self.advance(index)

    def advance(self, index):
        while self.commit < index:
            self.commit += 1
            self.node.apply(self.commit, self.log[self.commit - self.base - 1][1])

    def snapshot(self, index, state):
        self.compact(index, self.term_at(index), state)

    def compact(self, index, term, image):
        has_entry = index <= self.end() and self.term_at(index) == term
        self.log = self.log[index - self.base :] if has_entry else []
        self.base, self.base_term, self.image = index, term, image
        self.store()
