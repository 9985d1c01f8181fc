"""Formats a request as a curl command line.

Secrets that come from the environment are shown as references to their variables. As in Nomad, a token or login that
was passed as an option is printed in full, because the command wouldn't work without it.
"""

import os
import shlex
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

from raftsim.api_client.client import TOKEN, Client
from raftsim.api_client.server_address import UNIX
from raftsim.api_client.tls_options import TlsOptions

_LOGIN_FROM_ADDRESS: Final = r"""$(printf %s "$NOMAD_ADDR" | sed 's|.*//\(.*\)@.*|\1|')"""


def curl_command(client: Client, method: str, target: str, headers: Mapping[str, str], *, with_body: bool) -> str:
    """Return the curl command for a request to `target`, which is a path and query string.

    If `with_body` is true, curl sends its standard input as the request body.
    """
    parts = ["curl", "--head" if method == "HEAD" else f"-X {shlex.quote(method)}"]
    if TOKEN not in headers and TOKEN in client.headers:
        parts.append(f"-H {_token(client.headers[TOKEN])}")
    if not client.login and os.environ.get("NOMAD_HTTP_AUTH"):
        parts.append('-u "$NOMAD_HTTP_AUTH"')
    parts += [f"-H {shlex.quote(f'{name}: {value}')}" for name, value in headers.items()]
    if with_body:
        parts.append("--data-binary @-")
    base = client.address.rstrip("/")
    if base.startswith(UNIX):
        parts.append(f"--unix-socket {shlex.quote(base.removeprefix(UNIX))}")
        base = "http://127.0.0.1"
    elif base.startswith("https:"):
        parts += _tls(client.tls)
        if client.tls.tls_server_name:
            base, connect_to = _with_server_name(base, client.tls.tls_server_name)
            parts.append(connect_to)
    return " \\\n  ".join([*parts, _url(base + target, client.login)])


def _token(secret: str) -> str:
    value = os.environ.get("NOMAD_TOKEN", "")
    if value == secret:
        return f'"{TOKEN}: ${{NOMAD_TOKEN}}"'
    if value.strip("\r\n") == secret:  # Otherwise, curl would send the variable's trailing newline.
        return f'"{TOKEN}: $(printf %s "$NOMAD_TOKEN" | tr -d \'\\r\\n\')"'
    return shlex.quote(f"{TOKEN}: {secret}")


def _url(url: str, login: str) -> str:
    scheme, _, rest = url.partition("://")
    if login and f"//{login}@" in os.environ.get("NOMAD_ADDR", ""):
        return f'"{scheme}://{_LOGIN_FROM_ADDRESS}@"{shlex.quote(rest)}'
    return shlex.quote(f"{scheme}://{login}@{rest}" if login else url)


def _tls(tls: TlsOptions) -> Iterator[str]:
    files = {"cacert": tls.ca_cert, "capath": tls.ca_path, "cert": tls.client_cert, "key": tls.client_key}
    if tls.ca_cert:
        files["capath"] = ""
    elif tls.ca_path and len(ca_files := list(Path(tls.ca_path).iterdir())) == 1:
        # Curl only finds certificates in a directory if they're named by hash.
        files |= {"cacert": str(ca_files[0]), "capath": ""}
    yield from (f"--{name} {shlex.quote(path)}" for name, path in files.items() if path)
    if tls.tls_skip_verify:
        yield "--insecure"


def _with_server_name(base: str, name: str) -> tuple[str, str]:
    """Return a URL whose host is the name on the certificate, and the option that connects to the actual host."""
    parts = urlsplit(base)
    host = parts.netloc.removesuffix(f":{parts.port}")
    port = parts.port or 443
    return f"https://{name}:{port}{parts.path}", f"--connect-to {shlex.quote(f'{name}:{port}:{host}:{port}')}"
