"""Saves and restores snapshots on real servers, and checks the responses and the state of the cluster afterwards."""

import base64
import json
from collections.abc import Callable
from hashlib import sha256
from http.client import HTTPConnection
from typing import Any

import pytest

from raftsim.local_cluster.cluster import LocalCluster
from raftsim.server.storage.snapshot_archive import META, STATE, SUMS
from tests.polling import wait_until
from tests.server.storage.craft import members, meta, packed, sums

pytestmark = pytest.mark.live

PATH = "/v1/operator/snapshot"
FAILED = "failed to restore from snapshot: "
Response = tuple[int, dict[str, str], bytes]


def send(address: str, method: str, path: str, body: Any = None, **headers: str) -> Response:
    connection = HTTPConnection(address, timeout=30)
    try:
        connection.request(method, path, body, headers, encode_chunked=False)
        response = connection.getresponse()
        return response.status, dict(response.getheaders()), response.read()
    finally:
        connection.close()


def put(address: str, path: str, **items: str) -> int:
    status, _, body = send(address, "PUT", f"/v1/var/{path}", json.dumps({"Items": items}))
    assert status == 200, body
    index: int = json.loads(body)["ModifyIndex"]
    return index


def paths(address: str) -> list[str]:
    return [variable["Path"] for variable in json.loads(send(address, "GET", "/v1/vars")[2])]


def addresses(cluster: LocalCluster) -> list[str]:
    """The addresses of the servers, with the leader first."""
    servers = sorted(cluster.status(), key=lambda server: server.role != "leader")
    return [server.http_address for server in servers]


def saved(address: str, query: str = "") -> bytes:
    status, headers, body = send(address, "GET", PATH + query)
    assert status == 200, body
    assert headers["Digest"] == "sha-256=" + base64.b64encode(sha256(body).digest()).decode()
    assert headers["Content-Type"] == "application/x-gzip"
    assert headers["Transfer-Encoding"] == "chunked"
    assert "X-Nomad-Index" not in headers
    return body


def restore_error(address: str, archive: bytes) -> str:
    status, headers, body = send(address, "PUT", PATH, archive)
    assert status == 500
    assert headers["Content-Type"] == "text/plain; charset=utf-8"
    return body.decode()


def test_save_restore_and_invalid_archives(new_cluster: Callable[..., LocalCluster]) -> None:
    [address] = addresses(new_cluster(nodes=1))
    put(address, "kept", a="1")
    archive = saved(address)
    files = members(archive)
    assert list(files) == [META, STATE, SUMS]
    assert files[SUMS] == sums((META, files[META]), (STATE, files[STATE]))
    document = json.loads(files[META])
    nomad_keys = ["Version", "ID", "Index", "Term", "Peers", "Configuration", "ConfigurationIndex", "Size"]
    assert list(document) == [*nomad_keys, "HistoryID"]
    assert document["Size"] == len(files[STATE])

    for method, text in (("DELETE", b"Invalid method"), ("PATCH", b"Invalid method"), ("HEAD", b"")):
        assert send(address, method, PATH)[::2] == (405, text)
    assert send(address, "GET", f"{PATH}?region=nowhere")[::2] == (500, b"No path to region")
    assert send(address, "PUT", f"{PATH}?region=nowhere", archive)[::2] == (500, b"No path to region")
    assert send(address, "GET", f"{PATH}?stale=perhaps")[0] == 400

    def with_meta(described: bytes) -> bytes:
        return packed(
            [(META, described), (STATE, files[STATE]), (SUMS, sums((META, described), (STATE, files[STATE])))]
        )

    put(address, "later", a="1")
    reading = f"{FAILED}failed to read snapshot file: "
    assert restore_error(address, b"") == f"{FAILED}failed to decompress snapshot: EOF"
    assert restore_error(address, archive[:-20]) == f"{reading}failed reading snapshot: unexpected EOF"
    altered = {**files, STATE: files[STATE] + b"x"}
    integrity = f"{reading}failed checking integrity of snapshot: "
    assert restore_error(address, packed(list(altered.items()))) == f'{integrity}hash check failed for "{STATE}"'
    renamed = {**files, SUMS: files[SUMS].replace(META.encode(), b"other")}
    assert restore_error(address, packed(list(renamed.items()))) == f'{integrity}list missing hash for "other"'
    assert restore_error(address, with_meta(b"nope")).startswith(f"{reading}failed to decode snapshot metadata: ")
    raft = f"{FAILED}Raft error when restoring snapshot: "
    assert restore_error(address, with_meta(meta(Version=9))) == f"{raft}unsupported snapshot version 9"
    size = len(files[STATE])
    mismatch = f"failed to write snapshot, size didn't match ({size} != 1)"
    assert restore_error(address, with_meta(meta(Size=1))) == raft + mismatch
    foreign = packed([(META, meta()), (STATE, b"state"), (SUMS, sums((META, meta()), (STATE, b"state")))])
    assert restore_error(address, foreign).startswith(f"{raft}invalid state for this state machine")
    assert paths(address) == ["kept", "later"]

    for method in ("PUT", "POST"):
        put(address, "later", a="1")
        status, headers, body = send(address, method, PATH, archive)
        assert (status, body) == (200, b"")
        assert not {"Content-Type", "X-Nomad-Index"} & headers.keys()
        assert paths(address) == ["kept"]


@pytest.mark.integration
def test_large_restore_through_follower(new_cluster: Callable[..., LocalCluster]) -> None:
    """Restoring a large, chunked upload through a follower causes no election or membership change."""
    cluster = new_cluster()
    leader, follower, other = addresses(cluster)
    for number in range(120):
        last = put(follower, f"large/{number}", a=f"{number:08}" * 7500)
    before = send(follower, "GET", "/v1/operator/raft/configuration")[2]
    archive = saved(follower)
    assert len(members(archive)[STATE]) > 7_000_000
    term = max(server.term for server in cluster.status())
    put(leader, "later", a="1")
    pieces = (archive[start : start + 100_000] for start in range(0, len(archive), 100_000))
    connection = HTTPConnection(follower, timeout=30)
    connection.request("PUT", PATH, pieces, encode_chunked=True, headers={"Transfer-Encoding": "chunked"})
    response = connection.getresponse()
    assert (response.status, response.read()) == (200, b"")
    assert paths(other) == sorted(f"large/{number}" for number in range(120))
    connection.close()
    variable = json.loads(send(leader, "GET", "/v1/var/large/119")[2])
    assert variable["Items"] == {"a": "00000119" * 7500}
    assert variable["ModifyIndex"] > last
    assert send(follower, "GET", "/v1/operator/raft/configuration")[2] == before
    assert {server.term for server in cluster.status()} == {term}

    wait_until(lambda: len({members(saved(address, "?stale"))[STATE] for address in (leader, follower, other)}) == 1)
