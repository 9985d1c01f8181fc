package raftsim

// This file replaces the lab's labrpc package. An RPC and its reply become two raftsim messages. As in the lab, the
// payload is encoded with gob. A message's other keys are only for the invariant checkers and the web UI.

import (
	"bytes"
	"encoding/gob"
	"encoding/json"
	"reflect"
	"regexp"
	"strings"
	"time"
)

type ClientEnd struct{ peer string }

// An envelope is the part of a message that only the servers read. Method is empty in a reply.
type envelope struct {
	Method  string
	Call    int
	Gob     []byte
	Indexes map[string]int
}

var (
	calls   int
	waiting = map[int]chan []byte{}
)

// Call sends an RPC and returns false if no reply arrives in time. As in the lab, the timeout is sometimes short and
// sometimes long.
func (end *ClientEnd) Call(method string, args, reply any) bool {
	_, method, _ = strings.Cut(method, ".")
	if end.peer == names[me] {
		_, result := handle(method, encode(args))
		decode(encode(result), reply)
		return true
	}
	calls++
	id, replies := calls, make(chan []byte, 1)
	waiting[id] = replies
	defer delete(waiting, id)
	message, content := requestForm(method, args), encode(args)
	noteRequest(names[me], message)
	readLog()
	message["_"] = envelope{method, id, content, indexesIn(content)}
	act("send", end.peer, message, place())
	timeout := 2 * time.Second
	if chance(4) {
		timeout /= 8
	}
	select {
	case content := <-replies:
		holdReply(message)
		decode(content, reply)
		return true
	case <-time.After(timeout):
		return false
	}
}

func receive(sender string, text json.RawMessage) {
	var message struct {
		Envelope envelope `json:"_"`
	}
	json.Unmarshal(text, &message)
	incoming := message.Envelope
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
	go func() {
		args, reply := handle(incoming.Method, incoming.Gob, sender)
		form := replyForm(incoming.Method, args, reply)
		if form["voteGranted"] == true {
			noteVote(args["term"].(int), sender, places["reply"])
		}
		form["_"] = envelope{Call: incoming.Call, Gob: encode(reply)}
		act("send", sender, form, places["reply"])
	}()
}

// handle invokes one of the solution's RPC handlers. The sender is omitted when a server calls itself.
func handle(name string, content []byte, sender ...string) (request map[string]any, reply any) {
	method := reflect.ValueOf(rf).MethodByName(name)
	if !method.IsValid() || method.Type().NumIn() != 2 {
		fail("an RPC calls Raft.%s, but Raft has no method with that name that takes arguments and a reply", name)
	}
	args, result := reflect.New(method.Type().In(0)), reflect.New(method.Type().In(1).Elem())
	decode(content, args.Interface())
	request = requestForm(name, args.Elem().Interface())
	for _, from := range sender {
		noteRequest(from, request)
	}
	delete(places, "reply")
	method.Call([]reflect.Value{args.Elem(), result})
	return request, result.Interface()
}

func encode(value any) []byte {
	var content bytes.Buffer
	if err := gob.NewEncoder(&content).Encode(value); err != nil {
		panic(err)
	}
	return content.Bytes()
}

func decode(content []byte, into any) {
	if err := gob.NewDecoder(bytes.NewReader(content)).Decode(into); err != nil {
		panic(err)
	}
}

// These patterns match the lowercased names that solutions commonly use for the fields in Figure 2.
var (
	termName  = regexp.MustCompile(`^(cur(r|rent)?|leader|candidate)?term$`)
	preName   = regexp.MustCompile(`^(is|request|handle)?pre(vote.*)?$`)
	grantName = regexp.MustCompile(`grant|^voted$|^success$|^ok$`)
	figure2   = map[string]map[string]*regexp.Regexp{
		"RequestVote": {
			"term":         termName,
			"lastLogIndex": regexp.MustCompile(`^last(log)?(index|idx)$`),
			"lastLogTerm":  regexp.MustCompile(`^last(log)?term$`),
		},
		"AppendEntries": {
			"term":         termName,
			"prevLogIndex": regexp.MustCompile(`^p(re|er)v?(log)?(index|idx)$`),
			"prevLogTerm":  regexp.MustCompile(`^p(re|er)v?(log)?term$`),
			"leaderCommit": regexp.MustCompile(`commit`),
		},
	}
)

// requestForm converts a request to the format in Figure 2. If any of those fields is missing, it keeps the solution's
// own format.
func requestForm(method string, args any) map[string]any {
	name := strings.ToLower(method)
	kind, form := "RequestVote", map[string]any{}
	if entries := find(args, isLog); entries.IsValid() {
		kind, form["entries"] = "AppendEntries", readEntries(entries)
	} else if pre := find(args, named(preName)); !strings.Contains(name, "vote") || preName.MatchString(name) || isTrue(pre) {
		return customForm(method, args)
	}
	for key, name := range figure2[kind] {
		field := find(args, named(name))
		if !field.IsValid() {
			return customForm(method, args)
		}
		form[key] = number(field)
	}
	form["type"] = kind
	return form
}

// replyForm converts a reply to the format in Figure 2. It includes details of the original request, because the
// handler may return in a later call than the one that delivered the request.
func replyForm(method string, request map[string]any, reply any) map[string]any {
	term, grant := find(reply, named(termName)), find(reply, named(grantName))
	kind, isKnown := request["type"].(string)
	if !isKnown || !term.IsValid() || grant.Kind() != reflect.Bool {
		return customForm(method+"Reply", reply)
	}
	form := map[string]any{"type": kind + "Reply", "term": number(term)}
	if grant.Bool() {
		form["term"] = max(number(term), request["term"].(int))
	}
	if entries, isAppend := request["entries"].([]entry); !isAppend {
		form["voteGranted"] = grant.Bool()
	} else if form["success"], form["matchIndex"] = grant.Bool(), request["prevLogIndex"]; grant.Bool() {
		form["matchIndex"] = request["prevLogIndex"].(int) + len(entries)
	}
	return form
}

func customForm(name string, value any) map[string]any {
	text, _ := json.Marshal(value) // null if the value isn't JSON-serializable
	return map[string]any{name: json.RawMessage(text)}
}

func isTrue(field reflect.Value) bool { return field.Kind() == reflect.Bool && field.Bool() }
