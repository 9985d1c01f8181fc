// A correct solution to the MIT lab, for testing `raftsim test -lab`. lab_solutions.py injects bugs into it.

package raft

import (
	"bytes"
	"encoding/gob"
	"log"
	"math/rand"
	"sync"
	"sync/atomic"
	"time"

	"lab/labrpc"
)

type ApplyMsg struct {
	CommandValid, SnapshotValid               bool
	Command                                   interface{}
	Snapshot                                  []byte
	CommandIndex, SnapshotTerm, SnapshotIndex int
}

type Entry struct {
	Term    int
	Command interface{}
}

const (
	follower = iota
	candidate
	leader
)

type Raft struct {
	mu        sync.Mutex
	peers     []*labrpc.ClientEnd
	persister *Persister
	me        int
	dead      int32

	currentTerm, votedFor int
	log                   []Entry // the first element stands for the snapshot
	base                  int     // its index
	snapshot              []byte

	role, commitIndex, lastApplied int
	nextIndex, matchIndex          []int
	election, heartbeat            *time.Timer
	committed                      *sync.Cond
}

func Make(peers []*labrpc.ClientEnd, me int, persister *Persister, applyCh chan ApplyMsg) *Raft {
	rf := &Raft{peers: peers, persister: persister, me: me, votedFor: -1, log: []Entry{{}}}
	rf.committed = sync.NewCond(&rf.mu)
	if state := persister.ReadRaftState(); len(state) > 0 {
		decoder := gob.NewDecoder(bytes.NewReader(state))
		for _, field := range rf.persistent() {
			decoder.Decode(field)
		}
	}
	rf.snapshot = persister.ReadSnapshot()
	rf.commitIndex, rf.lastApplied = rf.base, rf.base
	rf.election, rf.heartbeat = time.NewTimer(time.Hour), time.NewTimer(time.Hour)
	rf.waitForLeader()
	go rf.ticker()
	go rf.applier(applyCh)
	return rf
}

func (rf *Raft) persistent() []interface{} {
	return []interface{}{&rf.currentTerm, &rf.votedFor, &rf.log, &rf.base}
}

func (rf *Raft) persist() {
	var state bytes.Buffer
	encoder := gob.NewEncoder(&state)
	for _, field := range rf.persistent() {
		encoder.Encode(field)
	}
	rf.persister.Save(state.Bytes(), rf.snapshot)
}

func (rf *Raft) lastIndex() int        { return rf.base + len(rf.log) - 1 }
func (rf *Raft) termAt(index int) int  { return rf.log[index-rf.base].Term }
func (rf *Raft) isMajority(n int) bool { return n > len(rf.peers)/2 }

func (rf *Raft) GetState() (int, bool) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	return rf.currentTerm, rf.role == leader
}

func (rf *Raft) Start(command interface{}) (int, int, bool) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if rf.role != leader {
		return -1, -1, false
	}
	rf.log = append(rf.log, Entry{rf.currentTerm, command})
	rf.persist()
	rf.replicate()
	return rf.lastIndex(), rf.currentTerm, true
}

func (rf *Raft) Kill() { atomic.StoreInt32(&rf.dead, 1) }

func (rf *Raft) ticker() {
	for atomic.LoadInt32(&rf.dead) == 0 {
		select {
		case <-rf.election.C:
			rf.standForElection()
		case <-rf.heartbeat.C:
			rf.mu.Lock()
			if rf.role == leader {
				rf.replicate()
			}
			rf.mu.Unlock()
		}
	}
}

func (rf *Raft) seeTerm(term int) {
	if term > rf.currentTerm {
		rf.currentTerm, rf.votedFor = term, -1
		rf.role = follower
		rf.persist()
	}
}

// Elections

type RequestVoteArgs struct{ Term, CandidateId, LastLogIndex, LastLogTerm int }

type RequestVoteReply struct {
	Term        int
	VoteGranted bool
}

func (rf *Raft) waitForLeader() {
	rf.election.Reset(time.Duration(300+rand.Intn(300)) * time.Millisecond)
}

func (rf *Raft) standForElection() {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.waitForLeader()
	if rf.role == leader {
		return
	}
	rf.currentTerm++
	rf.role, rf.votedFor = candidate, rf.me
	rf.persist()
	args, votes := RequestVoteArgs{rf.currentTerm, rf.me, rf.lastIndex(), rf.termAt(rf.lastIndex())}, 1
	for peer := range rf.peers {
		if peer != rf.me {
			go rf.askForVote(peer, args, &votes)
		}
	}
}

func (rf *Raft) askForVote(peer int, args RequestVoteArgs, votes *int) {
	var reply RequestVoteReply
	if !rf.peers[peer].Call("Raft.RequestVote", &args, &reply) {
		return
	}
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.seeTerm(reply.Term)
	if rf.role != candidate || rf.currentTerm != args.Term || !reply.VoteGranted {
		return
	}
	if *votes++; rf.isMajority(*votes) {
		rf.lead()
	}
}

func (rf *Raft) lead() {
	log.Printf("leads in term %d", rf.currentTerm)
	rf.role = leader
	rf.nextIndex, rf.matchIndex = make([]int, len(rf.peers)), make([]int, len(rf.peers))
	for peer := range rf.peers {
		rf.nextIndex[peer] = rf.lastIndex() + 1
	}
	rf.replicate()
}

func (rf *Raft) RequestVote(args *RequestVoteArgs, reply *RequestVoteReply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.seeTerm(args.Term)
	reply.Term = rf.currentTerm
	lastTerm := rf.termAt(rf.lastIndex())
	upToDate := args.LastLogTerm > lastTerm || args.LastLogTerm == lastTerm && args.LastLogIndex >= rf.lastIndex()
	if args.Term == rf.currentTerm && (rf.votedFor == -1 || rf.votedFor == args.CandidateId) && upToDate {
		rf.votedFor = args.CandidateId
		rf.persist()
		rf.waitForLeader()
		reply.VoteGranted = true
	}
}

// Replication

type AppendEntriesArgs struct {
	Term, PrevLogIndex, PrevLogTerm, LeaderCommit int
	Entries                                       []Entry
}

type AppendEntriesReply struct {
	Term, NextIndex int
	Success         bool
}

func (rf *Raft) replicate() {
	rf.heartbeat.Reset(100 * time.Millisecond)
	for peer := range rf.peers {
		if peer != rf.me {
			rf.replicateTo(peer)
		}
	}
}

func (rf *Raft) replicateTo(peer int) {
	previous := rf.nextIndex[peer] - 1
	if previous < rf.base {
		args := &InstallSnapshotArgs{rf.currentTerm, rf.base, rf.termAt(rf.base), rf.snapshot}
		go rf.send(peer, "Raft.InstallSnapshot", args, args.Term, rf.base)
		return
	}
	entries := append([]Entry{}, rf.log[previous+1-rf.base:]...)
	args := &AppendEntriesArgs{rf.currentTerm, previous, rf.termAt(previous), rf.commitIndex, entries}
	go rf.send(peer, "Raft.AppendEntries", args, args.Term, previous+len(entries))
}

// send makes a call that brings the peer's log up to the index last.
func (rf *Raft) send(peer int, method string, args interface{}, term, last int) {
	var reply AppendEntriesReply
	if !rf.peers[peer].Call(method, args, &reply) {
		return
	}
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.seeTerm(reply.Term)
	if rf.role != leader || rf.currentTerm != term {
		return
	}
	if reply.Success {
		rf.matchIndex[peer] = max(rf.matchIndex[peer], last)
		rf.nextIndex[peer] = rf.matchIndex[peer] + 1
		rf.advanceCommit()
	} else if next := max(reply.NextIndex, rf.matchIndex[peer]+1); next < rf.nextIndex[peer] {
		rf.nextIndex[peer] = next
		rf.replicateTo(peer)
	}
}

func (rf *Raft) advanceCommit() {
	for index := rf.lastIndex(); index > rf.commitIndex; index-- {
		holders := 1
		for _, match := range rf.matchIndex {
			if match >= index {
				holders++
			}
		}
		if rf.isMajority(holders) && rf.termAt(index) == rf.currentTerm {
			rf.commit(index)
		}
	}
}

func (rf *Raft) commit(index int) {
	if index > rf.commitIndex {
		rf.commitIndex = index
		rf.committed.Signal()
	}
}

// follows says whether the sender of a message with this term is the leader.
func (rf *Raft) follows(term int, reply *AppendEntriesReply) bool {
	rf.seeTerm(term)
	if reply.Term = rf.currentTerm; term < rf.currentTerm {
		return false
	}
	rf.role = follower
	rf.waitForLeader()
	return true
}

func (rf *Raft) AppendEntries(args *AppendEntriesArgs, reply *AppendEntriesReply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if !rf.follows(args.Term, reply) {
		return
	}
	index := args.PrevLogIndex
	if index > rf.lastIndex() || index >= rf.base && rf.termAt(index) != args.PrevLogTerm {
		reply.NextIndex = rf.retryIndex(index)
		return
	}
	for _, entry := range args.Entries {
		index++
		if index > rf.base && (index > rf.lastIndex() || rf.termAt(index) != entry.Term) {
			rf.log = append(rf.log[:index-rf.base], entry)
		}
	}
	if len(args.Entries) > 0 {
		rf.persist()
	}
	rf.commit(min(args.LeaderCommit, index))
	reply.Success = true
}

// retryIndex skips the rest of the conflicting term, so that the leader doesn't back up one entry at a time.
func (rf *Raft) retryIndex(conflict int) int {
	if conflict > rf.lastIndex() {
		return rf.lastIndex() + 1
	}
	index := conflict
	for index > rf.commitIndex+1 && rf.termAt(index-1) == rf.termAt(conflict) {
		index--
	}
	return index
}

func (rf *Raft) applier(applyCh chan ApplyMsg) {
	rf.mu.Lock()
	for {
		for rf.lastApplied >= rf.commitIndex {
			rf.committed.Wait()
		}
		message := ApplyMsg{SnapshotValid: true, Snapshot: rf.snapshot, SnapshotIndex: rf.base}
		if rf.lastApplied >= rf.base {
			index := rf.lastApplied + 1
			message = ApplyMsg{CommandValid: true, Command: rf.log[index-rf.base].Command, CommandIndex: index}
		}
		rf.lastApplied = max(message.CommandIndex, message.SnapshotIndex)
		rf.mu.Unlock()
		applyCh <- message
		rf.mu.Lock()
	}
}

// Snapshots

type InstallSnapshotArgs struct {
	Term, LastIncludedIndex, LastIncludedTerm int
	Data                                      []byte
}

func (rf *Raft) Snapshot(index int, snapshot []byte) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if index > rf.base {
		rf.keepSnapshot(index, rf.termAt(index), snapshot)
	}
}

func (rf *Raft) keepSnapshot(index, term int, snapshot []byte) {
	kept := []Entry{{Term: term}}
	if index <= rf.lastIndex() && rf.termAt(index) == term {
		kept = append(kept, rf.log[index+1-rf.base:]...)
	}
	rf.log, rf.base, rf.snapshot = kept, index, snapshot
	rf.persist()
}

func (rf *Raft) InstallSnapshot(args *InstallSnapshotArgs, reply *AppendEntriesReply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	reply.Success = rf.follows(args.Term, reply)
	if reply.Success && args.LastIncludedIndex > rf.commitIndex {
		rf.keepSnapshot(args.LastIncludedIndex, args.LastIncludedTerm, args.Data)
		rf.commit(rf.base)
	}
}
