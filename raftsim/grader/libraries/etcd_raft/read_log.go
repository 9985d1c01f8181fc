package main

import (
	"cmp"
	"fmt"
	"strings"
)

// The library logs nothing about reads, so these lines show how a stale read came about.

// logConfirmedReads describes the reads that a leader confirms in one Ready, for itself or for a follower.
func (s *server) logConfirmedReads(ready libraryReady, outgoing []outgoingMessage, cause call) {
	if s.role != "leader" {
		return
	}
	var reads []string
	for _, state := range ready.ReadStates {
		reads = append(reads, s.noteConfirmed(string(state.RequestCtx)))
	}
	for _, sent := range outgoing {
		if sent.Type.String() == "MsgReadIndexResp" {
			reads = append(reads, s.noteConfirmed(string(sent.Entries[0].Data)))
		}
	}
	if len(reads) == 0 {
		return
	}
	membership := "isn't a voter"
	if config := s.configurations.at(s.machine.applied); config.voters[s.id] || config.outgoing[s.id] {
		membership = "is a voter"
	}
	input := cmp.Or(cause.Message.Type, cause.Call)
	logf("the leader %s, and confirms %s while handling %q", membership, strings.Join(reads, ", "), input)
}

// noteConfirmed records that a read has been confirmed, and returns its description.
func (s *server) noteConfirmed(id string) string {
	if s.confirmedReads[id] {
		return "read " + id + " again"
	}
	s.confirmedReads[id] = true
	return "read " + id
}

func logf(format string, values ...any) {
	fmt.Fprintf(&libraryLog, "ADAPTER: "+format+"\n", values...)
}
