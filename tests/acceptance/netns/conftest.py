"""The fixture for a cluster on a private LAN."""

from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.acceptance.netns.lan import Lan
from tests.acceptance.netns.servers import Cluster
from tests.capabilities import require_command


@pytest.fixture
def lan_cluster(tmp_path: Path) -> Iterator[Cluster]:
    """Return a cluster that hasn't started. If the test fails, its report includes the server logs."""
    require_command(["unshare", "--net", "tc", "qdisc", "show"])
    with ExitStack() as cleanup:
        cluster = Cluster(Lan(cleanup), tmp_path, cleanup)
        yield cluster
    for server in cluster.servers:
        for agent in server.agents:
            print(f"--- {server.host.ip}\n{agent.output}")  # noqa: T201
