"""A correct Raft with every optional feature of `raftsim test`. Section numbers refer to the Raft dissertation."""

TRANSFER_TIME = 0.3  # seconds until the leader gives up on a transfer
MIN_TIMEOUT = 0.15
QUORUM_CHECK_INTERVAL = 1.0


class Raft:
    raftsim_features = {  # noqa: RUF012
        "membership": True,
        "nonvoters": True,
        "joint": True,
        "transfer": True,
        "reads": True,
        "connections": True,
        "freezes": True,
        "settings": {"batch": [2, 16, 64], "heartbeat": {"min": 0.04, "max": 0.08}, "always_joint": [False, True]},
    }

    def __init__(self, node, saved):
        self.node = node
        empty = {"index": 0, "term": 0, "state": None, "config": {"voters": node.voters}}
        saved = saved or {"term": 0, "vote": None, "log": [], "snapshot": empty}
        self.term, self.vote, self.base = saved["term"], saved["vote"], saved["snapshot"]
        self.log = [(term, command) for term, command in saved["log"]]
        self.commit = self.base["index"]
        self.role = "follower"
        self.leader_heard_until = 0.0
        self.find_config()
        if self.commit:
            node.restore(self.commit, self.base["state"])
        self.wait_for_leader()

    # The log, which starts after the snapshot in `base`

    @property
    def first_index(self):
        return self.base["index"] + 1

    @property
    def last_index(self):
        return self.base["index"] + len(self.log)

    def term_at(self, index):
        return self.base["term"] if index == self.base["index"] else self.log[index - self.first_index][0]

    def save(self):
        self.find_config()
        log = {"first_index": self.first_index, "log": self.log}
        self.node.save({"term": self.term, "vote": self.vote, "snapshot": self.base, **log})

    def send(self, peer, kind, **fields):
        self.node.send(peer, {"type": kind, "term": self.term, **fields})

    def receive(self, sender, message):
        has_leader = self.role == "leader" or self.node.now < self.leader_heard_until
        if message["type"] == "RequestVote" and has_leader and not message["transfer"]:
            return  # a removed server must not depose the leader (4.2.3)
        if message["term"] > self.term:
            self.term, self.vote, self.role = message["term"], None, "follower"
            self.save()
        getattr(self, "on_" + message["type"])(sender, message)

    def timeout(self):
        if self.role == "leader" and self.node.now >= self.next_quorum_check:
            self.check_quorum()
        if self.role == "leader":
            self.replicate()
        else:
            self.campaign()

    # Configurations (chapter 4). The last one in the log is in effect.

    def config_at(self, index):
        for position in range(index, self.base["index"], -1):
            command = self.log[position - self.first_index][1]
            if command and "voters" in command:
                return position, command
        return self.base["index"], self.base["config"]

    def find_config(self):
        self.config_index, self.config = self.config_at(self.last_index)

    def peers(self):
        members = {*voters_of(self.config), *self.config.get("nonvoters", ())}
        return sorted(members - {self.node.id})

    def change_membership(self, changes):
        is_changing = self.config_index > self.commit or "outgoing" in self.config
        if not self.accepts_entries() or is_changing or not self.has_committed_in_term():
            return
        voters, nonvoters = set(self.config["voters"]), set(self.config.get("nonvoters", ()))
        for action, server in changes:
            voters.discard(server)
            nonvoters.discard(server)
            if action != "remove":
                (voters if action in ("add_voter", "promote") else nonvoters).add(server)
        config = {"voters": sorted(voters), "nonvoters": sorted(nonvoters)}
        if len(changes) > 1 or self.node.settings["always_joint"]:
            config["outgoing"] = self.config["voters"]
        self.append(config)

    def finish_change(self):
        if self.config_index > self.commit:
            return
        if "outgoing" in self.config:
            self.append({"voters": self.config["voters"], "nonvoters": self.config["nonvoters"]})
        elif self.node.id not in self.config["voters"]:
            self.role = "follower"

    # Elections

    def wait_for_leader(self):
        self.node.set_timer(self.node.random.uniform(MIN_TIMEOUT, 2 * MIN_TIMEOUT))

    def check_quorum(self):
        if not is_quorum(self.responsive, self.config):
            self.role = "follower"
        self.responsive, self.next_quorum_check = {self.node.id}, self.node.now + QUORUM_CHECK_INTERVAL

    def campaign(self, *, transfer=False):
        self.wait_for_leader()
        # A server may be needed until its removal is committed (4.2.2).
        if self.node.id not in voters_of(self.config) + voters_of(self.config_at(self.commit)[1]):
            return
        self.term += 1
        self.role, self.vote, self.votes = "candidate", self.node.id, {self.node.id}
        self.save()
        last = {"lastLogIndex": self.last_index, "lastLogTerm": self.term_at(self.last_index)}
        for peer in self.peers():
            self.send(peer, "RequestVote", transfer=transfer, **last)
        self.count_votes()

    def on_RequestVote(self, sender, message):  # noqa: N802
        own = self.term_at(self.last_index), self.last_index
        up_to_date = (message["lastLogTerm"], message["lastLogIndex"]) >= own
        granted = message["term"] == self.term and self.vote in (None, sender) and up_to_date
        if granted:
            self.vote = sender
            self.save()
            self.wait_for_leader()
        self.send(sender, "RequestVoteReply", voteGranted=granted)

    def on_RequestVoteReply(self, sender, message):  # noqa: N802
        if self.role == "candidate" and message["term"] == self.term and message["voteGranted"]:
            self.votes.add(sender)
            self.count_votes()

    def count_votes(self):
        if is_quorum(self.votes, self.config):
            self.role = "leader"
            self.next_index = dict.fromkeys(self.node.peers, self.last_index + 1)
            self.match_index = dict.fromkeys(self.node.peers, 0)
            self.round, self.confirmed_round, self.reads = 0, dict.fromkeys(self.node.peers, 0), []
            self.successor, self.transfer_end = None, 0.0
            self.responsive, self.next_quorum_check = {self.node.id}, self.node.now + QUORUM_CHECK_INTERVAL
            self.append(None)

    # Leadership transfer (3.10)

    def transfer_leadership(self, target):
        if self.accepts_entries():
            self.successor, self.transfer_end = target, self.node.now + TRANSFER_TIME
            self.append_to(target)

    def accepts_entries(self):
        return self.role == "leader" and self.node.now >= self.transfer_end

    def hand_over(self, peer):
        if peer == self.successor and self.match_index[peer] == self.last_index:
            self.successor = None
            self.send(peer, "TimeoutNow")

    def on_TimeoutNow(self, _, message):  # noqa: N802
        if message["term"] == self.term:
            self.campaign(transfer=True)

    # Reads (6.4). A read waits until a quorum has replied to a round of messages that started after it arrived.

    def read(self, id):
        if self.role != "leader":
            return False
        self.round += 1
        self.reads.append((id, self.round))
        self.replicate()
        self.answer_reads()
        return True

    def has_committed_in_term(self):
        return self.term_at(self.commit) == self.term

    def answer_reads(self):
        while self.reads and self.has_committed_in_term():
            id, round = self.reads[0]
            if not is_quorum(self.reached(self.confirmed_round, round), self.config):
                return
            del self.reads[0]
            self.node.answer_read(id)

    # Replication

    def request(self, command):
        if not self.accepts_entries():
            return False
        self.append(command)
        return True

    def append(self, command):
        self.log.append((self.term, command))
        self.save()
        self.replicate()
        self.advance_commit()

    def replicate(self):
        self.node.set_timer(self.node.settings["heartbeat"])
        for peer in self.peers():
            self.append_to(peer)

    def append_to(self, peer):
        previous = self.next_index[peer] - 1
        if previous < self.base["index"]:
            self.send(peer, "InstallSnapshot", snapshot=self.base, round=self.round)
            return
        entries = self.log[previous - self.base["index"] :][: self.node.settings["batch"]]
        position = {"prevLogIndex": previous, "prevLogTerm": self.term_at(previous)}
        self.send(peer, "AppendEntries", entries=entries, leaderCommit=self.commit, round=self.round, **position)

    def follows(self, sender, message):
        if message["term"] < self.term:
            self.send(sender, "AppendEntriesReply", success=False, nextIndex=0, round=0)
            return False
        self.role = "follower"
        self.leader_heard_until = self.node.now + MIN_TIMEOUT
        self.wait_for_leader()
        return True

    def on_AppendEntries(self, sender, message):  # noqa: N802
        if not self.follows(sender, message):
            return
        index, reply = message["prevLogIndex"], {"round": message["round"]}
        if index > self.last_index or (index >= self.base["index"] and self.term_at(index) != message["prevLogTerm"]):
            self.send(sender, "AppendEntriesReply", success=False, nextIndex=self.commit + 1, **reply)
            return
        for term, command in message["entries"]:
            index += 1
            if self.first_index <= index <= self.last_index and self.term_at(index) != term:
                del self.log[index - self.first_index :]
            if index > self.last_index:
                self.log.append((term, command))
        if message["entries"]:
            self.save()
        self.commit_up_to(min(message["leaderCommit"], index))
        self.send(sender, "AppendEntriesReply", success=True, matchIndex=index, **reply)

    def on_AppendEntriesReply(self, sender, message):  # noqa: N802
        if self.role != "leader" or message["term"] != self.term:
            return
        self.responsive.add(sender)
        self.confirmed_round[sender] = max(self.confirmed_round[sender], message["round"])
        if message["success"]:
            self.match_index[sender] = max(self.match_index[sender], message["matchIndex"])
            self.next_index[sender] = self.match_index[sender] + 1
            self.hand_over(sender)
            self.advance_commit()
        elif message["nextIndex"]:
            self.next_index[sender] = max(message["nextIndex"], self.match_index[sender] + 1)
        self.answer_reads()

    def reached(self, progress, value):
        return {self.node.id, *(peer for peer in progress if progress[peer] >= value)}

    def advance_commit(self):
        for index in sorted({self.last_index, *self.match_index.values()}, reverse=True):
            is_new = index > self.commit and self.term_at(index) == self.term
            if is_new and is_quorum(self.reached(self.match_index, index), self.config):
                self.commit_up_to(index)
                self.finish_change()
                return

    def commit_up_to(self, index):
        while self.commit < index:
            self.commit += 1
            self.node.apply(self.commit, self.log[self.commit - self.first_index][1])

    # Snapshots (chapter 5)

    def snapshot(self, index, state):
        if index > self.base["index"]:
            self.keep({"index": index, "term": self.term_at(index), "state": state, "config": self.config_at(index)[1]})

    def keep(self, snapshot):
        index = snapshot["index"]
        matches = index <= self.last_index and self.term_at(index) == snapshot["term"]
        self.log = self.log[index - self.base["index"] :] if matches else []
        self.base = snapshot
        self.save()

    def on_InstallSnapshot(self, sender, message):  # noqa: N802
        if not self.follows(sender, message):
            return
        snapshot = message["snapshot"]
        if snapshot["index"] > self.commit:
            self.keep(snapshot)
            self.commit = snapshot["index"]
            self.node.restore(self.commit, snapshot["state"])
        self.send(sender, "InstallSnapshotReply", success=True, matchIndex=snapshot["index"], round=message["round"])

    on_InstallSnapshotReply = on_AppendEntriesReply  # noqa: N815


def voters_of(config):
    return [*config["voters"], *config.get("outgoing", ())]


def is_quorum(servers, config):
    halves = [config[half] for half in ("voters", "outgoing") if half in config]
    return all(2 * len(servers.intersection(half)) > len(half) for half in halves)
