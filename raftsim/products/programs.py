"""Finds a product's server program, and the node class that runs it in a local cluster."""

from __future__ import annotations

import os
import shutil
from pathlib import Path
from typing import Final

from raftsim.base import system
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.product_node import ProductNode
from raftsim.products.consul.node import Consul
from raftsim.products.etcd.node import Etcd
from raftsim.products.nomad.node import Nomad
from raftsim.products.vault.node import Vault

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
