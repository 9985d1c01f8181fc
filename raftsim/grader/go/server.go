// Package raftsim runs one life of one server of the MIT lab, in virtual time. It answers the calls of program.py.
package raftsim

import (
	"encoding/json"
	"fmt"
	"internal/synctest"
	"log"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"syscall"
	"time"
)

// The lock may be held during RPCs, but not for this long.
const deadlockAfter = 10 * time.Second

// Seconds of processor time for one life. They end an endless loop even if raftsim was killed meanwhile.
const longestLife = 120

type call struct {
	Call, ID, Sender        string
	Seed                    uint64 `json:",string"`
	Now, Stall              float64
	Peers                   []string
	Saved                   *struct{ Persister Persister }
	Message, Command, State json.RawMessage
	Index                   int
}

// A snapshot of the service. Raft sees it as bytes.
type snapshot struct {
	Index int
	State json.RawMessage
}

type raft interface {
	GetState() (int, bool)
	Start(command any) (int, int, bool)
}

// The labs have this from 2021 on.
type snapshotter interface{ Snapshot(int, []byte) }

// The labs of 2021 and 2022 have this.
type conditionalInstaller interface{ CondInstallSnapshot(int, int, []byte) bool }

// Only one goroutine runs at a time, until it blocks, so these variables need no lock.
var (
	rf       raft
	present  call     // the call that is being answered
	names    []string // of the servers, by their numbers in the lab
	me       int
	actions  [][]any
	promised = map[string]int{} // the index that Start returned for a command
	offered  *snapshot          // the applier gives it to Snapshot after the next command
	input    = json.NewDecoder(os.Stdin)
	answers  = json.NewEncoder(os.Stdout)
)

// init runs before that of the solution, which may already seed its random numbers with the time.
func init() {
	readCall()
	runtime.Seed(present.Seed)
	syscall.Setrlimit(syscall.RLIMIT_CPU, &syscall.Rlimit{Cur: longestLife, Max: longestLife})
	os.Stdout = os.Stderr
	log.SetFlags(0)                    // raftsim writes the time before each line
	os.Chdir(filepath.Dir(os.Args[0])) // for log files
}

// Serve answers calls until the input ends. makeRaft is the lab's function Make.
func Serve(makeRaft any) {
	began := time.Now()
	synctest.Run(func() {
		time.Sleep(time.Until(began))
		start(reflect.ValueOf(makeRaft))
		for accepted := new(bool); ; {
			synctest.Wait()
			answer(*accepted)
			before := present.Now
			readCall()
			passTime(seconds(present.Now - before))
			switch present.Call {
			case "receive":
				receive(present.Sender, present.Message)
			case "request":
				accepted = new(bool)
				go request(string(present.Command), accepted)
			case "snapshot":
				offer(&snapshot{present.Index, present.State})
			}
		}
	})
}

func readCall() {
	if present = (call{}); input.Decode(&present) != nil {
		os.Exit(0)
	}
}

// passTime never passes a timer: each timer is a call of its own, so that the rules see each change of the state.
// The clock of a paused server therefore stands still.
func passTime(passed time.Duration) {
	if next, isSet := nextTimer(); isSet && present.Call == "timeout" {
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

func start(makeRaft reflect.Value) {
	calls = int(present.Seed) << 20 // a reply to an earlier life answers no call
	names = slices.Sorted(slices.Values(append(present.Peers, present.ID)))
	me = slices.Index(names, present.ID)
	peers := []*ClientEnd{}
	for _, name := range names {
		peers = append(peers, &ClientEnd{name})
	}
	if present.Saved != nil {
		persister = present.Saved.Persister
		indexes, seen = persister.Indexes, persister.Seen
		if len(persister.Snapshot) > 0 { // the lab's tester reads it, too
			restore(persister.Snapshot, "")
		}
	}
	applyCh := reflect.MakeChan(reflect.ChanOf(reflect.BothDir, makeRaft.Type().In(3).Elem()), 0)
	go applier(applyCh)
	arguments := []reflect.Value{reflect.ValueOf(peers), reflect.ValueOf(me), reflect.ValueOf(&persister), applyCh}
	rf = makeRaft.Call(arguments)[0].Interface().(raft)
	findFields()
	if savedInMake {
		persister.report("")
	}
}

func request(command string, accepted *bool) {
	*accepted = true // as long as Start has not returned
	indexes[commandID(command)] = unplaced
	index, _, isLeader := rf.Start(command)
	if *accepted = isLeader; isLeader {
		promised[command] = index
	} else {
		delete(indexes, commandID(command))
	}
}

// offer calls Snapshot now, or lets the applier call it, as the lab's tester does: meanwhile applyCh is not read.
func offer(taken *snapshot) {
	if offered = taken; chance(2) {
		go takeSnapshot()
	}
}

func takeSnapshot() {
	if taken := offered; taken != nil {
		offered = nil
		data, _ := json.Marshal(taken)
		rf.(snapshotter).Snapshot(taken.Index, data)
	}
}

func applier(applyCh reflect.Value) {
	restored := 0
	for value := range applyCh.Seq() {
		var message struct {
			CommandValid, SnapshotValid               bool
			Command                                   any
			Snapshot                                  []byte
			CommandIndex, SnapshotTerm, SnapshotIndex int
		}
		copyFields(reflect.ValueOf(&message).Elem(), value)
		installer, asks := rf.(conditionalInstaller)
		index := message.CommandIndex
		switch {
		case message.SnapshotValid:
			if !asks || installer.CondInstallSnapshot(message.SnapshotTerm, message.SnapshotIndex, message.Snapshot) {
				restored = restore(message.Snapshot, places["apply"])
			}
		case message.CommandValid && !(asks && index <= restored): // that tester skips commands that a snapshot overtook
			command, _ := message.Command.(string)
			if command != "" && index < 1 {
				fail("a command is applied with the index %d, but the lab counts from 1", index)
			}
			if given, ok := promised[command]; ok && given != index {
				fail("Start returned the index %d for a command that is applied with the index %d", given, index)
			}
			act("apply", index, commandJSON(command), places["apply"])
			takeSnapshot()
		}
	}
}

func copyFields(to, from reflect.Value) {
	for i := range to.NumField() {
		if field := from.FieldByName(to.Type().Field(i).Name); field.IsValid() {
			to.Field(i).Set(field)
		}
	}
}

func restore(data []byte, place string) (index int) {
	var restored snapshot
	if json.Unmarshal(data, &restored) != nil {
		fail("applyCh got a snapshot of %d bytes that was never given to Snapshot", len(data))
	}
	offered = nil
	act("restore", restored.Index, restored.State, place)
	return restored.Index
}

func answer(accepted bool) {
	state := changedState()
	if next, isSet := nextTimer(); isSet {
		actions = slices.Insert(actions, 0, []any{"set_timer", next.Seconds()})
	}
	_, snapshots := rf.(snapshotter)
	answer := map[string]any{"do": actions, "accepted": accepted, "state": state, "snapshots": snapshots}
	if err := answers.Encode(answer); err != nil {
		fail("the log or a message has a command that was never given to Start: %v", err)
	}
	actions = nil
}

func act(action ...any) { actions = append(actions, action) }

// fail ends the server for a mistake that no rule of raftsim would name.
func fail(format string, arguments ...any) {
	fmt.Fprintf(os.Stderr, "\nfatal error: "+format+"\n", arguments...)
	os.Exit(1)
}

func seconds(count float64) time.Duration { return time.Duration(count * float64(time.Second)) }
