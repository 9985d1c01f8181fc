// A starting point for your own Raft implementation. To test it, run:
//
//	go build my_raft.go && raftsim test -exec=./my_raft -only=elections
//
// Once that passes, move on to -only=replication, -only=persistence, and -only=snapshots. Omit -only to test
// everything.
//
// raftsim simulates several servers in virtual time, each with its own Raft instance. To keep runs reproducible, your
// code must interact with the outside world only through the methods below. Don't use goroutines, and get the time,
// timers, and random numbers only from Node. Avoid iterating over a map when the order matters, because the order
// changes from run to run.
//
// Figure 2 of the Raft paper describes what a server must do: https://raft.github.io/raft.pdf
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"math/rand"
	"os"
	"path/filepath"
	"runtime"
	"strings"
)

// Message holds the fields for all of your message types. Add the ones you need, such as those in Figure 2.
type Message struct {
	Type string `json:"type"`
	Term int    `json:"term"`
}

// State holds everything that must survive a crash.
type State struct {
	Term int `json:"term"`
}

// Command is a client command. You only need to store it and apply it.
type Command = json.RawMessage

type Raft struct {
	node *Node
	term int
	role string // "follower", "candidate", or "leader"
}

// NewRaft is called each time the server starts. The first time, saved is nil. After a crash, it's the state that you
// last passed to node.Save.
func NewRaft(node *Node, saved *State) *Raft {
	return &Raft{node: node, role: "follower"}
}

// Receive handles a message from another server.
func (raft *Raft) Receive(sender string, message Message) {
}

// Timeout is called when the timer expires. A leader should send heartbeats, and any other server should start an
// election.
func (raft *Raft) Timeout() {
}

// Request handles a client command. Return false if this server isn't the leader. raftsim responds to the client once
// you apply the command.
func (raft *Raft) Request(command Command) bool {
	return false
}

// Show reports your server's internal state to raftsim. Add "vote", "commit", and "log" to have more invariants
// checked.
//
// The format for "log" is {"from": index, "entries": [[term, command], …]}, which lists the entries from that index
// onward. You can skip earlier entries that haven't changed since the last call.
func (raft *Raft) Show() map[string]any {
	return map[string]any{"term": raft.term, "role": raft.role}
}

// For -only=snapshots, add a Snapshot(index int, state json.RawMessage) method. raftsim calls it with the state
// machine's contents as of that index, so you can discard the log up to and including that entry. When your server
// receives a snapshot from another server, or loads one from disk on startup, pass it to node.Restore(index, state).

// Node is your interface to the simulated server. It provides the server's name, its peers' names, the current time in
// seconds, a random number generator, and the methods below.
type Node struct {
	ID      string
	Peers   []string
	Now     float64
	Random  *rand.Rand
	actions []any
}

// Send sends a message to a peer. The message may be lost, delayed, or duplicated.
func (node *Node) Send(peer string, message Message) { node.act("send", peer, message) }

// Save writes the state to disk so that it survives a crash.
func (node *Node) Save(state State) { node.act("save", state) }

// Apply applies a committed command. Call it once for each index, in order, starting from 1.
func (node *Node) Apply(index int, command Command) { node.act("apply", index, command) }

// SetTimer schedules a call to Timeout. There's only one timer, so this cancels any pending timeout.
func (node *Node) SetTimer(seconds float64) { node.act("set_timer", seconds) }

// Restore replaces the state machine's contents with a snapshot.
func (node *Node) Restore(index int, state json.RawMessage) { node.act("restore", index, state) }

func (node *Node) act(action ...any) {
	copied, err := json.Marshal(append(action, callerLocation())) // encode now, in case the caller modifies the message later
	if err != nil {
		panic(err)
	}
	node.actions = append(node.actions, json.RawMessage(copied))
}

// The code below communicates with raftsim. It reads one line of JSON for each call and writes one line in response.
// Standard output is reserved for those responses, so print any debug output to os.Stderr.

// callerLocation describes the line that called a method of Node, and its callers, so that raftsim can show them when a
// test fails.
func callerLocation() string {
	var counters [3]uintptr
	// Skip runtime.Callers, this function, act, and the method.
	frames := runtime.CallersFrames(counters[:runtime.Callers(4, counters[:])])
	var lines []string
	for more := true; more; {
		var frame runtime.Frame
		if frame, more = frames.Next(); frame.Function == "main.main" {
			break
		}
		function := frame.Function[strings.LastIndex(frame.Function, ".")+1:]
		lines = append(lines, fmt.Sprintf("%s:%d in %s", filepath.Base(frame.File), frame.Line, function))
	}
	return strings.Join(lines, ", called from ")
}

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
	responses := json.NewEncoder(os.Stdout)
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
		snapshotting, hasSnapshots := any(raft).(snapshots)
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
		response := map[string]any{"do": node.actions, "accepted": accepted, "state": raft.Show(), "snapshots": hasSnapshots}
		if err := responses.Encode(response); err != nil {
			return
		}
		node.actions = nil
	}
}
