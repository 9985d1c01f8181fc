------------------------------- MODULE raftsim -------------------------------
\* Checks a raftsim run against etcd's Raft specification (etcdraft.tla), using etcd's trace validation module
\* (Traceetcdraft.tla). Both files are in the tla/ directory of github.com/etcd-io/raft.
\*
\* Where etcd departs from Ongaro's dissertation and his raft.tla, raftsim follows Ongaro. Each definition named
\* RaftsimX overrides etcd's definition X, as listed in raftsim.cfg.
\*
\* To create the trace, run `raftsim export etcd-tla`. Each event has an extra `durable` field, which holds the state
\* that the server has synced to disk. Within that field, `current` is the length of the log, excluding any entries that
\* are being replaced.
EXTENDS Traceetcdraft

-----------------------------------------------------------------------------
\* Disks and restarts

\* Only synced state is durable. By contrast, etcd's validation treats everything that a server has written by the end
\* of a turn as durable.
RaftsimPersistState(i) ==
    LET synced == logline.event.durable IN
    durableState' = [durableState EXCEPT ![i] = [
        currentTerm |-> synced.term, votedFor |-> synced.vote, log |-> synced.log,
        commitIndex |-> commitIndex[i], config |-> config[i]]]

\* An unsynced term, vote, or entry may or may not survive a restart. A crash loses the commit index, as in raft.tla,
\* whereas etcd persists it. The server reapplies its log, starting from one of the configurations in that log.
RaftsimRestart(i) ==
    LET synced == durableState[i]
        VotesIn(term) ==
            IF term = synced.currentTerm /\ synced.votedFor # Nil THEN {synced.votedFor}
            ELSE {Nil} \union (IF term = currentTerm[i] THEN {votedFor[i]} ELSE Server)
    IN
    /\ \E term \in synced.currentTerm..currentTerm[i] : \E vote \in VotesIn(term) :
        /\ currentTerm' = [currentTerm EXCEPT ![i] = term]
        /\ votedFor' = [votedFor EXCEPT ![i] = vote]
    /\ \E last \in Min({synced.log, Len(log[i])})..Len(log[i]) : log' = [log EXCEPT ![i] = SubSeq(@, 1, last)]
    /\ \E index \in 0..commitIndex[i] : commitIndex' = [commitIndex EXCEPT ![i] = index]
    /\ \E entry \in ToSet(log[i]) :
        /\ entry.type = ConfigEntry
        /\ ConfFromLog(logline) = <<entry.value.newconf, {}>>
    /\ config' = [config EXCEPT ![i] = [jointConfig |-> ConfFromLog(logline), learners |-> {}]]
    /\ state' = [state EXCEPT ![i] = Follower]
    /\ votesResponded' = [votesResponded EXCEPT ![i] = {}]
    /\ votesGranted' = [votesGranted EXCEPT ![i] = {}]
    /\ matchIndex' = [matchIndex EXCEPT ![i] = [j \in Server |-> 0]]
    /\ pendingConfChangeIndex' = [pendingConfChangeIndex EXCEPT ![i] = 0]
    /\ pendingMessages' = ClearPendingMessages(i)
    /\ UNCHANGED <<messages, durableState, reconfigCount>>

-----------------------------------------------------------------------------
\* Followers accept an AppendEntries request that starts below their commit index. In etcd, a follower responds to such
\* a request with its commit index and ignores the entries.

RaftsimAppendEntriesAlreadyDone(i, j, index, m) ==
    LET last == m.mprevLogIndex + Len(m.mentries) IN
    /\ last <= Len(log[i])
    /\ HasNoConflict(i, index, m.mentries)
    /\ CommitTo(i, Min({m.mcommitIndex, last}))
    /\ Reply([mtype |-> AppendEntriesResponse, msubtype |-> "app", mterm |-> currentTerm[i], msuccess |-> TRUE,
              mmatchIndex |-> last, msource |-> i, mdest |-> j], m)
    /\ UNCHANGED <<serverVars, log, configVars, durableState>>

RaftsimConflictAppendEntriesRequest(i, index, m) ==
    /\ ~HasNoConflict(i, index, m.mentries)
    /\ log' = [log EXCEPT ![i] = Front(@)]
    /\ UNCHANGED <<messageVars, serverVars, commitIndex, durableState>>

RaftsimNoConflictAppendEntriesRequest(i, index, m) ==
    LET known == Len(log[i]) - m.mprevLogIndex IN
    /\ known < Len(m.mentries)
    /\ HasNoConflict(i, index, m.mentries)
    /\ log' = [log EXCEPT ![i] = @ \o SubSeq(m.mentries, known + 1, Len(m.mentries))]
    /\ UNCHANGED <<messageVars, serverVars, commitIndex, durableState>>

-----------------------------------------------------------------------------
\* For membership, a server uses the latest configuration in its log, whether or not it's committed (dissertation, 4.1).
\* In etcd, a server uses the latest configuration that it has applied.

Newest(i) == SelectLastInSeq(log[i], LAMBDA entry : entry.type = ConfigEntry)

RaftsimGetJointConfig(i) ==
    IF Newest(i) = 0 THEN config[i].jointConfig ELSE <<log[i][Newest(i)].value.newconf, {}>>

\* A removed server is treated as a non-voter, and keeps receiving messages, until the change is applied.
RaftsimGetLearners(i) ==
    LET applied == config[i].jointConfig[1] \union config[i].learners IN
    (IF Newest(i) = 0 THEN {} ELSE log[i][Newest(i)].value.learners) \union (applied \ GetConfig(i))

-----------------------------------------------------------------------------
\* Trace events

\* Compare the server's state with the trace at the end of every turn. etcd's validation doesn't compare them here.
RaftsimReadyIfLogged(i) ==
    /\ LoglineIsNodeEvent("Ready", i)
    /\ Ready(i)
    /\ ValidatePostStates(i)

\* A server can also learn of a higher term from a pre-vote, which the specification doesn't model. This is allowed only
\* if another server has reached that term.
RaftsimStepDownToFollowerIfLogged(i) ==
    LET term == logline.event.state.term IN
    /\ LoglineIsNodeEvent("BecomeFollower", i)
    /\ ~LoglineIsBecomeFollowerInUpdateTermOrReturnToFollower
    /\ \/ StepDownToFollower(i)
       \/ /\ term > currentTerm[i]
          /\ \E j \in Server : currentTerm[j] >= term
          /\ BecomeFollowerOfTerm(i, term)
          /\ UNCHANGED <<messageVars, candidateVars, leaderVars, logVars, configVars, durableState>>
    /\ ValidatePostStates(i)

\* Every response in the trace must match a response that the specification produced. It may be sent only after the
\* state that it promises is durable (paper, Figure 2: "Updated on stable storage before responding to RPCs"). A late
\* response from an earlier term has no effect. etcd's validation skips these events.
RaftsimSkipUnusedLogline ==
    LET message == logline.event.msg
        synced == logline.event.durable
        responses == DOMAIN pendingMessages \union DOMAIN messages
    IN
    /\ \/ /\ LoglineIsEvent("SendAppendEntriesResponse")
          /\ message.from # message.to
          /\ \E m \in responses : LoglineIsAppendEntriesResponse(m)
          /\ message.reject \/ message.term < currentTerm[message.from] \/ synced.current >= message.index
       \/ /\ LoglineIsEvent("SendRequestVoteResponse")
          /\ message.from # message.to
          /\ \E m \in responses : LoglineIsRequestVoteResponse(m)
          /\ message.reject \/ (synced.term = message.term /\ synced.vote = message.to)
       \/ LoglineIsBecomeFollowerInUpdateTermOrReturnToFollower
    /\ UNCHANGED vars

\* The network delivers a message twice. The specification defines this action, but etcd's validation doesn't use it.
DuplicateIfLogged ==
    /\ l \notin BootstrapLogIndices
    /\ LoglineIsEvent("Duplicate")
    /\ \E m \in DOMAIN messages :
        /\ \/ LoglineIsRequestVoteRequest(m)
           \/ LoglineIsRequestVoteResponse(m)
           \/ LoglineIsAppendEntriesRequest(m)
           \/ LoglineIsAppendEntriesResponse(m)
        /\ DuplicateMessage(m)
    /\ StepToNextTrace

RaftsimSpec == TraceInit /\ [][TraceNext \/ DuplicateIfLogged]_<<l, pl, vars>>

-----------------------------------------------------------------------------
\* To report the result, TLC register 1 tracks the first line of the trace that no behavior has matched yet.

ASSUME TLCSet(1, 1)
Matched == TLCSet(1, Max({l, TLCGet(1)}))

Conforms ==
    IF TLCGet(1) > Len(TraceLog) THEN PrintT("The run conforms.")
    ELSE PrintT("The run differs in event " \o ToString(TraceLog[TLCGet(1)].seq) \o ".") /\ FALSE
=============================================================================
