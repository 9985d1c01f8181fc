// Package raftsim runs one incarnation of an MIT lab server in virtual time. It responds to calls from program.py.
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

// The time after which a held lock is treated as a deadlock. It's long because a solution may hold its lock during an
// RPC.
const deadlockAfter = 10 * time.Second

// The CPU time limit for one incarnation, in seconds. It stops an infinite loop even if raftsim itself has been killed.
const cpuLimit = 120

type call struct {
	Call, ID, Sender        string
	Seed                    uint64 `json:",string"`
	Now, Stall              float64
	Peers                   []string
	Saved                   *struct{ Persister Persister }
	Message, Command, State json.RawMessage
	Index                   int
}

// A snapshot holds the service's state. Raft only sees it as opaque bytes.
type snapshot struct {
	Index int
	State json.RawMessage
}

type raft interface {
	GetState() (int, bool)
	Start(command any) (int, int, bool)
}

// The Snapshot method was added in the 2021 lab.
type snapshotter interface{ Snapshot(int, []byte) }

// Only the 2021 and 2022 labs have CondInstallSnapshot.
type conditionalInstaller interface{ CondInstallSnapshot(int, int, []byte) bool }

// These variables don't need a lock, because only one goroutine runs at a time and it runs until it blocks.
var (
	rf       raft
	current  call     // the call being handled
	names    []string // server names, indexed by the lab's peer number
	me       int
	actions  [][]any
	promised = map[string]int{} // the index that Start returned for each command
	offered  *snapshot          // the applier passes this to Snapshot after the next command
	input    = json.NewDecoder(os.Stdin)
	output   = json.NewEncoder(os.Stdout)
)

// init runs before the solution's own init functions, which may use the time to seed their random numbers.
func init() {
	readCall()
	runtime.Seed(current.Seed)
	syscall.Setrlimit(syscall.RLIMIT_CPU, &syscall.Rlimit{Cur: cpuLimit, Max: cpuLimit})
	os.Stdout = os.Stderr
	log.SetFlags(0)                    // raftsim adds its own timestamp to each line
	os.Chdir(filepath.Dir(os.Args[0])) // keep log files out of the solution's directory
}

// Serve handles calls until stdin is closed. makeRaft is the lab's Make function.
func Serve(makeRaft any) {
	startTime := time.Now()
	synctest.Run(func() {
		time.Sleep(time.Until(startTime))
		start(reflect.ValueOf(makeRaft))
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
	})
}

func readCall() {
	if current = (call{}); input.Decode(&current) != nil {
		os.Exit(0)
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

func start(makeRaft reflect.Value) {
	calls = int(current.Seed) << 20 // keep replies to an earlier incarnation from matching a new call
	names = slices.Sorted(slices.Values(append(current.Peers, current.ID)))
	me = slices.Index(names, current.ID)
	peers := []*ClientEnd{}
	for _, name := range names {
		peers = append(peers, &ClientEnd{name})
	}
	if current.Saved != nil {
		persister = current.Saved.Persister
		indexes, seen = persister.Indexes, persister.Seen
		if len(persister.Snapshot) > 0 { // the lab's tester also restores the snapshot on startup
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
	*accepted = true // treat the command as accepted until Start returns
	indexes[commandID(command)] = unplaced
	index, _, isLeader := rf.Start(command)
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
		rf.(snapshotter).Snapshot(snap.Index, data)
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
		installer, isConditional := rf.(conditionalInstaller)
		index := message.CommandIndex
		switch {
		case message.SnapshotValid:
			if !isConditional || installer.CondInstallSnapshot(message.SnapshotTerm, message.SnapshotIndex, message.Snapshot) {
				restored = restore(message.Snapshot, places["apply"])
			}
		case message.CommandValid && !(isConditional && index <= restored): // those labs' testers skip commands covered by a snapshot
			command, _ := message.Command.(string)
			if command != "" && index < 1 {
				fail("a command was applied at index %d, but the lab's log indexes start at 1", index)
			}
			if promisedIndex, ok := promised[command]; ok && promisedIndex != index {
				fail("Start returned index %d for a command, but it was applied at index %d", promisedIndex, index)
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
		fail("applyCh received a %d-byte snapshot that was never passed to Snapshot", len(data))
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
	_, snapshots := rf.(snapshotter)
	response := map[string]any{"do": actions, "accepted": accepted, "state": state, "snapshots": snapshots}
	if err := output.Encode(response); err != nil {
		fail("the log or a message contains a command that was never passed to Start: %v", err)
	}
	actions = nil
}

func act(action ...any) { actions = append(actions, action) }

// fail exits with an error. It's for bugs that none of raftsim's invariants would report.
func fail(format string, arguments ...any) {
	fmt.Fprintf(os.Stderr, "\nfatal error: "+format+"\n", arguments...)
	os.Exit(1)
}

func seconds(count float64) time.Duration { return time.Duration(count * float64(time.Second)) }
