"""Finds the programs that a rehearsal runs: the product's server and its CLI."""

import os
import shutil
from dataclasses import dataclass
from pathlib import Path

from raftsim import __version__
from raftsim.base import system
from raftsim.base.system import RUN_MODULE
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.product_node import ProductNode
from raftsim.products.facts import RAFTSIM, Product
from raftsim.products.programs import adapter_of, find_program
from raftsim.products.registry import PRODUCTS


@dataclass(frozen=True, slots=True)
class Programs:
    """An installed product. For raftsim's own servers, `server` is empty and `adapter` is None."""

    product: Product  # the facts for the installed version
    server: str
    adapter: type[ProductNode] | None
    cli_name: str  # the name that runbooks call the CLI by
    cli: tuple[str, ...]  # the arguments that start it


def find_programs(on: str) -> Programs:
    """Return the programs for a value of `-on`. Raises ClusterError if one of them is missing."""
    if on == RAFTSIM:
        if system.IS_WINDOWS:
            raise ClusterError(system.NO_SERVERS)
        return Programs(PRODUCTS[RAFTSIM].at(__version__), "", None, RAFTSIM, (*RUN_MODULE, RAFTSIM))
    server = find_program(on)
    adapter = adapter_of(server)
    product = PRODUCTS[adapter.product].at(adapter.version(server))
    if not adapter.cli:
        return Programs(product, server, adapter, product.program, (server,))
    directory = Path(server).parent
    cli = shutil.which(adapter.cli, path=directory) or shutil.which(adapter.cli)
    if cli is None:
        raise ClusterError(
            f"the runbook needs {adapter.cli}, which is not in {directory} or on the PATH. Install it in either place"
        )
    return Programs(product, server, adapter, adapter.cli, (os.path.abspath(cli),))
