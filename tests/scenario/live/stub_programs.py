"""Scripts that print a product's version, which is all that raftsim needs from it before a run starts."""

import pytest

from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.products.programs import adapter_of
from raftsim.scenario.language.load import parse
from raftsim.scenario.live.on_product import on_product

VERSIONS = {
    "nomad": "Nomad v1.11.3",
    "consul": "Consul v1.7.3",
    "vault": "Vault v2.0.1",
    "etcd": "etcd Version: 3.4.23",
}
OTHER_VERSIONS = {
    "nomad-other": "cat 9.1.0",
    "nomad-1.4": "Nomad v1.4.14",
    "consul-1.22": "Consul v1.22.0",
    "etcd-3.5": "etcd Version: 3.5.21",
    "etcd-3.7": "etcd Version: 3.7.0",
}


@pytest.fixture(scope="module")
def programs(tmp_path_factory):
    folder = tmp_path_factory.mktemp("programs")
    for name, version in (VERSIONS | OTHER_VERSIONS).items():
        (folder / name).write_text(f"#!/bin/sh\necho '{version}'\n")
        (folder / name).chmod(0o755)
    return folder


def cluster_of(program, folder, nodes=1):
    spec = ClusterSpec(nodes, http_port=0, rpc_port=0, raft_protocol=3, program=str(program))
    return LocalCluster.create(folder / "c", spec, adapter_of=adapter_of)


def scenario_on(program, steps="{put: 1}", head=""):
    return on_product(parse(f"name: x\n{head}\nsteps: [{steps}]", "x"), str(program))
