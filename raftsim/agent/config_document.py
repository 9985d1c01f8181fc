"""Present the agent's configuration to the operator API."""

from dataclasses import asdict
from typing import Final

from raftsim import __version__
from raftsim.agent.config import AgentConfig
from raftsim.agent.config_schema import SCHEDULER_ALGORITHM
from raftsim.http.endpoints.operator_scheduler import render_config
from raftsim.http.origin_check import ALLOW_ORIGIN, ANY
from raftsim.http.server_interface import ApiSettings
from raftsim.network.addresses import endpoint, join_address

COLLECTION_INTERVAL_S: Final = 1.0  # sampling interval for polled metrics


def api_settings(config: AgentConfig) -> ApiSettings:
    headers = {name.lower(): value for name, value in config.http_response_headers.items()}
    return ApiSettings(
        dev_mode=config.dev,
        bootstrap_expect=config.bootstrap_expect,
        prometheus_metrics=config.prometheus_metrics,
        ui_enabled=config.values["ui.enabled"],
        allowed_origin=headers.get(ALLOW_ORIGIN.lower(), "") if config.same_origin else ANY,
    )


def document(config: AgentConfig) -> dict[str, object]:
    """Return the configuration for /v1/agent/self, using the keys that Nomad clients expect."""
    # raftsim doesn't use gossip (Serf). The Serf port is just a second port for peer connections, and it defaults to
    # the RPC port.
    http, rpc = config.http_bind, config.rpc_bind
    serf = config.gossip_bind or rpc
    advertised_serf = (
        join_address(endpoint(config.rpc_address)[0], serf[1]) if config.gossip_bind else config.rpc_address
    )
    return {
        "ACL": {"Enabled": config.acl_enabled},
        "Addresses": {"HTTP": " ".join(config.http_hosts), "RPC": rpc[0], "Serf": serf[0]},
        "AdvertiseAddrs": {"HTTP": config.http_address, "RPC": config.rpc_address, "Serf": advertised_serf},
        "BindAddr": config.rpc_bind[0],
        "Client": {"Enabled": False},
        "DataDir": str(config.data_dir),
        "Datacenter": config.datacenter,
        "DevMode": config.dev,
        "EnableDebug": config.enable_debug,
        "HTTPAPIResponseHeaders": dict(config.http_response_headers),
        "LeaveOnInt": config.leave_on_interrupt,
        "LeaveOnTerm": config.leave_on_terminate,
        "LogFile": str(config.log_file.path) if config.log_file else "",
        "LogJson": config.log_json,
        "LogLevel": config.log_level,
        "NodeName": config.name,
        "Ports": {"HTTP": http[1], "RPC": rpc[1], "Serf": serf[1]},
        "Raftsim": True,
        "Region": config.region,
        "Server": {
            "BootstrapExpect": config.bootstrap_expect,
            "DefaultSchedulerConfig": _default_scheduler_config(config),
            "Enabled": True,
            "RaftMultiplier": config.raft_multiplier,
            "RaftProtocol": config.raft_protocol,
            "ServerJoin": {
                "RetryInterval": round(config.retry_interval_s * 1e9),
                "RetryJoin": list(config.values["server.server_join.retry_join"]),
                "RetryMaxAttempts": config.retry_max,
                "StartJoin": list(config.values["server.server_join.start_join"]),
            },
        },
        "TLSConfig": {
            "CAFile": config.tls.ca_file,
            "CertFile": config.tls.cert_file,
            "EnableHTTP": config.tls.http,
            "EnableRPC": config.tls.rpc,
            "KeyFile": config.tls.key_file,
            "TLSCipherSuites": ",".join(config.tls.cipher_suites),
            "TLSMinVersion": config.tls.min_version,
            "VerifyHTTPSClient": config.tls.verify_https_client,
            "VerifyServerHostname": config.tls.verify_server_hostname,
        },
        "Telemetry": {
            "CollectionInterval": f"{COLLECTION_INTERVAL_S:g}s",
            "PrometheusMetrics": config.prometheus_metrics,
        },
        "UI": {"Enabled": config.values["ui.enabled"]},
        "Version": {"Revision": "", "Version": __version__, "VersionMetadata": "", "VersionPrerelease": ""},
    }


def _default_scheduler_config(config: AgentConfig) -> dict[str, object] | None:
    if SCHEDULER_ALGORITHM not in config.values:
        return None
    return render_config(asdict(config.node_settings.first_scheduler) | {"create_index": 0, "modify_index": 0})
