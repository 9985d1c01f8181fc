----------------------------- MODULE membership -----------------------------
\* Membership changes with the rule of `roll_back_change` (raftsim/raft/membership.py): a leader whose last change finds
\* no quorum appends the last committed configuration again. TLC checks that no committed entry is ever lost.
\*
\* A vote belongs to one incarnation of a server's disk (raftsim/raft/disk_incarnation.py), so a voter is a pair of a
\* server and an incarnation. A wiped server still receives entries and grants votes, but as a different voter.
\*
\* Leaders may use the rule at any time here, since its safety does not depend on clocks. A crashed server is one that
\* does nothing more. Messages are not modelled: a request and its reply are one step, which is as good as late ones,
\* because a leader may use what it knows at any later time.
\*
\* The model has no bootstrap, snapshots, reads, or liveness properties. The swarm covers those.
EXTENDS Naturals, Sequences, FiniteSets, TLC

CONSTANTS
    Server,          \* all servers
    First,           \* the voters in the beginning
    MaxTerm, MaxLog, \* bounds
    MaxWipes,        \* how many servers may lose their disk, once each
    Writes,          \* FALSE: logs hold only configurations and each leader's first entry
    Incarnations,    \* FALSE: a wiped server keeps its vote (a known bug)
    JointChanges,    \* FALSE: each change adds or removes one voter
    OwnCommit        \* FALSE: a leader may start a change before it has committed an entry of its term (a known bug)

VARIABLES term, vote, log, role, votes, match, commit, chosen, wiped
vars == <<term, vote, log, role, votes, match, commit, chosen, wiped>>

Nobody == "nobody"
Noop == {}  \* an entry has a term and a configuration: the set of its halves, of which a joint one has two
Max(S) == CHOOSE x \in S : \A y \in S : y <= x
Min(x, y) == IF x < y THEN x ELSE y
Last(entries) == entries[Len(entries)]

Voter == Server \X (0..Min(MaxWipes, 1))
VoterAt(i) == <<i, IF Incarnations /\ i \in wiped THEN 1 ELSE 0>>  \* what server i puts in its replies
ServersOf(voters) == {v[1] : v \in voters}
NoMatch == [v \in Voter |-> 0]
FirstVoters == First \X {0}
Start == <<[term |-> 1, config |-> {FirstVoters}], [term |-> 1, config |-> Noop]>>

\* The index of the last configuration in a log up to `end`, 0 if there is none.
ConfigIndex(entries, end) == Max({0} \union {n \in 1..end : entries[n].config # Noop})
Config(i) == LET n == ConfigIndex(log[i], Len(log[i])) IN IF n = 0 THEN {} ELSE log[i][n].config
Voters(config) == UNION config
IsQuorum(voters, config) ==
    config # {} /\ \A half \in config : 2 * Cardinality(voters \intersect half) > Cardinality(half)

\* A leader has been elected and has committed the first entry of its term everywhere.
Init == \E leader \in First :
    /\ term = [i \in Server |-> IF i \in First THEN 1 ELSE 0]
    /\ vote = [i \in Server |-> IF i \in First THEN leader ELSE Nobody]
    /\ log = [i \in Server |-> IF i \in First THEN Start ELSE <<>>]
    /\ role = [i \in Server |-> IF i = leader THEN "leader" ELSE "follower"]
    /\ votes = [i \in Server |-> {}]
    /\ match = [i \in Server |-> [v \in Voter |-> IF i = leader /\ v \in FirstVoters THEN 2 ELSE 0]]
    /\ commit = [i \in Server |-> IF i = leader THEN 2 ELSE 0]
    /\ chosen = Start  \* for each index the first entry that was committed there
    /\ wiped = {}

-----------------------------------------------------------------------------
\* Elections

\* Server j follows another one and forgets what it knew as a leader or candidate.
Follow(j) ==
    /\ role' = [role EXCEPT ![j] = "follower"]
    /\ commit' = [commit EXCEPT ![j] = 0]

\* A leader restarts or loses its quorum, and keeps its log.
Resign(i) ==
    /\ role[i] = "leader"
    /\ Follow(i)
    /\ match' = [match EXCEPT ![i] = NoMatch]
    /\ UNCHANGED <<term, vote, log, votes, chosen>>

StandForElection(i) ==
    /\ role[i] # "leader" /\ term[i] < MaxTerm /\ VoterAt(i) \in Voters(Config(i))
    /\ term' = [term EXCEPT ![i] = @ + 1]
    /\ vote' = [vote EXCEPT ![i] = i]
    /\ role' = [role EXCEPT ![i] = "candidate"]
    /\ votes' = [votes EXCEPT ![i] = {VoterAt(i)}]
    /\ UNCHANGED <<log, match, commit, chosen>>

LastTerm(entries) == IF entries = <<>> THEN 0 ELSE Last(entries).term
IsUpToDate(entries, own) ==
    \/ LastTerm(entries) > LastTerm(own)
    \/ LastTerm(entries) = LastTerm(own) /\ Len(entries) >= Len(own)

VoteFor(j, i) ==
    /\ role[i] = "candidate" /\ j \in ServersOf(Voters(Config(i))) /\ VoterAt(j) \notin votes[i]
    /\ term[j] < term[i] \/ (term[j] = term[i] /\ vote[j] = Nobody)
    /\ IsUpToDate(log[i], log[j])
    /\ Follow(j)
    /\ term' = [term EXCEPT ![j] = term[i]]
    /\ vote' = [vote EXCEPT ![j] = i]
    /\ votes' = [votes EXCEPT ![i] = @ \union {VoterAt(j)}, ![j] = {}]
    /\ match' = [match EXCEPT ![j] = NoMatch]
    /\ UNCHANGED <<log, chosen>>

Lead(i) ==
    /\ role[i] = "candidate" /\ IsQuorum(votes[i], Config(i)) /\ Len(log[i]) < MaxLog
    /\ role' = [role EXCEPT ![i] = "leader"]
    /\ votes' = [votes EXCEPT ![i] = {}]
    /\ log' = [log EXCEPT ![i] = Append(@, [term |-> term[i], config |-> Noop])]
    /\ UNCHANGED <<term, vote, match, commit, chosen>>

-----------------------------------------------------------------------------
\* Replication

Agreement(x, y) == Max({0} \union {n \in 1..Min(Len(x), Len(y)) : SubSeq(x, 1, n) = SubSeq(y, 1, n)})

AppendEntry(i, config) ==
    /\ Len(log[i]) < MaxLog
    /\ log' = [log EXCEPT ![i] = Append(@, [term |-> term[i], config |-> config])]
    /\ UNCHANGED <<term, vote, role, votes, match, commit, chosen>>

Write(i) == Writes /\ role[i] = "leader" /\ AppendEntry(i, Noop)

\* Server j takes the next entry of leader i.
Replicate(i, j) ==
    LET agreed == Agreement(log[i], log[j])
        end == Min(agreed + 1, Len(log[i]))
    IN
    /\ i # j /\ role[i] = "leader" /\ term[j] <= term[i] /\ match[i][VoterAt(j)] < end
    /\ Follow(j)
    /\ log' = [log EXCEPT ![j] = IF agreed = end THEN @ ELSE SubSeq(log[i], 1, end)]
    /\ match' = [match EXCEPT ![i][VoterAt(j)] = end, ![j] = NoMatch]
    /\ term' = [term EXCEPT ![j] = term[i]]
    /\ vote' = [vote EXCEPT ![j] = IF term[j] < term[i] THEN Nobody ELSE @]
    /\ votes' = [votes EXCEPT ![j] = {}]
    /\ UNCHANGED chosen

Commit(i) == \E n \in commit[i] + 1..Len(log[i]) :
    /\ role[i] = "leader" /\ log[i][n].term = term[i]
    /\ IsQuorum({VoterAt(i)} \union {v \in Voter : match[i][v] >= n}, Config(i))
    /\ commit' = [commit EXCEPT ![i] = n]
    /\ chosen' = IF n > Len(chosen) THEN chosen \o SubSeq(log[i], Len(chosen) + 1, n) ELSE chosen
    /\ UNCHANGED <<term, vote, log, role, votes, match>>

-----------------------------------------------------------------------------
\* Membership changes

IsReady(i) == role[i] = "leader" /\ commit[i] > 0 /\ log[i][commit[i]].term = term[i]
\* Every server knows that Start is committed.
IsSettled(i) == ConfigIndex(log[i], Len(log[i])) <= Max({commit[i], Len(Start)})

\* A configuration lists a server only once, so it takes two changes to give a new disk the vote.
Change(i) == \E voters \in SUBSET ((Server \X {0}) \union {VoterAt(j) : j \in Server}) \ {{}} :
    /\ IF OwnCommit THEN IsReady(i) ELSE role[i] = "leader"
    /\ IsSettled(i) /\ Cardinality(Config(i)) = 1 /\ {voters} # Config(i)
    /\ LET before == CHOOSE half \in Config(i) : TRUE
           differing == (before \ voters) \union (voters \ before)
       IN /\ Cardinality(ServersOf(before \union voters)) = Cardinality(before \union voters)
          /\ IF Cardinality(differing) = 1 THEN AppendEntry(i, {voters})
             ELSE JointChanges /\ AppendEntry(i, {before, voters})

\* Which half of a joint configuration is the old one does not matter: leaving it for either is a step that TLC checks.
LeaveJoint(i) == \E half \in Config(i) :
    IsReady(i) /\ IsSettled(i) /\ Cardinality(Config(i)) = 2 /\ AppendEntry(i, {half})

RollBack(i) ==
    /\ IsReady(i) /\ ~IsSettled(i)
    /\ LET before == log[i][ConfigIndex(log[i], commit[i])].config IN
       before # Config(i) /\ AppendEntry(i, before)

-----------------------------------------------------------------------------
\* Lost disks

\* The other servers keep the votes and acknowledgments that they have received from the old disk.
Wipe(i) ==
    /\ i \notin wiped /\ Cardinality(wiped) < MaxWipes
    /\ wiped' = wiped \union {i}
    /\ Follow(i)
    /\ term' = [term EXCEPT ![i] = 0]
    /\ vote' = [vote EXCEPT ![i] = Nobody]
    /\ log' = [log EXCEPT ![i] = <<>>]
    /\ votes' = [votes EXCEPT ![i] = {}]
    /\ match' = [match EXCEPT ![i] = NoMatch]
    /\ UNCHANGED chosen

-----------------------------------------------------------------------------

Step(i) ==
    \/ Resign(i) \/ StandForElection(i) \/ Lead(i)
    \/ Write(i) \/ Commit(i) \/ Change(i) \/ LeaveJoint(i) \/ RollBack(i)
    \/ \E j \in Server : VoteFor(j, i) \/ Replicate(i, j)

Next == \E i \in Server : Wipe(i) \/ (Step(i) /\ UNCHANGED wiped)

Spec == Init /\ [][Next]_vars

NothingIsLost == \A i \in Server :
    LET n == Min(commit[i], Len(chosen)) IN SubSeq(log[i], 1, n) = SubSeq(chosen, 1, n)

\* This isn't a real invariant. TLC's counterexample shows that the bounds let a new disk get the vote and be elected.
NewDiskNeverLeads == \A i \in wiped : role[i] # "leader"

Symmetry == Permutations(First) \union Permutations(Server \ First)
=============================================================================
