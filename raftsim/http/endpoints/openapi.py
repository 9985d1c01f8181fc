"""/v1/raftsim/openapi.json: serves the OpenAPI 3.1 description, which is written by hand in `openapi.json`."""

from __future__ import annotations

import json
from functools import cache
from pathlib import Path

from raftsim.http.request_response import HttpRequest, HttpResponse
from raftsim.http.server_interface import ServerInfo


def openapi(_request: HttpRequest, _facts: ServerInfo) -> HttpResponse:
    return HttpResponse(200, {"Content-Type": "application/json"}, _document())


@cache
def _document() -> bytes:
    document = json.loads(Path(__file__).with_name("openapi.json").read_bytes())
    for operations in document["paths"].values():
        if "post" in operations:  # the file has only what differs from PUT
            operations["post"] = {**operations.get("put", {}), **operations["post"]}
    return json.dumps(document, indent=2).encode()
