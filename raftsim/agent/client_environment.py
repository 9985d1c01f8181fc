"""Environment variables that point clients at a local server instead of a proxy or another cluster."""

import os
from collections.abc import Mapping
from typing import Final

from raftsim.network.addresses import LOOPBACK

_PROXY_VARIABLES: Final = frozenset({"http_proxy", "https_proxy", "all_proxy"})
# Both spellings are set because programs disagree on which takes precedence.
_NO_PROXY_VARIABLES: Final = ("NO_PROXY", "no_proxy")
_LOCAL: Final = (LOOPBACK, "localhost")
# The variables that Nomad clients read, except for the address and the token from `acl bootstrap`.
_CLIENT_VARIABLES: Final = (
    "NOMAD_REGION",
    "NOMAD_NAMESPACE",
    "NOMAD_HTTP_AUTH",
    "NOMAD_CACERT",
    "NOMAD_CAPATH",
    "NOMAD_CLIENT_CERT",
    "NOMAD_CLIENT_KEY",
    "NOMAD_TLS_SERVER_NAME",
    "NOMAD_SKIP_VERIFY",
)


def client_environment(address: str, **certificates: str) -> dict[str, str]:
    """Return the environment variables for clients of the local server at the URL `address`.

    Variables that were set for another cluster are cleared.
    """
    cleared = {name: "" for name in _CLIENT_VARIABLES if os.environ.get(name)}
    return {"NOMAD_ADDR": address, **cleared, **certificates, **reach_loopback(os.environ)}


def reach_loopback(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the variables that make requests to 127.0.0.1 bypass the proxy, if `environment` configures one."""
    if not any(value and name.lower() in _PROXY_VARIABLES for name, value in environment.items()):
        return {}
    upper, lower = (environment.get(name, "") for name in _NO_PROXY_VARIABLES)
    return {
        name: _with_loopback(hosts)
        for name, hosts in zip(_NO_PROXY_VARIABLES, (upper or lower, lower or upper), strict=True)
    }


def _with_loopback(exceptions: str) -> str:
    hosts = [host.strip() for host in exceptions.split(",") if host.strip()]
    # Python and curl only treat "*" as a wildcard if it's the whole value.
    return exceptions if exceptions == "*" else ",".join(dict.fromkeys([*hosts, *_LOCAL]))
