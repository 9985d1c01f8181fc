"""The summary only asks for commands that the cluster's release has."""

from dataclasses import replace

import pytest

from raftsim.ops.twin.cluster_model import build_model
from raftsim.ops.twin.model_summary import summary
from tests.products.samples import CONSUL_TABLE, NOMAD_TABLE, VAULT_TABLE
from tests.products.saved import read


@pytest.mark.parametrize(
    ("peers", "version", "commands"),
    [
        (CONSUL_TABLE, "", "'consul operator autopilot state', or 'consul members' before Consul 1.9"),
        (CONSUL_TABLE, "1.7.3", "'consul members'"),
        (CONSUL_TABLE, "1.9.0", "'consul operator autopilot state'"),
        (NOMAD_TABLE, "", "'nomad operator autopilot health', or 'nomad server members' before Nomad 1.8"),
        (VAULT_TABLE, "", "'vault operator raft autopilot state'"),
    ],
    ids=["consul", "consul 1.7", "consul 1.9", "nomad", "vault"],
)
def test_advice_covers_every_possible_release(peers: str, version: str, commands: str) -> None:
    observed = read(peers)
    servers = tuple(replace(server, version=version, up=None) for server in observed.servers)
    lines = summary(build_model(replace(observed, servers=servers)))
    assert f"To confirm that, add the output of {commands}.\n" in "\n".join(lines)
