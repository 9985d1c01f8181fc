package main

import "encoding/json"

// savedState is everything on disk except the log. raftsim reads the term, the vote, and the commit index.
type savedState struct {
	Term     uint64  `json:"term"`
	Vote     *string `json:"vote"`
	Commit   uint64  `json:"commit"`
	Snapshot string  `json:"snapshot,omitempty"`
}

// disk acts like a write-ahead log: a write that isn't synced becomes durable with the next one that is.
type disk struct {
	hard          hardState // the last HardState that was synced
	snapshot      string
	snapshotIndex uint64
}

// logItem is a log entry in raftsim's format, [term, command].
type logItem struct {
	term    uint64
	command json.RawMessage
}

func (item logItem) MarshalJSON() ([]byte, error) {
	return json.Marshal([]any{item.term, item.command})
}

func (item *logItem) UnmarshalJSON(data []byte) error {
	return json.Unmarshal(data, &[]any{&item.term, &item.command})
}

type logUpdate struct {
	From    uint64    `json:"from"`
	Entries []logItem `json:"entries"`
}

// load repopulates the library's MemoryStorage from the disk.
func (s *server) load(start call) {
	saved := start.Saved
	s.configurations.reset(0, initialConfState(start.Voters))
	if saved.Snapshot != "" {
		s.disk.snapshot = saved.Snapshot
		s.restore(decode[snapshot]([]byte(saved.Snapshot)))
	}
	s.hard = hardState{Term: saved.Term, Commit: saved.Commit}
	if saved.Vote != nil {
		s.hard.Vote = idOf(*saved.Vote)
	}
	s.disk.hard = s.hard
	check(s.storage.SetHardState(convert[libraryHardState](s.hard)))

	var entries []entry
	for index := s.disk.snapshotIndex + 1; index <= uint64(len(start.SavedLog)); index++ {
		entries = append(entries, entryOf(index, start.SavedLog[index-1]))
	}
	s.appendToLog(s.disk.snapshotIndex+1, entries)
}

// persist writes a Ready's entries and then its HardState, which is the order that the library's README specifies for
// storage without atomic writes. A snapshot is written atomically with the HardState that commits it.
func (s *server) persist(ready libraryReady) {
	entries := convert[[]entry](ready.Entries)
	received := convert[snapshot](ready.Snapshot)
	hasSnapshot := received.Metadata.Index > 0
	if len(entries) > 0 || hasSnapshot {
		s.syncHardState()
	}
	if hard := convert[hardState](ready.HardState); hard != (hardState{}) {
		s.hard = hard
		check(s.storage.SetHardState(ready.HardState))
	}
	if hasSnapshot {
		s.do("save_log", received.Metadata.Index+1, nil) // any later entries conflict with the snapshot
		s.saveSnapshot(received)
		s.restore(received)
	}
	if len(entries) > 0 {
		s.do("save_log", entries[0].Index, s.appendToLog(entries[0].Index, entries))
	}
	if ready.MustSync || s.settings.SyncCommit {
		s.syncHardState()
	}
}

func (s *server) syncHardState() {
	if s.hard != s.disk.hard {
		s.save()
	}
}

func (s *server) save() {
	s.disk.hard = s.hard
	s.do("save", savedState{s.hard.Term, voteOf(s.hard), s.hard.Commit, s.disk.snapshot})
}

// appendToLog replaces the log in memory from index `from` on, and returns the new entries in raftsim's format.
func (s *server) appendToLog(from uint64, entries []entry) []logItem {
	check(s.storage.Append(convert[[]libraryEntry](entries)))
	s.configurations.replace(from, entries)
	items := s.itemsOf(entries)
	if s.logUpdate == nil || from < s.logUpdate.From {
		s.logUpdate = &logUpdate{From: from}
	}
	s.logUpdate.Entries = append(s.logUpdate.Entries[:from-s.logUpdate.From], items...)
	return items
}

func (s *server) itemsOf(entries []entry) []logItem {
	items := make([]logItem, len(entries))
	for position, logged := range entries {
		items[position] = s.itemOf(logged)
	}
	return items
}

func (s *server) itemOf(logged entry) logItem {
	if logged.Type != normalEntry {
		return logItem{logged.Term, encode(s.configurations.at(logged.Index).command(logged.Data))}
	}
	if len(logged.Data) == 0 {
		return logItem{term: logged.Term}
	}
	return logItem{logged.Term, logged.Data}
}

func entryOf(index uint64, item logItem) entry {
	if item.command != nil {
		if command := decode[configurationCommand](item.command); command.Voters != nil {
			return entry{Term: item.term, Index: index, Type: confChangeEntry, Data: command.Change}
		}
	}
	return entry{Term: item.term, Index: index, Data: item.command}
}

func voteOf(hard hardState) *string {
	if hard.Vote == 0 {
		return nil
	}
	name := nameOf(hard.Vote)
	return &name
}
