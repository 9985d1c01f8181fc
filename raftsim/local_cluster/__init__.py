"""Local clusters of real server processes.

- `cluster.py`: creates, starts, and stops a cluster, and injects faults
- `cluster_spec.py` and `choose_cluster_id.py`: the names, IDs, ports, and directories of its nodes
- `local_node.py` and `server_starters.py`: one node's files and process
- `product_node.py` and `relay.py`: a node that runs another product's server, and the relay that faults its links
- `credentials.py` and `certificates.py`: tokens, keys, and TLS
- `cluster_status.py`, `status_changes.py`, `cluster_faults.py`: the current status, its changes, and the active faults
- `merged_events.py`: the events of all servers as one live trace
- `action_log.py` and `history.py`: what has happened to the cluster
- `supervise.py`: keeps a foreground cluster running
- `state_folder.py`: where clusters are stored
- `errors.py` and `port_conflicts.py`: `ClusterError`, and advice when a port is taken
"""
