"""A client with the id of a lock holds the lock, so no response shows the id to a token that may only read.

Nor does a response show the items to a token that may only write.
"""

import pytest

from tests.http.acl.server import AclServer
from tests.http.acl.test_streams import followed

pytestmark = pytest.mark.live
RULES = 'namespace "default" { variables { path "locked/*" { capabilities = ["read", "list"] } } }'


@pytest.fixture(scope="module")
def lock_id(server: AclServer) -> str:
    answer = server.ask("PUT", "/v1/var/locked/a?lock-acquire", {"Items": {"k": "v"}})
    id: str = answer.json["Lock"]["ID"]
    return id


@pytest.fixture(scope="module")
def reader(server: AclServer) -> str:
    server.policy("lock-reader", RULES)
    secret: str = server.token("lock-reader")["SecretID"]
    return secret


def first_line(server: AclServer, secret: str) -> str:
    """The first event of the variable, after the initial heartbeat."""
    with followed(server, "topic=Variable:locked/a&index=0", secret) as stream:
        return stream.readline().decode()


@pytest.mark.parametrize("path", ["/v1/var/locked/a", "/v1/vars?prefix=locked"])
def test_reads_hide_lock_id_from_read_only_token(server: AclServer, lock_id: str, reader: str, path: str) -> None:
    assert lock_id in server.ask("GET", path).text
    shown = server.ask("GET", path, token=reader)
    assert shown.status == 200
    assert "locked/a" in shown.text
    assert lock_id not in shown.text


def test_events_hide_lock_id_from_read_only_token(server: AclServer, lock_id: str, reader: str) -> None:
    assert lock_id in first_line(server, server.management)
    shown = first_line(server, reader)
    assert "locked/a" in shown
    assert lock_id not in shown


def test_write_only_token_cannot_read_items(server: AclServer) -> None:
    server.policy("locker", RULES.replace('"read", "list"', '"write"'))
    secret = server.token("locker")["SecretID"]
    path = "/v1/var/locked/b"
    assert server.ask("PUT", path, {"Items": {"k": "the secret"}}).status == 200
    taken = server.ask("PUT", f"{path}?lock-acquire", {}, token=secret)
    lock = {"Lock": taken.json["Lock"]}
    again, renewed = (server.ask("PUT", f"{path}?lock-{do}", lock, token=secret) for do in ("acquire", "renew"))
    conflict = server.ask(
        "PUT", f"{path}?cas=1", {"Items": {"k": "v"}, "Lock": {"ID": lock["Lock"]["ID"]}}, token=secret
    )
    released = server.ask("PUT", f"{path}?lock-release", lock, token=secret)
    answers = [taken, again, renewed, conflict, released]
    assert [answer.status for answer in answers] == [200, 200, 200, 409, 200]
    assert not any("the secret" in answer.text for answer in answers)
    written = server.ask("PUT", f"{path}?lock-acquire", {"Items": {"k": "mine"}}, token=secret)
    assert written.json["Items"] == {"k": "mine"}
