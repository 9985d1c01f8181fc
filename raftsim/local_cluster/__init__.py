"""Local clusters of real server processes.

- `cluster.py`: creates, starts, and stops a cluster, and injects faults
- `cluster_lock.py`, `atomic_files.py`, and `interrupted_changes.py`: make a change exclusive, and all or nothing
- `destroy.py`: stops and deletes a cluster whose files may be corrupt
- `cluster_spec.py` and `stored_cluster_id.py`: node names, IDs, ports, and directories
- `local_node.py`: one node's files and process
- `forked_node.py` and `fork_client.py`: a node whose server is forked from a warm process, for the live fixture
- `product_node.py` and `relay.py`: a node that runs another product's server, and the relay that injects link faults
- `credentials.py`, `gossip_key.py`, and `certificates.py`: tokens, keys, and TLS
- `cluster_status.py`, `server_views.py`, and `status_changes.py`: the current status, and changes to it
- `node_faults.py`, `fault_file.py`, and `log_corruption.py`: read, store, and change one server's faults
- `faults_in_effect.py` and `injected_fault.py`: the list of faults that every tool shows
- `clear_faults.py` and `cluster_faults.py`: clear every fault, and report changes to faults as trace events
- `catching_up.py`: waits until a restarted server counts toward the quorum
- `membership.py` and `removed_servers.py`: which servers are members, and which ones stay down after a removal
- `resize.py` and `api_requests.py`: add a voter or delete a server through the operator API
- `disks.py`, `stored_logs.py`, and `electability.py`: what the disks hold, and who can win an election with them
- `recovery_journal.py`: remembers the members across an interruption of `ops/recovery/`
- `local_faults.py`: injects and clears faults through the fault table
- `link_fault_groups.py`: groups link faults into isolated servers and partitions
- `merged_events.py`: all servers' events merged into one live trace
- `merged_logs.py`: all servers' logs merged by time
- `action_log.py` and `history.py`: the cluster's history
- `attachment.py` and `live_view.py`: follow a cluster that other processes change, and link to its web UI
- `supervise.py`: reports a cluster's changes in the foreground
- `state_dir.py` and `select_cluster.py`: where clusters are stored, and which one a command acts on
- `shell_address.py`: which clusters a variable such as NOMAD_ADDR points to
- `errors.py` and `port_conflicts.py`: `ClusterError`, and advice for when a port is in use
"""
