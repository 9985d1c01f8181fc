package raftsim

// This file runs one incarnation of a server, and responds to calls from program.py.

import (
	"encoding/json"
	"internal/synctest"
	"reflect"
	"runtime"
	"slices"
	"time"
)

// The time after which a held lock is treated as a deadlock. It's long because a solution may hold its lock during an
// RPC.
const deadlockAfter = 10 * time.Second

// A snapshot holds the service's state. Raft only sees it as opaque bytes.
type snapshot struct {
	Index int
	State json.RawMessage
}

var (
	rf       raft
	made     chan struct{} // closed when Make has returned
	names    []string      // server names, indexed by the lab's peer number
	me       int
	actions  [][]any
	promised = map[string]int{} // the index that Start returned for each command
	offered  *snapshot          // the applier passes this to Snapshot after the next command

	takesSnapshots bool
)

// serve handles calls until stdin is closed.
func serve() {
	start()
	for accepted := new(bool); ; {
		synctest.Wait()
		respond(*accepted)
		before := current.Now
		readCall()
		passTime(seconds(current.Now - before))
		switch current.Call {
		case "receive":
			receive(current.Sender, current.Message)
		case "request":
			accepted = new(bool)
			go request(string(current.Command), accepted)
		case "snapshot":
			offer(&snapshot{current.Index, current.State})
		}
	}
}

// passTime advances the clock, but never past a timer. Each timer fires in a separate call so that the checkers see
// every state change. As a result, a paused server's clock stands still.
func passTime(passed time.Duration) {
	if next, isSet := nextTimer(); isSet && current.Call == "timeout" {
		passed = next
	} else if isSet {
		passed = min(passed, next-1)
	}
	time.Sleep(passed)
}

func nextTimer() (time.Duration, bool) {
	when := runtime.NextTimer()
	return time.Until(time.Unix(0, when)), when != 0
}

func start() {
	calls = int(current.Seed) << 20 // keep replies to an earlier incarnation from matching a new call
	names = slices.Sorted(slices.Values(append(current.Peers, current.ID)))
	me = slices.Index(names, current.ID)
	links := []link{}
	for _, name := range names {
		links = append(links, linkTo(name))
	}
	if current.Saved != nil {
		persister = current.Saved.Persister
		indexes, seen = persister.Indexes, persister.Seen
		if len(persister.Snapshot) > 0 { // the lab's tester also restores the snapshot on startup
			restore(persister.Snapshot, persister.SavedAt)
		}
	}
	made, onSave = make(chan struct{}), persister.save
	applyCh := newApplyCh()
	go applier(applyCh)
	rf = callMake(links, me, newPersister(persister.State, persister.Snapshot), applyCh)
	takesSnapshots = canSnapshot(rf)
	close(made)
	findFields()
	if savedInMake {
		persister.report(persister.SavedAt)
	}
}

func request(command string, accepted *bool) {
	*accepted = true // treat the command as accepted until Start returns
	indexes[commandID(command)] = unplaced
	index, _, isLeader := callStart(rf, command)
	if *accepted = isLeader; isLeader {
		promised[command] = index
	} else {
		delete(indexes, commandID(command))
	}
}

// offer either calls Snapshot immediately or leaves it to the applier. The lab's tester does the latter, which means
// that nothing reads from applyCh during the call.
func offer(snap *snapshot) {
	if offered = snap; chance(2) {
		go takeSnapshot()
	}
}

func takeSnapshot() {
	if snap := offered; snap != nil {
		offered = nil
		data, _ := json.Marshal(snap)
		callSnapshot(rf, snap.Index, data)
	}
}

func applier(applyCh reflect.Value) {
	restored := 0
	for value := range applyCh.Seq() {
		message, applyPlace := readApplyMsg(value), serverMarks["apply"].String()
		index := message.CommandIndex
		switch {
		case message.SnapshotValid:
			if acceptsSnapshot(rf, message) {
				restored = restore(message.Snapshot, applyPlace)
			}
		case message.CommandValid && !(year <= 2021 && restored > 0 && index <= restored): // that tester skips commands in a snapshot
			command, _ := message.Command.(string)
			if command != "" && index < 1 {
				fail(applyPlace, "a command was applied at index %d, but the lab's log indexes start at 1", index)
			}
			if promisedIndex, ok := promised[command]; ok && promisedIndex != index {
				fail(methodPlace("Start"), "Start returned index %d for a command, but it was applied at index %d", promisedIndex, index)
			}
			act("apply", index, commandJSON(command), applyPlace)
			takeSnapshot()
		}
	}
}

func restore(data []byte, place string) (index int) {
	var restored snapshot
	if json.Unmarshal(data, &restored) != nil {
		fail(place, "the service received a %d-byte snapshot that was never passed to Snapshot", len(data))
	}
	offered = nil
	act("restore", restored.Index, restored.State, place)
	return restored.Index
}

func respond(accepted bool) {
	state := changedState()
	if next, isSet := nextTimer(); isSet {
		actions = slices.Insert(actions, 0, []any{"set_timer", next.Seconds()})
	}
	response := map[string]any{"do": actions, "accepted": accepted, "state": state, "snapshots": takesSnapshots}
	if err := output.Encode(response); err != nil {
		fail(serverMarks["log"].String(), "the log or a message contains a command that was never passed to Start: %v", err)
	}
	actions = nil
}

func act(action ...any) { actions = append(actions, action) }
