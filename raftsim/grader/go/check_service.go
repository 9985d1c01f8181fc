package raftsim

// This file is the service that reads applyCh during the lab checks.

import (
	"encoding/json"
	"fmt"
	"reflect"
)

const snapshotInterval = 10

// A serviceSnapshot holds the commands up to Index. The checks that take snapshots only use integers as commands.
type serviceSnapshot struct {
	Index    int
	Commands map[int]int
}

func (c *cluster) applier(r *incarnation, applyCh reflect.Value) {
	for value := range applyCh.Seq() {
		message := readApplyMsg(value)
		switch {
		case r.isKilled():
		case c.takesSnapshots && message.SnapshotValid:
			c.install(r, message)
		case message.CommandValid && !(c.takesSnapshots && year == 2021 && message.CommandIndex <= r.lastApplied):
			c.apply(r, message.CommandIndex, message.Command)
		}
	}
}

func (c *cluster) apply(r *incarnation, index int, command any) {
	_, hasPrevious := r.applied[index-1]
	mustBeNext := c.takesSnapshots && year >= 2022
	if index > 1 && !hasPrevious || mustBeNext && index != r.lastApplied+1 {
		c.violate(r.applyPlace(), "%s applied index %d when the next index was %d", r.name, index, r.lastApplied+1)
	}
	for _, other := range c.servers {
		if earlier, exists := other.applied[index]; exists && !reflect.DeepEqual(earlier, command) {
			c.violate(r.commitPlace(), "%s applied %s at index %d, where %s had applied %s", r.name, short(command), index, other.name, short(earlier))
		}
	}
	r.applied[index], r.lastApplied = command, index
	if c.takesSnapshots && (index+1)%snapshotInterval == 0 && canSnapshot(r.raft) {
		data := r.snapshot(index)
		r.call("Snapshot", func() { callSnapshot(r.raft, index, data) })
	}
}

func (r *incarnation) snapshot(index int) []byte {
	saved := serviceSnapshot{index, map[int]int{}}
	for i := 1; i <= index; i++ {
		if command, isNumber := r.applied[i].(int); isNumber && (year >= 2022 || i == index) {
			saved.Commands[i] = command
		}
	}
	data, _ := json.Marshal(saved)
	return data
}

func (c *cluster) install(r *incarnation, message applyMsg) {
	accepted, place := false, r.applyPlace()
	r.call("CondInstallSnapshot", func() { accepted = acceptsSnapshot(r.raft, message) })
	if !accepted || r.isKilled() {
		return
	}
	if c.restore(r, message.Snapshot, place); r.lastApplied != message.SnapshotIndex {
		c.violate(place, "%s applied the snapshot for index %d with SnapshotIndex set to %d", r.name, r.lastApplied, message.SnapshotIndex)
	}
}

func (c *cluster) restore(r *incarnation, data []byte, place string) {
	var saved serviceSnapshot
	if json.Unmarshal(data, &saved) != nil {
		c.violate(place, "%s gave the service a %d-byte snapshot that was never passed to Snapshot", r.name, len(data))
	}
	r.applied, r.lastApplied = map[int]any{}, saved.Index
	for index, command := range saved.Commands {
		r.applied[index] = command
	}
}

// holders returns the number of servers that have applied an index, and the command there.
func (c *cluster) holders(index int) (count int, command any) {
	for _, s := range c.servers {
		if applied, exists := s.applied[index]; exists {
			count, command = count+1, applied
		}
	}
	return count, command
}

func short(command any) string { return fmt.Sprintf("%.20s", fmt.Sprint(command)) }
