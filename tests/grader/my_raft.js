// The Raft of my_raft.py, for the place of the class in templates/raft.js. It saves only the entries that changed.

const HEARTBEAT = 0.05; // seconds

class Raft {
  constructor(node, saved, savedLog) {
    this.node = node;
    Object.assign(this, saved ?? { term: 0, vote: null, included: { index: 0, term: 0, state: null } });
    this.log = savedLog.slice(this.included.index); // the entries after the snapshot
    this.commit = this.applied = this.included.index;
    this.role = "follower";
    this.changedFrom = this.included.index + 1; // since the last call of `show`
    if (this.included.index > 0) node.restore(this.included.index, this.included.state);
    this.waitForLeader();
  }

  // The log

  lastIndex() {
    return this.included.index + this.log.length;
  }

  termAt(index) {
    return index === this.included.index ? this.included.term : this.log[index - this.included.index - 1][0];
  }

  entriesFrom(index) {
    return this.log.slice(index - this.included.index - 1);
  }

  replaceFrom(index, entries) {
    this.log.splice(index - this.included.index - 1, Infinity, ...entries);
    this.changedFrom = Math.min(this.changedFrom, index);
    this.node.saveLog(index, entries);
  }

  save() {
    this.node.save({ term: this.term, vote: this.vote, included: this.included });
  }

  send(peer, type, fields) {
    this.node.send(peer, { type, term: this.term, ...fields });
  }

  // What raftsim calls

  timeout() {
    if (this.role === "leader") this.replicate();
    else this.standForElection();
  }

  request(command) {
    if (this.role !== "leader") return false;
    this.replaceFrom(this.lastIndex() + 1, [[this.term, command]]);
    this.replicate();
    this.advanceCommit();
    return true;
  }

  receive(sender, message) {
    if (message.term > this.term) {
      Object.assign(this, { term: message.term, vote: null, role: "follower" });
      this.save();
    }
    this["on" + message.type](sender, message);
  }

  snapshot(index, state) {
    if (index > this.included.index) this.keepSnapshot(index, this.termAt(index), state);
  }

  // For the rules of raftsim: of the log only what changed.
  show() {
    const { term, role, vote, commit, changedFrom: from } = this;
    this.changedFrom = Infinity;
    return { term, role, vote, commit, ...(from < Infinity && { log: { from, entries: this.entriesFrom(from) } }) };
  }

  // Elections

  waitForLeader() {
    this.node.setTimer(0.15 + 0.15 * this.node.random());
  }

  isMajority(servers) {
    return servers > (this.node.peers.length + 1) / 2;
  }

  standForElection() {
    Object.assign(this, { term: this.term + 1, role: "candidate", vote: this.node.id, votes: new Set([this.node.id]) });
    this.save();
    this.waitForLeader();
    const lastLogIndex = this.lastIndex();
    const lastLogTerm = this.termAt(lastLogIndex);
    for (const peer of this.node.peers) this.send(peer, "RequestVote", { lastLogIndex, lastLogTerm });
    this.countVotes();
  }

  onRequestVote(sender, { term, lastLogIndex, lastLogTerm }) {
    const ownTerm = this.termAt(this.lastIndex());
    const upToDate = lastLogTerm > ownTerm || (lastLogTerm === ownTerm && lastLogIndex >= this.lastIndex());
    const voteGranted = term === this.term && [null, sender].includes(this.vote) && upToDate;
    if (voteGranted) {
      this.vote = sender;
      this.save();
      this.waitForLeader();
    }
    this.send(sender, "RequestVoteReply", { voteGranted });
  }

  onRequestVoteReply(sender, { term, voteGranted }) {
    if (this.role !== "candidate" || term !== this.term || !voteGranted) return;
    this.votes.add(sender);
    this.countVotes();
  }

  countVotes() {
    if (!this.isMajority(this.votes.size)) return;
    this.role = "leader";
    this.next = Object.fromEntries(this.node.peers.map((peer) => [peer, this.lastIndex() + 1]));
    this.match = Object.fromEntries(this.node.peers.map((peer) => [peer, 0]));
    this.replicate();
  }

  // Replication

  replicate() {
    this.node.setTimer(HEARTBEAT);
    for (const peer of this.node.peers) this.appendTo(peer);
  }

  appendTo(peer) {
    const prevLogIndex = this.next[peer] - 1;
    if (prevLogIndex < this.included.index) {
      const { index: lastIncludedIndex, term: lastIncludedTerm, state: data } = this.included;
      this.send(peer, "InstallSnapshot", { lastIncludedIndex, lastIncludedTerm, data });
      return;
    }
    const entries = this.entriesFrom(prevLogIndex + 1);
    const prevLogTerm = this.termAt(prevLogIndex);
    this.send(peer, "AppendEntries", { prevLogIndex, prevLogTerm, entries, leaderCommit: this.commit });
  }

  // Whether the sender leads the current term. An older leader learns the new term.
  follows(sender, { type, term }) {
    if (term < this.term) {
      this.send(sender, type + "Reply", { success: false, nextIndex: 0 });
      return false;
    }
    this.role = "follower";
    this.waitForLeader();
    return true;
  }

  onAppendEntries(sender, message) {
    if (!this.follows(sender, message)) return;
    const end = message.prevLogIndex + message.entries.length;
    const skipped = Math.max(0, this.included.index - message.prevLogIndex); // entries that are in the snapshot
    const previous = message.prevLogIndex + skipped;
    if (skipped === 0 && (previous > this.lastIndex() || this.termAt(previous) !== message.prevLogTerm)) {
      const nextIndex = Math.min(previous, this.lastIndex() + 1);
      this.send(sender, "AppendEntriesReply", { success: false, nextIndex });
      return;
    }
    for (let index = previous + 1; index <= end; index++) {
      if (index > this.lastIndex() || this.termAt(index) !== message.entries[index - message.prevLogIndex - 1][0]) {
        this.replaceFrom(index, message.entries.slice(index - message.prevLogIndex - 1));
        break;
      }
    }
    this.commitTo(Math.min(message.leaderCommit, end));
    this.send(sender, "AppendEntriesReply", { success: true, matchIndex: end });
  }

  onAppendEntriesReply(sender, { term, success, matchIndex, nextIndex }) {
    if (this.role !== "leader" || term !== this.term) return;
    if (success) {
      this.match[sender] = Math.max(this.match[sender], matchIndex);
      this.next[sender] = Math.max(this.next[sender], this.match[sender] + 1);
      this.advanceCommit();
    } else if (nextIndex > this.match[sender]) {
      this.next[sender] = nextIndex;
      this.appendTo(sender);
    }
  }

  advanceCommit() {
    const matches = [this.lastIndex(), ...Object.values(this.match)].sort((one, other) => other - one);
    const index = matches[Math.floor(matches.length / 2)]; // a majority has it
    if (index > this.commit && this.termAt(index) === this.term) this.commitTo(index);
  }

  commitTo(index) {
    this.commit = Math.max(this.commit, index);
    while (this.applied < this.commit) {
      this.applied++;
      this.node.apply(this.applied, this.log[this.applied - this.included.index - 1][1]);
    }
  }

  // Snapshots

  keepSnapshot(index, term, state) {
    const same = index <= this.lastIndex() && this.termAt(index) === term;
    if (!same) this.node.saveLog(index + 1, []);
    this.log = same ? this.entriesFrom(index + 1) : [];
    this.included = { index, term, state };
    this.save();
  }

  onInstallSnapshot(sender, message) {
    if (!this.follows(sender, message)) return;
    const { lastIncludedIndex: index, lastIncludedTerm: term, data } = message;
    if (index > this.commit) {
      this.keepSnapshot(index, term, data);
      this.commit = this.applied = index;
      this.node.restore(index, data);
    }
    this.send(sender, "InstallSnapshotReply", { success: true, matchIndex: index });
  }

  onInstallSnapshotReply(sender, message) {
    this.onAppendEntriesReply(sender, message);
  }
}
