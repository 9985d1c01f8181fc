package main

import (
	"bytes"
	"encoding/json"
	"slices"
)

// The library can lose a ReadIndex request without notice, and leaves retries to the application.
const (
	readRetryTicks  = 2
	readExpiryTicks = 4 * electionTicks // by then, raftsim's client has given up
)

// read is a client's pending read. Its ID is unique in the run, and serves as the request's context.
type read struct {
	id          json.RawMessage
	startTick   int
	isConfirmed bool
	index       uint64 // once the read is confirmed, the index to apply before answering
}

func (s *server) startRead(id json.RawMessage) bool {
	if s.hasLeader {
		s.reads = append(s.reads, &read{id: id, startTick: s.ticks})
		s.node.ReadIndex(id)
	}
	return s.hasLeader
}

func (s *server) retryReads() {
	s.reads = slices.DeleteFunc(s.reads, func(pending *read) bool { return s.ticks-pending.startTick > readExpiryTicks })
	for _, pending := range s.reads {
		if s.hasLeader && !pending.isConfirmed && (s.ticks-pending.startTick)%readRetryTicks == 0 {
			s.node.ReadIndex(pending.id)
		}
	}
}

func (s *server) confirmRead(id []byte, index uint64) {
	for _, pending := range s.reads {
		if !pending.isConfirmed && bytes.Equal(pending.id, id) {
			pending.isConfirmed, pending.index = true, index
		}
	}
}

func (s *server) answerReads() {
	isAnswerable := func(pending *read) bool { return pending.isConfirmed && pending.index <= s.machine.applied }
	for _, pending := range s.reads {
		if isAnswerable(pending) {
			logf("answering read %s at index %d", pending.id, s.machine.applied)
			s.do("answer_read", pending.id)
		}
	}
	s.reads = slices.DeleteFunc(s.reads, isAnswerable)
}
