# An automatic operating system update reached every machine within the same hour. It deleted their network routes, and
# they stayed offline until someone repaired them. Running in several regions didn't help, because every region got the
# same update. Here one server is updated, and then the other four all at once. Updates should roll out one at a time.
# Prevent it: raftsim run outages/datadog-2023 -set=steps.4.isolate=n2
# Source: https://www.datadoghq.com/blog/engineering/2023-03-08-deep-dive-into-platform-level-impact/
name: datadog-2023
about: >
  An update disconnects every server at once, and the service is down until three of the five are repaired. No data is
  lost.
paper: "Datadog's post-mortem of 8 March 2023"

cluster: {nodes: 5, leader: n5}

steps:
  - put: 10
  - isolate: n1
  - run: 2s
  - isolate: [n2, n3, n4, n5]
    as: updated
  - run: 30s

  - crash: updated
  - heal: all
  - restart: updated
  - until: {converged: true}

expect: {acked: present}
