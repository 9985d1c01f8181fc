"""Detect requests that a browser sends on behalf of another site.

Any page that's open in a browser can send requests to servers on the same machine. The browser normally identifies the
page's site in the `Origin` header. It omits that header for same-origin reads, but a site can point its own hostname at
this machine (DNS rebinding). In that case, the `Host` header contains the site's name.

Other programs don't send `Origin`, and they set `Host` to whatever name their user specified. That's how they reach a
server on another machine, so an unknown name only reveals a page on a loopback listener, or if a browser sent it.
"""

from collections.abc import Collection, Mapping
from functools import lru_cache
from ipaddress import ip_address
from typing import Final
from urllib.parse import urlsplit

ANY: Final = "*"
ALLOW_ORIGIN: Final = "Access-Control-Allow-Origin"
_LOCAL: Final = "localhost"
# No public site can have these suffixes. Containers reach their host through a name that ends in .internal, and
# Kubernetes services end in .local.
_PRIVATE: Final = (".localhost", ".internal", ".local")
_PORTS: Final = {"http": 80, "https": 443}
_OTHER_SITES: Final = ("cross-site", "same-site")  # values of Sec-Fetch-Site. Another port is "same-site"


def refusal(
    headers: Mapping[str, str],
    local_address: str,
    port: int,
    names: tuple[str, ...],
    allowed: str,
    *,
    tls: bool,
    is_wildcard: bool,
) -> str:
    """Return the error for a request that comes from another site, or "" if the server may respond.

    `local_address` is the server's IP address on this connection. With `is_wildcard`, the server listens on every
    address. See `foreign_header` for the other arguments.
    """
    if allowed == ANY:
        return ""
    host, origin = headers.get("Host", ""), headers.get("Origin", "")
    # With TLS, the client has checked the name against this server's certificate.
    if header := foreign_header(host, origin, port, names, allowed, any_host=tls):
        # A page doesn't have to guess a loopback address, so a disguised browser is rejected there too.
        is_suspect = _is_loopback(local_address) and (not is_wildcard or _may_be_browser(headers))
        if not (is_suspect or _is_browser(headers)):
            return ""
        site = f'"{origin or f"http://{host}"}"'
    elif not origin and headers.get("Sec-Fetch-Site") in _OTHER_SITES and headers.get("Sec-Fetch-Dest") != "document":
        # A page loads an image, a script, or a frame without `Origin`. Only a link may lead here from another site.
        header, site = f"Sec-Fetch-Site: {headers['Sec-Fetch-Site']}", "the origin of a page that uses CORS"
    else:
        return ""
    return (
        f"cross-origin request rejected ({header}). "
        f"To allow it, set {ALLOW_ORIGIN} in http_api_response_headers to {site}"
    )


@lru_cache(maxsize=64)
def foreign_header(
    host: str, origin: str, port: int, names: Collection[str] = (), allowed: str = "", *, any_host: bool = False
) -> str:
    """Return the header that reveals a cross-origin request, such as `Origin: http://a.example`, or "" if none does.

    `host` and `origin` are the header values, or "" if missing. `port` and `names` are the server's port and hostnames.
    `allowed` is an origin whose pages may use this server. The port in `host` can differ from `port` because of a proxy
    or port forwarding. With `any_host`, the name in `host` is known to be this server's.
    """
    names = {name.lower().rstrip(".") for name in names}
    try:
        name, forwarded_port = _host_and_port(f"//{host}")
        is_known = any_host or _is_address(name) or _is_private(name) or name in {*names, _host_and_port(allowed)[0]}
        if host and not is_known:
            return f"Host: {host}"
        if origin in ("", allowed):
            return ""
        origin_host, origin_port = _host_and_port(origin)
    except ValueError:
        return f"Host: {host}, Origin: {origin}" if origin else f"Host: {host}"
    default_port = _PORTS.get(urlsplit(origin).scheme, 0)
    origin_port = origin_port or default_port
    matches_host = origin_host == name and origin_port == (forwarded_port or default_port)
    is_this_machine = origin_host == _LOCAL or origin_host in names or _is_loopback(origin_host)
    is_this_server = is_this_machine and origin_port == port
    if origin_host and (matches_host or is_this_server):
        return ""
    return f"Origin: {origin}"


def _is_browser(headers: Mapping[str, str]) -> bool:
    """Return whether a browser sent these headers.

    A same-origin read over plain HTTP has neither `Origin` nor `Sec-Fetch-Site`. Every browser's `User-Agent` mentions
    Gecko, which PowerShell's "Mozilla/5.0" doesn't. `Sec-Fetch-Mode` or `Accept-Language` alone means nothing, because
    Node.js sends both.
    """
    return (
        "Origin" in headers
        or "Sec-Fetch-Site" in headers
        or ("Gecko" in headers.get("User-Agent", "") and "Accept-Language" in headers)
    )


def _may_be_browser(headers: Mapping[str, str]) -> bool:
    """Return whether this could be a read over plain HTTP from a browser that lets a page replace `User-Agent`.

    A page can neither remove `Accept-Language` nor add `Sec-Fetch-Mode`.
    """
    return "Accept-Language" in headers and "Sec-Fetch-Mode" not in headers


def _is_loopback(name: str) -> bool:
    return _is_address(name) and ip_address(name).is_loopback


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
