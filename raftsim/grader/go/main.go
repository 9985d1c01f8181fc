// Package raftsim runs an MIT lab solution in virtual time. The first line of input selects one of two modes:
//
//   - "start" runs one incarnation of one server, which responds to calls from program.py. See server.go.
//   - "check" runs a whole cluster through one of the lab checks. See check_cluster.go.
//
// None of the variables need a lock, because only one goroutine runs at a time and it runs until it blocks.
package raftsim

import (
	cryptorand "crypto/rand"
	"encoding/json"
	"fmt"
	"internal/runtime/exithook"
	"internal/synctest"
	"log"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strconv"
	"syscall"
	"time"
)

// The CPU time limit for one process, in seconds. It stops an infinite loop even if raftsim itself has been killed.
const cpuLimit = 120

type call struct {
	Call, ID, Sender, Check string
	Seed                    uint64 `json:",string"`
	Now, Stall              float64
	Peers                   []string
	Saved                   *struct{ Persister disk }
	Message, Command, State json.RawMessage
	Index                   int
}

// Start and Snapshot are called by reflection, because a solution may give the types of their parameters its own names.
type raft interface{ GetState() (int, bool) }

// Only the testers from 2021 and 2022 call CondInstallSnapshot.
type conditionalInstaller interface{ CondInstallSnapshot(int, int, []byte) bool }

var (
	solutionDir = os.Args[1]
	year, _     = strconv.Atoi(os.Args[2]) // the version of the lab
	makeRaft    reflect.Value              // the solution's Make function
	raftType    reflect.Type               // the type of the value that Make returns
	current     call                       // the call being handled
	input       = json.NewDecoder(os.Stdin)
	responses   = os.Stdout
	output      = json.NewEncoder(responses)
)

// init runs before the solution's own init functions, which may use the time to seed their random numbers.
func init() {
	readCall()
	runtime.Seed(current.Seed)
	cryptorand.Reader = seededReader{}
	syscall.Setrlimit(syscall.RLIMIT_CPU, &syscall.Rlimit{Cur: cpuLimit, Max: cpuLimit})
	exithook.Add(exithook.Hook{F: reportExit, RunOnFailure: true})
	os.Stdout = os.Stderr
	log.SetFlags(0)                    // raftsim adds its own timestamp to each line
	os.Chdir(filepath.Dir(os.Args[0])) // keep log files out of the solution's directory
}

// reportExit runs when the solution calls os.Exit or log.Fatal. raftsim itself uses syscall.Exit, which skips it.
func reportExit() { fail(place(), "the solution exited the program") }

type seededReader struct{}

func (seededReader) Read(buffer []byte) (int, error) {
	for i := range buffer {
		buffer[i] = byte(rand.Uint32())
	}
	return len(buffer), nil
}

// Main runs the solution, given its Make function.
func Main(make any) {
	makeRaft = reflect.ValueOf(make)
	startTime := time.Now()
	synctest.Run(func() {
		time.Sleep(time.Until(startTime))
		if current.Call == "check" {
			runCheck(current.Check)
		} else {
			serve()
		}
	})
}

func readCall() {
	if current = (call{}); input.Decode(&current) != nil {
		syscall.Exit(0)
	}
}

func newApplyCh() reflect.Value {
	return reflect.MakeChan(reflect.ChanOf(reflect.BothDir, makeRaft.Type().In(3).Elem()), 0)
}

// callMake creates a server whose RPCs to each peer go through the corresponding link.
func callMake(links []link, me int, persister, applyCh reflect.Value) raft {
	peers := reflect.MakeSlice(makeRaft.Type().In(0), 0, len(links))
	for _, link := range links {
		end := reflect.New(peers.Type().Elem().Elem())
		privateField(end, "endname").Set(reflect.ValueOf(link))
		peers = reflect.Append(peers, end)
	}
	number := reflect.ValueOf(me).Convert(makeRaft.Type().In(1))
	server := makeRaft.Call([]reflect.Value{peers, number, persister, applyCh})[0].Interface().(raft)
	raftType = reflect.TypeOf(server)
	return server
}

func callStart(server raft, command any) (index, term int, isLeader bool) {
	results := reflect.ValueOf(server).MethodByName("Start").Call([]reflect.Value{reflect.ValueOf(command)})
	return number(results[0]), number(results[1]), results[2].Bool()
}

// canSnapshot reports whether the solution has the Snapshot method that was added in the 2021 lab.
func canSnapshot(server raft) bool {
	method := reflect.ValueOf(server).MethodByName("Snapshot")
	if year < 2021 || !method.IsValid() || method.Type().NumIn() != 2 {
		return false
	}
	return method.Type().In(0) == reflect.TypeFor[int]() && reflect.TypeFor[[]byte]().AssignableTo(method.Type().In(1))
}

func callSnapshot(server raft, index int, data []byte) {
	reflect.ValueOf(server).MethodByName("Snapshot").Call([]reflect.Value{reflect.ValueOf(index), reflect.ValueOf(data)})
}

// acceptsSnapshot reports whether the service switches to a snapshot that it received on applyCh.
func acceptsSnapshot(server raft, message applyMsg) bool {
	installer, isConditional := server.(conditionalInstaller)
	if !isConditional || year > 2022 {
		return true
	}
	return installer.CondInstallSnapshot(message.SnapshotTerm, message.SnapshotIndex, message.Snapshot)
}

// fail exits with an error at a place in the solution. It's for bugs that none of raftsim's invariants would report.
func fail(place, format string, arguments ...any) {
	fmt.Fprintf(os.Stderr, "\nfatal error: %s\nraftsim place: %s\n", fmt.Sprintf(format, arguments...), place)
	syscall.Exit(1)
}

func seconds(count float64) time.Duration { return time.Duration(count * float64(time.Second)) }

func chance(oneIn int) bool { return rand.IntN(oneIn) == 0 }
