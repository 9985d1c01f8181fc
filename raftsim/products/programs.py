"""Find a product's server executable, and the node class that runs it in a local cluster."""

import os
import shutil
from pathlib import Path
from typing import TYPE_CHECKING

from raftsim.base import system
from raftsim.local_cluster.errors import ClusterError
from raftsim.products.facts import Product
from raftsim.products.registry import PRODUCTS, REAL_PRODUCTS, load, program_names

if TYPE_CHECKING:
    from raftsim.local_cluster.product_node import ProductNode  # requires sockets, which browsers don't have


def adapter_of(program: str) -> type[ProductNode]:
    """Return the node class for an executable whose filename starts with a product's program name.

    Raises ClusterError for any other executable.
    """
    for key in REAL_PRODUCTS:
        if Path(program).name.startswith(PRODUCTS[key].program):
            adapter: type[ProductNode] = load(key, "node").NODE
            return adapter
    raise ClusterError(f"expected {', '.join(program_names())}, or a path to one of them, got {program!r}")


def find_program(on: str) -> str:
    """Return the absolute path of the executable that `-on` specifies. Raises ClusterError."""
    adapter = adapter_of(on)
    if not system.IS_LINUX:
        raise ClusterError(f"raftsim can only run {adapter.product} on Linux, because cutting its links requires /proc")
    path = shutil.which(on)
    if path is None:
        problem = f"{on} {'is not an executable file' if os.sep in on else 'is not on the PATH'}"
        raise ClusterError(f"{problem}. {_install_hint(PRODUCTS[adapter.product])}")
    path = os.path.abspath(path)
    adapter.version(path)  # Verify that the executable really is this product.
    return path


def _install_hint(product: Product) -> str:
    if product.download_url:
        return f"Download it from {product.download_url}"
    hint = (
        "To install it, run:\n"
        f"  micromamba create -y -p ~/raft-products -c conda-forge {product.key}\n"
        '  export PATH="$PATH:$HOME/raft-products/bin"'
    )
    if product.old_package:
        hint += (
            f"\nThat installs {product.title} {product.old_package}, which is old and behaves differently from current"
            " releases. To test the version that you run, pass its path to -on."
        )
    return hint
