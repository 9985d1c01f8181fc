"""Random requests and frames, most of them malformed. None of them may change the state of a cluster.

A seed determines each attack. Only an attack marked as harmless may get a success response; for any other, success
means that a server accepted an invalid request.
"""

import json
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from random import Random
from typing import Any

from raftsim.network.wire.client_protocol import ClientHello
from raftsim.network.wire.client_protocol import encode_hello as encode_client_hello
from raftsim.network.wire.frames import frame
from raftsim.network.wire.handshake import Hello, encode_hello
from raftsim.network.wire.packing import pack

MARK = "zq"  # part of every random name, so that none equals an existing name
_ODD = ["%", "%zz", "%00", "%2f", "%C0%80", ";", "&", "=", "?", "..", ".", "//", "+", "é", "\x7f", "#", "a" * 300, "{}"]
_READS = ["/v1/regions", "/v1/status/leader", "/v1/status/peers", "/v1/agent/self", "/v1/metrics", "/v1/raftsim/status"]
_HEADS = [
    "get / HTTP/1.1\r\nHost: x\r\nConnection: close",
    "GET / HTTP/1.1",
    "GET / HTTP/1.1\r\nHost: x\r\nHost: y",
    "GET / HTTP/3.7\r\nHost: x",
    "GET / HTTP/1.1\r\nHost: x\r\nno colon",
    "GET / HTTP/1.1\r\nHost: x\r\n folded: line",
    "GET / HTTP/1.1\r\nHost: x\r\nA: \x00",
    "GET / HTTP/1.1\nHost: x",
    "PUT /v1/var/zq HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\nTransfer-Encoding: chunked",
    "PUT /v1/var/zq HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\nContent-Length: 6",
    "PUT /v1/var/zq HTTP/1.1\r\nHost: x\r\nContent-Length: -5",
    "PUT /v1/var/zq HTTP/1.1\r\nHost: x\r\nContent-Length: 99999999999999999999999",
]
_BODIES = [
    "",
    "null",
    "[]",
    '"Items"',
    "{}",
    '{"Items": 3}',
    '{"Items": {"a": 1}}',
    '{"Items": {"a": "b"',
    '{"Items": [{}]}',
]
_CHANGES = [
    ("PUT", "/v1/var/zq"),
    ("POST", "/v1/var/zq?cas=zq"),
    ("DELETE", "/v1/operator/raft/peer?address=zq"),
    ("DELETE", "/v1/operator/raft/peer?id=zq&address=zq"),
    ("PUT", "/v1/operator/raft/transfer-leadership?id=zq&address=zq"),
    ("PUT", "/v1/operator/autopilot/configuration?cas=zq"),
    ("PUT", "/v1/raftsim/fault/link"),
    ("PUT", "/v1/raftsim/members"),
]

# The client's behavior after it has sent everything.
READ = "reads"  # until the server closes
HALF = "closes its half"
DROP = "goes away"
RESET = "resets"


@dataclass(slots=True)
class Attack:
    pieces: list[bytes]
    ending: str = READ
    harmless: bool = False  # a success response is allowed
    kind: str = field(default="")


def http_attack(rng: Random) -> Attack:
    kind = rng.choice(_HTTP_KINDS)
    attack = kind(rng)
    attack.kind = kind.__name__
    return attack


def frame_attack(rng: Random, peers: Sequence[Hello]) -> Attack:
    """Return random input for the RPC port. `peers` are the handshakes that the servers accept."""
    hello = _hello(rng, peers)
    kinds: list[Callable[[], bytes]] = [
        lambda: rng.randbytes(rng.randint(0, 200)),
        lambda: frame(rng.randbytes(rng.randint(0, 3000))),
        lambda: frame(pack(_value(rng, 4))),
        lambda: rng.randbytes(24),
        lambda: _flipped(rng, hello),
        lambda: hello + frame(rng.randbytes(rng.randint(0, 300))),
        lambda: hello + b"".join(frame(pack([rng.randint(0, 40), *_value_list(rng)])) for _ in range(5)),
        lambda: hello + frame(pack(_value(rng, 3)))[: rng.randint(1, 9)],
        lambda: b"".join(frame(pack([1, _value(rng, 2)])) for _ in range(20)),
    ]
    data = rng.choice(kinds)()
    return Attack(_cut(rng, data), rng.choice([HALF, HALF, DROP, RESET]), kind="frames")


def _path(rng: Random) -> Attack:
    base = rng.choice(["/", "/v1/", "/v1/operator/raft/", "/v1/operator/autopilot/", "/v1/acl/", "/v1/agent/", "/ui/"])
    words = [rng.choice([*_ODD, MARK]) for _ in range(rng.randint(0, 6))]
    path = base + MARK + "/".join(words)
    method = rng.choice(["GET", "PUT", "POST", "HEAD", "PATCH", "OPTIONS", "TRACE", "M" * 30])
    is_page = base == "/ui/" and method in ("GET", "HEAD")  # every path there serves the web UI
    return Attack(_request(rng, method, path.replace("#", "%23"), b""), harmless=is_page)


def _query(rng: Random) -> Attack:
    pairs = "&".join(MARK + rng.choice(_ODD) + "=" + rng.choice(_ODD) for _ in range(rng.randint(0, 8)))
    stale = rng.choice(["", "&stale", "&consistent=&stale=", "&pretty", "&namespace=*"])
    return Attack(_request(rng, "GET", f"{rng.choice(_READS)}?{pairs}{stale}".replace("#", ""), b""), harmless=True)


def _change(rng: Random) -> Attack:
    method, target = rng.choice(_CHANGES)
    bodies: list[Callable[[], bytes]] = [
        lambda: rng.choice(_BODIES).encode(),
        lambda: b"\xff" + rng.randbytes(rng.randint(0, 5000)),
        lambda: b"[" * rng.randint(1, 60_000),
        lambda: b'{"Items":' * rng.randint(2, 3000),
        lambda: json.dumps({MARK: _plain(rng, 5)}).encode(),
        lambda: b"1" * rng.randint(2, 5000),
    ]
    body = rng.choice(bodies)()
    return Attack(_request(rng, method, target, body), rng.choice([READ, READ, HALF]))


def _head(rng: Random) -> Attack:
    filler = f"\r\n{MARK}: {'y' * rng.choice([1, 100, 3000])}" * rng.randint(0, 3)
    return Attack(_cut(rng, f"{rng.choice(_HEADS)}{filler}\r\n\r\n".encode("latin-1")), rng.choice([HALF, READ]))


def _noise(rng: Random) -> Attack:
    whole = b"GET /v1/regions HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"
    data = rng.choice([rng.randbytes(rng.randint(0, 400)), _flipped(rng, whole), whole[: rng.randint(0, len(whole))]])
    return Attack(_cut(rng, data), rng.choice([HALF, DROP, RESET]), harmless=True)


def _too_much(rng: Random) -> Attack:
    head = b"PUT /v1/var/zq HTTP/1.1\r\nHost: x\r\n"
    kinds: list[Callable[[], bytes]] = [
        lambda: b"GET /v1/regions?" + b"a" * 20_000,
        lambda: b"GET / HTTP/1.1\r\nHost: x\r\n" + b"a: b\r\n" * 200 + b"\r\n",
        lambda: head + b"Content-Length: 1048577\r\n\r\n" + b"x" * 1000,
        lambda: head + b"Transfer-Encoding: chunked\r\n\r\n" + b"fffff\r\n" + b"x" * 50_000,
        lambda: head + b"Transfer-Encoding: chunked\r\n\r\n1;" + b"x" * 2000,
    ]
    data = rng.choice(kinds)()
    return Attack([data], rng.choice([HALF, DROP, RESET]))


def _pipeline(rng: Random) -> Attack:
    """Many requests on one connection. The client closes it without reading the responses."""
    requests = b"GET /v1/agent/self HTTP/1.1\r\nHost: x\r\n\r\n" * rng.randint(2, 60)
    return Attack([requests], rng.choice([DROP, RESET]), harmless=True)


_HTTP_KINDS = [_path, _path, _query, _change, _change, _head, _noise, _too_much, _pipeline]


def _request(rng: Random, method: str, target: str, body: bytes) -> list[bytes]:
    target = "".join(char if 32 < ord(char) < 127 else f"%{ord(char):02X}" for char in target)
    head = f"{method} {target} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n"
    if rng.random() < 0.3:
        chunk = b"%x\r\n%s\r\n" % (len(body), body) if body else b""
        return _cut(rng, head.encode() + b"Transfer-Encoding: chunked\r\n\r\n" + chunk + b"0\r\n\r\n")
    return _cut(rng, f"{head}Content-Length: {len(body)}\r\n\r\n".encode() + body)


def _cut(rng: Random, data: bytes) -> list[bytes]:
    if rng.random() < 0.7 or len(data) < 2:
        return [data]
    place = rng.randrange(1, len(data))
    return [data[:place], data[place:]]


def _flipped(rng: Random, data: bytes) -> bytes:
    flipped = bytearray(data)
    for _ in range(rng.randint(1, 3)):
        flipped[rng.randrange(len(flipped))] ^= 1 << rng.randrange(8)
    return bytes(flipped)


def _hello(rng: Random, peers: Sequence[Hello]) -> bytes:
    if rng.random() < 0.3:
        return encode_client_hello(ClientHello(peers[0].cluster_id))
    return encode_hello(rng.choice(peers))


def _value(rng: Random, depth: int) -> Any:
    if depth and rng.random() < 0.5:
        return [_value(rng, depth - 1) for _ in range(rng.randint(0, 6))]
    return rng.choice([None, True, 0, -1, 1 << 63, 1.5, "", MARK, b"", rng.randbytes(9), rng.randint(0, 40)])


def _value_list(rng: Random) -> list[Any]:
    return [_value(rng, 2) for _ in range(rng.randint(0, 9))]


def _plain(rng: Random, depth: int) -> Any:
    if depth and rng.random() < 0.6:
        return {MARK * rng.randint(1, 3): _plain(rng, depth - 1) for _ in range(rng.randint(0, 3))}
    return rng.choice([None, True, -1, 1e300, "x" * 100, [], {}])
