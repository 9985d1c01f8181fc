"""Find each product's catalog of log messages. `ops/logs/catalog.py` describes the format.

A catalog is a directory's `catalog.toml`, or the files in its `catalog/` in alphabetical order.
"""

from importlib.resources import files
from importlib.resources.abc import Traversable
from typing import Final

from raftsim.products.registry import PRODUCTS, REAL_PRODUCTS

# The directories with messages from code that several products share.
_SHARED: Final = {"hashicorp": ("nomad", "consul", "vault", "openbao")}


def catalog_directories(product: str) -> tuple[str, ...]:
    """Return the directories whose catalogs apply to a product, most specific first. All apply to an unknown one."""
    if product not in REAL_PRODUCTS:
        return (*REAL_PRODUCTS, *_SHARED)
    original = PRODUCTS[product].fork_of
    shared = (directory for directory, users in _SHARED.items() if product in users)
    return (product, *([original] if original else []), *shared)


def catalog_files(directory: str) -> list[Traversable]:
    root = files(__package__) / directory
    parts = list((root / "catalog").iterdir()) if (root / "catalog").is_dir() else []
    candidates = [root / "catalog.toml", *sorted(parts, key=lambda part: part.name)]
    return [file for file in candidates if file.is_file() and file.name.endswith(".toml")]
