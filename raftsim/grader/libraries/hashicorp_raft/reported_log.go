package main

// This file keeps the log that raftsim checks. It differs from the log store in two ways. It still has the entries that
// the server compacted. And it omits any stored entries that a received snapshot has superseded, because those only
// matter if the library uses them.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"

	"github.com/hashicorp/raft"
)

// In JSON, an entry is a pair of its term and its command.
type reportedEntry struct {
	term    uint64
	command json.RawMessage
}

type reportedLog struct {
	base    uint64 // the index of the last restored snapshot, which immediately precedes the entries
	entries []*reportedEntry
	// The first index that has changed since the last save and the last report, or 0 if none has.
	unsaved, unreported uint64
}

var reported reportedLog

func (e *reportedEntry) MarshalJSON() ([]byte, error) {
	return fmt.Appendf(nil, "[%d,%s]", e.term, e.command), nil
}

func (e *reportedEntry) UnmarshalJSON(data []byte) error {
	var pair [2]json.RawMessage
	must(json.Unmarshal(data, &pair))
	e.command = pair[1]
	return json.Unmarshal(pair[0], &e.term)
}

// isInternal reports whether the entry is a no-op or a configuration, which the state machine never sees.
func (e *reportedEntry) isInternal() bool { return !bytes.Contains(e.command, []byte(`"op"`)) }

func describeEntries(entries []*raft.Log) (described []*reportedEntry) {
	for _, entry := range entries {
		described = append(described, &reportedEntry{entry.Term, commandOf(entry)})
	}
	return described
}

func commandOf(entry *raft.Log) json.RawMessage {
	switch entry.Type {
	case raft.LogCommand:
		return entry.Data
	case raft.LogConfiguration:
		groups := map[raft.ServerSuffrage][]raft.ServerID{}
		for _, member := range raft.DecodeConfiguration(entry.Data).Servers {
			groups[member.Suffrage] = append(groups[member.Suffrage], member.ID)
		}
		return encode(map[string]any{"voters": groups[raft.Voter], "nonvoters": groups[raft.Nonvoter]})
	}
	return encode(nil)
}

// load takes a log that starts at index 1, with nil for each entry in the snapshot.
func (l *reportedLog) load(saved []*reportedEntry) {
	for len(saved) > 0 && saved[0] == nil {
		l.base, saved = l.base+1, saved[1:]
	}
	l.entries = saved
}

func (l *reportedLog) last() uint64 { return l.base + uint64(len(l.entries)) }

func (l *reportedLog) at(index uint64) *reportedEntry {
	if index <= l.base || index > l.last() {
		return nil
	}
	return l.entries[index-l.base-1]
}

func (l *reportedLog) mayHave(index uint64, command []byte) bool {
	entry := l.at(index)
	return index <= l.base || entry != nil && bytes.Equal(entry.command, command)
}

// since returns the entries from an index onward, and the index of the first one.
func (l *reportedLog) since(index uint64) (uint64, []*reportedEntry) {
	from := max(index, l.base+1)
	return from, append([]*reportedEntry{}, l.entries[from-l.base-1:]...)
}

func (l *reportedLog) store(entries []*raft.Log) {
	for len(entries) > 0 && entries[0].Index <= l.base {
		entries = entries[1:]
	}
	if len(entries) == 0 {
		return
	}
	first := entries[0].Index
	if first > l.last()+1 {
		panic(fmt.Sprintf("entry %d was stored, but the valid entries end at index %d", first, l.last()))
	}
	l.truncate(first)
	l.entries = append(l.entries, describeEntries(entries)...)
}

// truncate removes the entries from an index onward.
func (l *reportedLog) truncate(index uint64) {
	from := min(max(index, l.base+1), l.last()+1)
	l.entries = l.entries[:from-l.base-1]
	l.unsaved = min(cmp.Or(l.unsaved, from), from)
	l.unreported = min(cmp.Or(l.unreported, from), from)
}

// conflicts reports whether a snapshot supersedes entries at or after its own index (Figure 13 of the Raft paper).
func (l *reportedLog) conflicts(index, term uint64) bool {
	entry := l.at(index)
	return entry != nil && entry.term != term
}

func (l *reportedLog) startAfter(index uint64) {
	_, l.entries = l.since(min(index, l.last()) + 1)
	l.base = max(l.base, index)
}
