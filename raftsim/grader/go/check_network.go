package raftsim

// This file is the network for the lab checks. Its delays and loss rates are the same as labrpc's.

import (
	"math/rand/v2"
	"runtime"
	"time"
	"unsafe"
)

const (
	minLatency        = 100 * time.Microsecond
	unreliableDelay   = 27 * time.Millisecond
	lossOdds          = 10 // an unreliable network loses 1 in N requests, and 1 in N replies
	disconnectedDelay = 7 * time.Second
	deadServerPoll    = 100 * time.Millisecond
)

type sentRPC struct {
	from    *incarnation
	callers stack
	method  string
	bytes   int
}

func (c *cluster) link(from *incarnation, to *server) link {
	return func(method string, args any, content []byte) ([]byte, bool) {
		from.stopIfDead()
		id := len(c.traffic)
		c.traffic = append(c.traffic, sentRPC{from, here(), method, len(content)})
		c.bytes += len(content)
		c.bytesSinceGC += len(content) + 20<<10 // gob allocates much more than it sends
		kind := requestKind(method, args)
		if !from.isKilled() {
			from.marks["send"] = here()
			c.emit("send", from.name, to.name, id, method, kind, number(findFirst(args, named, termNames)))
		}
		reply, ok := c.exchange(from, to, id, content, kind)
		from.stopIfDead()
		return reply, ok
	}
}

func (c *cluster) exchange(from *incarnation, to *server, id int, content []byte, kind string) ([]byte, bool) {
	time.Sleep(minLatency + rand.N(minLatency))
	target := to.running
	isLinked := func() bool { return !from.isKilled() && from.isConnected && to.isReachable() && to.running == target }
	if !isLinked() {
		c.emit("drop", id)
		time.Sleep(rand.N(disconnectedDelay))
		return nil, false
	}
	if c.isUnreliable {
		if time.Sleep(rand.N(unreliableDelay)); chance(lossOdds) {
			c.emit("drop", id)
			return nil, false
		}
	}
	c.rpcs++
	c.emit("deliver", id)
	replies := make(chan []byte, 1)
	go target.handle(c.traffic[id].method, content, kind, replies)
	reply, hasReply := awaitReply(replies, isLinked)
	time.Sleep(minLatency + rand.N(minLatency))
	if !hasReply || !isLinked() || c.isUnreliable && chance(lossOdds) {
		return nil, false
	}
	if c.delaysReplies && !chance(3) {
		time.Sleep(200*time.Millisecond + rand.N(1+rand.N(2*time.Second)))
	}
	c.bytes += len(reply)
	return reply, true
}

func (r *incarnation) handle(method string, content []byte, kind string, replies chan<- []byte) {
	runtime.SetOwner(unsafe.Pointer(r))
	r.lastHandler = method
	call := newHandlerCall(r.raft, method, content)
	replies <- call.run()
	if success := findFirst(call.reply.Interface(), flagNamed, grantNames); kind == "AppendEntries" && success.IsValid() {
		if r.rejections++; success.Bool() {
			r.rejections = 0
		}
	}
}

func awaitReply(replies <-chan []byte, isLinked func() bool) ([]byte, bool) {
	for {
		select {
		case reply := <-replies:
			return reply, true
		case <-time.After(deadServerPoll):
			if !isLinked() {
				return nil, false
			}
		}
	}
}
