//go:build prevote

package main

// Pre-vote was added in v1.7.0.

import "github.com/hashicorp/raft"

func init() {
	newRequest["RequestPreVote"] = func() any { return &raft.RequestPreVoteRequest{} }
}

func setPreVote(config *raft.Config, isOn bool) { config.PreVoteDisabled = !isOn }

func (t *transport) RequestPreVote(
	_ raft.ServerID, peer raft.ServerAddress, request *raft.RequestPreVoteRequest, reply *raft.RequestPreVoteResponse,
) error {
	return t.call(peer, "RequestPreVote", request, reply, nil)
}

func describePreVote(message any) map[string]any {
	if r, isRequest := message.(*raft.RequestPreVoteRequest); isRequest {
		return map[string]any{
			"type": "RequestVote", "preVote": true, "term": r.Term, "lastLogIndex": r.LastLogIndex, "lastLogTerm": r.LastLogTerm,
		}
	}
	reply := message.(*raft.RequestPreVoteResponse)
	return map[string]any{"type": "RequestVoteReply", "preVote": true, "term": reply.Term, "voteGranted": reply.Granted}
}
