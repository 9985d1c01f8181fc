"""python-nomad, a client library for Nomad, in a cluster with ACLs."""

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import nomad
import pytest
from nomad.api.exceptions import (
    BadRequestNomadException,
    BaseNomadException,
    URLNotAuthorizedNomadException,
    URLNotFoundNomadException,
)

from raftsim.client import Client, Refused
from raftsim.local_cluster.cluster import LocalCluster
from tests.cli.terminal import run

pytestmark = pytest.mark.live

RULES = """
namespace "default" { variables { path "app/*" { capabilities = ["read", "write"] } } }
node { policy = "read" }
"""


def client(cluster: LocalCluster, name: str, token: str | None = None) -> nomad.Nomad:
    plan = cluster.nodes[name].plan
    return nomad.Nomad(address=f"http://{plan.http_address}", timeout=10, token=token)


def address(cluster: LocalCluster, name: str) -> str:
    return f"http://{cluster.nodes[name].plan.http_address}"


@pytest.fixture
def cluster(new_cluster: Callable[..., LocalCluster]) -> LocalCluster:
    return new_cluster(acl=True)


def test_tokens_and_policies_apply_on_every_server(cluster: LocalCluster) -> None:
    leader = cluster.select("leader").plan.name
    follower, other = [name for name in cluster.nodes if name != leader]
    with pytest.raises(URLNotAuthorizedNomadException):
        client(cluster, follower).operator.get_configuration()
    secret = client(cluster, follower).acl.generate_bootstrap()["SecretID"]
    with pytest.raises(BadRequestNomadException, match="already done"):
        client(cluster, other).acl.generate_bootstrap()

    acl = client(cluster, other, secret).acl
    assert acl.create_policy("app", {"Name": "app", "Rules": RULES}).ok
    assert acl.update_policy("app", {"Name": "app", "Description": "d", "Rules": RULES}).ok
    assert [policy["Name"] for policy in acl.get_policies()] == ["app"]
    assert acl.get_policy("app")["Rules"] == RULES
    with pytest.raises(BadRequestNomadException, match="failed to parse rules: unknown key"):
        acl.create_policy("bad", {"Name": "bad", "Rules": "nodes {}"})

    made = acl.create_token({"Name": "t", "Type": "client", "Policies": ["app"]})
    accessor = made["AccessorID"]
    # Every server accepts the new token immediately, but only for the operations that its policy allows.
    for name in cluster.nodes:
        mine = client(cluster, name, made["SecretID"])
        assert mine.acl.get_self_token()["AccessorID"] == accessor
        assert mine.variable.create_variable("app/x", {"Items": {"k": name}})["Items"] == {"k": name}
        assert mine.variable.get_variable("app/x")["Items"] == {"k": name}
        assert len(mine.agent.get_members()["Members"]) == 3
        denied: list[Callable[[], object]] = [
            partial(mine.variable.create_variable, "other", {"Items": {"k": "v"}}),
            partial(mine.variable.delete_variable, "app/x"),
            mine.operator.get_configuration,
            mine.acl.get_tokens,
        ]
        for ask in denied:
            with pytest.raises(URLNotAuthorizedNomadException, match="Permission denied"):
                ask()
    assert [variable["Path"] for variable in client(cluster, leader, secret).variables.get_variables()] == ["app/x"]

    assert acl.update_token(accessor, {**made, "Name": "u"})["Name"] == "u"
    assert acl.get_token(accessor)["SecretID"] == made["SecretID"]
    assert {token["Name"] for token in acl.get_tokens()} == {"Bootstrap Token", "u"}
    assert acl.delete_token(accessor)
    for name in cluster.nodes:
        with pytest.raises(URLNotAuthorizedNomadException):
            client(cluster, name, made["SecretID"]).acl.get_self_token()
    with pytest.raises(URLNotFoundNomadException):
        acl.get_token(accessor)
    assert acl.delete_policy("app")


def test_tokens_survive_failover_and_secrets_are_not_logged(cluster: LocalCluster) -> None:
    leader = cluster.select("leader").plan.name
    asked = next(name for name in cluster.nodes if name != leader)
    env: dict[str, Any] = {"NOMAD_ADDR": address(cluster, asked)}
    secret = run("acl", "bootstrap", "-t", "{{.SecretID}}", **env).out.strip()
    env["NOMAD_TOKEN"] = secret
    cluster.kill(leader)
    assert cluster.await_leader(20)
    assert run("acl", "token", "self", **env).out.count(secret) == 1
    assert run("operator", "raft", "list-peers", **env).code == 0
    for name, node in cluster.nodes.items():
        assert secret not in node.log_path.read_text(), name
    logged = run("operator", "raft", "logs", cluster.nodes[asked].plan.data_dir).out
    assert '"CommandType":"acl"' in logged
    assert secret not in logged
    assert secret not in run("operator", "raft", "state", cluster.nodes[asked].plan.data_dir).out


def test_bootstrap_reset_works_only_on_server_with_reset_file(cluster: LocalCluster) -> None:
    lost = client(cluster, "n1").acl.generate_bootstrap()
    file = Path(cluster.nodes["n2"].plan.data_dir) / "server" / "acl-bootstrap-reset"
    file.write_text(str(lost["CreateIndex"]))
    with pytest.raises(BadRequestNomadException, match="already done"):
        client(cluster, "n3").acl.generate_bootstrap()
    found = client(cluster, "n2").acl.generate_bootstrap()
    assert len(client(cluster, "n1", found["SecretID"]).acl.get_tokens()) == 2
    with pytest.raises(BaseNomadException, match="Invalid bootstrap reset index"):
        client(cluster, "n2").acl.generate_bootstrap()


async def test_client_protocol_is_rejected_with_acls(cluster: LocalCluster) -> None:
    async with Client([cluster.nodes["n1"].plan.rpc_address], timeout_s=0.1) as mine:
        with pytest.raises(Refused, match="ACLs are enabled"):
            await mine.get("app/x")
