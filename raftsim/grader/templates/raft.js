// A Raft for `raftsim test`. Start it with
//
//     raftsim test -exec='node my_raft.js' -only=elections
//
// and go on with -only=replication, -only=persistence and -only=snapshots; without -only, everything is tested.
//
// raftsim plays several servers in virtual time. Each has a Raft of its own, which learns of the world only through the
// calls below: it uses no clock, no timers and no random numbers but those of `node`. Figure 2 of the paper says what a
// server does: https://raft.github.io/raft.pdf
"use strict";

class Raft {
  // The server starts. `saved` is null at its first start, and after a crash the state that it saved last.
  //
  // `node` has its name and its means:
  //   node.id, node.peers          its name, and the names of all other servers
  //   node.now, node.random()      the time in seconds, and a random number from 0 to 1
  //   node.send(peer, message)     sends a message, which may be lost, late, or delivered twice
  //   node.save(state)             writes to the disk all that must survive a crash
  //   node.apply(index, command)   hands over a committed command: each index once, in order, from 1
  //   node.setTimer(seconds)       calls `timeout` after so long. There is one timer: setting it again replaces it
  // Messages, states and commands are anything that JSON can express.
  constructor(node, saved) {
    this.node = node;
    this.term = 0;
    this.role = "follower"; // later also "candidate" or "leader"
  }

  // A message of another server arrives.
  receive(sender, message) {}

  // The timer has run out. Without a leader it is time for an election; a leader sends its heartbeats.
  timeout() {}

  // A client sends a command. Return false if this server is not the leader. raftsim answers the client once the
  // command is applied.
  request(command) {
    return false;
  }

  // Shows what only your Raft knows. Add `vote`, `commit` and `log`, and raftsim checks more rules. `log` is the object
  // { from, entries }: the log from the index `from` on, each entry as [term, command]; leave out what has not changed
  // since the last call.
  show() {
    return { term: this.term, role: this.role };
  }

  // For -only=snapshots, add the method snapshot(index, state). raftsim calls it with the state after the entry `index`,
  // which replaces all entries up to there. A server that gets a snapshot, from another one or from its own disk at its
  // start, hands it over with node.restore(index, state).
}

// What follows speaks with raftsim: one line of JSON for each call, and one line as its answer.

console.log = console.error; // standard output is for the answers

let node, raft, actions;

function start({ id, peers, now, seed, saved, saved_log: savedLog }) {
  const act = (...action) => actions.push(JSON.stringify(action));
  node = {
    id,
    peers,
    now,
    random: randomNumbers(seed),
    send: (peer, message) => act("send", peer, message),
    save: (state) => act("save", state),
    saveLog: (from, entries) => act("save_log", from, entries), // replaces the saved log from the index `from` on
    apply: (index, command) => act("apply", index, command),
    restore: (index, state) => act("restore", index, state),
    setTimer: (seconds) => act("set_timer", seconds),
  };
  raft = new Raft(node, saved, savedLog);
}

function randomNumbers(seed) {
  let state = 0;
  for (const letter of seed) state = Math.imul(state ^ letter.charCodeAt(0), 0x9e3779b1);
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

function handle(call) {
  if (call.call === "start") return start(call);
  node.now = call.now;
  if (call.call === "request") return raft.request(call.command) !== false;
  if (call.call === "receive") raft.receive(call.sender, call.message);
  if (call.call === "timeout") raft.timeout();
  if (call.call === "snapshot") raft.snapshot(call.index, call.state);
}

require("readline").createInterface({ input: process.stdin }).on("line", (line) => {
  actions = [];
  const accepted = handle(JSON.parse(line));
  const rest = JSON.stringify({ accepted, state: raft.show(), snapshots: "snapshot" in raft });
  process.stdout.write(`{"do":[${actions}],${rest.slice(1)}\n`);
});
