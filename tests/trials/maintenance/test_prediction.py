"""The trial's user understands what `twin` and `plan` print."""

import os
from pathlib import Path

import pytest

from tests.trials.maintenance.prediction import User, model_names, requested_commands
from tests.trials.maintenance.steps import Step, label

pytestmark = pytest.mark.integration

SERVERS = [{"name": f"s{n}", "id": f"0000000{n}-0000-4000-8000-000000000000", "ip": f"10.0.0.{n}"} for n in range(1, 6)]
CONTACT = 2
CONSUL_PEERS = "$ consul operator raft list-peers\nNode  ID  Address  State  Voter  RaftProtocol\n" + "".join(
    f"{server['name']}  {server['id']}  {server['ip']}:8300  {'follower' if index else 'leader'}  true  3\n"
    for index, server in enumerate(SERVERS)
)
CONSUL_MEMBERS = "Node  Address  Status  Type  Build  Protocol  DC  Segment\n" + "".join(
    f"{server['name']}  {server['ip']}:8301  alive  server  1.7.3  2  dc1  <all>\n" for server in SERVERS
)
VAULT_STATUS = """\
Key           Value
---           -----
Seal Type     shamir
Sealed        false
HA Cluster    https://{leader}:8201
HA Mode       {mode}
"""


@pytest.fixture
def user(tmp_path: Path) -> User:
    return User(tmp_path, {**os.environ, "RAFTSIM_HOME": str(tmp_path)}, SERVERS, CONTACT)


def test_advice_for_a_peer_list_leads_to_a_verdict(user: User) -> None:
    steps = [Step("restart", (label(1),))]
    twin = user.twin([CONSUL_PEERS])
    plan = user.plan(twin, [], steps, ["-seeds=1"])
    assert requested_commands(twin, plan, succeeds=lambda _: True) == ["consul operator autopilot state"]
    assert requested_commands(twin, plan, succeeds=lambda _: False) == ["consul members"]

    twin = user.twin([CONSUL_PEERS, CONSUL_MEMBERS])
    assert user.plan(twin, [], steps, ["-seeds=1"])["outcome"] == "safe"


def test_error_for_a_missing_server_leads_to_the_member_list(user: User) -> None:
    twin = user.twin([VAULT_STATUS.format(mode="standby", leader="10.0.0.1")])
    plan = user.plan(twin, [], [Step("restart", (label(1),))])
    assert plan["outcome"] == "rejected"
    assert requested_commands(twin, plan, succeeds=lambda _: True) == ["vault operator raft list-peers"]


def test_output_for_editing_the_model_is_not_passed_to_twin() -> None:
    unknown = {"advice": "Replace 'autopilot: unknown' in the model with the settings from:", "command": "get-config"}
    plan = {"outcome": "unknown", "report": {"unknowns": [unknown]}}
    assert requested_commands({}, plan, succeeds=lambda _: True) == []


def test_anonymous_status_describes_the_queried_server(user: User) -> None:
    twin = user.twin([VAULT_STATUS.format(mode="standby", leader="10.0.0.1")])
    assert model_names(twin) == {"n1": CONTACT}


def test_node_with_a_wrong_address_matches_no_server(user: User) -> None:
    twin = user.twin([VAULT_STATUS.format(mode="active", leader="10.0.0.9")])
    assert [node["server"] for node in twin["cluster"]["nodes"]] == [None]
