package main

// This file reports the server's term, role, vote, commit index, and log whenever they change.

import (
	"strconv"
	"strings"

	"github.com/hashicorp/raft"
)

type state struct {
	term, commit uint64
	role         raft.RaftState
	vote         string
}

// Releases before v1.7.2 only have these numbers in Stats, which is much slower.
type hasCounters interface {
	CurrentTerm() uint64
	CommitIndex() uint64
}

var lastState state // as raftsim knows it

func observe() (now state) {
	if counters, ok := any(server).(hasCounters); ok {
		now.term, now.commit = counters.CurrentTerm(), counters.CommitIndex()
	} else {
		stats := server.Stats()
		now.term, _ = strconv.ParseUint(stats["term"], 10, 64)
		now.commit, _ = strconv.ParseUint(stats["commit_index"], 10, 64)
	}
	now.role, now.vote = server.State(), store.voteIn(now.term)
	return now
}

func initialState() map[string]any {
	lastState = observe()
	reported.unreported = reported.base + 1
	return describeState(lastState)
}

// reportState runs whenever the library calls the adapter, so that raftsim sees the changes in their real order.
func reportState() {
	if server == nil {
		return
	}
	if now := observe(); now != lastState || reported.unreported != 0 {
		lastState = now
		pending.Do = append(pending.Do, []any{"state", describeState(now)})
	}
}

func describeState(now state) map[string]any {
	role := strings.ToLower(now.role.String())
	fields := map[string]any{"term": now.term, "role": role, "vote": now.vote, "commit": now.commit}
	if reported.unreported != 0 {
		from, entries := reported.since(reported.unreported)
		fields["log"] = map[string]any{"from": from, "entries": entries}
		reported.unreported = 0
	}
	return fields
}
