"""The Nomad agent configuration keys that raftsim ignores, grouped by the reason shown in the warning.

Listing a block covers all of its keys. A key that isn't listed here or in the schema is an error.
"""

from typing import Final

ENTERPRISE: Final = "it's a Nomad Enterprise feature"
NO_GOSSIP: Final = "there's no gossip protocol"
_UNUSED_BY_REASON: Final = {
    "there's no scheduler": """
        server.batch_eval_gc_threshold server.csi_plugin_gc_threshold server.csi_volume_claim_gc_interval
        server.csi_volume_claim_gc_threshold server.default_scheduler_config server.deployment_gc_threshold
        server.deploy_query_rate_limit server.deployment_query_rate_limit server.enabled_schedulers
        server.eval_gc_threshold server.job_default_priority server.job_gc_interval server.job_gc_threshold
        server.job_max_count server.job_max_priority server.job_max_source_size server.job_tracked_versions
        server.node_gc_threshold server.node_threshold server.num_schedulers server.plan_apply_pipeline
        server.plan_rejection_tracker server.search
    """,
    # These blocks also have supported keys, so the warning suggests a similar key instead of giving a reason.
    "": "acl tls server.server_join telemetry ui",
    "tokens and policies are read from Raft on every request, not cached": "acl.policy_ttl acl.role_ttl acl.token_ttl",
    "log lines don't include their source location": "log_include_location",
    "set log_file outside the server block": "server.log_file",
    "the event stream is always on, and its buffer has a fixed size": """
        server.enable_event_broker server.event_buffer_size
    """,
    "metrics have fixed names and intervals, and are only served at /v1/metrics": """
        telemetry.collection_interval telemetry.datadog_address telemetry.datadog_tags telemetry.disable_hostname
        telemetry.filter_default telemetry.in_memory_collection_interval telemetry.in_memory_retention_period
        telemetry.prefix_filter telemetry.statsd_address telemetry.statsite_address telemetry.use_node_name
    """,
    "TLS and plaintext connections can't be mixed": "tls.rpc_upgrade_mode",
    ENTERPRISE: """
        audit license sentinel server.license_env server.license_path server.non_production server.non_voting_server
        server.redundancy_zone server.upgrade_version
    """,
    "client nodes aren't supported": """
        client plugin plugin_dir server.client_introduction server.failover_heartbeat_ttl server.heartbeat_grace
        server.max_heartbeats_per_second server.min_heartbeat_ttl telemetry.publish_allocation_metrics
        telemetry.publish_node_metrics
    """,
    "data is not encrypted at rest": "keyring",
    "root keys are rotated and removed on request, and a prepublished key becomes active at its publish time": """
        server.root_key_gc_interval server.root_key_gc_threshold server.root_key_rotation_threshold
    """,
    "logs go only to standard output and log_file": "enable_syslog eventlog syslog_facility",
    "no usage data is reported": "disable_anonymous_signature reporting",
    "servers use a different RPC protocol": "rpc limits.rpc_max_streams",
    NO_GOSSIP: "server.protocol_version server.rejoin_after_leave",
    "the Raft log uses a different storage format": "server.raft_boltdb server.raft_logstore",
    "there's no Atlas integration": "atlas",
    "there's no Consul integration": "consul",
    "use bind_addr or addresses instead": "interfaces",
    "log files are only rotated by size (log_rotate_bytes)": "log_rotate_duration",
    "the page at /ui/ can't be customized": "ui.consul ui.content_security_policy ui.label ui.show_cli_hints ui.vault",
    "there's no Vault integration": "vault",
    "expired tokens are always deleted after an hour": "server.acl_token_gc_threshold",
    "each region has its own tokens and policies": "acl.replication_token server.authoritative_region",
    "no workload identities are issued": "server.oidc_issuer",
    "snapshots are taken as soon as raft_snapshot_threshold is reached": "server.raft_snapshot_interval",
    "there's no keyring to wait for": "server.start_timeout",
}
UNUSED: Final = {key: reason for reason, keys in _UNUSED_BY_REASON.items() for key in keys.split()}

# Nomad 1.11 silently ignores these misplaced keys, and any unknown key in `limits`, so working files contain them.
TOLERATED: Final = frozenset(
    """
    chroot_env datadog_tags default_identity enabled_schedulers limits meta options retry_join server.preemption_config
    server_join servers service_identity start_join task_identity template
    """.split()  # noqa: SIM905
)
