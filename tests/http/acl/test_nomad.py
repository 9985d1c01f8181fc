"""Check that tokens with multiple policies get the same permissions as in Nomad, using recorded or live responses."""

from pathlib import Path

import pytest

from raftsim.machine.acl_commands import put_policy_command
from raftsim.machine.acl_policy import read_rules
from raftsim.server.requests import OK, Command
from tests.http.acl.nomad import answers, apart, obstacle, random_tokens
from tests.http.acl.simulated import SimulatedAclCluster

SEED = 1
RECORDED = Path(__file__).with_name("nomad_answers.txt")  # Nomad 1.11.3's responses for SEED

PATH_A = 'namespace "default" { variables { path "a" { capabilities = ["%s"] } } }'


def differences(found: list[str], seed: int) -> list[tuple[list[str], str, str]]:
    tokens = random_tokens(seed, len(found))
    mine = answers(SimulatedAclCluster(), tokens)
    return [case for case in zip(tokens, found, mine, strict=True) if case[1] != case[2]]


def test_matches_recorded_nomad_responses() -> None:
    recorded = RECORDED.read_text().splitlines()
    assert len(recorded) == 50
    assert differences(recorded, SEED) == []


def test_reapplying_an_old_policy_exposes_no_variables(caplog: pytest.LogCaptureFixture) -> None:
    """In policies stored by 0.2.0, `deny` overrides what other policies grant. New rules follow Nomad's semantics."""
    servers = SimulatedAclCluster()
    text = PATH_A % "deny"
    stored = {**read_rules(""), "variables": [["default", "a", ["deny"]]]}
    assert (
        servers.target._world.request(servers.leader, Command(put_policy_command("closed", "", text, stored))).kind
        == OK
    )
    servers.policy("open", PATH_A % "read")
    assert servers.ask("PUT", "/v1/var/a", {"Items": {"k": "v"}}).status == 200
    secret = servers.token("closed", "open")["SecretID"]
    servers.policy("closed", text)
    assert servers.ask("GET", "/v1/var/a", token=secret).status == 403
    assert caplog.messages == []
    servers.policy("closed", f"{text} # changed")
    assert servers.ask("GET", "/v1/var/a", token=secret).status == 200
    [warning] = caplog.messages
    assert "'closed'" in warning
    assert "deny" in warning


@pytest.mark.products
@pytest.mark.parametrize("seed", [2, 3])
def test_matches_live_nomad_responses(seed: int) -> None:
    if reason := obstacle():
        pytest.skip(reason)
    assert differences(apart(seed, 100), seed) == []
