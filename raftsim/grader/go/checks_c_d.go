package raftsim

// This file has the checks for persistence and snapshots. Each one covers what the lab test of that name requires.

import (
	"math"
	"math/rand/v2"
	"sync"
	"time"
)

const (
	figure8Rounds = 1000
	maxStateBytes = 2000
)

func unreliable(check func(*cluster)) func(*cluster) {
	return func(c *cluster) {
		c.setUnreliable(true)
		check(c)
	}
}

func (c *cluster) setUnreliable(isUnreliable bool) {
	if c.isUnreliable != isUnreliable {
		c.isUnreliable = isUnreliable
		c.emit("unreliable", isUnreliable)
	}
}

func restartEachRole(c *cluster) {
	c.boot(3)
	c.agree(1, 3)
	c.restart(c.servers...)
	c.agree(2, 3)
	c.restart(c.leader())
	c.agree(3, 3)

	leader := c.leader()
	c.crash(leader)
	index := c.agree(4, 2)
	c.restart(leader)
	c.awaitAll(attempt{c.after(leader, 1).running, 4, min(index, 4), 3}, math.MaxInt)

	follower := c.after(c.leader(), 1)
	c.crash(follower)
	c.agree(5, 2)
	c.restart(follower)
	c.agree(6, 3)
}

func restartInGroups(c *cluster) {
	c.boot(5)
	for range 5 {
		c.agreeMany(1, 5)
		leader := c.leader()
		stale := []*server{c.after(leader, 1), c.after(leader, 2)}
		c.crash(stale...)
		c.agreeMany(1, 3)
		c.crash(c.servers...)
		c.restart(stale...)
		time.Sleep(electionAllowance)
		c.restart(c.after(leader, 3))
		c.agreeMany(1, 3)
		c.restart(c.after(leader, 4), leader)
	}
	c.agreeMany(1, 5)
}

func restartWithStaleFollower(c *cluster) {
	c.boot(3)
	c.agree(1, 3)
	leader := c.leader()
	current, stale := c.after(leader, 1), c.after(leader, 2)
	c.disconnect(stale)
	c.agree(2, 2)
	c.crash(leader, current)
	c.connect(stale)
	c.restart(leader)
	c.agree(3, 2)
	c.restart(current)
	c.agree(4, 3)
}

// offerToAll submits a command to every server, and waits for a random time that's usually too short to commit it.
// It returns a connected server that accepted the command, or nil.
func (c *cluster) offerToAll() (leader *server) {
	for _, s := range c.servers {
		if _, _, isLeader := s.submit(rand.IntN(10_000)); isLeader && s.isConnected {
			leader = s
		}
	}
	longestMs := 13
	if chance(10) {
		longestMs = 500
	}
	time.Sleep(time.Duration(rand.IntN(longestMs)) * time.Millisecond)
	return leader
}

func crashEachLeader(c *cluster) {
	c.boot(5)
	c.agreeMany(1, 1)
	for range figure8Rounds {
		if leader := c.offerToAll(); leader != nil {
			c.crash(leader)
		}
		if s := c.anyServer(); len(c.reachable()) < 3 && !s.isUp() {
			c.restart(s)
		}
	}
	c.recoverAll()
	c.agreeMany(1, 5)
}

func (c *cluster) recoverAll() {
	for _, s := range c.servers {
		c.recover(s)
	}
}

func (c *cluster) recover(s *server) {
	if c.connect(s); !s.isUp() {
		c.restart(s)
	}
}

func isolateEachLeader(c *cluster) {
	c.setUnreliable(true)
	c.boot(5)
	c.agreeMany(1, 1)
	for round := range figure8Rounds {
		c.delaysReplies = round >= figure8Rounds/5
		if leader := c.offerToAll(); leader != nil && chance(2) {
			c.disconnect(leader)
		}
		if len(c.reachable()) < 3 {
			c.connect(c.anyServer())
		}
	}
	c.recoverAll()
	c.agreeMany(1, 5)
}

func unreliableAgreement(c *cluster) {
	c.setUnreliable(true)
	c.boot(5)
	var clients sync.WaitGroup
	for range 49 {
		for range 4 {
			clients.Go(func() { c.agreeMany(1, 1) })
		}
		c.agreeMany(1, 1)
	}
	c.setUnreliable(false)
	clients.Wait()
	c.agreeMany(1, 5)
}

// churn disconnects, crashes, and restarts random servers while three clients submit commands.
func churn(c *cluster) {
	c.boot(5)
	isOver := false
	var clients sync.WaitGroup
	for client := range 3 {
		clients.Go(func() {
			for !isOver {
				c.submitAndWait(time.Duration(80+17*client) * time.Millisecond)
			}
		})
	}
	for range 20 {
		if chance(5) {
			c.disconnect(c.anyServer())
		}
		if chance(2) {
			c.recover(c.anyServer())
		}
		if chance(5) {
			c.crash(c.anyServer())
		}
		time.Sleep(700 * time.Millisecond)
	}
	time.Sleep(electionAllowance)
	c.setUnreliable(false)
	c.recoverAll()
	isOver = true
	clients.Wait()
	time.Sleep(electionAllowance)
	c.agreeMany(1, 5) // every server has now applied the whole log, and the service has compared each entry
}

func (c *cluster) submitAndWait(pauseWithoutLeader time.Duration) {
	command, accepted := rand.Int(), 0
	for _, s := range c.servers {
		if index, _, isLeader := s.submit(command); isLeader {
			accepted = index
		}
	}
	if accepted == 0 {
		time.Sleep(pauseWithoutLeader)
		return
	}
	for pause := 25 * time.Millisecond; pause <= 200*time.Millisecond; pause *= 2 {
		if count, _ := c.holders(accepted); count > 0 {
			return
		}
		time.Sleep(pause)
	}
}

type serverAction func(*cluster, ...*server)

// snapshots repeatedly removes a server, commits enough for a snapshot, and brings the server back.
func snapshots(remove, bringBack serverAction) func(*cluster) {
	return func(c *cluster) {
		c.takesSnapshots = true
		c.boot(3)
		c.agreeMany(1, 3)
		leader := c.leader()
		for round := range 30 {
			sender, victim := leader, c.after(leader, 1)
			if round%3 == 1 {
				sender, victim = victim, sender
			}
			required := 2
			if remove != nil {
				remove(c, victim)
				c.agreeMany(1, required)
			} else if year >= 2022 {
				required = 3
			}
			submitMany(sender, aboutOneSnapshot())
			c.agreeMany(1, required)
			c.limitStateSize()
			if bringBack != nil {
				bringBack(c, victim)
				c.agreeMany(1, 3)
				leader = c.leader()
			}
		}
	}
}

func aboutOneSnapshot() int {
	if year == 2021 {
		return snapshotInterval + 1
	}
	return snapshotInterval/2 + rand.IntN(snapshotInterval)
}

func (c *cluster) limitStateSize() {
	for _, s := range c.servers {
		if state, _ := persisted(s.persister); len(state) >= maxStateBytes {
			c.miss(methodPlace("Snapshot"), "%s has persisted %d bytes of Raft state despite snapshots, but the lab requires less than %d", s.name, len(state), maxStateBytes)
		}
	}
}

func restartAllFromSnapshots(c *cluster) {
	c.takesSnapshots = true
	c.boot(3)
	for range 5 {
		c.agreeMany(aboutOneSnapshot()+1, 3)
		before := c.agree(rand.Int(), 3)
		c.restart(c.servers...)
		if after := c.agree(rand.Int(), 3); after <= before {
			c.violate(methodPlace("Start"), "Start returned index %d after a restart, but index %d was already committed", after, before)
		}
	}
}

// restartTwiceFromSnapshot catches a server that overwrites its snapshot the first time it persists after a restart.
func restartTwiceFromSnapshot(c *cluster) {
	c.takesSnapshots = true
	c.boot(3)
	c.agreeMany(snapshotInterval+2, 3)
	for range 2 {
		c.restart(c.servers...)
		c.agreeMany(1, 3)
	}
}
