"""Populate agents' data directories before they start, using the server's own storage code."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from benchmarks.systems import VALUE_BYTES
from raftsim.agent.config import load
from raftsim.agent.identity import Identity, establish
from raftsim.machine.variable_commands import put_command
from raftsim.raft.log import bootstrapped
from raftsim.server.storage.data_dir import DataDir


@contextmanager
def fresh(config_path: Path) -> Iterator[tuple[DataDir, Identity]]:
    """Create the data directory for the agent with this configuration file.

    Its log contains the initial Raft configuration.
    """
    config = load([config_path], {}, dev=False)
    assert config.data_dir is not None
    server_dir = config.data_dir / "server"
    server_dir.mkdir(parents=True)
    identity = establish(config, server_dir)
    data = DataDir.open(server_dir, cluster_id=identity.cluster_id, server_id=identity.id)
    try:
        assert identity.first is not None, "the agent must be an initial server"
        data.bootstrap(bootstrapped(identity.first))
        yield data, identity
    finally:
        data.close()


def raft_dir(data_dir: str) -> Path:
    """Return the directory that holds the log and snapshots for an agent with this `data_dir`."""
    return Path(data_dir) / "server" / "raft"


def put(path: int, number: int) -> bytes:
    """Return a command that writes VALUE_BYTES bytes, derived from `number`, to the variable `path`."""
    return put_command("default", f"bench/{path}", {"value": f"{number:08}" * (VALUE_BYTES // 8)}, None, number)
