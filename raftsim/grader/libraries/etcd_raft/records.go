package main

import (
	"encoding/json"
	"strconv"
)

// The library's protocol buffers are values in some releases and pointers in others, but their JSON names have stayed
// the same. So the adapter works with these plain records, and converts them through JSON.

type entry struct {
	Term  uint64
	Index uint64
	Type  int32
	Data  []byte
}

type hardState struct {
	Term   uint64 `json:"term"`
	Vote   uint64 `json:"vote"`
	Commit uint64 `json:"commit"`
}

type snapshot struct {
	Data     []byte           `json:"data"`
	Metadata snapshotMetadata `json:"metadata"`
}

type snapshotMetadata struct {
	Index     uint64    `json:"index"`
	Term      uint64    `json:"term"`
	ConfState confState `json:"conf_state"`
}

type confState struct {
	Voters         []uint64 `json:"voters,omitempty"`
	Learners       []uint64 `json:"learners,omitempty"`
	VotersOutgoing []uint64 `json:"voters_outgoing,omitempty"`
	LearnersNext   []uint64 `json:"learners_next,omitempty"`
	AutoLeave      bool     `json:"auto_leave,omitempty"`
}

type confChange struct {
	Transition int32          `json:"transition"`
	Changes    []singleChange `json:"changes"`
}

type singleChange struct {
	Type   int32  `json:"type"`
	NodeID uint64 `json:"node_id"`
}

type message struct {
	Type     libraryMessageType `json:"type"`
	To       uint64             `json:"to"`
	Term     uint64             `json:"term"`
	LogTerm  uint64             `json:"logTerm"`
	Index    uint64             `json:"index"`
	Entries  []entry            `json:"entries"`
	Commit   uint64             `json:"commit"`
	Reject   bool               `json:"reject"`
	Snapshot snapshot           `json:"snapshot"`
}

// Values of the library's enums, which are part of its wire format.
const (
	normalEntry   = 0
	addNode       = 0
	removeNode    = 1
	addLearner    = 3
	jointImplicit = 1
)

func convert[T any](value any) T {
	return decode[T](encode(value))
}

func encode(value any) []byte {
	data, err := json.Marshal(value)
	check(err)
	return data
}

func decode[T any](data []byte) (value T) {
	check(json.Unmarshal(data, &value))
	return value
}

// The server that raftsim calls n3 has the ID 3, which is how it appears in the library's log lines.
func idOf(name string) uint64 {
	id, err := strconv.ParseUint(name[1:], 10, 64)
	check(err)
	return id
}

func nameOf(id uint64) string {
	return "n" + strconv.FormatUint(id, 10)
}
