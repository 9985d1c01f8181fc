package raftsim

// This file converts a solution's RPCs to the messages in Figure 2, for the invariant checkers and the web UI.

import (
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"strings"
)

// A form is a message. Its "type" is absent if the message has the solution's own format.
type form map[string]any

type figure2Field struct {
	key   string
	names []*regexp.Regexp
}

var (
	preName = regexp.MustCompile(`^(is|request|handle)?pre$|pre(vote|elect|request|candidate)`)
	figure2 = map[string][]figure2Field{
		"RequestVote": {
			{"term", termNames},
			{"lastLogIndex", patterns(`^last(log)?(index|idx)$`, `(last|latest)(log)?(entry|item)?(index|idx|id)$`)},
			{"lastLogTerm", patterns(`^last(log)?term$`, `(last|latest)(log)?(entry|item)?term$`)},
		},
		"AppendEntries": {
			{"term", termNames},
			{"prevLogIndex", patterns(`p(re|er)v?(ious)?(log)?(entry|item)?(index|idx|id)$`)},
			{"prevLogTerm", patterns(`p(re|er)v?(ious)?(log)?(entry|item)?term$`)},
			{"leaderCommit", patterns(`comm?it(t?ed)?(log)?(index|idx|id)?$`)},
		},
	}
)

// requestKind returns "RequestVote" or "AppendEntries", or "" for any other RPC.
func requestKind(method string, args any) string {
	name := normalized(method)
	isPreVote := preName.MatchString(name) || isTrue(find(args, flagNamed(preName)))
	switch {
	case strings.Contains(name, "snap"):
		return ""
	case find(args, isLog).IsValid():
		return "AppendEntries"
	case strings.Contains(name, "vote") && !isPreVote:
		return "RequestVote"
	}
	return ""
}

// requestForm converts a request. If a field from Figure 2 is missing, the request keeps its own format.
func requestForm(method string, args any) (request form, missing string) {
	kind := requestKind(method, args)
	if kind == "" {
		return customForm(method, args), ""
	}
	request = form{"type": kind}
	for _, wanted := range figure2[kind] {
		field := findFirst(args, named, wanted.names)
		if !field.IsValid() {
			return customForm(method, args), missingField(args, "an integer", wanted.key)
		}
		request[wanted.key] = number(field)
	}
	if kind == "AppendEntries" {
		setEntries(request, readEntries(find(args, isLog)))
	}
	return request, ""
}

// setEntries adds the entries to a request. It leaves out the dummy entry, which some leaders send, and treats a previous
// index of -1 as the start of the log if no entries follow it.
func setEntries(request form, entries []entry) {
	previous := request["prevLogIndex"].(int)
	if previous == -1 && len(entries) == 0 {
		request["prevLogIndex"], request["prevLogTerm"] = nil, nil
	} else if (previous == -1 || previous == 0) && len(entries) > 0 && entries[0].command == "" && entries[0].term <= 0 {
		request["prevLogIndex"], request["prevLogTerm"], entries = 0, 0, entries[1:]
	}
	request["entries"] = entries
}

// replyForm converts a reply. It includes details of the original request, because the handler may return in a later
// call than the one that delivered the request.
func replyForm(method string, request form, reply any) (converted form, missing string) {
	kind, isKnown := request["type"].(string)
	entries, isAppend := request["entries"].([]entry)
	outcome := "voteGranted"
	if isAppend {
		outcome = "success"
	}
	term, grant := findFirst(reply, named, termNames), findFirst(reply, flagNamed, grantNames)
	switch {
	case !isKnown || hasSeveralOutcomes(reply):
		return customForm(method+"Reply", reply), ""
	case !term.IsValid():
		return customForm(method+"Reply", reply), missingField(reply, "an integer", "term")
	case !grant.IsValid():
		return customForm(method+"Reply", reply), missingField(reply, "a bool", outcome)
	}
	converted = form{"type": kind + "Reply", "term": number(term), outcome: grant.Bool()}
	if grant.Bool() {
		converted["term"] = max(number(term), request["term"].(int))
	}
	if isAppend {
		if converted["matchIndex"] = request["prevLogIndex"]; grant.Bool() && len(entries) > 0 {
			converted["matchIndex"] = request["prevLogIndex"].(int) + len(entries)
		}
	}
	return converted, ""
}

// hasSeveralOutcomes reports whether a reply has fields such as both Success and AppendSuccess, so its meaning is unclear.
func hasSeveralOutcomes(reply any) bool {
	kind, count := pointee(reflect.TypeOf(reply)), 0
	for i := 0; kind.Kind() == reflect.Struct && i < kind.NumField(); i++ {
		if flagNamed(grantNames[0]).fits(kind.Field(i)) {
			count++
		}
	}
	return count > 1
}

func missingField(message any, kind, key string) string {
	return fmt.Sprintf("%s %s field in %s", kind, strings.ToUpper(key[:1])+key[1:], pointee(reflect.TypeOf(message)).Name())
}

func customForm(name string, value any) form {
	text, _ := json.Marshal(value) // null if the value isn't JSON-serializable
	return form{name: json.RawMessage(text)}
}

func isTrue(field reflect.Value) bool { return field.Kind() == reflect.Bool && field.Bool() }
