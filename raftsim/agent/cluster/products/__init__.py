"""Runs the real servers of Nomad, Consul, Vault or etcd as the nodes of a local cluster. Each product has one file."""

from __future__ import annotations

import os
import shutil
from pathlib import Path
from typing import Final

from raftsim import system
from raftsim.agent.cluster.products.consul import Consul
from raftsim.agent.cluster.products.etcd import Etcd
from raftsim.agent.cluster.products.nomad import Nomad
from raftsim.agent.cluster.products.product_node import ProductNode
from raftsim.agent.cluster.products.vault import Vault
from raftsim.agent.cluster.state_folder import ClusterError

__all__ = ["ADAPTERS", "ProductNode", "adapter_of", "find_program"]

ADAPTERS: Final[dict[str, type[ProductNode]]] = {one.product: one for one in (Nomad, Consul, Vault, Etcd)}


def adapter_of(program: str) -> type[ProductNode]:
    """The adapter for a program whose name begins with that of its product. Raises ClusterError."""
    for name, adapter in ADAPTERS.items():
        if Path(program).name.startswith(name):
            return adapter
    raise ClusterError(f"expected {', '.join(ADAPTERS)}, or the path of such a program, got {program!r}")


def find_program(on: str) -> str:
    """The absolute path of the program that `-on` names. Raises ClusterError."""
    adapter = adapter_of(on)
    if not system.IS_LINUX:
        raise ClusterError(f"{adapter.product} runs under raftsim on Linux only: cuts of its links need /proc")
    if (path := shutil.which(on)) is None:
        raise ClusterError(
            f"{on} is {'no program' if os.sep in on else 'not on the PATH'}. Install it:\n"
            f"  micromamba create -y -p ~/raft-products -c conda-forge {adapter.product}\n"
            '  export PATH="$PATH:$HOME/raft-products/bin"'
        )
    adapter.version(path := os.path.abspath(path))
    return path
