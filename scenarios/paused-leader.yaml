# A leader can pause when its virtual machine is migrated, a garbage collector runs, or a laptop sleeps. To the other
# servers it looks dead, so they elect a new leader. From its own point of view, no time has passed, and it resumes as
# leader with client requests waiting. It must check with a majority before it responds to any of them.
# With the bug: raftsim run paused-leader -mutant=reads-unconfirmed
name: paused-leader
about: >
  A paused leader resumes and doesn't serve any stale reads. While it was paused, another leader was elected and
  accepted writes. The old leader can't confirm its leadership with a majority, and becomes a follower.
paper: "Raft section 8 and dissertation section 6.4 (a leader confirms its leadership before serving a read)"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}
needs: [reads_confirm_leadership, linearizable_reads]

steps:
  - until: {leader: one}
    as: old
  - put: {count: 10, keys: 1}
    via: old

  # Also isolate the leader, so that it doesn't learn about the new term when it resumes.
  - isolate: old
  - pause: old
  - until: {leader: one, not: [old]}
    within: 5s
    as: new
  - put: {count: 10, keys: 1}
    via: new

  # Queue up reads for it to handle when it resumes.
  - get: {count: 20, every: 1ms}
    via: old
    wait: false
  - resume: old
  - run: 100ms
  - heal: all
  - until: {node: old, role: follower}
    within: 2s
  - until: {converged: true}

expect:
  - {leader: new}
  - {acked: present}
