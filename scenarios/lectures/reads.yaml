# An isolated leader has a stale value. It must not serve a read until a majority confirms that it's still the leader.
# With this mutant, it responds immediately:
# raftsim run lectures/reads -mutant=reads-unconfirmed
name: reads
about: >
  A read. A leader checks with a majority before it responds, because it may have been replaced without noticing.
paper: "Raft section 8 and dissertation section 6.4 (linearizable reads)"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: one}
    as: old
  - say: "{old} is the leader."
  - put: x=5
    via: old
  - until: {converged: true}
  - say: Now x is 5 on all servers.
  - get: x=5
    via: old
  - say: A client reads x. The leader sends heartbeats first. Replies from a majority prove that it's still the leader.
  - run: 10ms  # wait for the response to arrive
  - isolate: old
  - clock: {node: old, rate: 0.001}
  - say: Now {old} is isolated, and its clock almost stops. From its point of view, no time passes.
  - until: {leader: one, not: [old]}
    within: 5s
    as: next
  - put: x=7
    via: next
  - run: 150ms  # the next heartbeat updates the follower
  - say: The others have elected {next}, and a client has changed x to 7.
  - clock: {node: old, rate: 1}
  - get: x
    via: old
    wait: false
  - run: 1ms
  - check: {node: old, role: leader}
  - ask: "{old}'s clock resumes, and it still thinks it's the leader. A client asks it for x. How should it respond?"
  - note: Its own value is 5. Returning 5 after a client has seen 7 would be going back in time.
  - run: 150ms
  - say: It has to wait. It asks a majority whether it's still the leader, and gets no reply.
  - heal: all
  - until: {node: old, role: follower}
    within: 2s
  - until: {converged: true}
    within: 5s
  - say: The network heals. {old} learns of the newer term and becomes a follower. No client saw the stale value.

expect:
  - {leader: next}
  - {acked: present}
