package raftsim

// This file accesses the solution's own Persister, whose private fields are the same in every year of the lab.

import (
	"bytes"
	"reflect"
)

// onSave is called after each write to a persister.
var onSave func(persister reflect.Value)

// Saved is deferred by every method that writes to a Persister.
func Saved(persister any) { onSave(reflect.ValueOf(persister)) }

func newPersister(state, snapshot []byte) reflect.Value {
	persister := reflect.New(makeRaft.Type().In(2).Elem())
	privateField(persister, "raftstate").SetBytes(bytes.Clone(state))
	privateField(persister, "snapshot").SetBytes(bytes.Clone(snapshot))
	return persister
}

func persisted(persister reflect.Value) (state, snapshot []byte) {
	return privateField(persister, "raftstate").Bytes(), privateField(persister, "snapshot").Bytes()
}
