"""Finds the ID that the real product knows a server by. A name in a model is never used as an ID."""

import shlex
from dataclasses import dataclass

from raftsim.products.facts import Product
from raftsim.scenario.model.scenario_model import ScenarioCluster


@dataclass(frozen=True, slots=True)
class ServerId:
    """`word` is a shell word that expands to the ID, or "" if it's unknown. `label` describes the server in checks."""

    word: str
    label: str


def original_id(name: str, cluster: ScenarioCluster, *, has_moved: bool) -> ServerId:
    """Return the ID of a server in the model. With `has_moved`, its address in the model is out of date."""
    product = cluster.product
    address = cluster.identities[name].address if name in cluster.identities and not has_moved else ""
    product_name = cluster.product_names.get(name, "")
    if real_id := cluster.real_id(name):
        return ServerId(shlex.quote(real_id), name if real_id == name else f"{name} (ID {real_id})")
    if address:
        is_id = cluster.raft_protocol == 2 and bool(product.remove_by_address)
        word = shlex.quote(address) if is_id else _lookup(product, product.member_columns.has_address, address)
        return ServerId(word, f"{name} (address {address})")
    if product_name:
        word = _lookup(product, product.member_columns.has_name, product_name)
        return ServerId(word, name if product_name == name else f"{name} (name {product_name})")
    return ServerId("", name)


def new_id(name: str, product: Product) -> ServerId:
    """Return the ID of a server that the runbook adds, and tells the operator to give this name."""
    return ServerId(_lookup(product, product.member_columns.has_name, name), name)


def if_leader(command: str, server_id: str, product: Product) -> str:
    """Return a shell line that runs `command` only if the server is the leader. `server_id` is a shell word."""
    columns = product.member_columns
    return f"if [ {_lookup(product, columns.is_leader)} = {server_id} ]; then {command}; fi"


def _lookup(product: Product, condition: str, key: str = "") -> str:
    columns = product.member_columns
    awk = ["awk"]
    if columns.separator:
        awk += ["-F", columns.separator]
    if key:
        awk += ["-v", "key=" + key.replace("\\", "\\\\")]  # awk interprets escape sequences in variables
    awk.append(f"{condition} {{print ${columns.id}}}")
    return f'"$({product.members} | {shlex.join(awk)})"'
