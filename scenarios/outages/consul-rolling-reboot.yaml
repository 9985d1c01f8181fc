# A script rebooted three servers a few seconds apart. Autopilot had already removed the first server as dead, and it
# hadn't become a voter again by the time the script stopped the second. That left the third server on its own.
# Prevent it: raftsim run outages/consul-rolling-reboot -set=settings.dead_after=1m
# Source: https://github.com/hashicorp/consul/issues/8118
name: consul-rolling-reboot
about: >
  A rolling restart outpaces autopilot, and the cluster loses quorum. The first server is removed while it reboots. When
  the second server stops, the third is left on its own.
paper: "Consul issue 8118"

cluster: {nodes: 3}
settings: {autopilot: true, dead_after: 2s}

steps:
  - until: {leader: one, converged: true}
    as: third
  - pick: follower:1
    as: first
  - pick: follower:2
    as: second
  - put: 10

  - stop: first
  - run: 8s
  - start: first
  - stop: second
  - run: 20s

  # Only the second server can restore quorum. The first is up, but it's no longer a member.
  - start: second
  - until: {leader: one}
  - put: 10

expect: {acked: present}
