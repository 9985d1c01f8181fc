# The opening scene of a lecture introduces timers, votes, majorities, and heartbeats, and explains what each is for.
# The vote requests and replies are held back briefly so that the class can see both.
name: election
about: >
  An election. The server whose timer expires first requests votes, and becomes leader once it has a majority. When the
  leader crashes, the process repeats.
paper: "Raft section 5.2 (leader election)"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s], prevote: false}
settings: {fast_failover: false}

steps:
  - run: 350ms  # short timer arcs are easier to compare in the UI
  - say: >
      Three servers have just started, and there's no leader yet. Each starts a random timer, shown as a shrinking arc.
  - note: The number inside each server is its term. The table shows the logs, which all start with the member list.
  - hold: {kind: vote}
    as: requests
  - hold: {kind: vote-reply}
    as: answers
  - ask: Which server will ask for votes first?
  - note: Have the class compare the arcs. The shortest one wins.
  - until: {held: {requests: 2}}
    within: 2s
  - say: >
      The one whose timer ran out first. Each election has a number, called the term. The server starts a new term,
      votes for itself, and asks for votes.
  - deliver: requests
  - until: {held: {answers: 2}}
  - say: Both vote for it. Each server gets one vote per term, and saves that vote to disk.
  - note: If a server could vote twice in a term, two leaders could be elected. That's why votes must survive a crash.
  - ask: How many votes does it need?
  - deliver: answers
  - until: {leader: one}
    as: winner
  - say: Two out of three is a majority. {winner} is the leader, and no other server can win this term.
  - run: 250ms
  - say: >
      {winner} sends heartbeats to the others. Each heartbeat resets their timers, so they don't start an election.
  - crash: winner
  - ask: "{winner} has crashed. What will the others do?"
  - note: Two of the three servers are left, and that's still a majority.
  - until: {leader: one}
    within: 5s
    as: next
  - say: The heartbeats stop, a timer runs out, and {next} is elected in a new term. The cluster is working again.

expect: {leader: next}
