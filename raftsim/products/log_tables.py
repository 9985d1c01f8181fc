"""Load each product's `logs.toml`, which contains the messages of its Raft timeline.

`ops/logs/message_table.py` merges these files with the generic tables in its own directory, which document the syntax
for messages. All keys are optional:

- `detection` has regular expressions that identify the product. `loggers` matches the names of its loggers, `signature`
  matches text that only its servers write, and `hints` matches weaker signs, such as default ports. `other_loggers`
  matches loggers that don't speak for a server, and `client_loggers` matches those of the product's client agent.
  `distributions` has a pattern for each distribution that runs it.
- `fields` lists the keys that hold each field in structured logs.
- `events` lists the messages for each kind of event.

If a line matches several messages of the same kind, the first message wins. The shared files come first, followed by
the products in registry order. Messages in `first_events` take precedence over all others.
"""

import tomllib
from importlib.resources import files
from typing import Any, Final

from raftsim.products.registry import REAL_PRODUCTS

_SHARED: Final = ("hashicorp",)


def log_tables() -> dict[str, dict[str, Any]]:
    """Return the tables, keyed by directory name, in the order they should be matched."""
    tables = {}
    for directory in (*_SHARED, *REAL_PRODUCTS):
        text = (files(__package__) / directory / "logs.toml").read_text(encoding="utf-8")
        tables[directory] = tomllib.loads(text)
    return tables
