"""`raftsim operator api`: sends an arbitrary request, using the same address and token as the other commands."""

import codecs
import os
import re
import stat
import sys
from collections.abc import Iterable, Mapping, Sequence
from http.client import HTTPResponse
from typing import Final
from urllib.parse import parse_qsl, quote, urlencode, urlsplit

import click

from raftsim.api_client.basic_auth import split_login
from raftsim.api_client.client import TOKEN, Client, is_header_value
from raftsim.base.errors import Failure
from raftsim.base.input import LimitExceeded
from raftsim.base.input.size import read_stdin
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.printing.curl_command import curl_command
from raftsim.cli.printing.terminal import data_output, is_terminal

MAX_BODY_BYTES: Final = 64 << 20
_READ_METHODS: Final = {"GET", "HEAD", "OPTIONS"}
_SECRET_HEADERS: Final = (TOKEN, "Authorization")  # headers that -verbose redacts
_LONE_PERCENT: Final = re.compile("%(?![0-9A-Fa-f]{2})")
_SAFE_IN_QUERY: Final = "%!$&'()*+,;=:@/?~"  # includes % so that existing escapes aren't encoded twice


@command(
    "api",
    ("Send a read request", "raftsim operator api /v1/operator/raft/configuration"),
    ("Send a write request", 'echo \'{"Items": {"a": "b"}}\' | raftsim operator api -X PUT /v1/var/app'),
    ("Print the equivalent curl command", "raftsim operator api -dryrun /v1/vars?prefix=app"),
)
@click.argument("path", metavar="<path>", nargs=-1)
@option(
    "X",
    dest="method",
    value="<method>",
    default="",
    help="The HTTP method. Default: POST if there's a body, otherwise GET.",
)
@option(
    "H",
    dest="header",
    value="<header>",
    multiple=True,
    help="Add a header, in the form 'Name: value'. Can be repeated.",
)
@option("filter", dest="expression", value="<expression>", default="", help="Add this filter expression to the query.")
@option("dryrun", help="Print the equivalent curl command instead of sending the request.")
@option("verbose", help="Print the request and response headers to standard error.")
@with_client("Error querying", namespace=True, writes=True)
def api(
    client: Client,
    *,
    path: tuple[str, ...],
    method: str,
    header: tuple[str, ...],
    expression: str,
    dryrun: bool,
    verbose: bool,
) -> None:
    """Send an API request and print the response body.

    Unless standard input is a terminal, it's sent as the request body and the method defaults to POST.

    The exit code is 0 regardless of the response's status code.
    """
    if not path:
        raise Failure("A path or URL is required")
    if len(path) > 1:
        raise Failure(f"operator api accepts exactly 1 argument, but {len(path)} arguments were found")
    headers = _headers(header)
    target = _target(client, path[0], expression)
    body = _body()
    method = method or ("GET" if body is None else "POST")
    if dryrun:
        print(curl_command(client, method, target, headers, with_body=body is not None), file=data_output())
        return

    def on_head(response: HTTPResponse) -> None:
        if verbose:
            _show_headers(method, target, {**client.headers, **headers}, response)

    is_read = method.upper() in _READ_METHODS
    _show_body(client.raw(method, target, headers, body or b"", reads=is_read, on_head=on_head))


def _show_body(chunks: Iterable[bytes]) -> None:
    """Print a response as it arrives. A terminal gets it as text, so that its control characters are escaped."""
    if is_terminal(sys.stdout):
        for text in codecs.iterdecode(chunks, "utf-8", "backslashreplace"):
            print(text, end="", flush=True)
    else:
        for chunk in chunks:
            sys.stdout.buffer.write(chunk)
            sys.stdout.buffer.flush()


def _headers(lines: Sequence[str]) -> dict[str, str]:
    headers = {}
    for line in lines:
        name, colon, value = (part.strip() for part in line.partition(":"))
        if not colon or not name:
            # Don't quote the header, because it may contain a secret.
            raise Failure("Invalid header: expected the form 'Name: value'")
        if not is_header_value(value):
            raise Failure(f"Invalid header {name!r}: the value contains a character that HTTP doesn't allow")
        headers[name.title()] = value
    return headers


def _target(client: Client, path: str, expression: str) -> str:
    """Return the path and query string to request.

    Raises Failure if `path` is a full URL for a server other than the client's.
    """
    # Fragments are never sent to a server, so treat # as a literal character.
    parts = urlsplit(split_login(path)[0].replace("#", "%23"))
    if parts.scheme and f"{parts.scheme}://{parts.netloc}" != client.address.rstrip("/"):
        raise Failure(
            f"{parts.geturl()} doesn't match the server address {client.address}. Use -address to select that server."
        )
    user_query = quote(_LONE_PERCENT.sub("%25", parts.query), safe=_SAFE_IN_QUERY)
    user_params = dict(parse_qsl(user_query, keep_blank_values=True))
    common = {name: value for name, value in client.common.items() if value and name not in user_params}
    added = urlencode({**common, **({"filter": expression} if expression else {})})
    query = "&".join(filter(None, (user_query, added)))
    return "/" + quote(parts.path.lstrip("/"), safe="/%~") + (f"?{query}" if query else "")


def _body() -> bytes | None:
    """Return the contents of standard input if it's a file or a pipe, otherwise None."""
    try:
        if stat.S_ISCHR(os.fstat(0).st_mode):
            return None
        return read_stdin(MAX_BODY_BYTES)
    except OSError:  # standard input is closed
        return None
    except LimitExceeded as error:
        raise Failure(f"Error reading request body: {error}") from None


def _show_headers(method: str, target: str, headers: Mapping[str, str], response: HTTPResponse) -> None:
    lines = [f"> {method} {target} HTTP/1.1"]
    lines += [f"> {name}: {'<redacted>' if name in _SECRET_HEADERS else value}" for name, value in headers.items()]
    lines += ["", f"< HTTP/1.1 {response.status} {response.reason}"]
    lines += [f"< {name}: {value}" for name, value in response.getheaders()]
    print("\n".join([*lines, ""]), file=sys.stderr)
