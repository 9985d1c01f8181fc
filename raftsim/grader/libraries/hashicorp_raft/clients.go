package main

// This file makes the calls of clients and operators. Each one runs in its own goroutine.

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

const (
	transferAttempts = 3 // as in Nomad and Consul
	transferPause    = electionTimeout / 20
)

// A confirmedRead can be answered once the state machine has applied its index.
type confirmedRead struct {
	id    int
	index uint64
}

var confirmedReads []confirmedRead

func submit(command []byte, response *response) {
	response.Accepted = true // unless the library rejects it before the call ends
	future := server.Apply(command, 0)
	err := future.Error()
	if errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrLeadershipTransferInProgress) {
		response.Accepted = false
	}
	if err == nil && !reported.mayHave(future.Index(), command) {
		panic(fmt.Sprintf("Apply succeeded, but the log has another entry at index %d", future.Index()))
	}
}

// read follows section 6.4 of the Raft dissertation, and relies on VerifyLeader to confirm the leadership.
func read(id int, response *response) {
	before := observe()
	entry := reported.at(before.commit)
	if before.role != raft.Leader || entry == nil || entry.term != before.term {
		return
	}
	response.Accepted = true
	if server.VerifyLeader().Error() == nil && observe().term == before.term {
		note("VerifyLeader succeeded in term %d", before.term)
		confirmedReads = append(confirmedReads, confirmedRead{id, before.commit})
	}
}

func answerReads() {
	confirmedReads = slices.DeleteFunc(confirmedReads, func(read confirmedRead) bool {
		isReady := read.index <= machine.reportedIndex
		if isReady {
			act("answer_read", read.id)
		}
		return isReady
	})
}

func changeMembership(action, name string) {
	id, address := raft.ServerID(name), raft.ServerAddress(name)
	switch action {
	case "add_voter", "promote":
		server.AddVoter(id, address, 0, electionTimeout)
	case "add_nonvoter":
		server.AddNonvoter(id, address, 0, electionTimeout)
	case "demote":
		server.DemoteVoter(id, 0, electionTimeout)
	case "remove":
		server.RemoveServer(id, 0, electionTimeout)
	}
}

func transferLeadership(target string) {
	for range transferAttempts {
		err := server.LeadershipTransferToServer(raft.ServerID(target), raft.ServerAddress(target)).Error()
		if err == nil || errors.Is(err, raft.ErrNotLeader) {
			return
		}
		time.Sleep(transferPause)
	}
}
