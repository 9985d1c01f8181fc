"""The banner that an agent prints before its log output, in Nomad's format."""

from collections.abc import Mapping
from typing import Final

from raftsim import __version__
from raftsim.agent.config import AgentConfig
from raftsim.base.log_markers import STARTING
from raftsim.base.quoting import escaped
from raftsim.network.addresses import join_address

STARTED: Final = "==> raftsim agent started! Log data will stream in below:"
_NOMAD_STARTED: Final = "==> Nomad agent started! Log data will stream in below:"
_KEY_WIDTH = 18


def preamble(config: AgentConfig) -> str:
    """Return the text printed before anything starts: warnings and the list of loaded configuration files."""
    lines = [f"==> WARNING: {warning}" for warning in config.warnings]
    if config.sources:
        lines.append(f"==> Loaded configuration from {', '.join(config.sources)}")
    else:
        lines.append("==> No configuration files loaded")
    return "\n".join([*map(escaped, lines), STARTING])


def summary(config: AgentConfig, server_id: str) -> str:
    """Return a summary of the main settings, followed by the line announcing that the agent has started."""
    http_addresses = [join_address(host, config.http_bind[1]) for host in config.http_hosts]
    settings: Mapping[str, str] = {
        "Advertise Addrs": f"HTTP: {config.http_address}; RPC: {config.rpc_address}",
        "Bind Addrs": f"HTTP: [{' '.join(http_addresses)}]; RPC: {join_address(*config.rpc_bind)}",
        "Data Dir": str(config.data_dir),
        "Log Level": config.log_level,
        "Node Id": server_id,
        "Raft Protocol": str(config.raft_protocol),
        "Region": f"{config.region} (DC: {config.datacenter})",
        "Server": "true",
        "Version": __version__,
    }
    lines = [f"    {key:>{_KEY_WIDTH}}: {escaped(value)}" for key, value in sorted(settings.items())]
    started = [_NOMAD_STARTED, STARTED] if config.nomad else [STARTED]
    return "\n".join(["==> raftsim agent configuration:", "", *lines, "", *started, ""])
