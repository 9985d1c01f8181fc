// A starting point for your own Raft implementation. To test it, run:
//
//     raftsim test -exec='node my_raft.js' -only=elections
//
// Once that passes, move on to -only=replication, -only=persistence, and -only=snapshots. Omit -only to test
// everything.
//
// raftsim simulates several servers in virtual time, each with its own Raft instance. To keep runs reproducible, your
// code must interact with the outside world only through the methods below. Get the time, timers, and random numbers
// only from `node`.
//
// Figure 2 of the Raft paper describes what a server must do: https://raft.github.io/raft.pdf
"use strict";

class Raft {
  // Called each time the server starts. The first time, `saved` is null. After a crash, it's the state that you last
  // passed to node.save.
  //
  // `node` is your interface to the simulated server:
  //   node.id, node.peers          This server's name, and the names of all the other servers.
  //   node.now, node.random()      The current time in seconds, and a random number between 0 and 1.
  //   node.send(peer, message)     Send a message. It may be lost, delayed, or duplicated.
  //   node.save(state)             Write the state to disk so that it survives a crash.
  //   node.apply(index, command)   Apply a committed command. Call this once per index, in order, starting from 1.
  //   node.setTimer(seconds)       Schedule a call to `timeout`. There's only one timer, so this resets it.
  //
  // Messages, states, and commands can be any JSON-serializable value.
  constructor(node, saved) {
    this.node = node;
    this.term = 0;
    this.role = "follower"; // "follower", "candidate", or "leader"
  }

  // Handle a message from another server.
  receive(sender, message) {}

  // Called when the timer expires. A leader should send heartbeats, and any other server should start an election.
  timeout() {}

  // Handle a client command. Return false if this server isn't the leader. raftsim responds to the client once you
  // apply the command.
  request(command) {
    return false;
  }

  // Report your server's internal state to raftsim. Add `vote`, `commit`, and `log` to have more invariants checked.
  //
  // `log` is an object { from, entries } that lists the entries from index `from` onward, each as [term, command]. You
  // can skip earlier entries that haven't changed since the last call.
  show() {
    return { term: this.term, role: this.role };
  }

  // For -only=snapshots, add a snapshot(index, state) method. raftsim calls it with the state machine's contents as of
  // `index`, so you can discard the log up to and including that entry. When your server receives a snapshot from
  // another server, or loads one from disk on startup, pass it to node.restore(index, state).
}

// The code below communicates with raftsim. It reads one line of JSON for each call and writes one line in response.

console.log = console.error; // standard output is reserved for responses

const { relative } = require("path");

let node, raft, actions;

function start({ id, peers, now, seed, saved, saved_log: savedLog }) {
  const act = (...action) => actions.push(JSON.stringify([...action, callerLocation()]));
  node = {
    id,
    peers,
    now,
    random: randomNumbers(seed),
    send: (peer, message) => act("send", peer, message),
    save: (state) => act("save", state),
    saveLog: (from, entries) => act("save_log", from, entries), // replaces the saved log from index `from` onward
    apply: (index, command) => act("apply", index, command),
    restore: (index, state) => act("restore", index, state),
    setTimer: (seconds) => act("set_timer", seconds),
  };
  raft = new Raft(node, saved, savedLog);
}

// Describe the line that called a method of `node`, and its callers, so that raftsim can show them when a test fails.
function callerLocation() {
  const { prepareStackTrace } = Error;
  Error.prepareStackTrace = (_, frames) => frames;
  const frames = new Error().stack.slice(3); // skip this function, `act`, and the method
  Error.prepareStackTrace = prepareStackTrace;
  const end = frames.findIndex((frame) => ["start", "handle"].includes(frame.getFunctionName()));
  return frames
    .filter((frame, position) => frame.getFileName() && (end < 0 || position < end))
    .slice(0, 3)
    .map((frame) => `${relative(".", frame.getFileName())}:${frame.getLineNumber()} in ${frame.getFunctionName()}`)
    .join(", called from ");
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
