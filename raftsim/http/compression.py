"""Compress response bodies based on Accept-Encoding, following Nomad's rules, which are simpler than RFC 9110's."""

import zlib
from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from raftsim.http.request_response import HttpResponse
from raftsim.machine.base import Slices

MAX_CODED_BYTES: Final = 1 << 20  # maximum size of a body to compress
SLICE_BYTES: Final = 64 << 10  # takes about a millisecond to compress
_CODINGS: Final = ("gzip", "deflate")
_LOOKAHEAD_BYTES: Final = 262  # the part of its window that zlib can't use for matches
_LEVEL: Final = 1  # fastest compression
# This is how Go compresses an empty body. zlib's output is three bytes shorter, and some clients check the length.
_EMPTY_BLOCK: Final = b"\x01\x00\x00\xff\xff"
_EMPTY: Final = {"gzip": b"\x1f\x8b\x08" + bytes(6) + b"\xff" + _EMPTY_BLOCK + bytes(8), "deflate": _EMPTY_BLOCK}


def compressed(response: HttpResponse, headers: Mapping[str, str]) -> Slices[HttpResponse]:
    """Return `response`, compressed if the request's `headers` ask for it.

    Errors and empty bodies are compressed too. The encoding is the first supported entry in Accept-Encoding that has no
    quality value. Responses to requests with an Upgrade header are never compressed.

    Unlike Nomad's, a compressed body always has a Content-Type, which is application/octet-stream if it's empty.
    """
    accepted = headers.get("accept-encoding")
    if accepted is None or "upgrade" in headers or len(response.body) > MAX_CODED_BYTES:
        return response
    codings = (name.strip() for name in accepted.split(","))
    coding = next((name for name in codings if name in _CODINGS), None)
    if coding is None:
        return response
    response_headers = {**response.headers, "Content-Encoding": coding}
    if response.status == 204:
        return replace(response, headers=response_headers)
    if not response.body:
        return replace(response, headers=response_headers, body=_EMPTY[coding])
    # Size zlib's tables to the body. For a small body, setting up the default ones takes longer than compressing it.
    window_bits = min((len(response.body) + _LOOKAHEAD_BYTES).bit_length(), zlib.MAX_WBITS)
    memory_level = zlib.DEF_MEM_LEVEL - (zlib.MAX_WBITS - window_bits)
    wbits = 16 + window_bits if coding == "gzip" else -window_bits  # deflate is raw, with no header
    compressor = zlib.compressobj(_LEVEL, wbits=wbits, memLevel=memory_level)
    chunks = []
    for offset in range(0, len(response.body), SLICE_BYTES):
        chunks.append(compressor.compress(response.body[offset : offset + SLICE_BYTES]))
        yield
    return replace(response, headers=response_headers, body=b"".join([*chunks, compressor.flush()]))
