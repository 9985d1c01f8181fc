"""Recognizes requests that a browser sends for a page of another site.

Every page that a browser shows can send requests to the servers of this machine. The browser puts the page's site
into `Origin`. It sends none with reads of the page's own site, but a site can give the address of this machine as its
own (DNS rebinding). Then `Host` has the name of that site. Other programs send no `Origin`, and name the server as
their user does.
"""

from __future__ import annotations

from collections.abc import Collection
from functools import lru_cache
from ipaddress import ip_address
from typing import Final
from urllib.parse import urlsplit

ANY: Final = "*"
_LOCAL: Final = "localhost"
_PRIVATE: Final = (".localhost", ".internal")  # no site has such a name; containers know this machine by the second
_PORTS: Final = {"http": 80, "https": 443}


@lru_cache(maxsize=64)
def foreign_header(host: str, origin: str, port: int, names: Collection[str] = (), allowed: str = "") -> str:
    """The header that shows the other site, for example `Origin: http://a.example`; "" for all other requests.

    `host` and `origin` are the headers, "" if they are missing. The server listens on `port`, and is known by `names`.
    `allowed`: an origin whose pages may use this server, or ANY. Proxies and port forwards may change the port in
    `host`.
    """
    if allowed == ANY:
        return ""
    try:
        name, forwarded_port = _place(f"//{host}")
        if host and not (_is_address(name) or _is_private(name) or name in {*names, _place(allowed)[0]}):
            return f"Host: {host}"
        if origin in ("", allowed):
            return ""
        page, page_port = _place(origin)
    except ValueError:
        return f"Host: {host}, Origin: {origin}" if origin else f"Host: {host}"
    default_port = _PORTS.get(urlsplit(origin).scheme, 0)
    page_port = page_port or default_port
    matches_host = page == name and page_port == (forwarded_port or default_port)
    is_this_machine = page == _LOCAL or page in names or (_is_address(page) and ip_address(page).is_loopback)
    is_this_server = is_this_machine and page_port == port
    if page and (matches_host or is_this_server):
        return ""
    return f"Origin: {origin}"


def _place(url: str) -> tuple[str, int]:
    """The name in a URL without the dot of the root, and its port or 0. Raises ValueError."""
    found = urlsplit(url)
    return (found.hostname or "").rstrip("."), found.port or 0


def _is_address(name: str) -> bool:
    try:
        ip_address(name)
    except ValueError:
        return False
    return True


def _is_private(name: str) -> bool:
    """A name without a dot is one of this machine or of its network."""
    return "." not in name or name.endswith(_PRIVATE)
