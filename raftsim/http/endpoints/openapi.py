"""Handle /v1/raftsim/openapi.json, which serves the OpenAPI 3.1 description maintained in `openapi.json`."""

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
        if "post" in operations:  # the file lists only the fields where POST differs from PUT
            operations["post"] = {**operations.get("put", {}), **operations["post"]}
    return json.dumps(document, indent=2).encode()
