package raftsim

// This file ends a failed lab check, and picks the line of the solution that's most likely to explain it.

import (
	"cmp"
	"fmt"
	"slices"
	"syscall"
	"time"
)

const (
	blockedLimit   = 30 * time.Second // a solution may hold its lock during a few RPCs, each of which can take 7 s
	manyRejections = 5
)

// violate reports something that a correct solution never does.
func (c *cluster) violate(place, format string, arguments ...any) {
	c.end("violation", place, fmt.Sprintf(format, arguments...))
}

// miss reports a missed deadline or limit. With enough bad luck, that can also happen to a correct solution.
func (c *cluster) miss(place, format string, arguments ...any) {
	c.end("miss", place, fmt.Sprintf(format, arguments...))
}

func (c *cluster) end(kind, place, text string) {
	c.emit(kind, text, cmp.Or(place, functionPlace(makeRaft.Pointer())))
	syscall.Exit(0)
}

func (c *cluster) failIfBlocked() {
	for _, s := range c.servers {
		if r := s.running; r != nil && len(r.calls) > 0 && time.Since(r.calls[0].since) > blockedLimit {
			c.miss(deadlockPlace(goroutines(r), r.marks), "deadlock: %s on %s hasn't returned for %v", r.calls[0].method, s.name, blockedLimit)
		}
	}
}

// missIfLocked ends the check if a server's goroutines are waiting for a lock, which explains the problem best.
func (c *cluster) missIfLocked(problem string) {
	for _, s := range c.reachable() {
		if all := goroutines(s.running); slices.ContainsFunc(all, goroutine.waitsForLock) {
			c.miss(deadlockPlace(all, s.running.marks), "%s, and goroutines on %s are waiting for a lock", problem, s.name)
		}
	}
}

func (c *cluster) missElection(since time.Time) {
	problem := fmt.Sprintf("no leader was elected within %.0f s", time.Since(since).Seconds())
	c.missIfLocked(problem)
	servers := c.reachable()
	for _, s := range servers {
		if place := s.running.marks["send"].String(); place != "" {
			c.miss(place, "%s, and the servers have reached term %d", problem, c.highestTerm())
		}
	}
	place := ""
	for _, waiting := range goroutines(servers[0].running) {
		if place == "" && waiting.state != "sync.Cond.Wait" {
			place = waiting.place
		}
	}
	c.miss(place, "%s, and no server requested a vote", problem)
}

func (c *cluster) missAcceptance(since time.Time) {
	for _, s := range c.reachable() {
		if _, isLeader := s.state(); isLeader {
			c.miss(methodPlace("Start"), "no server accepted a command within %.0f s, although %s is the leader", retryDeadline.Seconds(), s.name)
		}
	}
	c.missElection(since)
}

func (c *cluster) missAgreement(wanted attempt, deadline time.Duration) {
	count, command := c.holders(wanted.index)
	if count >= wanted.count {
		c.miss(methodPlace("Start"), "Start returned index %d for the command %s, but the servers applied %s there", wanted.index, short(wanted.command), short(command))
	}
	problem := fmt.Sprintf("%d of the required %d servers applied index %d within %.0f s", count, wanted.count, wanted.index, deadline.Seconds())
	c.missIfLocked(problem)
	leader := wanted.leader
	var laggard *incarnation
	for _, s := range c.reachable() {
		if r := s.running; r.rejections >= manyRejections {
			place := cmp.Or(leader.marks["next"].String(), leader.marks["send"].String())
			c.miss(place, "%s, and %s has rejected the last %d AppendEntries requests", problem, s.name, r.rejections)
		} else if _, isApplied := s.applied[wanted.index]; !isApplied && (laggard == nil || r == leader) {
			laggard = r
		}
	}
	if laggard == nil {
		c.miss(leader.marks["send"].String(), "%s", problem)
	}
	commit := find(laggard.raft, named(commitName))
	switch {
	case commit.IsValid() && number(commit) >= wanted.index:
		c.miss(laggard.applyPlace(), "%s, although the commit index on %s is %d", problem, laggard.name, number(commit))
	case laggard == leader:
		c.miss(cmp.Or(leader.marks["send"].String(), methodPlace("Start")), "%s, and %s accepted the command but didn't commit it", problem, leader.name)
	default:
		c.miss(cmp.Or(methodPlace(laggard.lastHandler), leader.marks["send"].String()), "%s, and %s stopped at index %d", problem, laggard.name, laggard.lastApplied)
	}
}

// busiestSender returns the place that has sent the most RPCs since the one with the given number.
func (c *cluster) busiestSender(first int) string {
	return c.heaviestSender(first, func(sentRPC) int { return 1 })
}

func (c *cluster) heaviestSender(first int, weight func(sentRPC) int) (heaviest string) {
	totals := map[string]int{}
	for _, rpc := range c.traffic[first:] {
		place := rpc.callers.String()
		if totals[place] += weight(rpc); totals[place] > totals[heaviest] {
			heaviest = place
		}
	}
	return heaviest
}

// placeOf returns the place that last performed an action, or else the declaration of a method.
func (r *incarnation) placeOf(action, method string) string {
	return cmp.Or(r.marks[action].String(), methodPlace(method))
}

func (r *incarnation) applyPlace() string {
	return cmp.Or(r.marks["apply"].String(), r.marks["commit"].String())
}
func (r *incarnation) commitPlace() string {
	return cmp.Or(r.marks["commit"].String(), r.marks["apply"].String())
}
