"""A correct Raft whose messages are tuples, so raftsim can't check them. It answers every reply with more entries."""

LIMIT = 50


class Raft:
    def __init__(self, node, saved):
        self.io = node
        self.current_term, self.voted_for, self.log = saved or (0, None, [])
        self.state, self.commit_index = "follower", 0
        self.sleep()

    def sleep(self):
        self.io.set_timer(0.25 if self.state == "leader" else 1 + self.io.random.random())

    def flush(self):
        self.io.save((self.current_term, self.voted_for, self.log))

    def term_of(self, length):
        return self.log[length - 1][0] if length else 0

    def tell(self, peer, *message):
        self.io.send(peer, (self.current_term, *message))

    def timeout(self):
        if self.state != "leader":
            self.current_term += 1
            self.state, self.voted_for, self.ayes = "candidate", self.io.id, []
            self.flush()
            for peer in self.io.peers:
                self.tell(peer, "canvass", self.term_of(len(self.log)), len(self.log))
            self.aye(self.io.id, self.current_term)
        else:
            for peer in self.io.peers:
                self.push(peer)
        self.sleep()

    def request(self, command):
        if self.state == "leader":
            self.log.append((self.current_term, command))
            self.flush()
            self.settle()
        return self.state == "leader"

    def receive(self, sender, message):
        term, verb, *arguments = message
        if term > self.current_term:
            self.current_term, self.voted_for, self.state = term, None, "follower"
            self.flush()
        getattr(self, verb)(sender, term, *arguments)

    def canvass(self, sender, term, last_term, length):
        is_behind = (last_term, length) < (self.term_of(len(self.log)), len(self.log))
        if term == self.current_term and not is_behind and self.voted_for in (None, sender):
            self.voted_for = sender
            self.flush()
            self.sleep()
            self.tell(sender, "aye")

    def aye(self, sender, term):
        if self.state == "candidate" and term == self.current_term and sender not in self.ayes:
            self.ayes.append(sender)
            if len(self.ayes) > (len(self.io.peers) + 1) / 2:
                self.state = "leader"
                self.sent = dict.fromkeys(self.io.peers, len(self.log))
                self.acked = dict.fromkeys(self.io.peers, 0)
                self.timeout()

    def push(self, peer):
        start = self.sent[peer]
        self.tell(peer, "offer", start, self.term_of(start), self.log[start : start + LIMIT], self.commit_index)

    def offer(self, sender, term, start, start_term, suffix, leader_commit):
        if term < self.current_term:
            self.tell(sender, "stale")
            return
        self.state = "follower"
        self.sleep()
        if start > len(self.log) or self.term_of(start) != start_term:
            self.tell(sender, "nack", start)
            return
        end = start + len(suffix)
        overlap = min(end, len(self.log))
        if overlap > start and self.term_of(overlap) != suffix[overlap - start - 1][0]:
            del self.log[start:]
        self.log += suffix[len(self.log) - start :]
        self.flush()
        self.deliver(min(leader_commit, end))
        self.tell(sender, "ack", end)

    def stale(self, _sender, _term):
        """Do nothing, because the message's term has already been noted."""

    def ack(self, sender, term, length):
        if self.state == "leader" and term == self.current_term:
            self.acked[sender] = self.sent[sender] = max(self.acked[sender], length)
            self.settle()
            if self.sent[sender] < len(self.log):
                self.push(sender)

    def nack(self, sender, term, start):
        if self.state == "leader" and term == self.current_term and start == self.sent[sender]:
            self.sent[sender] = max(self.acked[sender], start // 2)
            self.push(sender)

    def settle(self):
        lengths = sorted([len(self.log), *self.acked.values()], reverse=True)
        length = lengths[len(lengths) // 2]
        if self.term_of(length) == self.current_term:
            self.deliver(length)

    def deliver(self, length):
        while self.commit_index < length:
            self.commit_index += 1
            self.io.apply(self.commit_index, self.log[self.commit_index - 1][1])
