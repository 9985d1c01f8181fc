package raftsim

// This file turns an RPC and its reply into two raftsim messages. As in the lab, the payload is encoded with gob. A
// message's other keys are only for the invariant checkers and the web UI.

import (
	"encoding/json"
	"slices"
	"time"
)

// An envelope is the part of a message that the web UI hides. Method is empty in a reply.
type envelope struct {
	Method   string
	Call     int
	Gob      []byte
	Indexes  map[string]int
	IsCustom bool   // whether the request has the solution's own format
	IsLate   bool   // whether the server has received another message since the request that this answers
	Missing  string // the field that keeps the message from being recognized
}

var (
	calls    int
	received int // the number of messages so far
	waiting  = map[int]chan []byte{}
	handling []*handlerCall // the handlers that haven't returned yet
)

// linkTo returns the link to a peer. As in the lab, its timeout is sometimes short and sometimes long.
func linkTo(peer string) link {
	return func(method string, args any, content []byte) ([]byte, bool) {
		if peer == names[me] {
			<-made
			return newHandlerCall(rf, method, content).run(), true
		}
		calls++
		id, replies := calls, make(chan []byte, 1)
		waiting[id] = replies
		defer delete(waiting, id)
		request := sendRequest(peer, args, envelope{Method: method, Call: id, Gob: content})
		timeout := 2 * time.Second
		if chance(4) {
			timeout /= 8
		}
		select {
		case reply := <-replies:
			holdReply(request)
			return reply, true
		case <-time.After(timeout):
			return nil, false
		}
	}
}

func sendRequest(peer string, args any, outgoing envelope) form {
	request, missing := requestForm(outgoing.Method, args)
	if request["type"] == "RequestVote" && termField != nil && request["term"] == number(termField.in(rf))+1 {
		request = customForm(outgoing.Method, args) // only a pre-vote is for a term that the sender hasn't reached
	}
	noteRequest(names[me], request)
	readLog()
	outgoing.Indexes, outgoing.IsCustom, outgoing.Missing = indexesIn(outgoing.Gob), request["type"] == nil, missing
	request["_"] = outgoing
	act("send", peer, request, place())
	return request
}

func receive(sender string, text json.RawMessage) {
	var message struct {
		Envelope envelope `json:"_"`
	}
	json.Unmarshal(text, &message)
	incoming := message.Envelope
	received++
	if incoming.Method == "" {
		select {
		case waiting[incoming.Call] <- incoming.Gob:
		default: // the call has already returned, or this reply is a duplicate
		}
		return
	}
	for id, index := range incoming.Indexes {
		indexes[id] = index
	}
	go handle(sender, incoming, received)
}

func handle(sender string, incoming envelope, number int) {
	call := newHandlerCall(rf, incoming.Method, incoming.Gob)
	request := form{}
	if !incoming.IsCustom {
		request, _ = requestForm(incoming.Method, call.args.Interface())
	}
	noteRequest(sender, request)
	delete(serverMarks, "reply")
	handling = append(handling, &call)
	content := call.run()
	handling = slices.DeleteFunc(handling, func(other *handlerCall) bool { return other == &call })
	replyPlace := serverMarks["reply"].String()
	if replyPlace == "" {
		replyPlace = methodPlace(incoming.Method)
	}
	reply, missing := replyForm(incoming.Method, request, call.reply.Interface())
	if reply["voteGranted"] == true && isHarmlessSecondVote(request["term"].(int), sender) {
		reply = customForm(incoming.Method+"Reply", call.reply.Interface()) // hides it from the checkers
	} else if reply["voteGranted"] == true {
		backdateVote(request["term"].(int), sender)
		noteVote(request["term"].(int), sender, replyPlace)
	}
	reply["_"] = envelope{Call: incoming.Call, Gob: content, IsLate: number != received, Missing: missing}
	act("send", sender, reply, replyPlace)
}
