"""Test tokens on a live server: validation, reading other tokens, listing, expiration, and blocking queries."""

import re
import threading
from pathlib import Path
from urllib.parse import quote

import pytest

from tests.http.acl.server import NOBODY, AclServer, Answer, acl_server
from tests.polling import wait_until

pytestmark = pytest.mark.live

NO_JWT = "failed to parse signed token: "
KEYS = (
    "ExpirationTTL AccessorID SecretID Name Type Policies Roles Global Hash CreateTime ExpirationTime CreateIndex"
    " ModifyIndex"
)


def invalid(problem: str) -> str:
    return f"token 0 invalid: 1 error occurred:\n\t* {problem}\n\n"


def test_token_has_all_fields_in_order(server: AclServer) -> None:
    made = server.token("p", Name="mine")
    answer = server.ask("GET", f"/v1/acl/token/{made['AccessorID']}")
    assert re.findall(r'"(\w+)":', answer.text) == KEYS.split()
    assert answer.json == made
    assert answer.headers["X-Nomad-Index"] == str(made["ModifyIndex"])
    assert answer.headers["X-Nomad-Knownleader"] == "true"
    assert (made["ExpirationTTL"], made["Policies"], made["Global"]) == ("", ["p"], False)
    assert re.fullmatch(r"[0-9-]{10}T[0-9:]{8}(\.[0-9]{1,9})?Z", made["CreateTime"])


def test_request_without_a_token_is_anonymous(server: AclServer) -> None:
    own = server.ask("GET", "/v1/acl/token/self", token="").json
    assert (own["AccessorID"], own["SecretID"], own["Policies"]) == ("anonymous", "", ["anonymous"])
    assert own["CreateTime"] == "0001-01-01T00:00:00Z"
    assert server.ask("GET", "/v1/acl/token/self", headers={"Authorization": "Basic Zm9v"}, token="").json == own


def test_anonymous_policy_applies_to_every_client(server: AclServer) -> None:
    assert server.ask("GET", "/v1/agent/members", token="").status == 403
    server.policy("anonymous", 'node { policy = "read" }')
    assert server.ask("GET", "/v1/agent/members", token="").status == 200
    assert server.ask("GET", "/v1/agent/members", token=NOBODY).status == 403
    assert [policy["Name"] for policy in server.ask("GET", "/v1/acl/policies", token="").json] == ["anonymous"]
    assert server.ask("DELETE", "/v1/acl/policy/anonymous").status == 200
    assert server.ask("GET", "/v1/agent/members", token="").status == 403


def test_bearer_token_is_accepted_but_nomad_header_wins(server: AclServer) -> None:
    bearer = {"Authorization": f"bearer {server.management} more"}
    assert server.ask("GET", "/v1/acl/tokens", token="", headers=bearer).status == 200
    assert server.ask("GET", "/v1/acl/tokens", token=NOBODY, headers=bearer).status == 403
    assert server.ask("GET", "/v1/acl/tokens", token=f"  {server.management} ").status == 200


@pytest.mark.parametrize(
    ("path", "status", "text"),
    [
        ("/v1/acl/tokens", 403, "Permission denied"),
        ("/v1/agent/members", 403, "Permission denied"),
        ("/v1/acl/token/self", 500, NO_JWT),
        (f"/v1/acl/token/{NOBODY}", 500, NO_JWT),
        ("/v1/agent/self", 500, f"ACL token not found or invalid workload identity: {NO_JWT}"),
        ("/v1/status/leader", 200, '"127.0.0.1:'),
    ],
)
def test_malformed_tokens(server: AclServer, path: str, status: int, text: str) -> None:
    answer = server.ask("GET", path, token="not-a-uuid")
    assert (answer.status, answer.text[: len(text)]) == (status, text)
    assert server.ask("GET", path, token="\xff\xfe").status == status


def test_client_can_read_only_its_own_token_and_policies(server: AclServer) -> None:
    server.policy("mine", "")
    server.policy("yours", "")
    own, other = server.token("mine"), server.token("yours")
    secret = own["SecretID"]
    assert server.ask("GET", f"/v1/acl/token/{own['AccessorID']}", token=secret).json == own
    assert server.ask("GET", "/v1/acl/token/self", token=secret).json == own
    assert server.ask("GET", f"/v1/acl/token/{other['AccessorID']}", token=secret).status == 403
    assert server.ask("GET", "/v1/acl/policy/mine", token=secret).json["Rules"] == ""
    assert server.ask("GET", "/v1/acl/policy/yours", token=secret).status == 403
    for path in ("/v1/acl/policies", "/v1/acl/policy/self"):
        assert [policy["Name"] for policy in server.ask("GET", path, token=secret).json] == ["mine"]
    server.policy("anonymous", "")
    assert server.ask("GET", "/v1/acl/policy/anonymous", token=secret).json["Name"] == "anonymous"
    assert server.ask("GET", "/v1/acl/policy/self", token="").json[0]["Name"] == "anonymous"
    assert server.ask("DELETE", "/v1/acl/policy/anonymous").status == 200


def test_token_tracks_policy_changes_and_stops_working_when_deleted(server: AclServer) -> None:
    made = server.token("shift")
    secret, accessor = made["SecretID"], made["AccessorID"]
    assert server.ask("GET", "/v1/agent/members", token=secret).status == 403
    server.policy("shift", 'node { policy = "read" }')
    assert server.ask("GET", "/v1/agent/members", token=secret).status == 200
    changed = server.ask("PUT", f"/v1/acl/token/{accessor}", {**made, "Policies": ["other"], "Name": "n"}).json
    assert (changed["SecretID"], changed["CreateTime"], changed["Name"]) == (secret, made["CreateTime"], "n")
    assert changed["ModifyIndex"] > made["ModifyIndex"] == changed["CreateIndex"]
    assert changed["Hash"] != made["Hash"]
    assert server.ask("GET", "/v1/agent/members", token=secret).status == 403
    gone = server.ask("DELETE", f"/v1/acl/token/{accessor}")
    assert (gone.status, gone.text, int(gone.headers["X-Nomad-Index"]) > 0) == (200, "", True)
    assert server.ask("GET", "/v1/acl/token/self", token=secret).text == "Permission denied"


@pytest.mark.parametrize(
    ("body", "text"),
    [
        ("", "Request body is empty"),
        ({"Type": "client"}, invalid("client token missing policies or roles")),
        (
            {"Type": "management", "Policies": ["p"]},
            invalid("management token cannot be associated with policies or roles"),
        ),
        ({}, invalid("token type must be client or management")),
        ({"Type": "client", "Roles": [{"Name": "r"}]}, "cannot find role r"),
        ({"Type": "client", "Roles": ["r"]}, "cannot find role "),
        ({"Type": "client", "Policies": ["p"], "Name": "x" * 257}, invalid("token name too long")),
        (
            {"Type": "management", "ExpirationTTL": "1ms"},
            invalid("expiration time cannot be less than 10ms in the future"),
        ),
        (
            {"Type": "management", "ExpirationTTL": "25h"},
            invalid("expiration time cannot be more than 24h0m0s in the future"),
        ),
        ({"Type": "management", "ExpirationTTL": "5"}, 'time: missing unit in duration "5"'),
        (
            {"Type": "management", "ExpirationTTL": 10**999},
            "json: cannot unmarshal number into Go struct field structs.ACLToken.ExpirationTTL",
        ),
        ({"Type": "management", "ExpirationTTL": -1}, invalid("token expiration TTL '-1ns' should not be negative")),
        ({"Type": "management", "ExpirationTime": "soon"}, 'parsing time "soon": not a valid RFC 3339 timestamp'),
        ({"Type": "management", "AccessorID": NOBODY}, f"cannot find token {NOBODY}"),
        (
            {"Type": "management", "AccessorID": NOBODY, "SecretID": NOBODY},
            invalid("only client tokens can be created with a custom accessor ID and secret ID"),
        ),
        (
            {"Type": "client", "Policies": ["p"], "AccessorID": NOBODY, "SecretID": "x"},
            invalid("accessor ID and secret ID must be UUIDs"),
        ),
        ({"Type": "client", "Policies": ["p"], "SecretID": NOBODY}, invalid("a secret ID requires an accessor ID")),
        ({"Type": 5}, "json: cannot unmarshal number into Go struct field structs.ACLToken.type"),
        ({"Policies": [5]}, "json: cannot unmarshal number into Go struct field structs.ACLToken.policies"),
    ],
)
def test_invalid_tokens_are_rejected(server: AclServer, body: object, text: str) -> None:
    answer = server.ask("PUT", "/v1/acl/token", body)
    assert (answer.status, answer.text) == (400, text)


def test_client_token_can_specify_its_ids(server: AclServer) -> None:
    """A deleted token, or a token from another cluster, can be recreated with the IDs that its users already have."""
    server.policy("members", 'node { policy = "read" }')
    made = server.token("members")
    path, secret = f"/v1/acl/token/{made['AccessorID']}", made["SecretID"]
    assert server.ask("DELETE", path).status == 200
    late = server.ask("PUT", path, {**made, "SecretID": ""})  # an update from a client unaware of the deletion
    assert (late.status, late.text) == (400, f"cannot find token {made['AccessorID']}")
    for target in ("/v1/acl/token", path):
        uploaded = server.ask("PUT", target, made)
        assert [uploaded.json[key] for key in ("AccessorID", "SecretID")] == [made["AccessorID"], secret]
        assert server.ask("GET", "/v1/agent/members", token=secret).status == 200
        assert server.ask("DELETE", path).status == 200
    server.ask("PUT", path, made)
    same_secret = server.ask("PUT", "/v1/acl/token", {**made, "AccessorID": NOBODY})
    assert same_secret.status == 400
    assert "already uses" in same_secret.text


def test_one_time_secret_is_exchanged_once(server: AclServer) -> None:
    made = server.token("p")

    def one_time(token: str) -> str:
        answer = server.ask("POST", "/v1/acl/token/onetime", token=token)
        assert (answer.status, int(answer.headers["X-Nomad-Index"])) == (200, answer.json["Index"])
        assert answer.json["OneTimeToken"]["AccessorID"] == made["AccessorID"]
        secret: str = answer.json["OneTimeToken"]["OneTimeSecretID"]
        return secret

    def exchange(secret: str) -> Answer:
        return server.ask("POST", "/v1/acl/token/onetime/exchange", {"OneTimeSecretID": secret}, token="")

    replaced, secret = one_time(made["SecretID"]), one_time(made["SecretID"])
    assert made["AccessorID"] in server.ask("GET", "/v1/acl/tokens").text
    assert "One-time" not in server.ask("GET", "/v1/acl/tokens").text
    assert exchange(replaced).status == 403
    assert exchange(made["SecretID"]).status == 403
    assert exchange(secret).json["Token"] == made
    assert exchange(secret).status == 403
    assert server.ask("PUT", "/v1/acl/token/onetime", token="").status == 403
    orphan = one_time(made["SecretID"])
    assert server.ask("PUT", "/v1/acl/token/onetime", token=orphan).status == 403
    assert server.ask("DELETE", f"/v1/acl/token/{made['AccessorID']}").status == 200
    assert exchange(orphan).status == 403


def test_update_cannot_change_the_secret_or_the_expiry(server: AclServer) -> None:
    made = server.token("p", ExpirationTTL="1h")
    path = f"/v1/acl/token/{made['AccessorID']}"
    for change, text in [
        ({"ExpirationTTL": "2h"}, "cannot update expiration TTL"),
        ({"ExpirationTime": "2099-01-01T00:00:00Z"}, "cannot update expiration time"),
        ({"SecretID": NOBODY}, "cannot update secret ID"),
    ]:
        answer = server.ask("PUT", path, {**made, **change})
        assert (answer.status, answer.text) == (400, invalid(text))
    same = server.ask("PUT", path, {**made, "Name": "n"}).json
    assert {**same, "Name": "", "Hash": "", "ModifyIndex": 0} == {**made, "Hash": "", "ModifyIndex": 0}
    without = {"AccessorID": made["AccessorID"], "Type": "client", "Policies": ["p"]}
    assert server.ask("PUT", path, without).json["ExpirationTime"] == made["ExpirationTime"]


def test_tokens_can_be_filtered(server: AclServer) -> None:
    made = server.token("filtered", Name="one", Global=True)
    server.token("filtered", Name="two")
    for expression, names in [
        ("filtered in Policies", ["one", "two"]),
        ("filtered in Policies and Global == true", ["one"]),
        (f'AccessorID == "{made["AccessorID"]}"', ["one"]),
        ("Type == management", ["Bootstrap Token"]),
    ]:
        answer = server.ask("GET", f"/v1/acl/tokens?filter={quote(expression)}")
        assert [token["Name"] for token in answer.json] == names
    assert server.ask("GET", "/v1/acl/tokens?filter=x").text.startswith("failed to create result paginator: ")
    assert server.ask("GET", "/v1/acl/tokens?filter=x", token="").text == "Permission denied"


def test_global_flag_cannot_be_changed(server: AclServer) -> None:
    made = server.token("p", Global=True)
    answer = server.ask("PUT", f"/v1/acl/token/{made['AccessorID']}", {**made, "Global": False})
    assert (answer.status, answer.text) == (400, invalid("cannot toggle global mode"))


def test_lists_are_paginated_in_both_directions(server: AclServer) -> None:
    for _ in range(3):
        server.token("page")
    everything = server.ask("GET", "/v1/acl/tokens")
    ids = [token["AccessorID"] for token in everything.json]
    assert "SecretID" not in everything.text
    assert [token["CreateIndex"] for token in everything.json] == sorted(t["CreateIndex"] for t in everything.json)
    for direction, expected in (("", ids), ("&reverse=true", ids[::-1])):
        first = server.ask("GET", f"/v1/acl/tokens?per_page=2{direction}")
        assert [token["AccessorID"] for token in first.json] == expected[:2]
        following = first.headers["X-Nomad-Nexttoken"]
        assert following.partition(".")[2] == expected[2]
        second = server.ask("GET", f"/v1/acl/tokens?per_page=2&next_token={following}{direction}")
        assert [token["AccessorID"] for token in second.json] == expected[2:4]
    gone = server.token("page")["AccessorID"]
    last = server.token("page")
    server.ask("DELETE", f"/v1/acl/token/{gone}")
    place = f"{last['CreateIndex'] - 1}.{gone}"
    assert [token["AccessorID"] for token in server.ask("GET", f"/v1/acl/tokens?next_token={place}").json] == [
        last["AccessorID"]
    ]
    server.ask("DELETE", f"/v1/acl/token/{last['AccessorID']}")
    assert [t["AccessorID"] for t in server.ask("GET", "/v1/acl/tokens?reverse=true").json] == ids[::-1]
    assert [t["AccessorID"] for t in server.ask("GET", f"/v1/acl/tokens?prefix={ids[1][:12]}").json] == ids[1:2]


def test_expired_token_is_rejected(server: AclServer) -> None:
    server.policy("members", 'node { policy = "read" }')
    made = server.token("members", ExpirationTTL="1500ms")
    path, secret = f"/v1/acl/token/{made['AccessorID']}", made["SecretID"]
    assert made["ExpirationTTL"] == "1.5s"
    assert made["ExpirationTime"] > made["CreateTime"]
    unexpired = server.token("members", ExpirationTTL="1h")
    assert server.ask("GET", "/v1/agent/members", token=unexpired["SecretID"]).status == 200
    wait_until(lambda: server.ask("GET", "/v1/agent/members", token=secret).status == 403)
    assert server.ask("GET", "/v1/agent/members", token=secret).text == "Permission denied"
    own = server.ask("GET", "/v1/acl/token/self", token=secret)
    assert (own.status, own.text) == (500, "ACL token expired")
    assert server.ask("GET", path).status == 200


def test_lists_support_blocking_queries(server: AclServer) -> None:
    index = server.ask("GET", "/v1/acl/tokens").headers["X-Nomad-Index"]
    late = server.ask("GET", f"/v1/acl/tokens?index={index}&wait=1ms")
    assert (late.status, late.headers["X-Nomad-Index"]) == (200, index)
    answers: list[Answer] = []
    waiting = threading.Thread(
        target=lambda: answers.append(server.ask("GET", f"/v1/acl/tokens?index={index}&wait=50s"))
    )
    waiting.start()
    made = server.token("p")
    waiting.join(30)
    assert int(answers[0].headers["X-Nomad-Index"]) == made["CreateIndex"]


def test_unlistable_variables_are_hidden_and_conflicts_leak_no_secrets(server: AclServer) -> None:
    def space(name: str, words: str) -> str:
        return f'namespace "{name}" {{ variables {{ path "s/*" {{ capabilities = [{words}] }} }} }}'

    server.policy("seen", space("default", '"list", "write"') + space("two", '"read"'))
    secret = server.token("seen")["SecretID"]
    for path in ("s/a", "t/a"):
        for name in ("default", "two"):
            assert server.ask("PUT", f"/v1/var/{path}?namespace={name}", {"Items": {"k": "secret"}}).status == 200
    listed = server.ask("GET", "/v1/vars?namespace=*", token=secret).json
    assert [(one["Namespace"], one["Path"]) for one in listed] == [("default", "s/a"), ("two", "s/a")]
    conflict = server.ask("PUT", "/v1/var/s/a?cas=0", {"Items": {"k": "v"}}, token=secret)
    assert (conflict.status, conflict.json["Path"], "secret" in conflict.text) == (409, "s/a", False)
    assert "secret" in server.ask("PUT", "/v1/var/s/a?cas=0", {"Items": {"k": "v"}}).text
    elsewhere = server.ask("PUT", "/v1/var/s/a", {"Namespace": "two", "Items": {"k": "v"}}, token=secret)
    assert (elsewhere.status, elsewhere.text) == (403, "Permission denied")


def test_request_errors_take_precedence_over_permission_denied(server: AclServer) -> None:
    for method, path, body, text in [
        ("DELETE", "/v1/operator/raft/peer", "", "Must specify either ?id"),
        ("GET", "/v1/agent/members?wait=5", "", "Invalid wait time"),
        ("PUT", "/v1/var/a", "{}", "variable missing required Items object"),
        ("GET", "/v1/operator/raft/configuration?region=elsewhere", "", "No path to region"),
        ("POST", "/v1/agent/self", "", "Invalid method"),
    ]:
        assert server.ask(method, path, body, token="").text.startswith(text)
    for method, path in [("PUT", "/v1/var/a.b"), ("DELETE", "/v1/var/a?namespace=*")]:
        assert server.ask(method, path, {"Items": {"k": "v"}}, token="").text == "Permission denied"
        assert server.ask(method, path, {"Items": {"k": "v"}}).text.startswith("RPC Error:: 400,")


def test_reset_file_allows_replacing_a_lost_management_token(tmp_path: Path) -> None:
    with acl_server(tmp_path) as server:
        file = server.data_dir / "acl-bootstrap-reset"
        for body, text in [("{", "failed to decode request body: "), ('{"BootstrapSecret":"x"}', "invalid acl token")]:
            answer = server.ask("PUT", "/v1/acl/bootstrap", body)
            assert (answer.status, answer.text[: len(text)]) == (400, text)
        first = server.ask("POST", "/v1/acl/bootstrap", {"BootstrapSecret": NOBODY}).json
        assert (first["SecretID"], first["Type"], first["Name"]) == (NOBODY, "management", "Bootstrap Token")
        index = first["CreateIndex"]

        def refused(text: str) -> bool:
            answer = server.ask("PUT", "/v1/acl/bootstrap", {"BootstrapSecret": "x"})
            return (answer.status, answer.text) == (400, text)

        assert refused(f"ACL bootstrap already done (reset index: {index})")
        file.write_text("no number\n")
        assert refused(f"ACL bootstrap already done (reset index: {index})")
        file.write_text("99")
        assert refused(f"Invalid bootstrap reset index (specified 99, reset index: {index})")
        file.write_text(f"{index}\n")
        assert refused("invalid acl token")
        same = server.ask("PUT", "/v1/acl/bootstrap", {"BootstrapSecret": NOBODY})
        assert (same.status, same.text) == (400, "invalid acl token")
        second = server.ask("PUT", "/v1/acl/bootstrap").json
        assert second["CreateIndex"] > index
        new = second["CreateIndex"]
        assert refused(f"Invalid bootstrap reset index (specified {index}, reset index: {new})")
        for secret in (NOBODY, second["SecretID"]):
            assert server.ask("GET", "/v1/acl/tokens", token=secret).status == 200
