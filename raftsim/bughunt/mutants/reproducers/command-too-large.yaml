# The command is larger than 120 bytes, so every server rejects it. A leader that accepted it could never replicate it
# over TCP.
name: command-too-large
about: A command that exceeds the message size limit is rejected.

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
