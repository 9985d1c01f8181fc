"""Define the interface for a product's `find.py`, which recognizes its servers and lists its CLI's variables."""

import os
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from typing import Any, Final

from raftsim.api_client.tls_options import TlsOptions

TRUE: Final = ("1", "t", "true")
FALSE: Final = ("0", "f", "false")


@dataclass(frozen=True, slots=True, kw_only=True)
class Finder:
    """How to recognize a product's server without sending a token, and how to connect to it."""

    probe_order: int  # products with lower numbers are probed first
    probe_paths: tuple[str, ...]
    recognizes: Callable[[Any], bool]  # called with the JSON response to a probe

    may_be: Callable[[Any], bool] = lambda _document: False  # whether the response fits both a fork and its original
    token_variable: str
    headers: Callable[[str], dict[str, str]]  # called with the token, which may be empty
    tls_variables: Mapping[str, str]  # keyed by TlsOptions field
    skip_verify_variable: str
    skip_verify_values: Collection[str] = TRUE  # the values of that variable that turn off verification
    uses_https: Callable[[TlsOptions], bool] = lambda _tls: False  # decides for addresses without a scheme

    def tls_options(self) -> TlsOptions:
        """Read the product's TLS settings from the environment."""
        values = {field: variable(name) for field, name in self.tls_variables.items()}
        skips_verify = variable(self.skip_verify_variable).lower() in self.skip_verify_values
        return TlsOptions(**values, tls_skip_verify=skips_verify)


def variable(name: str) -> str:
    """Return an environment variable without surrounding line breaks, or "" if it isn't set."""
    return os.environ.get(name, "").strip("\r\n")
