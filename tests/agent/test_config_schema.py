"""Nomad agent files are valid, because every Nomad key is either used or produces a warning."""

import re
from pathlib import Path

import pytest

from raftsim.agent import ConfigError
from raftsim.agent.config import load
from raftsim.cli.main import main

EXAMPLES = sorted((Path(__file__).parent / "nomad_files").iterdir())

# Keys of Nomad 0.5 to 2.0, by block. A block without a list of keys is not used at all.
KEYS = {
    "": """
        region datacenter name data_dir plugin_dir log_level log_json log_file log_include_location log_rotate_duration
        log_rotate_bytes log_rotate_max_files bind_addr enable_debug leave_on_interrupt leave_on_terminate enable_syslog
        syslog_facility disable_update_check disable_anonymous_signature
    """,
    "ports": "http rpc serf",
    "addresses": "http rpc serf",
    "advertise": "http rpc serf",
    "server": """
        enabled authoritative_region bootstrap_expect data_dir protocol_version raft_protocol raft_multiplier
        num_schedulers enabled_schedulers node_gc_threshold job_gc_interval job_gc_threshold eval_gc_threshold
        batch_eval_gc_threshold deployment_gc_threshold csi_volume_claim_gc_interval csi_volume_claim_gc_threshold
        csi_plugin_gc_threshold acl_token_gc_threshold root_key_gc_interval root_key_gc_threshold
        root_key_rotation_threshold heartbeat_grace min_heartbeat_ttl max_heartbeats_per_second failover_heartbeat_ttl
        retry_join retry_max retry_interval rejoin_after_leave non_voting_server redundancy_zone upgrade_version encrypt
        enable_event_broker event_buffer_size license_path deploy_query_rate_limit raft_snapshot_threshold
        raft_snapshot_interval raft_trailing_logs job_default_priority job_max_priority job_max_count
        job_max_source_size job_tracked_versions oidc_issuer start_timeout log_file non_production plan_apply_pipeline
    """,
    "acl": """
        enabled token_ttl policy_ttl role_ttl replication_token token_min_expiration_ttl token_max_expiration_ttl
    """,
    "limits": """
        https_handshake_timeout http_max_conns_per_client rpc_handshake_timeout rpc_max_conns_per_client rpc_max_streams
    """,
    "tls": """
        http rpc ca_file cert_file key_file verify_server_hostname verify_https_client rpc_upgrade_mode tls_min_version
        tls_cipher_suites tls_prefer_server_cipher_suites
    """,
    "autopilot": """
        cleanup_dead_servers last_contact_threshold max_trailing_logs min_quorum server_stabilization_time
        enable_redundancy_zones disable_upgrade_migration enable_custom_upgrades
    """,
    "telemetry": """
        in_memory_collection_interval in_memory_retention_period statsite_address statsd_address datadog_address
        datadog_tags prometheus_metrics disable_hostname use_node_name collection_interval publish_allocation_metrics
        publish_node_metrics include_alloc_metadata_in_metrics allowed_metadata_keys_in_metrics prefix_filter
        filter_default disable_dispatched_job_summary_metrics disable_quota_utilization_metrics
        disable_rpc_rate_metrics_labels disable_allocation_hook_metrics circonus_api_token
    """,
}
BLOCKS = """
    client rpc consul vault ui sentinel plugin audit reporting keyring eventlog interfaces atlas
    server.server_join server.default_scheduler_config server.plan_rejection_tracker server.search server.raft_logstore
    server.raft_boltdb server.client_introduction
"""
VALUES = {
    "log_level": "ERR",
    "server.encrypt": "fk2Zh1cQ4kPvJtq0VQm8PQ==",
    "server.raft_protocol": "3",
    "server.retry_join": ["10.0.0.2"],
    "tls.tls_min_version": "tls12",
    "tls.tls_cipher_suites": "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
    **dict.fromkeys(("tls.http", "tls.rpc"), "false"),
}


def value(key: str) -> object:
    """Return a plausible value for the key, based on its name."""
    name = key.rpartition(".")[2]
    if key in VALUES:
        return VALUES[key]
    if key.startswith(("addresses.", "advertise.")) or name == "bind_addr":
        return "10.0.0.1"
    if name.endswith(("_ttl", "_timeout", "_interval")) or name in {
        "last_contact_threshold",
        "server_stabilization_time",
    }:
        return "90s"
    return "1"


def text(found: object) -> str:
    return str(found).replace("'", '"') if isinstance(found, list) else f'"{found}"'


def test_every_nomad_key_is_known(tmp_path: Path) -> None:
    lines = []
    for block, names in KEYS.items():
        inner = [f"{name} = {text(value(f'{block}.{name}' if block else name))}" for name in names.split()]
        lines += [block, "{", *inner, "}"] if block else inner
    for block in BLOCKS.split():
        names = block.split(".")
        lines.append(" { ".join(names) + ' "label" { "a.b" = "${x}" } ' + "}" * (len(names) - 1))
    file = tmp_path / "nomad.hcl"
    file.write_text("\n".join(lines))
    warnings = load([file], {}, dev=False).warnings
    assert len(warnings) > 80
    assert all(" is not used by raftsim" in warning for warning in warnings)


@pytest.mark.parametrize("file", EXAMPLES, ids=lambda file: file.name)
def test_files_modeled_on_nomad_docs(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """Each file uses the blocks and keys from the examples in Nomad's documentation for certain versions."""
    assert main(["config", "validate", str(file)]) == 0
    out, err = capsys.readouterr()
    assert out == "Configuration is valid!\n"
    assert err
    reason = r":\d+: \S+ is not used by raftsim.*|client\.enabled: .* client nodes.*|ACLs are enabled, but .*"
    for line in err.splitlines():
        assert re.fullmatch(reason, line.removeprefix("WARNING: ").removeprefix(str(file)))


def test_weak_tls_settings_are_ignored(tmp_path: Path) -> None:
    file = tmp_path / "nomad.hcl"
    strong, weak = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "TLS_RSA_WITH_AES_128_CBC_SHA"
    file.write_text(f'tls {{\n  tls_min_version = "tls10"\n  tls_cipher_suites = "{strong}, {weak}"\n}}\n')
    config = load([file], {}, dev=True)
    assert (config.tls.min_version, config.tls.cipher_suites) == ("tls12", (strong,))
    version_warning, cipher_warning = config.warnings
    assert version_warning.startswith(f"{file}:2: tls.tls_min_version: tls10")
    assert cipher_warning.startswith(f"{file}:3: tls.tls_cipher_suites:")
    assert weak in cipher_warning
    file.write_text(f'tls {{ tls_cipher_suites = "{weak}" }}')
    with pytest.raises(ConfigError, match=f'unsupported TLS cipher "{weak}"'):
        load([file], {}, dev=True)
