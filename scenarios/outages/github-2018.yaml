# The East Coast data center lost connectivity for 43 seconds. Databases on the West Coast took over, far from the
# applications, and the old primaries had writes that the new ones didn't. A Raft cluster fails over too, but its old
# leader can't acknowledge writes in the meantime, so none are lost. With a majority in the east, the leader stays near
# the applications.
# Prevent it: raftsim run outages/github-2018 -set=cluster.nodes.5.zone=east
# Source: http://androidtechnews.com/how-a-43-second-outage-on-a-key-network-connection-staggered-githubs-services-for-a-day/
# and https://www.plushcap.com/content/github/blog/github-october-21-post-incident-analysis
name: github-2018
about: >
  The east zone is isolated for 43 seconds, its applications can't write, and leadership stays in the west afterward. No
  acknowledged write is lost, because the old leader couldn't acknowledge any.
paper: "GitHub's post-incident analysis of 21 October 2018"

cluster:
  nodes: [{id: e1, zone: east}, {id: e2, zone: east}, {id: w1, zone: west}, {id: w2, zone: west}, {id: c1, zone: cloud}]
  leader: e1
  heartbeat: 200ms
  election: [1s, 2s]
network:
  zones:
    east-east: {delay: 1ms}
    west-west: {delay: 1ms}
    east-west: {delay: 30ms}
    east-cloud: {delay: 10ms}
    west-cloud: {delay: 30ms}
clients:
  - {name: app, count: 2, keys: 2, rate: 10/s, zone: east}

steps:
  - run: 5s
  - partition: [[{zone: east}], [{others: {zone: east}}]]
  - run: 43s
  - heal: all
  - until: {converged: true}
  - run: 5s

expect: {acked: present}
