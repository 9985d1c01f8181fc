"""Populate agents' data directories before they start, using the server's own storage code."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from benchmarks.systems import VALUE_BYTES
from raftsim.agent.config import load
from raftsim.agent.identity import identify
from raftsim.agent.startup import StoredState
from raftsim.machine.variable_commands import put_command
from raftsim.raft.config import Config
from raftsim.raft.log import bootstrapped
from raftsim.server.storage.data_dir import DataDir
from raftsim.server.storage.file_system import OS_FILES


@contextmanager
def fresh(config_path: Path) -> Iterator[tuple[DataDir, Config]]:
    """Create the data directory for the agent with this configuration file.

    Yields the directory and the initial Raft configuration, which its log contains.
    """
    config = load([config_path], {}, dev=False)
    assert config.data_dir is not None
    server_dir = config.data_dir / "server"
    server_dir.mkdir(parents=True)
    own, settings = identify(config, server_dir, StoredState(), OS_FILES)
    assert settings.plan is not None, "the agent must be an initial server"
    data = DataDir.open(server_dir, cluster_id=config.cluster_id or "benchmark", server_id=own.id)
    try:
        data.bootstrap(bootstrapped(settings.plan))
        yield data, settings.plan
    finally:
        data.close()


def raft_dir(data_dir: str) -> Path:
    """Return the directory that holds the log and snapshots for an agent with this `data_dir`."""
    return Path(data_dir) / "server" / "raft"


def put(path: int, number: int) -> bytes:
    """Return a command that writes VALUE_BYTES bytes, derived from `number`, to the variable `path`."""
    return put_command("default", f"bench/{path}", {"value": f"{number:08}" * (VALUE_BYTES // 8)}, None, number)
