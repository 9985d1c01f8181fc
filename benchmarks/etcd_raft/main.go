// This program simulates a cluster of etcd-io/raft nodes on one thread, for benchmarks.simulation.
//
// Its argument is a `load` in JSON. It prints a `result` in JSON.
package main

import (
	"container/heap"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"runtime"
	"strings"
	"syscall"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// load has the values that the same run has in raftsim. Times are in virtual seconds.
type load struct {
	Servers         int     `json:"servers"`
	Seed            uint64  `json:"seed"`
	Start           float64 `json:"start_s"` // when the writes and the measurement begin
	Duration        float64 `json:"for_s"`
	Heartbeat       float64 `json:"heartbeat_s"`
	ElectionTimeout float64 `json:"election_timeout_s"` // the minimum, which is half the maximum
	MeanDelay       float64 `json:"mean_delay_s"`
	Loss            float64 `json:"loss"`
	MinSync         float64 `json:"sync_min_s"`
	MaxSync         float64 `json:"sync_max_s"`
	WriteInterval   float64 `json:"write_interval_s"`
	Keys            int     `json:"keys"`
	CompactEntries  uint64  `json:"compact_entries"`
	TrailingEntries uint64  `json:"trailing_entries"`
}

type result struct {
	CPUSeconds float64 `json:"seconds"`
	Writes     int     `json:"writes"` // the most that any server has applied
	Deliveries int     `json:"deliveries"`
}

type event struct {
	time   float64
	action func()
}

type queue []event

func (q queue) Len() int           { return len(q) }
func (q queue) Less(i, j int) bool { return q[i].time < q[j].time }
func (q queue) Swap(i, j int)      { q[i], q[j] = q[j], q[i] }
func (q *queue) Push(item any)     { *q = append(*q, item.(event)) }

func (q *queue) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}

type cluster struct {
	load    load
	random  *rand.Rand
	now     float64
	events  queue
	servers []*server
	leader  *server
	result  result
}

type server struct {
	*cluster
	node      *raft.RawNode
	storage   *raft.MemoryStorage
	isSyncing bool
	values    map[string]string
	writes    int
}

func newCluster(load load) *cluster {
	c := &cluster{load: load, random: rand.New(rand.NewPCG(load.Seed, 0))}
	var voters []uint64
	for number := range load.Servers {
		voters = append(voters, uint64(number+1))
	}
	for _, id := range voters {
		storage := raft.NewMemoryStorage()
		first := &pb.SnapshotMetadata{Index: new(uint64(1)), Term: new(uint64(1)), ConfState: &pb.ConfState{Voters: voters}}
		check(storage.ApplySnapshot(&pb.Snapshot{Metadata: first}))
		node, err := raft.NewRawNode(&raft.Config{
			ID:              id,
			ElectionTick:    int(load.ElectionTimeout/load.Heartbeat + 0.5),
			HeartbeatTick:   1,
			Storage:         storage,
			MaxSizePerMsg:   1 << 20,
			MaxInflightMsgs: 64,
			CheckQuorum:     true,
			PreVote:         true,
			Logger:          &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
		})
		check(err)
		s := &server{cluster: c, node: node, storage: storage, values: map[string]string{}}
		c.servers = append(c.servers, s)
		c.after(c.random.Float64()*load.Heartbeat, s.tick)
	}
	return c
}

func (c *cluster) after(delay float64, action func()) {
	heap.Push(&c.events, event{c.now + delay, action})
}

func (c *cluster) runUntil(end float64) {
	for c.events[0].time <= end {
		next := heap.Pop(&c.events).(event)
		c.now = next.time
		next.action()
	}
}

// write sends a write to the leader, and schedules the next one. A write that's dropped isn't counted or retried.
func (c *cluster) write() {
	c.after(c.random.ExpFloat64()*c.load.WriteInterval, c.write)
	data := fmt.Appendf(nil, "load/%d=%d", c.random.IntN(c.load.Keys), c.random.Uint32())
	if c.leader != nil && c.leader.node.Propose(data) == nil {
		c.leader.turn()
	}
}

func (c *cluster) send(messages []*pb.Message) {
	for _, message := range messages {
		if c.random.Float64() < c.load.Loss {
			continue
		}
		c.after(c.random.ExpFloat64()*c.load.MeanDelay, func() {
			c.result.Deliveries++
			receiver := c.servers[message.GetTo()-1]
			check(receiver.node.Step(message))
			receiver.turn()
		})
	}
}

func (s *server) tick() {
	s.after(s.load.Heartbeat, s.tick)
	s.node.Tick()
	s.turn()
}

// turn handles the node's output. Like raftsim's leader, this one sends its entries while it syncs them.
func (s *server) turn() {
	for !s.isSyncing && s.node.HasReady() {
		ready := s.node.Ready()
		if ready.SoftState != nil && ready.RaftState == raft.StateLeader {
			s.leader = s
		} else if ready.SoftState != nil && s.leader == s {
			s.leader = nil
		}
		replies := ready.Messages
		if s.leader == s {
			s.send(ready.Messages)
			replies = nil
		}
		if !ready.MustSync {
			s.finish(ready, replies)
			continue
		}
		s.isSyncing = true
		s.after(s.load.MinSync+(s.load.MaxSync-s.load.MinSync)*s.random.Float64(), func() {
			s.isSyncing = false
			s.finish(ready, replies)
			s.turn()
		})
	}
}

func (s *server) finish(ready raft.Ready, replies []*pb.Message) {
	if !raft.IsEmptyHardState(ready.HardState) {
		check(s.storage.SetHardState(ready.HardState))
	}
	check(s.storage.Append(ready.Entries))
	s.send(replies)
	for _, entry := range ready.CommittedEntries {
		s.apply(entry)
	}
	s.node.Advance(ready)
}

func (s *server) apply(entry *pb.Entry) {
	if key, value, isWrite := strings.Cut(string(entry.Data), "="); isWrite {
		s.values[key] = value
		s.writes++
		s.result.Writes = max(s.result.Writes, s.writes)
	}
	if index := entry.GetIndex(); index%s.load.CompactEntries == 0 && index > s.load.TrailingEntries {
		check(s.storage.Compact(index - s.load.TrailingEntries))
	}
}

func cpuSeconds() float64 {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	runtime.GOMAXPROCS(1)
	var load load
	check(json.Unmarshal([]byte(os.Args[1]), &load))
	c := newCluster(load)
	c.runUntil(load.Start)
	c.result = result{}
	started := cpuSeconds()
	c.write()
	c.runUntil(load.Start + load.Duration)
	c.result.CPUSeconds = cpuSeconds() - started
	check(json.NewEncoder(os.Stdout).Encode(c.result))
}
