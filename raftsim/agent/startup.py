"""The start of an agent as tools see it: the files that they write before, and the text that it prints."""

from __future__ import annotations

import uuid
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Final

from raftsim import __version__
from raftsim.agent import ConfigError
from raftsim.agent.addresses import join_address
from raftsim.network.wire.frames import endpoint

if TYPE_CHECKING:
    from raftsim.agent.config import AgentConfig

# The files node-id and faults.json in a server's data directory.
NODE_ID: Final = "node-id"  # holds a lower-case UUID
FAULTS: Final = "faults.json"  # holds the body of a PUT to /v1/raftsim/fault, and `settings`
_NODE_ID_MAX_BYTES = 256


def read_file(path: Path, max_bytes: int) -> bytes | None:
    """The first bytes of a file in the data directory, None without the file. Raises ConfigError."""
    try:
        with path.open("rb") as file:
            return file.read(max_bytes)
    except FileNotFoundError:
        return None
    except OSError as error:
        raise ConfigError(f"{path}: {error.strerror}") from None


def read_node_id(path: Path) -> str | None:
    """The id in a node-id file, None without a file. Raises ConfigError when the content is not a UUID."""
    if (content := read_file(path, _NODE_ID_MAX_BYTES)) is None:
        return None
    node_id = as_uuid(content.decode("utf-8-sig", "replace").strip())
    if node_id is None:
        raise ConfigError(f"{path}: not a UUID")
    return node_id


def as_uuid(text: str) -> str | None:
    """`text` as a lower-case UUID with hyphens; None if it is not a UUID."""
    try:
        return str(uuid.UUID(text))
    except ValueError:
        return None


# The text that an agent prints before its log, in Nomad's layout.
STARTING: Final = "==> Starting raftsim agent..."
STARTED: Final = "==> raftsim agent started! Log data will stream in below:"
ERROR_PREFIX: Final = "==> Error starting agent: "
STOPS: Final = "this server stops: "  # in the log, before the reason
_KEY_WIDTH = 18
COLLECTION_INTERVAL_S: Final = 1.0  # between two samples of the metrics that are polled


def preamble(config: AgentConfig) -> str:
    """Warnings and the configuration files that were read: printed before the agent starts anything."""
    lines = [f"==> WARNING: {warning}" for warning in config.warnings]
    if config.sources:
        lines.append(f"==> Loaded configuration from {', '.join(config.sources)}")
    else:
        lines.append("==> No configuration files loaded")
    return "\n".join([*lines, STARTING])


def summary(config: AgentConfig, server_id: str) -> str:
    """The main settings, and the line that says that the agent has started."""
    served = [join_address(host, config.http_bind[1]) for host in config.http_hosts]
    facts: Mapping[str, str] = {
        "Advertise Addrs": f"HTTP: {config.http_address}; RPC: {config.rpc_address}",
        "Bind Addrs": f"HTTP: [{' '.join(served)}]; RPC: {join_address(*config.rpc_bind)}",
        "Data Dir": str(config.data_dir),
        "Log Level": config.log_level,
        "Node Id": server_id,
        "Raft Protocol": str(config.raft_protocol),
        "Region": f"{config.region} (DC: {config.datacenter})",
        "Server": "true",
        "Version": __version__,
    }
    lines = [f"    {key:>{_KEY_WIDTH}}: {value}" for key, value in sorted(facts.items())]
    return "\n".join(["==> raftsim agent configuration:", "", *lines, "", STARTED, ""])


def document(config: AgentConfig) -> dict[str, object]:
    """The configuration as /v1/agent/self returns it, with the keys that Nomad's clients know."""
    # raftsim has no gossip (Serf). Its port is one more for the links between servers, by default the same.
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
        "Version": {"Revision": "", "Version": __version__, "VersionMetadata": "", "VersionPrerelease": ""},
    }
