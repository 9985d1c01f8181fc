# The disk of a single server hangs. The server needs no other votes, but it must not commit the write before it is on
# its disk.
name: apply-before-durable
about: A server that is alone answers a client when the write is on its disk, and not before.
paper: "Raft section 5.3 (an entry is committed once a majority has it, here: the one disk)"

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
