// This program runs one etcd-io/raft server under `raftsim test`. It reads one call per line and writes one response,
// as docs/reference/raft-contract.md describes.
//
// RawNode has no goroutines, clock, or I/O, so each call maps directly to one of its methods. Only the files named
// library_*.go depend on the library's version, which a build tag such as v3_7 selects.
package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"os"
	"runtime"
)

type call struct {
	Call     string          `json:"call"`
	ID       json.RawMessage `json:"id"` // a server's name in "start", and a number in "read"
	Seed     string          `json:"seed"`
	Now      float64         `json:"now"`
	Voters   []string        `json:"voters"`
	Settings json.RawMessage `json:"settings"`
	Saved    savedState      `json:"saved"`
	SavedLog []logItem       `json:"saved_log"`
	Sender   string          `json:"sender"`
	Message  envelope        `json:"message"`
	Command  json.RawMessage `json:"command"`
	Index    uint64          `json:"index"`
	State    json.RawMessage `json:"state"`
	Changes  [][2]string     `json:"changes"`
	Target   string          `json:"target"`

	PauseApply bool `json:"pause_apply"`
}

type response struct {
	Do        [][]any        `json:"do"`
	State     map[string]any `json:"state,omitempty"`
	Accepted  *bool          `json:"accepted,omitempty"`
	Snapshots bool           `json:"snapshots,omitempty"`
	Features  map[string]any `json:"features,omitempty"`
}

// libraryLog collects the library's log lines during a call, so that they take a single write.
var libraryLog bytes.Buffer

func main() {
	runtime.GOMAXPROCS(1)               // more threads would only spin between calls
	defer libraryLog.WriteTo(os.Stderr) // the lines that led up to a panic
	input := json.NewDecoder(bufio.NewReader(os.Stdin))
	output := json.NewEncoder(os.Stdout)
	var current *server
	for input.More() {
		var next call
		check(input.Decode(&next))
		if next.Call == "start" {
			current = startServer(next)
		}
		result := current.handle(next)
		libraryLog.WriteTo(os.Stderr)
		check(output.Encode(result))
	}
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
