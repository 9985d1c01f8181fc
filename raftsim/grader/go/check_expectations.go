package raftsim

// This file has the expectations that the lab checks share. Their deadlines are the same as in the lab.

import (
	"math/rand/v2"
	"time"
)

const (
	electionAllowance = time.Second // how long the lab waits when it wants to allow for an election
	leaderPolls       = 10          // the lab looks for a leader this many times, about half a second apart
	attemptDeadline   = 2 * time.Second
	retryDeadline     = 10 * time.Second
	applyDeadline     = 30 * time.Second
)

// leader waits for one of the connected servers to be the leader, and returns the one with the highest term.
func (c *cluster) leader() *server {
	since := time.Now()
	for range leaderPolls {
		time.Sleep(450*time.Millisecond + rand.N(100*time.Millisecond))
		leaders, newest := map[int]*server{}, -1
		for _, s := range c.reachable() {
			term, isLeader := s.state()
			if !isLeader {
				continue
			}
			if other := leaders[term]; other != nil {
				c.violate(s.running.placeOf("role", "GetState"), "%s and %s are both the leader in term %d", other.name, s.name, term)
			}
			leaders[term], newest = s, max(newest, term)
		}
		if len(leaders) > 0 {
			return leaders[newest]
		}
	}
	c.missElection(since)
	return nil
}

func (c *cluster) reachable() (servers []*server) {
	for _, s := range c.servers {
		if s.isReachable() {
			servers = append(servers, s)
		}
	}
	return servers
}

// commonTerm returns the term that all connected servers are in.
func (c *cluster) commonTerm() int {
	first := c.reachable()[0]
	term, _ := first.state()
	for _, s := range c.reachable() {
		if other, _ := s.state(); other != term {
			c.miss(s.running.placeOf("term", "GetState"), "%s is in term %d and %s is in term %d, although there were no faults", first.name, term, s.name, other)
		}
	}
	return term
}

func (c *cluster) highestTerm() (highest int) {
	for _, s := range c.servers {
		if s.isUp() {
			term, _ := s.state()
			highest = max(highest, term)
		}
	}
	return highest
}

// agree submits a command until the given number of servers have applied it, and returns its index.
func (c *cluster) agree(command any, count int) int { return c.reachAgreement(command, count, true) }

// agreeFirstTry is like agree, but the first server that accepts the command must commit it.
func (c *cluster) agreeFirstTry(command any, count int) int {
	return c.reachAgreement(command, count, false)
}

func (c *cluster) reachAgreement(command any, count int, retries bool) int {
	since, next := time.Now(), c.servers[0]
	var last attempt
	for time.Since(since) < retryDeadline {
		index, isAccepted := 0, false
		for tried := 0; tried < len(c.servers) && !isAccepted; tried++ {
			if next = c.after(next, 1); next.isConnected {
				index, _, isAccepted = next.submit(command)
			}
		}
		if !isAccepted || index == -1 {
			time.Sleep(50 * time.Millisecond)
			continue
		}
		last = attempt{next.running, command, index, count}
		if c.isAppliedWithin(attemptDeadline, last) {
			return index
		}
		if !retries {
			c.missAgreement(last, attemptDeadline)
		}
	}
	if last.leader == nil {
		c.missAcceptance(since)
	}
	c.missAgreement(last, retryDeadline)
	return 0
}

// An attempt is a command that a leader accepted, and that count servers must apply.
type attempt struct {
	leader       *incarnation
	command      any
	index, count int
}

func (c *cluster) isAppliedWithin(deadline time.Duration, wanted attempt) bool {
	for since := time.Now(); time.Since(since) < deadline; time.Sleep(20 * time.Millisecond) {
		if count, command := c.holders(wanted.index); count >= wanted.count && command == wanted.command {
			return true
		}
	}
	return false
}

// awaitAll waits until every server has applied an index. It returns false if a term after the given one starts first.
func (c *cluster) awaitAll(wanted attempt, term int) bool {
	since := time.Now()
	for pause := 10 * time.Millisecond; time.Since(since) < applyDeadline; pause = min(2*pause, 1280*time.Millisecond) {
		if count, _ := c.holders(wanted.index); count == len(c.servers) {
			return true
		}
		if time.Sleep(pause); c.highestTerm() > term {
			return false
		}
	}
	c.missAgreement(wanted, applyDeadline)
	return false
}

// mustAccept submits a command to the leader, whose Start must return an index between lowest and highest.
func (c *cluster) mustAccept(leader *server, lowest, highest int) int {
	index, _, isLeader := leader.submit(rand.Int())
	if !isLeader {
		c.miss(methodPlace("Start"), "GetState reported that %s is the leader, but Start returned false", leader.name)
	}
	if index < lowest || index > highest {
		c.wrongIndex(index, lowest)
	}
	return index
}

func (c *cluster) wrongIndex(index, expected int) {
	c.miss(methodPlace("Start"), "Start returned index %d instead of %d (the lab's log starts at 1 and only holds commands passed to Start)", index, expected)
}

// mustNotCommit checks that no server applies an index that only a minority has.
func (c *cluster) mustNotCommit(index int) {
	time.Sleep(2 * electionAllowance)
	for _, s := range c.servers {
		if _, isApplied := s.applied[index]; isApplied {
			c.miss(s.running.commitPlace(), "%s applied index %d without a majority", s.name, index)
		}
	}
}
