"""The runbook of the local servers is the model's runbook, without the model's addresses or any shell syntax."""

import re
from functools import cache

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from raftsim.ops.plan.live.local_model import LocalIdentity, local_names, local_plan, local_spec
from raftsim.ops.plan.runbook import runbook_steps
from raftsim.products.registry import PRODUCTS
from tests.depth import scaled
from tests.ops.plan.live.models import installed, model, plan_for, uuid_of

REMOVAL = "stop n2; remove n2"
FOREIGN_TEXT = st.text(st.sampled_from("ab1 '\"`$();|&<>\\\n/=-.*{}#"), min_size=1, max_size=20).filter(
    lambda text: not re.fullmatch(r"\w[\w.-]*", text)
)


def localized(plan, product):
    """Return the local cluster's spec and its runbook's commands."""
    programs = installed(product)
    names = local_names(plan.cluster, (), programs)
    spec = local_spec(plan, names, (), programs)
    identities = {
        name: LocalIdentity(spec.ids.get(local_name, f"local{number}"), local_name, f"127.0.0.1:{7000 + number}")
        for number, (name, local_name) in enumerate(names.items())
    }
    return spec, commands(local_plan(plan, identities))


def commands(plan):
    return [step.command for step in runbook_steps(plan)]


@pytest.mark.parametrize("product", ["raftsim", "nomad", "consul", "vault"])
def test_commands_are_unchanged_if_model_ids_can_be_reused(product):
    plan = plan_for(model(product, 5), REMOVAL)
    spec, local_commands = localized(plan, product)
    assert spec.ids["n2"] == uuid_of(2)
    assert local_commands == commands(plan)


def test_etcd_assigned_ids_replace_model_ids():
    plan = plan_for(model("etcd", 5, {2: {"product_id": "8e9e05c52164694d"}}), REMOVAL)
    assert "etcdctl member remove local1" in localized(plan, "etcd")[1]


@pytest.mark.parametrize("product", PRODUCTS)
@pytest.mark.parametrize("protocol", [2, 3])
def test_no_command_has_an_address_from_the_model(product, protocol):
    nodes = [{"id": f"n{number}", "address": f"real-{number}.invalid:8300"} for number in range(1, 6)]
    plan = plan_for(model(product, 5, nodes=nodes, raft_protocol=protocol), REMOVAL)
    spec, local_commands = localized(plan, product)
    assert "real-2.invalid" in "".join(commands(plan))
    assert "invalid" not in f"{spec} {local_commands}"
    assert "127.0.0.1:7001" in "".join(local_commands)


@cache
def localized_with(product, key, value):
    """Return `localized` for a model in which n2's `key` is `value`."""
    nodes = [{"id": f"n{number}", key: value if number == 2 else f"other{number}"} for number in range(1, 6)]
    return localized(plan_for(model(product, 5, nodes=nodes), REMOVAL), product)


@pytest.mark.parametrize("key", ["product_id", "product_name"])
@settings(max_examples=scaled(25))
@given(product=st.sampled_from(sorted(PRODUCTS)), text=FOREIGN_TEXT)
@example(product="vault", text="-address=http://real.invalid:8200")
@example(product="vault", text="../../outside")
@example(product="vault", text="URL")
def test_unsafe_model_text_never_reaches_commands_or_servers(key, product, text):
    assert localized_with(product, key, text) == localized_with(product, key, "$(not plain)")


def test_servers_keep_real_names_unless_they_conflict():
    real_names = {1: "oslo-1.global", 2: "n3.global", 3: "leader", 4: "oslo-1"}
    head = model("nomad", 4, {number: {"product_name": name} for number, name in real_names.items()})
    names = local_names(plan_for(head, "stop n2").cluster, ["n9"], installed("nomad"))
    assert names == {"n1": "oslo-1", "n2": "n2", "n3": "n3", "n4": "n4", "n9": "n9"}


def test_id_matching_another_servers_name_is_not_reused():
    plan = plan_for(model("vault", 5, {2: {"product_id": "n3"}}), REMOVAL)
    assert "n2" not in localized(plan, "vault")[0].ids
