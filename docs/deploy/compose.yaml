# Runs three servers on one machine. Their operator APIs are published on 127.0.0.1, ports 4646, 4656, and 4666.
x-server: &server
  image: raftsim
  restart: unless-stopped
  stop_grace_period: 15s
  configs: [{source: cluster, target: /etc/raftsim/cluster.yaml}]
  healthcheck:
    test: [CMD, raftsim, operator, raft, list-peers]
    interval: 10s
    timeout: 5s
    start_period: 10s

services:
  n1:
    <<: *server
    command: [agent, -config=/etc/raftsim/cluster.yaml, -node=n1]
    ports: ["127.0.0.1:4646:4646"]
    volumes: ["n1:/var/lib/raftsim"]
  n2:
    <<: *server
    command: [agent, -config=/etc/raftsim/cluster.yaml, -node=n2]
    ports: ["127.0.0.1:4656:4646"]
    volumes: ["n2:/var/lib/raftsim"]
  n3:
    <<: *server
    command: [agent, -config=/etc/raftsim/cluster.yaml, -node=n3]
    ports: ["127.0.0.1:4666:4646"]
    volumes: ["n3:/var/lib/raftsim"]

volumes: {n1: {}, n2: {}, n3: {}}

configs:
  cluster:
    content: |
      data_dir: /var/lib/raftsim
      bind_addr: 0.0.0.0
      server:
        enabled: true
        bootstrap_expect: 3
        server_join:  # lets a server rejoin if it was removed while it was down
          retry_join: ["n1:4647", "n2:4647", "n3:4647"]
      raftsim:
        servers:
          - {name: n1, address: "n1:4647"}
          - {name: n2, address: "n2:4647"}
          - {name: n3, address: "n3:4647"}
