"""/ui/: serves `cluster.html`, a read-only page that shows the cluster and its variables.

The page queries the API with the token that the user enters. Other sites can't frame it, and it loads nothing from
them.
"""

from __future__ import annotations

from base64 import b64encode
from functools import cache
from hashlib import sha256
from pathlib import Path

from raftsim.http.request_response import HttpRequest, HttpResponse
from raftsim.http.server_interface import ServerInfo


def page(_request: HttpRequest, _facts: ServerInfo) -> HttpResponse:
    """The same page for all paths below /ui/, because Nomad's command prints links to many of them."""
    text, policy = _page()
    return HttpResponse(200, {"Content-Type": "text/html; charset=utf-8", "Content-Security-Policy": policy}, text)


@cache
def _page() -> tuple[bytes, str]:
    """The page, and a policy that allows only its own script and style."""
    text = Path(__file__).with_name("cluster.html").read_bytes()
    sums = {}
    for tag in ("script", "style"):
        inner = text.partition(f"<{tag}>".encode())[2].partition(f"</{tag}>".encode())[0]
        sums[tag] = f"{tag}-src 'sha256-{b64encode(sha256(inner).digest()).decode()}'"
    others = "img-src data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    return text, f"default-src 'none'; {sums['script']}; {sums['style']}; {others}"
