package raftsim

// This file reads the state described in Figure 2 from a solution's private fields. It also reports what the solution
// saves.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"internal/synctest"
	"maps"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"
)

type entry struct {
	term    int
	command string // empty unless this is a client command
}

func (e entry) MarshalJSON() ([]byte, error) {
	return fmt.Appendf(nil, "[%d,%s]", e.term, commandJSON(e.command)), nil
}

// A history holds facts inferred from messages and earlier states. It's saved along with the state.
type history struct {
	Term, VoteField int    // the values most recently read
	Vote            string // the vote cast in Term
	LostTerm        int    // the last term in which another server was the leader
	Winner          string // the leader of LostTerm
	Base            int    // the index of the last saved snapshot
	HasBareVote     bool   // whether a field named "vote" holds the vote, rather than a count
	HasDeadTail     bool   // whether the log's slice continues past its last-index field
}

// unplaced is the placeholder index for a command that Start is still appending to the log.
const unplaced = math.MaxInt

var (
	seen history
	// indexes maps each command's ID to its log index. The index is sent along with the command because it can't be
	// read reliably from the log. Solutions store their first index under arbitrary names, and may or may not use a
	// dummy entry.
	indexes      = map[string]int{}
	idPattern    = regexp.MustCompile(`id\\?":(\d+)`)
	campaignTerm int // the term of this server's last RequestVote
	ledTerm      int // the term of the last AppendEntries
	ledBy        string
	lastTermLed  int
	appendedTerm int // the term of the last entry that Start created
	appendedAt   stack

	termField, voteField, commitField, baseField, lastField, logField path

	leads         bool
	blockedSince  time.Time // zero unless GetState is blocked
	reported      map[string]any
	reportedLog   []entry
	reportedFirst int
)

func findFields() {
	kind := reflect.TypeOf(rf).Elem()
	for _, name := range termNames {
		if termField == nil {
			termField = pathTo(kind, named(name))
		}
	}
	if voteField = pathTo(kind, named(voteName)); voteField == nil {
		bare := pathTo(kind, named(bareVoteName))
		if seen.HasBareVote = seen.HasBareVote || bare != nil && number(bare.in(rf)) < 0; seen.HasBareVote {
			voteField = bare
		}
	}
	commitField = pathTo(kind, named(commitName))
	baseField = pathTo(kind, named(baseName))
	lastField = pathTo(kind, named(lastName))
	if logField = pathTo(kind, isNamedLog); logField == nil {
		logField = pathTo(kind, isLog)
	}
	locks = locksOf(rf)
}

// changedState returns the state to include in a response. The log is included only if it has changed.
func changedState() map[string]any {
	term := getState()
	state := map[string]any{"term": term, "role": "follower"}
	if leads {
		state["role"] = "leader"
	} else if campaignTerm == term && ledTerm < term {
		state["role"] = "candidate"
	}
	if voteField != nil {
		state["vote"] = readVote(term)
	}
	if commitField != nil {
		state["commit"] = number(commitField.in(rf))
	}
	first, entries := readLog()
	checkAppender(term)
	logChanged := logField != nil && (hasOwnEntries || first != reportedFirst || !slices.Equal(entries, reportedLog))
	releaseStalled(logChanged || !maps.Equal(state, reported))
	if before, _ := reported["term"].(int); term < before { // the assignment is the bug, even if the role also changed
		serverMarks["role"] = serverMarks["term"]
	}
	reported, reportedFirst, reportedLog = maps.Clone(state), first, entries
	for _, fact := range []string{"term", "role", "vote", "commit", "log"} {
		state[fact+"_at"] = serverMarks[fact].String()
	}
	if logChanged {
		state["log"] = map[string]any{"from": first, "entries": logJSON(entries)}
	}
	return state
}

// getState returns the current term and updates leads. GetState blocks if another goroutine is waiting while it holds
// the lock.
func getState() (term int) {
	if blockedSince.IsZero() {
		blockedSince = time.Now()
		go func() {
			term, leads = rf.GetState()
			blockedSince = time.Time{}
		}()
		synctest.Wait()
		if blockedSince.IsZero() {
			return term
		}
	}
	if time.Since(blockedSince) > deadlockAfter {
		fail(deadlockPlace(goroutines(nil), serverMarks), "deadlock: GetState has been blocked for %v\n\n%s", deadlockAfter, distinctStacks())
	}
	before, _ := reported["term"].(int)
	now := before
	if termField != nil {
		now = number(termField.in(rf))
	}
	leads = leads && now == before || ledBy == names[me] && ledTerm == now
	return now
}

func noteRequest(sender string, request form) {
	term, _ := request["term"].(int)
	if request["type"] == "AppendEntries" && term > ledTerm {
		if ledBy, ledTerm = sender, term; sender != names[me] && term > seen.LostTerm {
			seen.LostTerm, seen.Winner = term, sender
		}
	} else if request["type"] == "RequestVote" && sender == names[me] {
		campaignTerm = max(campaignTerm, term)
		if seen.Term != term || seen.Vote == "" { // a late request doesn't undo a vote for another server
			noteVote(term, sender, place())
		}
	}
}

// readVote returns the name of the server that this server voted for in the given term, or nil. The vote field alone
// isn't reliable, because some solutions leave an old vote in it or use it to store the leader.
func readVote(term int) any {
	field := number(voteField.in(rf))
	if term != seen.Term || field < 0 && !hasConceded(term) {
		seen.Vote = ""
	}
	if len(names) == 1 && term > 0 { // a single server doesn't send RequestVote
		seen.Vote = names[me]
	}
	if seen.Term, seen.VoteField = term, field; seen.Vote == "" {
		return nil
	}
	return seen.Vote
}

// hasConceded reports whether this server ran in the given term and then heard from the winner. It may take back its
// vote for itself, because no other server can have counted that vote.
func hasConceded(term int) bool {
	return seen.Term == term && seen.Vote == names[me] && seen.LostTerm == term
}

// isHarmlessSecondVote reports whether granting a vote would be this server's second in the term, but can't help elect a
// second leader. Either it took back its own vote, or the candidate has already won.
func isHarmlessSecondVote(term int, candidate string) bool {
	votedForOther := seen.Term == term && seen.Vote != "" && seen.Vote != candidate
	return hasConceded(term) || votedForOther && seen.LostTerm == term && seen.Winner == candidate
}

// noteVote records a vote just before a message reveals it. The vote is durable if the vote field's current value has
// been saved.
func noteVote(term int, candidate, place string) {
	if voteField == nil || term < seen.Term || term == seen.Term && candidate == seen.Vote {
		return
	}
	seen.Term, seen.Vote = term, candidate
	if saved := persister.Seen; saved.Term == term && saved.VoteField == number(voteField.in(rf)) {
		persister.report(place)
	}
}

// backdateVote adds a vote that a reply has just revealed to the saves in this call that already held it. An event loop
// can append entries before the RequestVote handler returns, and the vote must be checked against the earlier log.
func backdateVote(term int, candidate string) {
	var saves []map[string]any // newest first
	for _, action := range slices.Backward(actions) {
		if action[0] != "save" {
			continue
		}
		saved := action[1].(map[string]any)
		then := saved["persister"].(disk).Seen
		if voteField == nil || then.Term != term || then.Vote != "" || then.VoteField != number(voteField.in(rf)) {
			break
		}
		saves = append(saves, saved)
	}
	if len(saves) == 0 || slices.Equal(saves[len(saves)-1]["persister"].(disk).log, persister.log) {
		return // the log hasn't changed, so noteVote can report the vote at the line that granted it
	}
	for _, saved := range saves {
		contents := saved["persister"].(disk)
		contents.Seen.Vote = candidate
		saved["vote"], saved["persister"] = candidate, contents
	}
}

// readLog returns the entries that follow the snapshot, along with the index of the first one.
func readLog() (first int, entries []entry) {
	if logField == nil {
		return 1, nil
	}
	base := seen.Base
	if baseField != nil {
		base = max(base, number(baseField.in(rf)))
	}
	entries = readEntries(logField.in(rf))
	for len(entries) > 0 && indexes[commandID(entries[0].command)] <= base {
		hasOwnEntries = hasOwnEntries || entries[0].term > 0 && base == 0 && len(indexes) == 0
		entries = entries[1:]
	}
	first = base + 1
	for i, entry := range entries {
		if id := commandID(entry.command); indexes[id] == unplaced {
			indexes[id], appendedTerm, appendedAt = first+i, entry.term, serverMarks["log"]
		} else if i == 0 {
			first = indexes[id]
		}
	}
	if entries = withoutDeadTail(first, entries); len(entries) == 0 {
		first = base + 1
	}
	return first, entries
}

// agreed holds the log's bounds at the previous reading, if the last-index field matched the end of the slice.
var agreed struct{ first, last int }

// withoutDeadTail drops the entries that a solution truncated by lowering a last-index field. Such a field could also be
// a stale copy, a length, or an offset from the snapshot, so it only counts once it has moved back from the slice's end.
func withoutDeadTail(first int, entries []entry) []entry {
	if lastField == nil {
		return entries
	}
	last, end := number(lastField.in(rf)), first+len(entries)-1
	wasLowered := first == agreed.first && last < agreed.last
	seen.HasDeadTail = last < end && (seen.HasDeadTail || wasLowered)
	if agreed.first, agreed.last = 0, 0; last == end {
		agreed.first, agreed.last = first, last
	}
	if seen.HasDeadTail {
		return entries[:max(0, last+1-first)]
	}
	return entries
}

// checkAppender fails if Start has created an entry for a term that this server doesn't lead. The invariants would only
// catch that much later, at a line that has nothing to do with it.
func checkAppender(term int) {
	if leads {
		lastTermLed = term
	}
	if appendedTerm == term && term > lastTermLed && blockedSince.IsZero() {
		place := cmp.Or(appendedAt.String(), methodPlace("Start"))
		fail(place, "Start appended an entry for term %d, but this server isn't the leader in that term", term)
	}
}

// The lab's tests only allow client commands in the log. A solution that adds its own entries has to hide them by
// keeping a second set of indexes.
var hasOwnEntries bool

// logJSON returns the entries to report. If the log's indexes differ from those on applyCh, it returns invalid entries
// so that raftsim treats the log as unreadable. A single one would be mistaken for a dummy entry.
func logJSON(entries []entry) any {
	if hasOwnEntries {
		return []any{nil, nil}
	}
	return entries
}

func readEntries(log reflect.Value) []entry {
	entries := []entry{}
	if !log.IsValid() {
		return entries
	}
	term, command := entryFields(log.Type())
	for i := range log.Len() {
		element := reflect.Indirect(log.Index(i))
		entries = append(entries, entry{})
		if element.IsValid() {
			entries[i].term = number(element.FieldByIndex(term))
			if text := element.FieldByIndex(command).Elem(); text.Kind() == reflect.String && commandID(text.String()) != "" {
				entries[i].command = text.String()
			}
		}
	}
	return entries
}

// commandJSON converts a command to JSON. Commands are strings that contain JSON, because gob can only encode an
// interface value if its type is registered.
func commandJSON(command string) json.RawMessage {
	if commandID(command) == "" {
		command = "null"
	}
	return json.RawMessage(command)
}

func commandID(command string) string {
	rest, isCommand := strings.CutPrefix(command, `{"id":`)
	if id, _, _ := strings.Cut(rest, ","); isCommand {
		return id
	}
	return ""
}

// indexesIn returns the log indexes of all commands in a message or saved state.
func indexesIn(content []byte) map[string]int {
	found := map[string]int{}
	for _, match := range idPattern.FindAllSubmatch(content, -1) {
		found[string(match[1])] = indexes[string(match[1])]
	}
	return found
}

// A disk is what survives a crash: the persister's contents, and what raftsim knew when they were saved.
type disk struct {
	State, Snapshot []byte
	Indexes         map[string]int
	Seen            history
	SavedAt         string
	first           int // the index of log[0]
	log             []entry
}

var (
	persister   disk
	savedInMake bool
)

// save copies the persister's contents. It reports nothing if the bytes are unchanged. In that case, any field that has
// changed since the last call isn't included in the bytes, so it hasn't been saved.
func (p *disk) save(from reflect.Value) {
	state, data := persisted(from)
	if bytes.Equal(state, p.State) && bytes.Equal(data, p.Snapshot) {
		return
	}
	p.State, p.Snapshot, p.SavedAt = bytes.Clone(state), bytes.Clone(data), place()
	var saved snapshot
	json.Unmarshal(data, &saved)
	seen.Base = max(seen.Base, saved.Index)
	if savedInMake = rf == nil; !savedInMake {
		p.report(p.SavedAt)
	}
}

// report tells raftsim to save the persisted bytes, along with the current values of the fields.
func (p *disk) report(place string) {
	saved := map[string]any{}
	if termField != nil {
		term := number(termField.in(rf))
		if term < p.Seen.Term { // the assignment is the bug
			place = cmp.Or(serverMarks["term"].String(), place)
		}
		if saved["term"] = term; voteField != nil {
			saved["vote"] = readVote(term)
			if p.Seen.Term == term && p.Seen.Vote != "" && p.Seen.Vote != seen.Vote { // the assignment is the bug
				place = cmp.Or(serverMarks["vote"].String(), place)
			}
		}
	}
	if first, entries := readLog(); logField != nil {
		saved["first_index"], saved["log"] = first, logJSON(entries)
		if p.losesEntries(first, entries) { // any bug is in the truncation rather than in persist
			place = cmp.Or(serverMarks["log"].String(), place)
		}
		p.first, p.log = first, entries
	}
	p.Indexes, p.Seen = indexesIn(p.State), seen
	saved["persister"] = *p
	act("save", saved, place)
}

// losesEntries reports whether saving the given log would remove or replace the last saved entry, other than by taking
// a snapshot.
func (p *disk) losesEntries(first int, entries []entry) bool {
	position := p.first + len(p.log) - 1 - first
	return len(p.log) > 0 && position >= 0 && (position >= len(entries) || entries[position] != p.log[len(p.log)-1])
}
