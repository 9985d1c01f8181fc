"""Fixtures for embedded servers."""

import pytest

from raftsim.agent.free_ports import free_ports
from raftsim.embed import serve
from tests.embed.journal import Journal

# For a server that's alone. With `check_quorum`, it would step down whenever one sync took longer than this timeout.
FAST_ELECTIONS = {
    "raftsim": {
        "election_timeout_min": "50ms",
        "heartbeat_interval": "10ms",
        "check_quorum": False,
        "bootstrap_wait": "0s",
    }
}


@pytest.fixture
def addresses():
    return [f"127.0.0.1:{port}" for port in free_ports("127.0.0.1", 4)]


@pytest.fixture
def embed(addresses, tmp_path):
    """Provide `serve` for the server with the given number. By default, it forms a cluster alone."""

    def embed(number=0, machine=Journal, **arguments):
        defaults = {"data_dir": tmp_path / str(number), "bind": addresses[number]}
        if "peers" not in arguments:
            defaults |= {"peers": [addresses[number]], "config": FAST_ELECTIONS}
        return serve(machine, **defaults | arguments)

    return embed
