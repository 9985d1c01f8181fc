"""Other words for the verbs of the scenario language."""

from __future__ import annotations

from typing import Final

from raftsim.faults.catalog import ALIASES

SYNONYMS: Final = {  # the words that plans, the CLI, and other tools use -> the verb with the same meaning
    "wait": "run",
    "sleep": "run",
    **ALIASES,
    "unfreeze": "resume",
    "unpause": "resume",
    "write": "put",
    "read": "get",
    "remove-peer": "remove",
    "promote-peer": "promote",
    "demote-peer": "demote",
    "transfer-leadership": "transfer",
    "peers-json": "peers_json",
}
NEAR_SYNONYMS: Final = {  # only suggested, because the command or the web UI does something slightly different
    "add-peer": "join",
    "force-leave": "remove",
    "destroy": "wipe",
    "snapshot": "save",
    "reconnect": "heal",
    "disconnect": "isolate",
}
