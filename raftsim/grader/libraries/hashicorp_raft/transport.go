package main

// This file carries the library's RPCs as raftsim's messages. It behaves like the library's NetworkTransport, except
// that it doesn't pipeline.

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// An envelope holds a request or, if it has no kind, a reply.
type envelope struct {
	Kind, Error string
	Call        uint64
	Body        json.RawMessage
	Snapshot    []byte
}

type openCall struct {
	number uint64
	peer   string
	reply  chan envelope
}

type transport struct {
	address   raft.ServerAddress
	lastCall  uint64
	open      []*openCall
	requests  chan raft.RPC
	heartbeat func(raft.RPC)
}

func newTransport(name string, seed uint64) *transport {
	// The seed keeps replies to an earlier incarnation from matching a new call.
	return &transport{address: raft.ServerAddress(name), lastCall: seed << 20, requests: make(chan raft.RPC)}
}

// send adds the envelope to the message that raftsim checks and displays.
func send(peer string, message map[string]any, content envelope) {
	message["_"] = string(encode(content))
	act("send", peer, message, libraryPlace())
}

func (t *transport) call(peer raft.ServerAddress, kind string, request, reply any, snapshot []byte) error {
	maybeStall()
	t.lastCall++
	call := &openCall{t.lastCall, string(peer), make(chan envelope, 1)}
	t.open = append(t.open, call)
	content := envelope{Kind: kind, Call: call.number, Body: encode(request), Snapshot: snapshot}
	send(call.peer, describeRequest(kind, request), content)
	timer := time.AfterFunc(seconds(chosen.RPCTimeout), func() { t.finish(envelope{Call: call.number, Error: "i/o timeout"}) })
	result := <-call.reply
	timer.Stop()
	maybeStall()
	if result.Error != "" {
		return errors.New(result.Error)
	}
	return json.Unmarshal(result.Body, reply)
}

// finish passes a reply to its caller, unless the caller has given up.
func (t *transport) finish(reply envelope) {
	if i := slices.IndexFunc(t.open, func(call *openCall) bool { return call.number == reply.Call }); i >= 0 {
		t.open[i].reply <- reply
		t.open = slices.Delete(t.open, i, i+1)
	}
}

func (t *transport) disconnected(peer string) {
	for _, call := range slices.Clone(t.open) {
		if chosen.Resets && call.peer == peer {
			t.finish(envelope{Call: call.number, Error: "connection reset by peer"})
		}
	}
}

func (t *transport) receive(sender string, data json.RawMessage) {
	var message struct {
		Envelope string `json:"_"`
	}
	var content envelope
	must(json.Unmarshal(data, &message))
	must(json.Unmarshal([]byte(message.Envelope), &content))
	if content.Kind == "" {
		t.finish(content)
	} else {
		go t.serve(sender, content)
	}
}

func (t *transport) serve(sender string, content envelope) {
	request := newRequest[content.Kind]()
	must(json.Unmarshal(content.Body, request))
	maybeStall()
	responses := make(chan raft.RPCResponse, 1)
	t.dispatch(raft.RPC{Command: request, Reader: bytes.NewReader(content.Snapshot), RespChan: responses})
	response := <-responses
	reply := envelope{Call: content.Call, Body: encode(response.Response)}
	if response.Error != nil {
		reply.Error = response.Error.Error()
	}
	if vote, isVote := response.Response.(*raft.RequestVoteResponse); isVote && vote.Granted {
		store.confirmVote(vote.Term)
	}
	if content.Kind == "InstallSnapshot" {
		store.noteSupersededEntry()
	}
	send(sender, describeReply(content.Kind, request, response.Response), reply)
}

func (t *transport) dispatch(rpc raft.RPC) {
	if !chosen.FastPath || t.heartbeat == nil || !isHeartbeat(rpc.Command) {
		t.requests <- rpc
		return
	}
	before, term := observe(), rpc.Command.(*raft.AppendEntriesRequest).Term
	if term > before.term && (before.role != raft.Follower || len(waiters) > 0) || term == before.term && before.role != raft.Follower {
		note("a heartbeat from term %d bypasses the main goroutine of a %v in term %d", term, before.role, before.term)
	}
	t.heartbeat(rpc)
}

func isHeartbeat(request any) bool {
	r, isAppend := request.(*raft.AppendEntriesRequest)
	return isAppend && r.PrevLogEntry == 0 && r.PrevLogTerm == 0 && len(r.Entries) == 0 && r.LeaderCommitIndex == 0
}

func (t *transport) Consumer() <-chan raft.RPC                                { return t.requests }
func (t *transport) LocalAddr() raft.ServerAddress                            { return t.address }
func (t *transport) EncodePeer(_ raft.ServerID, at raft.ServerAddress) []byte { return []byte(at) }
func (t *transport) DecodePeer(at []byte) raft.ServerAddress                  { return raft.ServerAddress(at) }
func (t *transport) SetHeartbeatHandler(handler func(raft.RPC))               { t.heartbeat = handler }

func (t *transport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (t *transport) AppendEntries(
	_ raft.ServerID, peer raft.ServerAddress, request *raft.AppendEntriesRequest, reply *raft.AppendEntriesResponse,
) error {
	return t.call(peer, "AppendEntries", request, reply, nil)
}

func (t *transport) RequestVote(
	_ raft.ServerID, peer raft.ServerAddress, request *raft.RequestVoteRequest, reply *raft.RequestVoteResponse,
) error {
	return t.call(peer, "RequestVote", request, reply, nil)
}

func (t *transport) TimeoutNow(
	_ raft.ServerID, peer raft.ServerAddress, request *raft.TimeoutNowRequest, reply *raft.TimeoutNowResponse,
) error {
	return t.call(peer, "TimeoutNow", request, reply, nil)
}

func (t *transport) InstallSnapshot(
	_ raft.ServerID, peer raft.ServerAddress, request *raft.InstallSnapshotRequest, reply *raft.InstallSnapshotResponse,
	source io.Reader,
) error {
	snapshot, err := io.ReadAll(source)
	if err != nil {
		return err
	}
	return t.call(peer, "InstallSnapshot", request, reply, snapshot)
}
