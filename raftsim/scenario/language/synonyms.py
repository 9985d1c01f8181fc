"""Other words for the verbs of the scenario language."""

from collections.abc import Collection
from typing import Final

from raftsim.faults.catalog import ALIASES
from raftsim.scenario.language.suggestions import intended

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
    "power-off": "power_off",
}
NEAR_SYNONYMS: Final = {  # only suggested, because the word can mean something slightly different
    "add-peer": "join",
    "force-leave": "remove",
    "destroy": "wipe",
    "snapshot": "save",
    "reconnect": "heal",
    "disconnect": "isolate",
    "unisolate": "heal",
    "delete-peer": "remove",
    "expect": "check",
    "assert": "check",
    "wait-for": "until",
    "wait-until": "until",
    "shutdown": "stop",
    "set": "put",
}


def intended_verb(word: str, verbs: Collection[str]) -> str | None:
    """Return the verb that an unknown word stands for, or None if that's unclear."""
    meanings = {**NEAR_SYNONYMS, **SYNONYMS, **{verb: verb for verb in verbs}}
    # Two spellings of one word, such as `peers-json` and `peers_json`, would make each of its typos ambiguous.
    meanings = {name.replace("_", "-"): verb for name, verb in meanings.items()}
    match = intended(word, meanings)
    return None if match is None else meanings[match]
