"""Credentials in addresses, and the headers that carry them."""

import base64


def split_login(address: str) -> tuple[str, str]:
    """Split an address into the address without credentials and the raw `user:password`, or "" if there is none."""
    scheme, slashes, rest = address.partition("://")
    authority, slash, path = rest.partition("/")
    login, _, host = authority.rpartition("@")
    return f"{scheme}{slashes}{host}{slash}{path}", login


def auth_header(login: str, name: str = "Authorization") -> dict[str, str]:
    """Return the basic authentication header for `user:password` or `user`, or no header if `login` is empty."""
    if not login:
        return {}
    login = login if ":" in login else f"{login}:"
    return {name: f"Basic {base64.b64encode(login.encode()).decode()}"}
