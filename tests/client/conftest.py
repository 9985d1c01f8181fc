from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from tests.network.cluster import Cluster
from tests.network.helpers import reserved_ports


@pytest.fixture
async def cluster(tmp_path: Path, request: pytest.FixtureRequest) -> AsyncIterator[Cluster]:
    """Three live servers, a leader elected. An indirect parameter has the options for `Cluster`."""
    with reserved_ports(3) as ports:
        made = Cluster(tmp_path, ports, **getattr(request, "param", {}))
        await made.start()
        await made.leader()
        yield made
        await made.stop()
        assert not made.failures
