package raftsim

// In place of the lab's labrpc: a call and its reply are two messages of raftsim. Their content travels in gob, as in
// the lab. The other keys of a message are for the rules and the page.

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

// The part of a message that only the servers read. A reply has no Method.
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

// Call returns false if no reply comes in time. The lab gives up soon or late, too.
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
	patience := 2 * time.Second
	if chance(4) {
		patience /= 8
	}
	select {
	case content := <-replies:
		holdReply(message)
		decode(content, reply)
		return true
	case <-time.After(patience):
		return false
	}
}

func receive(sender string, text json.RawMessage) {
	var message struct {
		Envelope envelope `json:"_"`
	}
	json.Unmarshal(text, &message)
	got := message.Envelope
	if got.Method == "" {
		select {
		case waiting[got.Call] <- got.Gob:
		default: // the call has ended, or this is a second copy
		}
		return
	}
	for id, index := range got.Indexes {
		indexes[id] = index
	}
	go func() {
		args, reply := handle(got.Method, got.Gob, sender)
		form := replyForm(got.Method, args, reply)
		if form["voteGranted"] == true {
			noteVote(args["term"].(int), sender, places["reply"])
		}
		form["_"] = envelope{Call: got.Call, Gob: encode(reply)}
		act("send", sender, form, places["reply"])
	}()
}

// handle calls a handler of the solution. A call of a server to itself has no sender.
func handle(name string, content []byte, sender ...string) (request map[string]any, reply any) {
	method := reflect.ValueOf(rf).MethodByName(name)
	if !method.IsValid() || method.Type().NumIn() != 2 {
		fail("an RPC calls Raft.%s, but Raft has no such method with arguments and a reply", name)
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

// The keys of Figure 2, with the names that solutions give to them, in lower case.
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

// requestForm is the request as in Figure 2 if it has all those keys, else with its own.
func requestForm(method string, args any) map[string]any {
	name := strings.ToLower(method)
	kind, form := "RequestVote", map[string]any{}
	if entries := find(args, isLog); entries.IsValid() {
		kind, form["entries"] = "AppendEntries", readEntries(entries)
	} else if pre := find(args, named(preName)); !strings.Contains(name, "vote") || preName.MatchString(name) || isTrue(pre) {
		return ownForm(method, args)
	}
	for key, name := range figure2[kind] {
		field := find(args, named(name))
		if !field.IsValid() {
			return ownForm(method, args)
		}
		form[key] = number(field)
	}
	form["type"] = kind
	return form
}

// replyForm says which request the reply answers: its handler may return in a later call than the request came in.
func replyForm(method string, request map[string]any, reply any) map[string]any {
	term, grant := find(reply, named(termName)), find(reply, named(grantName))
	kind, isKnown := request["type"].(string)
	if !isKnown || !term.IsValid() || grant.Kind() != reflect.Bool {
		return ownForm(method+"Reply", reply)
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

func ownForm(name string, value any) map[string]any {
	text, _ := json.Marshal(value) // null if JSON cannot express it
	return map[string]any{name: json.RawMessage(text)}
}

func isTrue(field reflect.Value) bool { return field.Kind() == reflect.Bool && field.Bool() }
