//go:build v3_6

// v3.6 was the first release outside etcd's repository.

package main

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

type (
	libraryConfig         = raft.Config
	libraryLogger         = raft.DefaultLogger
	libraryNode           = raft.RawNode
	libraryReady          = raft.Ready
	librarySnapshotStatus = raft.SnapshotStatus
	libraryStorage        = raft.MemoryStorage
	libraryMessageType    = pb.MessageType
	libraryConfState      = pb.ConfState
	libraryEntry          = pb.Entry
	libraryHardState      = pb.HardState
	libraryMessage        = pb.Message
	librarySnapshot       = pb.Snapshot
)

const (
	snapshotFinish  = raft.SnapshotFinish
	snapshotFailure = raft.SnapshotFailure
	confChangeEntry = int32(pb.EntryConfChangeV2)
)

var (
	newLibraryNode    = raft.NewRawNode
	newLibraryStorage = raft.NewMemoryStorage
)

func proposeChange(node *libraryNode, change confChange) error {
	return node.ProposeConfChange(convert[pb.ConfChangeV2](change))
}

func plainChange(change pb.ConfChangeV2) confChange {
	return convert[confChange](change)
}

func decodeChange(data []byte) (change pb.ConfChangeV2) {
	check(change.Unmarshal(data))
	return change
}
