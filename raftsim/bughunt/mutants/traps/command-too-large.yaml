# The command has more than 120 bytes, so no server accepts it. A leader that did would never replicate it over TCP.
name: command-too-large
about: A command that is larger than a message may be is refused.

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {max_command_bytes: 120}

steps:
  - until: {leader: one}
  - put: key=xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx
    wait: false
  - put: key=short
  - until: {converged: true}

expect:
  - {acked: present}
