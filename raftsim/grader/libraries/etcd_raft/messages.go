package main

import (
	"cmp"
	"slices"
)

const receiptType = "SnapshotReceipt"

// envelope is the part of a message that its recipient reads. The other fields describe the message to raftsim.
type envelope struct {
	Type     string `json:"type"`
	Index    uint64 `json:"index"` // of the snapshot in a MsgSnap or its receipt
	Original string `json:"_"`     // the library's message, which raftsim doesn't display
}

type outgoingMessage struct {
	message
	original []byte
}

// inSendOrder keeps the order of the messages to each peer. The library promises no order between peers.
func inSendOrder(messages []libraryMessage) []outgoingMessage {
	outgoing := make([]outgoingMessage, len(messages))
	for position := range messages {
		original := encode(messages[position])
		outgoing[position] = outgoingMessage{decode[message](original), original}
	}
	slices.SortStableFunc(outgoing, func(a, b outgoingMessage) int { return cmp.Compare(a.To, b.To) })
	return outgoing
}

func (s *server) send(outgoing outgoingMessage) {
	fields := s.describe(outgoing.message)
	fields["term"], fields["_"] = outgoing.Term, string(outgoing.original)
	s.do("send", nameOf(outgoing.To), fields)
	if index := outgoing.Snapshot.Metadata.Index; index > 0 {
		s.awaitReceipt(outgoing.To, index)
	}
}

func (s *server) receive(sender uint64, received envelope) {
	if received.Type == receiptType {
		s.onReceipt(sender, received.Index)
		return
	}
	// An error only means that the library dropped the message, for example because its sender isn't a member.
	_ = s.node.Step(decode[libraryMessage]([]byte(received.Original)))
	if received.Type == "MsgSnap" {
		s.do("send", nameOf(sender), envelope{Type: receiptType, Index: received.Index})
	}
}

// describe uses the names from Figure 2 of the Raft paper where they exist, so that raftsim can check the message.
func (s *server) describe(m message) map[string]any {
	switch name := m.Type.String(); name {
	case "MsgVote", "MsgPreVote":
		isPre := name == "MsgPreVote"
		return map[string]any{"type": "RequestVote", "preVote": isPre, "lastLogIndex": m.Index, "lastLogTerm": m.LogTerm}
	case "MsgVoteResp", "MsgPreVoteResp":
		return map[string]any{"type": "RequestVoteReply", "preVote": name == "MsgPreVoteResp", "voteGranted": !m.Reject}
	case "MsgApp":
		return map[string]any{
			"type":         "AppendEntries",
			"prevLogIndex": m.Index,
			"prevLogTerm":  m.LogTerm,
			"entries":      s.itemsOf(m.Entries),
			"leaderCommit": m.Commit,
		}
	case "MsgAppResp":
		return map[string]any{"type": "AppendEntriesReply", "success": !m.Reject, "ackIndex": m.Index}
	case "MsgHeartbeat":
		return map[string]any{"type": name, "commit": m.Commit}
	case "MsgSnap":
		return map[string]any{"type": name, "index": m.Snapshot.Metadata.Index}
	case "MsgReadIndex", "MsgReadIndexResp":
		return map[string]any{"type": name, "read": string(m.Entries[0].Data), "index": m.Index}
	default:
		return map[string]any{"type": name}
	}
}
