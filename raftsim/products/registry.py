"""List the products and load their modules on demand. To add a product, add its directory to `REAL_PRODUCTS`."""

import re
from importlib import import_module
from types import ModuleType
from typing import Final, Literal

from raftsim.base.phrases import listed
from raftsim.products.facts import RAFTSIM, Product, release

# The directories in products/. If several products' address variables are set, the first product in this list wins. If
# several products recognize the same saved output, the last one wins.
REAL_PRODUCTS: Final = (
    "nomad",
    "consul",
    "vault",
    "openbao",
    "etcd",
)


def load(key: str, part: Literal["facts", "node", "find", "observe", "output"]) -> ModuleType:
    """Import one of a product's modules. The package docstring lists what each module must define."""
    return import_module(f"raftsim.products.{key}.{part}")


PRODUCTS: Final[dict[str, Product]] = {key: load(key, "facts").FACTS for key in (RAFTSIM, *REAL_PRODUCTS)}
ADDRESS_VARIABLES: Final = tuple(PRODUCTS[key].address_variable for key in REAL_PRODUCTS)

# The product to assume when a response, output, or log can't be attributed to any other. The other products copy
# Nomad's formats.
FALLBACK: Final = PRODUCTS["nomad"]


def product_titled(title: str) -> Product:
    return PRODUCTS[title.lower()]


def program_names() -> list[str]:
    """Return the names of the real products' server executables."""
    return [PRODUCTS[key].program for key in REAL_PRODUCTS]


def any_program() -> str:
    """Return a list such as "nomad, consul, or etcd" for use in messages."""
    return listed(program_names(), "or")


def any_title() -> str:
    """Return a list such as "Nomad, Consul, or etcd" for use in messages."""
    return listed([PRODUCTS[key].title for key in REAL_PRODUCTS], "or")


def keys_of_twin(text: str) -> dict[str, str]:
    """Recover `product` and `version` from a file written by an older `raftsim twin`, which only put them in comments.

    The patterns match that old format, so they must not change when the comments in new files do.
    """
    header = re.match(r"# A twin of an? (\w+) cluster", text)
    if header is None or header[1].lower() not in PRODUCTS:
        return {}
    keys = {"product": header[1].lower()}
    versions = re.findall(r"^ +- \{id: .*\}  # .*version (\d{1,4}\.\d{1,4}\.\d{1,4})", text, re.MULTILINE)
    if versions:
        keys["version"] = min(versions, key=release)
    return keys
