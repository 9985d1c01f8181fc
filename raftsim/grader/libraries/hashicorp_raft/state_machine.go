package main

// This file implements the same key-value store as raftsim, and reports what the library applies to it.
//
// raftsim expects every index exactly once. The library skips its own entries, so the adapter fills those in. A late
// snapshot can also take the state machine back, so the adapter doesn't report the entries that are then applied again.

import (
	"encoding/json"
	"io"
	"maps"
	"slices"

	"github.com/hashicorp/raft"
)

type storedValue struct {
	Value string
	Index uint64
}

type stateMachine struct {
	values        map[string]storedValue
	appliedIndex  uint64 // unlike reportedIndex, this goes back with a late snapshot
	reportedIndex uint64
}

type machineSnapshot struct {
	Index, Term uint64
	Values      map[string]storedValue
}

func (m *stateMachine) Apply(entry *raft.Log) any {
	maybeStall()
	var command struct{ Op, Key, Value string }
	must(json.Unmarshal(entry.Data, &command))
	if command.Op == "put" {
		m.values[command.Key] = storedValue{command.Value, entry.Index}
	}
	m.reportInternalEntries()
	isOutOfOrder := entry.Index <= m.appliedIndex
	m.appliedIndex = entry.Index
	if entry.Index > m.reportedIndex || isOutOfOrder {
		m.report(entry.Index, entry.Data)
	}
	return nil
}

func (m *stateMachine) reportInternalEntries() {
	for commit := observe().commit; m.reportedIndex < commit; {
		entry := reported.at(m.reportedIndex + 1)
		if entry == nil || !entry.isInternal() {
			return
		}
		m.report(m.reportedIndex+1, entry.command)
	}
}

func (m *stateMachine) report(index uint64, command json.RawMessage) {
	m.reportedIndex = index
	act("apply", index, command)
}

func (m *stateMachine) Restore(source io.ReadCloser) error {
	maybeStall()
	var snapshot machineSnapshot
	must(json.NewDecoder(source).Decode(&snapshot))
	m.values, m.appliedIndex = snapshot.Values, snapshot.Index
	if snapshot.Index < m.reportedIndex {
		note("the state machine goes back from index %d to a snapshot at index %d", m.reportedIndex, snapshot.Index)
	}
	if snapshot.Index <= m.reportedIndex {
		return nil
	}
	if reported.conflicts(snapshot.Index, snapshot.Term) {
		reported.truncate(snapshot.Index + 1)
		store.save()
	}
	m.reportedIndex = snapshot.Index
	act("restore", snapshot.Index, m.rows())
	reported.startAfter(snapshot.Index)
	return nil
}

// rows returns the contents in raftsim's format.
func (m *stateMachine) rows() [][]any {
	rows := [][]any{}
	for _, key := range slices.Sorted(maps.Keys(m.values)) {
		rows = append(rows, []any{key, m.values[key].Value, m.values[key].Index})
	}
	return rows
}

func (m *stateMachine) Snapshot() (raft.FSMSnapshot, error) {
	return &machineSnapshot{Values: maps.Clone(m.values)}, nil
}

func (s *machineSnapshot) Persist(sink raft.SnapshotSink) error {
	meta := sink.(*snapshotSink).meta
	s.Index, s.Term = meta.Index, meta.Term
	_, err := sink.Write(encode(s))
	return err
}

func (s *machineSnapshot) Release() {}
