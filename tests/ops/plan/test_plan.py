"""The words that operators type in a plan, and the steps that they expand to."""

import pytest

from raftsim.ops.plan.plan import format_step
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.language.yaml_output import Document
from tests.ops.plan.plans import model, plan, typed_plan

ZONED = [{"id": "n1", "zone": "eu"}, {"id": "n2", "zone": "us"}, {"id": "n3", "up": False}, {"id": "n4"}]


def steps(do: str, nodes: object = 3, **cluster: str) -> str:
    head: Document = {"name": "typed", "cluster": {"nodes": nodes, **cluster}}
    return "; ".join(map(format_step, typed_plan(head, do).steps))


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("restart n2", "stop n2; start n2"),
        ("reboot n2", "stop n2; start n2"),
        ("upgrade n1 n2", "stop n1; start n1; stop n2; start n2"),
        ("restart leader", "stop leader; start restarted"),
        ("crash n2; restart n2", "crash n2; restart n2"),
        ("crash leader; restart all", "crash leader; restart all"),
        ("restart leader; restart leader", "stop leader; start restarted; stop leader; start restarted"),
        ("crash leader; reboot follower; restart all", "crash leader; stop follower; start restarted; restart all"),
        ("stop n2 as old; restart n2 within 5s", "stop n2; restart n2"),
        ("replace n2 with n6", "add n6; promote n6; leave n2"),
        ("replace n2 with n6 zone eu", "add n6 zone eu; promote n6; leave n2"),
        ("stop n2; replace n2 with n6", "stop n2; remove n2; add n6; promote n6"),
        ("leave n2", "leave n2"),
        ("stop n2; leave n2", "stop n2; remove n2"),
        ("stop n2; wait 10s; start n2", "stop n2; wait 10s; start n2"),
        ("stop n2\nupgrade n1", "stop n2; stop n1; start n1"),
        ("add n4 voter", "add n4 voter"),
        ("add n4 n5 zone eu voter", "add n4 n5 zone eu eu voter"),
    ],
)
def test_shorthand_expands_to_steps(typed: str, meant: str) -> None:
    assert steps(typed) == meant


def test_shorthand_accounts_for_down_servers_and_zones() -> None:
    assert steps("restart n3", ZONED) == "restart n3"
    assert steps("reboot n3", ZONED) == "start n3"
    assert steps("replace n2 with n6", ZONED) == "add n6 zone us; promote n6; leave n2"
    assert steps("upgrade zone eu", ZONED) == "stop {zone: eu}; start restarted"
    assert steps("add n6 zone eu; upgrade zone eu", ZONED) == "add n6 zone eu; stop {zone: eu}; start restarted"


@pytest.mark.parametrize(
    ("typed", "message"),
    [
        ("drain n2", "client nodes"),
        ("wiat 10s", "unknown step 'wiat' (did you mean 'wait'?)"),
        ("wpie n2", "unknown step 'wpie' (choose from: "),
        ("remov n2", "unknown step 'remov' (choose from: "),
        ("replace n2", "expected 'replace OLD with NEW'"),
        ("replace n2 by n6", "expected 'replace OLD with NEW'"),
        ("upgrade", "'upgrade' requires a server name"),
        ("upgrade n2, stop n3", "use ';'"),
    ],
)
def test_invalid_shorthand(typed: str, message: str) -> None:
    with pytest.raises(BadScenario) as bad:
        steps(typed)
    assert message in str(bad.value)


@pytest.mark.parametrize(
    ("product", "typed", "expanded"),
    [
        ("etcd", "readdress n2", "stop n2; readdress n2"),
        ("etcd", "stop n2; readdress n2", "stop n2; readdress n2"),
        ("etcd", "readdress n2 n3", "stop n2 n3; readdress n2; readdress n3"),
        ("etcd", "readdress follower", "stop follower; readdress moved"),
        ("raftsim", "readdress n2 n3", "stop n2 n3; readdress n2 n3"),
        ("nomad", "readdress n2; wait 5s", "leave n2; readdress n2; promote n2; wait 5s"),
        ("consul", "leave n2 n3", "leave n2; leave n3"),
        ("vault", "add a b zone eu us; promote a b", "add a zone eu; add b zone us; promote a; promote b"),
        ("etcd", "repeat 2 steps [{stop: n2}, {start: n2}]", "stop n2; start n2; stop n2; start n2"),
        ("etcd", "repeat 2 steps [{repeat: 2, steps: [{stop: follower}]}]", "; ".join(["stop follower"] * 4)),
    ],
)
def test_compound_steps_are_expanded(product: str, typed: str, expanded: str) -> None:
    assert "; ".join(map(format_step, plan(model(product, 5), typed).steps)) == expanded
