package raftsim

// This file has the checks for elections and replication. Each one covers what the lab test of that name requires.

import (
	"math/rand/v2"
	"strings"
	"sync"
	"time"
)

const (
	maxElectionRPCs = 30
	maxBurstRPCs    = 42 // for burstSize commands
	burstSize       = 12
	maxIdleRPCs     = 60 // per second
	maxExtraBytes   = 50_000
	stableTermTries = 5
)

var checks = map[string]func(*cluster){
	"InitialElection":           initialElection,
	"ReElection":                reElection,
	"ManyElections":             manyElections,
	"BasicAgree":                basicAgreement,
	"RPCBytes":                  byteCount,
	"FollowerFailure":           followerFailure,
	"LeaderFailure":             leaderFailure,
	"FailAgree":                 followerReconnects,
	"FailNoAgree":               noQuorum,
	"ConcurrentStarts":          concurrentStarts,
	"Rejoin":                    leaderRejoins,
	"Backup":                    backtracking,
	"Count":                     rpcCount,
	"Persist1":                  restartEachRole,
	"Persist2":                  restartInGroups,
	"Persist3":                  restartWithStaleFollower,
	"Figure8":                   crashEachLeader,
	"UnreliableAgree":           unreliableAgreement,
	"Figure8Unreliable":         isolateEachLeader,
	"ReliableChurn":             churn,
	"UnreliableChurn":           unreliable(churn),
	"SnapshotBasic":             snapshots(nil, nil),
	"SnapshotInstall":           snapshots((*cluster).disconnect, (*cluster).connect),
	"SnapshotInstallUnreliable": unreliable(snapshots((*cluster).disconnect, (*cluster).connect)),
	"SnapshotInstallCrash":      snapshots((*cluster).crash, (*cluster).restart),
	"SnapshotInstallUnCrash":    unreliable(snapshots((*cluster).crash, (*cluster).restart)),
	"SnapshotAllCrash":          unreliable(restartAllFromSnapshots),
	"SnapshotInit":              unreliable(restartTwiceFromSnapshot),
}

func initialElection(c *cluster) {
	c.boot(3)
	c.leader()
	time.Sleep(50 * time.Millisecond)
	term := c.commonTerm()
	if term < 1 && year >= 2020 {
		c.violate(methodPlace("GetState"), "GetState returned term %d after an election, but the first term is 1", term)
	}
	time.Sleep(2 * electionAllowance)
	if c.commonTerm() != term {
		warn("the term changed although there were no faults, so heartbeats may be too slow for the election timeout")
	}
	c.leader()
}

func reElection(c *cluster) {
	c.boot(3)
	first := c.leader()
	c.disconnect(first)
	c.leader()
	c.connect(first)
	second := c.leader()
	c.disconnect(second, c.after(second, 1))
	time.Sleep(2 * electionAllowance)
	alone := c.after(second, 2)
	if _, isLeader := alone.state(); isLeader {
		c.miss(alone.running.placeOf("role", "GetState"), "%s claims to be the leader, but it can't reach any other server", alone.name)
	}
	c.connect(c.after(second, 1))
	c.leader()
	c.connect(second)
	c.leader()
}

func manyElections(c *cluster) {
	c.boot(7)
	c.leader()
	for range 9 {
		minority := []*server{c.anyServer(), c.anyServer(), c.anyServer()}
		c.disconnect(minority...)
		c.leader()
		c.connect(minority...)
	}
	c.leader()
}

func basicAgreement(c *cluster) {
	size := 3
	if year < 2020 {
		size = 5
	}
	c.boot(size)
	for index := 1; index <= 3; index++ {
		c.agreeAt(index, 100*index)
	}
}

func (c *cluster) agreeAt(expected int, command any) {
	if index := c.agreeFirstTry(command, len(c.servers)); index != expected {
		c.wrongIndex(index, expected)
	}
}

func byteCount(c *cluster) {
	const commands, size = 10, 5000
	c.boot(3)
	c.agreeFirstTry(0xbeef, 3)
	before, first := c.bytes, len(c.traffic)
	for i := range commands {
		c.agreeAt(i+2, strings.Repeat(string(rune('a'+i)), size))
	}
	if sent, limit := c.bytes-before, 3*commands*size+maxExtraBytes; sent > limit {
		place := c.heaviestSender(first, func(rpc sentRPC) int { return rpc.bytes })
		c.miss(place, "the servers sent %d bytes to replicate %d commands of %d bytes, but the lab allows %d", sent, commands, size, limit)
	}
}

// loseOne commits three commands, and disconnects a server after the first. It returns the leader at the end.
func (c *cluster) loseOne(positionsAfterLeader int) *server {
	c.boot(3)
	c.agreeFirstTry(1, 3)
	c.disconnect(c.after(c.leader(), positionsAfterLeader))
	c.agreeFirstTry(2, 2)
	time.Sleep(electionAllowance)
	c.agreeFirstTry(3, 2)
	return c.leader()
}

func followerFailure(c *cluster) {
	leader := c.loseOne(1)
	c.disconnect(c.after(leader, 1), c.after(leader, 2))
	c.mustNotCommit(c.mustAccept(leader, 4, 4))
}

func leaderFailure(c *cluster) {
	c.disconnect(c.loseOne(0))
	for _, s := range c.servers {
		s.submit(4)
	}
	c.mustNotCommit(4)
}

func followerReconnects(c *cluster) {
	c.boot(3)
	c.agreeFirstTry(1, 3)
	follower := c.after(c.leader(), 1)
	c.disconnect(follower)
	for command := 2; command <= 5; command++ {
		if c.agreeFirstTry(command, 2); command == 3 {
			time.Sleep(electionAllowance)
		}
	}
	c.connect(follower)
	c.agree(6, 3)
	time.Sleep(electionAllowance)
	c.agree(7, 3)
}

func noQuorum(c *cluster) {
	c.boot(5)
	c.agreeFirstTry(1, 5)
	leader := c.leader()
	majority := []*server{c.after(leader, 1), c.after(leader, 2), c.after(leader, 3)}
	c.disconnect(majority...)
	c.mustNotCommit(c.mustAccept(leader, 2, 2))
	c.connect(majority...)
	c.mustAccept(c.leader(), 2, 3)
	c.agree(4, 5)
}

// inStableTerm repeats an action until it reports that it finished within a single term.
func (c *cluster) inStableTerm(action func(leader *server) bool) {
	for range stableTermTries {
		if action(c.leader()) {
			return
		}
		time.Sleep(3 * time.Second)
	}
	c.miss(c.servers[0].running.placeOf("term", "GetState"), "the term kept changing although there were no faults")
}

// submitInTerm calls Start. It returns false if the server isn't the leader in the given term.
func (c *cluster) submitInTerm(leader *server, term, command int) (attempt, bool) {
	index, returned, isLeader := leader.submit(command)
	if isLeader && returned != term {
		if now, _ := leader.state(); now == term {
			c.violate(methodPlace("Start"), "Start returned term %d, but GetState returns term %d", returned, term)
		}
	}
	return attempt{leader.running, command, index, len(c.servers)}, isLeader && returned == term
}

// allApplied waits for every server to apply the commands. It returns false if the term changes.
func (c *cluster) allApplied(attempts []attempt, term int) bool {
	for _, wanted := range attempts {
		if !c.awaitAll(wanted, term) {
			return false
		}
		if _, command := c.holders(wanted.index); command != wanted.command {
			if c.highestTerm() > term {
				return false
			}
			c.missAgreement(wanted, 0)
		}
	}
	return true
}

func concurrentStarts(c *cluster) {
	c.boot(3)
	c.inStableTerm(func(leader *server) bool {
		term, _ := leader.state()
		attempts, isStable := make([]attempt, 6), true
		var clients sync.WaitGroup
		for i := range attempts {
			clients.Go(func() {
				accepted, inTerm := c.submitInTerm(leader, term, 100+i)
				attempts[i], isStable = accepted, isStable && inTerm
			})
		}
		clients.Wait()
		return isStable && c.allApplied(attempts, term)
	})
}

func leaderRejoins(c *cluster) {
	c.boot(3)
	c.agree(1, 3)
	first := c.leader()
	c.disconnect(first)
	submitMany(first, 3)
	c.agree(2, 2)
	second := c.leader()
	c.disconnect(second)
	c.connect(first)
	c.agree(3, 2)
	c.connect(second)
	c.agree(4, 3)
}

func submitMany(s *server, count int) {
	for range count {
		s.submit(rand.Int())
	}
}

func (c *cluster) agreeMany(commands, count int) {
	for range commands {
		c.agree(rand.Int(), count)
	}
}

// backtracking gives two groups of servers long conflicting logs, which a later leader must repair quickly.
func backtracking(c *cluster) {
	const entries = 50
	c.boot(5)
	c.agreeMany(1, 5)
	first := c.leader()
	pair := []*server{first, c.after(first, 1)}
	trio := []*server{c.after(first, 2), c.after(first, 3), c.after(first, 4)}
	c.disconnect(trio...)
	submitMany(first, entries)
	time.Sleep(electionAllowance / 2)
	c.disconnect(pair...)
	c.connect(trio...)
	c.agreeMany(entries, 3)

	second, upToDate := c.leader(), trio[0]
	if upToDate == second {
		upToDate = trio[1]
	}
	c.disconnect(upToDate)
	submitMany(second, entries)
	time.Sleep(electionAllowance / 2)
	c.disconnect(trio...)
	c.connect(append(pair, upToDate)...)
	c.agreeMany(entries, 3)

	c.connect(c.servers...)
	c.agreeMany(1, 5)
}

func rpcCount(c *cluster) {
	c.boot(3)
	c.limitRPCs(maxElectionRPCs, "to elect the first leader", func() bool { return c.leader() != nil })
	c.inStableTerm(func(leader *server) bool {
		return c.limitRPCs(maxBurstRPCs, "to commit 12 commands", func() bool { return c.commitBurst(leader) })
	})
	c.limitRPCs(maxIdleRPCs, "in 1 s without any commands", func() bool {
		time.Sleep(time.Second)
		return true
	})
}

// limitRPCs runs an action and returns its result. If that's true, the action must have stayed within the limit.
func (c *cluster) limitRPCs(limit int, purpose string, action func() bool) bool {
	before, first := c.rpcs, len(c.traffic)
	finished := action()
	if count := c.rpcs - before; finished && count > limit {
		c.miss(c.busiestSender(first), "the servers sent %d RPCs %s, but the lab allows %d", count, purpose, limit)
	}
	return finished
}

func (c *cluster) commitBurst(leader *server) bool {
	term, _ := leader.state()
	var attempts []attempt
	for i := range burstSize {
		accepted, inTerm := c.submitInTerm(leader, term, int(rand.Int32()))
		if !inTerm {
			return false
		}
		if attempts = append(attempts, accepted); accepted.index != attempts[0].index+i {
			c.wrongIndex(accepted.index, attempts[0].index+i)
		}
	}
	return c.allApplied(attempts[1:burstSize-1], term) && c.highestTerm() == term
}
