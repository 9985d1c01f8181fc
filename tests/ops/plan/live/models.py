"""Models and installed products for the tests of `raftsim plan -on`."""

import json
from pathlib import Path
from typing import Any

from raftsim.ops.plan.expand_steps import expand_steps
from raftsim.ops.plan.live.programs import Programs, find_programs
from raftsim.ops.plan.plan import Plan
from raftsim.products.facts import RAFTSIM
from raftsim.products.programs import adapter_of
from raftsim.products.registry import PRODUCTS
from tests.ops.plan.plans import plan


def uuid_of(number: int) -> str:
    return f"00000000-0000-4000-8000-{number:012}"


def model(product: str, count: int, overrides: dict[int, dict[str, Any]] | None = None, **keys: Any) -> dict[str, Any]:
    """Return a model of servers n1, n2, and so on. `overrides` has more keys for some of them, by number."""
    nodes = [
        {"id": f"n{number}", "product_id": uuid_of(number), **(overrides or {}).get(number, {})}
        for number in range(1, count + 1)
    ]
    # The election timeouts are long, so that a busy machine causes no election.
    cluster = {"product": product, "raft_protocol": 3, "election": ["3s", "6s"], "leader": "n1", "nodes": nodes}
    return {"name": "model", "cluster": cluster | keys}


def plan_for(head: dict[str, Any], do: str) -> Plan:
    return expand_steps(plan(head, do))


def write_model(directory: Path, head: dict[str, Any]) -> str:
    path = directory / "model.yaml"
    path.write_text(json.dumps({**head, "steps": [{"until": {"leader": "one"}}]}))
    return str(path)


def installed(product: str, version: str = "") -> Programs:
    """Return the programs of a product without looking for them."""
    if product == RAFTSIM:
        return find_programs(RAFTSIM)
    facts = PRODUCTS[product].at(version)
    return Programs(facts, facts.program, adapter_of(facts.program), facts.program, (facts.program,))
