"""Handle /ui/ by serving `cluster.html`, a read-only page that shows the cluster and its variables.

The page queries the API using the token that the user enters. It loads nothing from other sites, and they can't embed
it in a frame.
"""

import json
import re
from base64 import b64encode
from functools import cache
from hashlib import sha256
from pathlib import Path
from typing import Final

from raftsim.http.request_response import HttpRequest, HttpResponse
from raftsim.http.server_interface import ServerInfo

_DISABLED = b"<html><p>Nomad UI is disabled</p></html>"  # Nomad's response with `ui { enabled = false }`
# Anyone can open this page, so it only links to a live view on this machine, and never to a URL with a token.
_READ_ONLY_VIEW: Final = re.compile(r"http://127\.0\.0\.1:[0-9]+/ui/\?live")
_CLUSTER_NAME: Final = re.compile(r"(?<=\n)[\w.-]+(?=\n)", re.ASCII)  # the second line, in a local cluster


def page(request: HttpRequest, info: ServerInfo) -> HttpResponse:
    """Serve the same page for every path under /ui/ but its verdict, because the Nomad CLI links to many paths."""
    if not info.api_settings.ui_enabled:
        return HttpResponse(200, {"Content-Type": "text/html; charset=utf-8"}, _DISABLED)
    if request.path == "/ui/verdict":
        body = json.dumps({"verdict": info.verdict()}).encode()
        return HttpResponse(200, {"Content-Type": "application/json", "Cache-Control": "no-store"}, body)
    template, policy = _page()
    link = _READ_ONLY_VIEW.match(info.live_view)
    html = template.replace(b"{{live_view}}", link[0].encode() if link else b"")
    name = _CLUSTER_NAME.search(info.live_view)
    html = html.replace(b"{{name_option}}", f" -name={name[0]}".encode() if name else b"")
    return HttpResponse(200, {"Content-Type": "text/html; charset=utf-8", "Content-Security-Policy": policy}, html)


@cache
def _page() -> tuple[bytes, str]:
    """Return the page and a content security policy that allows only the page's own script and style."""
    html = Path(__file__).with_name("cluster.html").read_bytes()
    hash_directives = {}
    for tag in ("script", "style"):
        inner = html.partition(f"<{tag}>".encode())[2].partition(f"</{tag}>".encode())[0]
        hash_directives[tag] = f"{tag}-src 'sha256-{b64encode(sha256(inner).digest()).decode()}'"
    other_directives = "img-src data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    return html, f"default-src 'none'; {hash_directives['script']}; {hash_directives['style']}; {other_directives}"
