# The disk hangs in a single-server cluster. The server doesn't need any acknowledgments, but it must not commit the
# write until the write is on disk.
name: apply-before-durable
about: A single server doesn't respond to a client until the write is on disk.
paper: "Raft section 5.3 (an entry is committed once a majority has it, which here means the only disk)"

cluster: {nodes: 1}

steps:
  - until: {node: n1, applied: 2}
  - disk: {node: n1, stall: 300ms}
  - put: 1
    wait: false
  - until: {node: n1, last_index: 3}
  - run: 100ms
    throughout: {node: n1, committed: 2, applied: 2}
  - until: {node: n1, applied: 3}

expect:
  - {acked: present}
