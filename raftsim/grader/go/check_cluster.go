package raftsim

// This file runs a whole cluster in one process, under the same conditions as the lab's tester. It writes one line of
// JSON for each event, which lab/checks.py reads.

import (
	"fmt"
	"internal/synctest"
	"log"
	"math/rand/v2"
	"os"
	"reflect"
	"runtime"
	"slices"
	"syscall"
	"time"
	"unsafe"
)

const (
	checkLimit    = 120 * time.Second // the lab's limit for each test
	killGrace     = time.Second       // how long a killed server keeps running, so that it can still panic
	collectAfter  = 4 << 20           // number of bytes sent and saved between garbage collections
	watchInterval = 20 * time.Millisecond
)

type cluster struct {
	servers        []*server
	started        time.Time
	takesSnapshots bool
	isUnreliable   bool
	delaysReplies  bool
	rpcs, bytes    int // totals for the whole network
	traffic        []sentRPC
	bytesSinceGC   int
}

// A server is the part of a peer that survives a restart.
type server struct {
	name        string
	number      int
	running     *incarnation // nil while the server is down
	persister   reflect.Value
	isConnected bool
	applied     map[int]any
}

// An incarnation is the result of one call to Make.
type incarnation struct {
	*server
	raft        raft
	marks       marks
	locks       []lock
	killedAt    time.Time
	lastApplied int
	lastHandler string // the last RPC that it received
	rejections  int    // number of consecutive AppendEntries requests that it has rejected
	calls       []*methodCall
}

// A methodCall is a call from the tester that hasn't returned yet.
type methodCall struct {
	method string
	since  time.Time
}

func owner() *incarnation { return (*incarnation)(runtime.Owner()) }

func runCheck(name string) {
	c := &cluster{started: time.Now()}
	maxWakeUps, loopPause = 5000, time.Millisecond // every server shares the same counts
	log.SetOutput(prefixedLog{c})
	onWarning = func(text string) { c.emit("warning", text) }
	onSave = func(persister reflect.Value) {
		state, snapshot := persisted(persister)
		c.bytesSinceGC += len(state) + len(snapshot)
		ownMarks()["save"] = here()
	}
	go func() {
		checks[name](c)
		for _, server := range c.servers {
			c.kill(server)
		}
		time.Sleep(killGrace) // a goroutine may panic when it notices Kill
		c.emit("pass")
		syscall.Exit(0)
	}()
	c.watch()
}

// watch enforces the time limit. It also collects garbage at times when that can't affect the order of goroutines.
func (c *cluster) watch() {
	for time.Since(c.started) < checkLimit {
		time.Sleep(watchInterval)
		c.failIfBlocked()
		if c.bytesSinceGC > collectAfter {
			synctest.Wait()
			seed := rand.Uint64()
			runtime.GC()
			runtime.Reseed(seed)
			c.bytesSinceGC = 0
		}
	}
	c.miss(c.busiestSender(0), "the check didn't finish within the lab's limit of %.0f s", checkLimit.Seconds())
}

func (c *cluster) emit(kind string, fields ...any) {
	output.Encode(append([]any{time.Since(c.started).Seconds(), kind}, fields...))
}

// prefixedLog adds the time and the server's name to the output of the log package.
type prefixedLog struct{ *cluster }

func (l prefixedLog) Write(line []byte) (int, error) {
	name := "--"
	if server := owner(); server != nil {
		name = server.name
	}
	fmt.Fprintf(os.Stderr, "%9.3fs  %s  %s", time.Since(l.started).Seconds(), name, line)
	return len(line), nil
}

// boot starts the initial servers.
func (c *cluster) boot(count int) {
	for number := range count {
		name := fmt.Sprint("n", number+1)
		c.servers = append(c.servers, &server{name, number, nil, newPersister(nil, nil), true, map[int]any{}})
	}
	c.emit("servers", count)
	for _, server := range c.servers {
		c.start(server)
	}
}

func (c *cluster) start(s *server) {
	state, snapshot := persisted(s.persister)
	s.persister = newPersister(state, snapshot) // the previous incarnation may still write to the old one
	running := &incarnation{server: s, marks: marks{}}
	if year == 2025 {
		s.applied = map[int]any{}
	}
	if c.takesSnapshots && len(snapshot) > 0 && year >= 2022 {
		c.restore(running, snapshot, functionPlace(makeRaft.Pointer()))
	}
	var links []link
	for _, peer := range c.servers {
		links = append(links, c.link(running, peer))
	}
	c.emit("start", s.name)
	s.running = running
	applyCh := newApplyCh()
	startApplier := func() { go c.applier(running, applyCh) }
	running.call("Make", func() {
		if year <= 2020 { // later testers don't read from applyCh until Make has returned
			startApplier()
		}
		running.raft = callMake(links, s.number, s.persister, applyCh)
		running.locks = locksOf(running.raft)
		if year > 2020 {
			startApplier()
		}
	})
}

// crash stops the servers that are running. Only what they have already persisted survives.
func (c *cluster) crash(servers ...*server) {
	for _, s := range servers {
		if s.running != nil {
			c.emit("crash", s.name)
			c.kill(s)
		}
	}
}

func (c *cluster) kill(s *server) {
	running := s.running
	if running == nil {
		return
	}
	s.persister = newPersister(persisted(s.persister))
	running.killedAt = time.Now()
	if killable, hasKill := running.raft.(interface{ Kill() }); hasKill && year < 2026 {
		running.call("Kill", killable.Kill)
	}
	s.running = nil
}

// restart starts and connects the servers, after crashing any that are running.
func (c *cluster) restart(servers ...*server) {
	c.crash(servers...)
	for _, s := range servers {
		c.connect(s)
		c.start(s)
	}
}

func (c *cluster) connect(servers ...*server)    { c.setConnected(servers, true, "connect") }
func (c *cluster) disconnect(servers ...*server) { c.setConnected(servers, false, "disconnect") }

func (c *cluster) setConnected(servers []*server, isConnected bool, event string) {
	for _, s := range servers {
		if s.isConnected != isConnected {
			s.isConnected = isConnected
			c.emit(event, s.name)
		}
	}
}

// after returns the server that's the given number of positions after s.
func (c *cluster) after(s *server, positions int) *server {
	return c.servers[(s.number+positions)%len(c.servers)]
}

func (c *cluster) anyServer() *server { return c.servers[rand.IntN(len(c.servers))] }

func (s *server) isUp() bool {
	return s.running != nil && s.running.raft != nil && !s.running.isKilled()
}

func (s *server) isReachable() bool { return s.isConnected && s.isUp() }

func (r *incarnation) isKilled() bool { return !r.killedAt.IsZero() }

// stopIfDead parks a goroutine of a server that was killed a while ago, in case the solution ignores Kill.
func (r *incarnation) stopIfDead() {
	if r.isKilled() && (year >= 2026 || time.Since(r.killedAt) > killGrace) {
		select {}
	}
}

// call runs one of the solution's methods on behalf of the tester, which takes a few microseconds.
func (r *incarnation) call(method string, body func()) {
	previous, pending := runtime.Owner(), &methodCall{method, time.Now()}
	r.calls = append(r.calls, pending)
	runtime.SetOwner(unsafe.Pointer(r))
	body()
	runtime.SetOwner(previous)
	r.calls = slices.DeleteFunc(r.calls, func(other *methodCall) bool { return other == pending })
	time.Sleep(5*time.Microsecond + rand.N(10*time.Microsecond))
}

func (s *server) state() (term int, isLeader bool) {
	running := s.running
	running.call("GetState", func() { term, isLeader = running.raft.GetState() })
	return term, isLeader
}

// submit calls Start, unless the server is down.
func (s *server) submit(command any) (index, term int, isLeader bool) {
	if running := s.running; s.isUp() {
		running.call("Start", func() { index, term, isLeader = callStart(running.raft, command) })
	}
	return index, term, isLeader
}
