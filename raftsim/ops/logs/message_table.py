"""Merge messages.toml with each product's log table, as described in `products/log_tables.py`."""

import re
import tomllib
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
        "detection": {key: product["detection"] for key, product in products.items() if "detection" in product},
    }


TABLE: Final = _merge_messages(_read("messages.toml"), log_tables())
