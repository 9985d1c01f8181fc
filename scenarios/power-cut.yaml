# The power fails during a write. Synced data is on disk, but any part of the unsynced data may be there too, including
# half a record at the end of the log. A server must truncate that torn record, and must not have acknowledged any of
# it.
# With the bug: raftsim run power-cut -mutant=count-own-unsynced
# With the bug: raftsim run power-cut -mutant=promise-before-sync
# With the bug: raftsim run power-cut -mutant=torn-taken-for-damage
name: power-cut
about: >
  The power fails in the middle of a write, and no acknowledged write is lost. First the leader loses power partway
  through a record, and then all servers do at once. They run the real log on simulated files that lose and tear writes.
paper: "Raft section 5.1 and Figure 2 (persist state before responding); Pillai et al., OSDI 2014, on what survives a crash"

cluster: {nodes: 3, election: [500ms, 1s]}

steps:
  - until: {leader: one}
  - put: 10

  # Make the leader's disk by far the slowest, so that the followers store each entry before it does.
  - disk: {node: leader, slow: 20}
    as: dark
  # `cut_power` sets the number of bytes and operations until the power fails. Many clients make the writes long enough
  # to tear.
  - disk: {node: dark, cut_power: 1500}
  - put: {count: 60, clients: 20}
    wait: false
  - until: {leader: one, not: [dark]}
    as: second
  - disk: {node: dark, repair: true}
  - restart: dark
  - until: {converged: true}

  - put: {count: 60, clients: 20}
    wait: false
  - run: 5ms
  - power_off: all
  - restart: all
  - until: {converged: true}
  - put: 10

expect:
  - {voters: 3}
  - {acked: present}
