package main

// This file describes the library's RPCs with the names from Figure 2 of the Raft paper, which raftsim's checkers read.

import "github.com/hashicorp/raft"

// newRequest is keyed by the kind of RPC.
var newRequest = map[string]func() any{
	"AppendEntries":   func() any { return &raft.AppendEntriesRequest{} },
	"RequestVote":     func() any { return &raft.RequestVoteRequest{} },
	"InstallSnapshot": func() any { return &raft.InstallSnapshotRequest{} },
	"TimeoutNow":      func() any { return &raft.TimeoutNowRequest{} },
}

func describeRequest(kind string, request any) map[string]any {
	switch r := request.(type) {
	case *raft.AppendEntriesRequest:
		return map[string]any{
			"type": kind, "term": r.Term, "prevLogIndex": r.PrevLogEntry, "prevLogTerm": r.PrevLogTerm,
			"entries": describeEntries(r.Entries), "leaderCommit": r.LeaderCommitIndex,
		}
	case *raft.RequestVoteRequest:
		return map[string]any{"type": kind, "term": r.Term, "lastLogIndex": r.LastLogIndex, "lastLogTerm": r.LastLogTerm}
	case *raft.InstallSnapshotRequest:
		return map[string]any{"type": kind, "term": r.Term, "lastIncludedIndex": r.LastLogIndex, "lastIncludedTerm": r.LastLogTerm}
	case *raft.TimeoutNowRequest:
		return map[string]any{"type": kind}
	}
	return describePreVote(request)
}

func describeReply(kind string, request, reply any) map[string]any {
	kind += "Reply"
	switch r := reply.(type) {
	case *raft.AppendEntriesResponse:
		asked := request.(*raft.AppendEntriesRequest)
		index := asked.PrevLogEntry
		if r.Success {
			index += uint64(len(asked.Entries))
		}
		return map[string]any{"type": kind, "term": r.Term, "success": r.Success, "matchIndex": index}
	case *raft.RequestVoteResponse:
		return map[string]any{"type": kind, "term": r.Term, "voteGranted": r.Granted}
	case *raft.InstallSnapshotResponse:
		return map[string]any{"type": kind, "term": r.Term, "success": r.Success}
	case *raft.TimeoutNowResponse, nil:
		return map[string]any{"type": kind}
	}
	return describePreVote(reply)
}
