package main

import (
	"encoding/json"
	"slices"
)

// applicationStorage adds the two things that MemoryStorage leaves to the application.
type applicationStorage struct {
	*libraryStorage
	server *server
}

// InitialState provides the configuration that precedes the log, even if there's no snapshot yet.
func (storage applicationStorage) InitialState() (libraryHardState, libraryConfState, error) {
	hard, _, err := storage.libraryStorage.InitialState()
	return hard, convert[libraryConfState](storage.server.configurations[0].applied), err
}

// Snapshot captures the current state, as etcd's server does. A new member would reject a snapshot that predates it.
func (storage applicationStorage) Snapshot() (librarySnapshot, error) {
	s := storage.server
	return convert[librarySnapshot](s.snapshotAt(s.machine.applied, s.machine.state())), nil
}

func (s *server) snapshotAt(index uint64, state []byte) snapshot {
	term, err := s.storage.Term(index)
	check(err)
	return snapshot{state, snapshotMetadata{index, term, s.configurations.at(index).applied}}
}

// compact saves a snapshot that raftsim has taken, and discards the entries that it covers.
func (s *server) compact(index uint64, state json.RawMessage) {
	s.saveSnapshot(s.snapshotAt(index, state))
	first, err := s.storage.FirstIndex()
	check(err)
	if index >= first+s.settings.TrailingEntries {
		check(s.storage.Compact(index - s.settings.TrailingEntries))
	}
}

func (s *server) saveSnapshot(taken snapshot) {
	s.disk.snapshot, s.disk.snapshotIndex = string(encode(taken)), taken.Metadata.Index
	s.save()
}

// restore replaces the log and the state machine with a snapshot that's on disk.
func (s *server) restore(saved snapshot) {
	index := saved.Metadata.Index
	check(s.storage.ApplySnapshot(convert[librarySnapshot](saved)))
	s.disk.snapshotIndex = index
	s.configurations.reset(index, saved.Metadata.ConfState)
	s.machine.restore(index, saved.Data)
	s.logUpdate = &logUpdate{From: index + 1}
	s.do("restore", index, json.RawMessage(saved.Data))
}

// snapshotTransfer is a snapshot in flight. The library must be told whether it arrived, so the recipient sends a
// receipt, like the HTTP response in etcd's transport.
type snapshotTransfer struct {
	peer, index uint64
	deadline    int // in ticks
}

func (s *server) awaitReceipt(peer, index uint64) {
	s.transfers = slices.DeleteFunc(s.transfers, func(earlier snapshotTransfer) bool { return earlier.peer == peer })
	s.transfers = append(s.transfers, snapshotTransfer{peer, index, s.ticks + electionTicks})
}

func (s *server) onReceipt(peer, index uint64) {
	s.endTransfers(snapshotFinish, func(sent snapshotTransfer) bool { return sent.peer == peer && sent.index == index })
}

func (s *server) expireTransfers() {
	s.endTransfers(snapshotFailure, func(sent snapshotTransfer) bool { return sent.deadline <= s.ticks })
}

func (s *server) endTransfers(status librarySnapshotStatus, hasEnded func(snapshotTransfer) bool) {
	for _, sent := range s.transfers {
		if hasEnded(sent) {
			s.node.ReportSnapshot(sent.peer, status)
		}
	}
	s.transfers = slices.DeleteFunc(s.transfers, hasEnded)
}
