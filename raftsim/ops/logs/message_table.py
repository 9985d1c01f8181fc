"""Merge messages.toml and causes.toml with each product's log table, as described in `products/log_tables.py`."""

from __future__ import annotations

import re
import tomllib
from collections.abc import Sequence
from importlib.resources import files
from typing import Any, Final

from raftsim.products.log_tables import log_tables
from raftsim.products.registry import program_names

Table = dict[str, Any]

ANY_PROGRAM: Final = "|".join(map(re.escape, program_names()))


def _read(name: str) -> Table:
    text = (files(__package__) / name).read_text(encoding="utf-8")
    return tomllib.loads(text.replace("$programs", ANY_PROGRAM))


def _merge_messages(generic: Table, products: dict[str, Table]) -> Table:
    events: dict[str, list[str]] = {kind: [] for kind in generic["events"]}
    fields: dict[str, list[str]] = {}
    for product in products.values():
        for kind, messages in product.get("first_events", {}).items():
            events[kind] = messages + events[kind]
        for kind, messages in product.get("events", {}).items():
            events[kind] += messages
        for name, keys in product.get("fields", {}).items():
            fields.setdefault(name, []).extend(keys)
    return generic | {
        "events": events,
        "fields": fields,
        "harmless": _merge_rows(generic["harmless"], [product.get("harmless", {}) for product in products.values()]),
        "detection": {key: product["detection"] for key, product in products.items() if "detection" in product},
    }


def _merge_rows(generic: Table, additions: Sequence[Table]) -> Table:
    """Add the products' rows and messages to the generic rows. Generic messages are matched last."""
    order = list(generic)
    rows = {name: {**row, "messages": []} for name, row in generic.items()}
    for addition in additions:
        for name, row in addition.items():
            if name not in rows:
                position = order.index(row["before"]) if "before" in row else len(order)
                order.insert(position, name)
                rows[name] = {key: value for key, value in row.items() if key != "before"} | {"messages": []}
            rows[name]["messages"] = [*row.get("first_messages", ()), *rows[name]["messages"], *row.get("messages", ())]
    for name, row in generic.items():
        rows[name]["messages"] += row.get("messages", ())
    return {name: rows[name] for name in order}


_PRODUCTS: Final = log_tables()
TABLE: Final = _merge_messages(_read("messages.toml"), _PRODUCTS)
CAUSE_TABLE: Final = _merge_rows(
    _read("old_causes.toml"), [product.get("causes", {}) for product in _PRODUCTS.values()]
)
