"""Make the servers of a local cluster with ACLs authenticate each other, whichever release created the cluster."""

from collections.abc import Collection
from pathlib import Path
from typing import Any

from raftsim.agent.config_values import new_gossip_key
from raftsim.agent.process import DEAD
from raftsim.local_cluster.credentials import GOSSIP_KEY, read_secret, write_secret
from raftsim.local_cluster.local_node import ClusterNode


def require_key(directory: Path, starting: Collection[ClusterNode], nodes: Collection[ClusterNode]) -> None:
    """Write the key to the configurations of the servers that are about to start. Raises OSError.

    They accept a peer without the key only while such a server is still running, so restarting one server at a time
    follows the usual steps for introducing a key. That's the only purpose of `encrypt_verify`, so it's always reset.
    """
    configs = {node: config for node in nodes if (config := _readable_config(node))}
    with_acls = [node for node in starting if _has_acls(configs.get(node, {}))]
    if not with_acls:
        return
    keys = {node: config["server"].get("encrypt") for node, config in configs.items()}
    key = next(filter(None, keys.values()), None) or read_secret(directory / GOSSIP_KEY) or new_gossip_key()
    if not read_secret(directory / GOSSIP_KEY):
        (directory / GOSSIP_KEY).unlink(missing_ok=True)  # An interrupted start may have left it empty.
        write_secret(directory / GOSSIP_KEY, key)
    verify = all(has_key or node.state() == DEAD for node, has_key in keys.items())
    for node in with_acls:
        config = configs[node]
        if not keys[node] or config["raftsim"].get("encrypt_verify", True) != verify:
            config["server"]["encrypt"] = keys[node] or key
            config["raftsim"]["encrypt_verify"] = verify
            node.write_config(config)


def accepts_strangers(node: ClusterNode) -> bool:
    """Return whether a running server has ACLs, but accepts peers without the key."""
    config = _readable_config(node)
    if not (config and _has_acls(config)) or node.state() == DEAD:
        return False
    return not (config["server"].get("encrypt") and config["raftsim"].get("encrypt_verify", True))


def _has_acls(config: dict[str, Any]) -> bool:
    return bool(config.get("acl", {}).get("enabled"))


def _readable_config(node: ClusterNode) -> dict[str, Any] | None:
    """Return None if the file is missing, or a user has edited it into something that the agent will report."""
    try:
        config = node.read_config()
    except OSError, ValueError:
        return None
    if node.runs_product or not isinstance(config, dict) or not isinstance(config.get("acl", {}), dict):
        return None
    return config if all(isinstance(config.get(block), dict) for block in ("server", "raftsim")) else None
