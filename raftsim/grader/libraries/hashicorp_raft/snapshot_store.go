package main

// This file implements the snapshot store. Like the library's FileSnapshotStore, it doesn't block the other stores.

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/hashicorp/raft"
)

const retainedSnapshots = 2

type storedSnapshot struct {
	Meta raft.SnapshotMeta
	Data []byte
}

type snapshotSink struct {
	bytes.Buffer
	meta raft.SnapshotMeta
}

func (d *disk) Create(
	version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64, _ raft.Transport,
) (raft.SnapshotSink, error) {
	d.Created++
	id := fmt.Sprintf("%d-%d-%06d", term, index, d.Created)
	return &snapshotSink{meta: raft.SnapshotMeta{
		Version: version, ID: id, Index: index, Term: term, Configuration: members, ConfigurationIndex: membersIndex,
	}}, nil
}

func (s *snapshotSink) ID() string    { return s.meta.ID }
func (s *snapshotSink) Cancel() error { return nil }

// Close keeps the snapshots with the highest term and index, because the last one to be written may be an old one.
func (s *snapshotSink) Close() error {
	awaitDisk()
	s.meta.Size = int64(s.Len())
	all := append(store.Snapshots, storedSnapshot{s.meta, s.Bytes()})
	slices.SortFunc(all, newestFirst)
	store.Snapshots = all[:min(len(all), retainedSnapshots)]
	store.save()
	return nil
}

func newestFirst(a, b storedSnapshot) int {
	return cmp.Or(cmp.Compare(b.Meta.Term, a.Meta.Term), cmp.Compare(b.Meta.Index, a.Meta.Index), cmp.Compare(b.Meta.ID, a.Meta.ID))
}

func (d *disk) snapshotIndex() uint64 {
	if len(d.Snapshots) == 0 {
		return 0
	}
	return d.Snapshots[0].Meta.Index
}

// noteSupersededEntry points out an entry that the server should have discarded when it installed its newest snapshot.
func (d *disk) noteSupersededEntry() {
	for _, entry := range d.Entries {
		conflicts := entry.Index == d.snapshotIndex() && entry.Term != d.Snapshots[0].Meta.Term
		if conflicts || entry.Index > reported.last() {
			note("the log store still has entry %d from term %d, which conflicts with the snapshot", entry.Index, entry.Term)
			return
		}
	}
}

func (d *disk) List() (all []*raft.SnapshotMeta, _ error) {
	for _, snapshot := range d.Snapshots {
		all = append(all, &snapshot.Meta)
	}
	return all, nil
}

func (d *disk) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	for _, snapshot := range d.Snapshots {
		if snapshot.Meta.ID == id {
			return &snapshot.Meta, io.NopCloser(bytes.NewReader(snapshot.Data)), nil
		}
	}
	return nil, nil, os.ErrNotExist
}
