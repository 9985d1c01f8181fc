"""The options of `nomad agent` work with `raftsim agent -nomad`; those without effect here are warnings."""

import pytest

from raftsim.agent.config import AgentConfig, load
from raftsim.cli.commands.agent import agent, sources

IGNORED = """
    -client-intro-token=x -state-dir=/s -alloc-dir=/a -plugin-dir=/p -node-class=big -node-pool=all -servers=a,b
    -meta a=b -meta c=d -network-interface=lo -network-speed=10 -rejoin -acl-replication-token=x
    -consul-address=x -consul-auth=x -consul-token=x -consul-ssl -consul-verify-ssl=false -consul-ca-file=x
    -consul-cert-file=x -consul-key-file=x -consul-auto-advertise -consul-checks-use-advertise
    -consul-client-auto-join -consul-server-auto-join=false -consul-client-service-name=x
    -consul-client-http-check-name=x -consul-server-service-name=x -consul-server-http-check-name=x
    -consul-server-serf-check-name=x -consul-server-rpc-check-name=x -consul-allow-unauthenticated
    -vault-enabled=false -vault-address=x -vault-token=x -vault-namespace=x -vault-create-from-role=x
    -vault-ca-file=x -vault-ca-path=x -vault-cert-file=x -vault-key-file=x -vault-tls-server-name=x
    -vault-tls-skip-verify -vault-allow-unauthenticated -log-include-location
"""


def started(*arguments: str) -> AgentConfig:
    """The configuration of an agent with these arguments."""
    values = agent.make_context("agent", list(arguments)).params
    dev, nomad = values.pop("dev"), values.pop("nomad")
    for name in ("ready_fd", "die_with_parent"):
        del values[name]
    return load(*sources(values.pop("config"), values), dev=dev, nomad=nomad)


def test_ignored_options_produce_warnings() -> None:
    given = IGNORED.split()
    names = {word.partition("=")[0] for word in given if word.startswith("-")}
    warnings = started("-nomad", "-dev", *given).warnings
    assert len(warnings) == len(names)
    assert all(" is not used by raftsim" in warning for warning in warnings), warnings
    assert any("consul.token" in warning for warning in warnings)


def test_client_is_not_started() -> None:
    [warning] = started("-nomad", "-dev", "-client").warnings
    assert "client.enabled" in warning


@pytest.mark.parametrize(
    "form", [["-join=10.0.0.1:4648", "--join=10.0.0.2"], ["-join", "10.0.0.1:4648", "-join", "10.0.0.2"]]
)
def test_join_accepts_addresses_in_nomad_mode(form: list[str]) -> None:
    config = started("-nomad", "-server", "-data-dir=/d", *form)
    assert (config.retry_join, config.retry_max, config.join) == (("10.0.0.1:4648", "10.0.0.2:4647"), 1, False)
    assert started("-server", "-data-dir=/d", "-join").join


def test_dev_flag_variants_enable_dev_mode() -> None:
    for mode in ("-dev-connect", "-dev-consul", "-dev-vault"):
        assert started("-nomad", mode).dev
