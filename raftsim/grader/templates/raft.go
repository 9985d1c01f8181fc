// A Raft for `raftsim test`. Start it with
//
//	go build my_raft.go && raftsim test -exec=./my_raft -only=elections
//
// and go on with -only=replication, -only=persistence and -only=snapshots; without -only, everything is tested.
//
// raftsim plays several servers in virtual time. Each has a Raft of its own, which learns of the world only through the
// calls below: it uses no clock, no timers, no goroutines and no random numbers but those of Node. Iterate over no map
// where the order matters: it differs from run to run. Figure 2 of the paper says what a server does:
// https://raft.github.io/raft.pdf
package main

import (
	"bufio"
	"encoding/json"
	"hash/fnv"
	"math/rand"
	"os"
)

// Message has the fields of all messages of your Raft, for example those of Figure 2.
type Message struct {
	Type string `json:"type"`
	Term int    `json:"term"`
}

// State is all that must survive a crash.
type State struct {
	Term int `json:"term"`
}

// Command is a client's command. It is only stored and applied.
type Command = json.RawMessage

type Raft struct {
	node *Node
	term int
	role string // "follower", "candidate" or "leader"
}

// NewRaft starts the server. `saved` is nil at its first start, and after a crash the state that it saved last.
func NewRaft(node *Node, saved *State) *Raft {
	return &Raft{node: node, role: "follower"}
}

// Receive handles a message of another server.
func (raft *Raft) Receive(sender string, message Message) {
}

// Timeout is called when the timer has run out. Without a leader it is time for an election; a leader sends its
// heartbeats.
func (raft *Raft) Timeout() {
}

// Request handles the command of a client. It returns false if this server is not the leader. raftsim answers the client
// once the command is applied.
func (raft *Raft) Request(command Command) bool {
	return false
}

// Show returns what only your Raft knows. Add "vote", "commit" and "log", and raftsim checks more rules. "log" is
// {"from": index, "entries": [[term, command], …]}: the log from that index on, without what has not changed since the
// last call.
func (raft *Raft) Show() map[string]any {
	return map[string]any{"term": raft.term, "role": raft.role}
}

// For -only=snapshots, add the method Snapshot(index int, state json.RawMessage). raftsim calls it with the state after
// the entry `index`, which replaces all entries up to there. A server that gets a snapshot, from another one or from its
// own disk at its start, hands it over with node.Restore(index, state).

// Node is the server: its name, its peers, the time in seconds, and its means.
type Node struct {
	ID      string
	Peers   []string
	Now     float64
	Random  *rand.Rand
	actions []any
}

// Send sends a message, which may be lost, late, or delivered twice.
func (node *Node) Send(peer string, message Message) { node.act("send", peer, message) }

// Save writes to the disk all that must survive a crash.
func (node *Node) Save(state State) { node.act("save", state) }

// Apply hands over a committed command: each index once, in order, from 1.
func (node *Node) Apply(index int, command Command) { node.act("apply", index, command) }

// SetTimer calls Timeout after so many seconds. There is one timer: setting it again replaces it.
func (node *Node) SetTimer(seconds float64) { node.act("set_timer", seconds) }

// Restore hands over the state of a snapshot.
func (node *Node) Restore(index int, state json.RawMessage) { node.act("restore", index, state) }

func (node *Node) act(action ...any) {
	copied, err := json.Marshal(action) // at once: the Raft may change the message later
	if err != nil {
		panic(err)
	}
	node.actions = append(node.actions, json.RawMessage(copied))
}

// What follows speaks with raftsim: one line of JSON for each call, and one line as its answer. Standard output is for
// the answers; print to os.Stderr.

type call struct {
	Call    string
	Now     float64
	ID      string
	Peers   []string
	Seed    string
	Saved   *State
	Sender  string
	Message Message
	Command Command
	Index   int
	State   json.RawMessage
}

type snapshots interface {
	Snapshot(index int, state json.RawMessage)
}

func main() {
	lines := json.NewDecoder(bufio.NewReader(os.Stdin))
	answers := json.NewEncoder(os.Stdout)
	var node *Node
	var raft *Raft
	for {
		var call call
		if err := lines.Decode(&call); err != nil {
			return
		}
		accepted := true
		if call.Call == "start" {
			seed := fnv.New64a()
			seed.Write([]byte(call.Seed))
			random := rand.New(rand.NewSource(int64(seed.Sum64())))
			node = &Node{ID: call.ID, Peers: call.Peers, Now: call.Now, Random: random}
			raft = NewRaft(node, call.Saved)
		}
		node.Now = call.Now
		snapshotting, offered := any(raft).(snapshots)
		switch call.Call {
		case "receive":
			raft.Receive(call.Sender, call.Message)
		case "timeout":
			raft.Timeout()
		case "request":
			accepted = raft.Request(call.Command)
		case "snapshot":
			snapshotting.Snapshot(call.Index, call.State)
		}
		answer := map[string]any{"do": node.actions, "accepted": accepted, "state": raft.Show(), "snapshots": offered}
		if err := answers.Encode(answer); err != nil {
			return
		}
		node.actions = nil
	}
}
