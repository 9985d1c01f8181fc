package main

import (
	"slices"
	"strings"
)

// stateMachine mirrors raftsim's key-value store, so that a leader can take a snapshot whenever the library needs one.
type stateMachine struct {
	applied uint64
	rows    [][3]any // key, value, and the index of the last write, sorted by key
}

func (machine *stateMachine) apply(committed entry) {
	machine.applied = committed.Index
	if committed.Type != normalEntry || len(committed.Data) == 0 {
		return
	}
	command := decode[struct{ Op, Key, Value string }](committed.Data)
	if command.Op != "put" {
		return
	}
	position, exists := slices.BinarySearchFunc(machine.rows, command.Key, func(row [3]any, key string) int {
		return strings.Compare(row[0].(string), key)
	})
	if !exists {
		machine.rows = slices.Insert(machine.rows, position, [3]any{})
	}
	machine.rows[position] = [3]any{command.Key, command.Value, committed.Index}
}

func (machine *stateMachine) state() []byte {
	return encode(append([][3]any{}, machine.rows...))
}

func (machine *stateMachine) restore(index uint64, state []byte) {
	*machine = stateMachine{index, decode[[][3]any](state)}
}
