"""A complete server built around the Raft core. This package does no I/O, except in `storage`.

Start with `node.py`, which connects the core, the state machine, and the interfaces to the outside world (`ports.py`).
Its limits are in `node_settings.py`, and `machine_layers.py` wraps its state machine. The other modules are grouped by
subject:

- requests: `requests.py` and `result_types.py` define them, and `request_router.py` routes them, using
  `pending_requests.py`, `leader_forwarding.py`, `read_requests.py`, `catch_up.py`, and
  `membership_requests.py`. `acl_replay.py` checks a token while there's no leader, and `large_requests.py` decodes a
  plain class's large calls.
- forming a cluster: `discovery.py`, `discovery_view.py`, `found_members.py`, `planned_discovery.py`, `cluster_id.py`,
  `sole_servers.py`, `history.py`, `regions.py`
- peers: `peer_messages.py`, `peer_links.py`, `roster.py`, `failure_detector.py`, `rolling_upgrades.py`,
  `graceful_leave.py`
- membership: `member_records.py` gathers the evidence from `reachability.py`, `follower_links.py`, and
  `server_health.py`. `membership_planner.py` decides on automatic changes, and `autopilot.py` requests them.
  `request_planner.py` decides on each request, `change_wait.py` has its state, and `change_alarm.py` says when to
  decide again. `joining.py` is the joining server's side. `reconciliation.py` undoes removals in a product's model.
- the leader's other work: `leader_duties.py` runs `lock_expiry.py`, `token_expiry.py`, `restore_expiry.py`,
  `root_key_activation.py`, `initial_config.py`, and `initial_state.py`
- snapshots: `compaction.py`, `snapshot_restore.py`, `operator_restore.py`
- observability: `node_view.py`, `status_types.py`, `raft_status.py`, `latency_samples.py`, `change_events.py`,
  `secret_filter.py`, `committed_configurations.py`, `transfer_meter.py`, `transfer_text.py`, `last_write.py`
- `storage`: on-disk data
- `faults`: fault models for links, disks, and clocks
"""
