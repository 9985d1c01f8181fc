"""Detect requests that a browser sends on behalf of another site.

Any page that's open in a browser can send requests to servers on the same machine. The browser normally identifies the
page's site in the `Origin` header. It omits that header for same-origin reads, but a site can point its own hostname at
this machine (DNS rebinding). In that case, the `Host` header contains the site's name.

Other programs don't send `Origin`, and they set `Host` to whatever name their user specified.
"""

from __future__ import annotations

from collections.abc import Collection
from functools import lru_cache
from ipaddress import ip_address
from typing import Final
from urllib.parse import urlsplit

ANY: Final = "*"
_LOCAL: Final = "localhost"
# No public site can have these suffixes. Containers reach their host through a name that ends in .internal.
_PRIVATE: Final = (".localhost", ".internal")
_PORTS: Final = {"http": 80, "https": 443}


@lru_cache(maxsize=64)
def foreign_header(host: str, origin: str, port: int, names: Collection[str] = (), allowed: str = "") -> str:
    """Return the header that reveals a cross-origin request, such as `Origin: http://a.example`, or "" if none does.

    `host` and `origin` are the header values, or "" if missing. `port` and `names` are the server's port and hostnames.
    `allowed` is an origin whose pages may use this server, or ANY. The port in `host` can differ from `port` because of
    a proxy or port forwarding.
    """
    if allowed == ANY:
        return ""
    try:
        name, forwarded_port = _host_and_port(f"//{host}")
        if host and not (_is_address(name) or _is_private(name) or name in {*names, _host_and_port(allowed)[0]}):
            return f"Host: {host}"
        if origin in ("", allowed):
            return ""
        origin_host, origin_port = _host_and_port(origin)
    except ValueError:
        return f"Host: {host}, Origin: {origin}" if origin else f"Host: {host}"
    default_port = _PORTS.get(urlsplit(origin).scheme, 0)
    origin_port = origin_port or default_port
    matches_host = origin_host == name and origin_port == (forwarded_port or default_port)
    is_this_machine = (
        origin_host == _LOCAL
        or origin_host in names
        or (_is_address(origin_host) and ip_address(origin_host).is_loopback)
    )
    is_this_server = is_this_machine and origin_port == port
    if origin_host and (matches_host or is_this_server):
        return ""
    return f"Origin: {origin}"


def _host_and_port(url: str) -> tuple[str, int]:
    """Return a URL's hostname without the trailing dot, and its port or 0. Raises ValueError if the URL is invalid."""
    parts = urlsplit(url)
    return (parts.hostname or "").rstrip("."), parts.port or 0


def _is_address(name: str) -> bool:
    try:
        ip_address(name)
    except ValueError:
        return False
    return True


def _is_private(name: str) -> bool:
    """Return whether `name` is private. A name without a dot refers to this machine or its local network."""
    return "." not in name or name.endswith(_PRIVATE)
