"""Compresses response bodies according to Accept-Encoding, using Nomad's rules, which are simpler than RFC 9110's."""

from __future__ import annotations

import zlib
from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from raftsim.http.request_response import HttpResponse
from raftsim.machine.base import Slices

MAX_CODED_BYTES: Final = 1 << 20  # longer bodies are not compressed
SLICE_BYTES: Final = 64 << 10  # about a millisecond of work
_WINDOWS: Final = {"gzip": 31, "deflate": -15}  # zlib's wbits for each coding; deflate is raw, without a header
_LEVEL: Final = 1  # the fastest
# The compressed empty body, as Go writes it. zlib's is three bytes shorter, and some clients check the length.
_EMPTY_BLOCK: Final = b"\x01\x00\x00\xff\xff"
_EMPTY: Final = {"gzip": b"\x1f\x8b\x08" + bytes(6) + b"\xff" + _EMPTY_BLOCK + bytes(8), "deflate": _EMPTY_BLOCK}


def compressed(response: HttpResponse, headers: Mapping[str, str]) -> Slices[HttpResponse]:
    """Returns `response`, compressed if the `headers` of the request ask for it; also errors and empty bodies.

    The first known coding in Accept-Encoding without a weight is used. A request with Upgrade gets no compression.
    """
    accepted = headers.get("accept-encoding")
    if accepted is None or "upgrade" in headers or len(response.body) > MAX_CODED_BYTES:
        return response
    codings = (name.strip() for name in accepted.split(","))
    coding = next((name for name in codings if name in _WINDOWS), None)
    if coding is None:
        return response
    fields = {**response.headers, "Content-Encoding": coding}
    if response.sniffed:
        del fields["Content-Type"]
    if response.status == 204:
        return replace(response, headers=fields)
    if not response.body:
        return replace(response, headers=fields, body=_EMPTY[coding])
    packer = zlib.compressobj(_LEVEL, wbits=_WINDOWS[coding])
    packed = []
    for first in range(0, len(response.body), SLICE_BYTES):
        packed.append(packer.compress(response.body[first : first + SLICE_BYTES]))
        yield
    return replace(response, headers=fields, body=b"".join([*packed, packer.flush()]))
