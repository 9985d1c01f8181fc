"""The agent's startup banner."""

from dataclasses import replace

from raftsim.agent.config import load
from raftsim.agent.startup_text import summary


def test_summary_lists_bind_and_advertised_addresses():
    config = replace(load([], {}, dev=True), http_hosts=("127.0.0.1", "::1"), rpc_advertise="n1")
    assert summary(config, "id").splitlines()[2:4] == [
        "       Advertise Addrs: HTTP: 127.0.0.1:4646; RPC: n1:4647",
        "            Bind Addrs: HTTP: [127.0.0.1:4646 [::1]:4646]; RPC: 127.0.0.1:4647",
    ]
