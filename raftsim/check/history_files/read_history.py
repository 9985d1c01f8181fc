"""Detect the format of a history file, and read it."""

import re
from itertools import chain
from typing import Final

from raftsim.check.history_files.edn_parser import edn_records
from raftsim.check.history_files.forms import Records
from raftsim.check.history_files.history import BadHistory, History, HistoryOptions, TooManyOperations
from raftsim.check.history_files.jepsen_reader import read_jepsen
from raftsim.check.history_files.jepsen_text import has_rows, text_records
from raftsim.check.history_files.json_parser import json_records
from raftsim.check.history_files.porcupine_reader import is_porcupine, read_porcupine

_JSON: Final = re.compile(r'\s*+\[?\s*+\{\s*+"[^"\n]*+"\s*+:')
_EDN: Final = re.compile(r"[\s,]*+(?:[;#{]|[\[(][\s,]*+(?:[;#{\[\]()]|\Z))")


def read_history(text: str, options: HistoryOptions, max_operations: int) -> History | None:
    """Return the history in `text`, or None if the file has no records. Raises BadHistory and TooManyOperations."""
    records = _records(text)
    first = next(records, None)
    if first is None:
        return None
    records = chain([first], records)
    if is_porcupine(first[1]):
        return read_porcupine(first[1], records, options, max_operations)
    history = read_jepsen(records, options, max_operations)
    if len(history.operations) > max_operations:
        raise TooManyOperations
    return history


def _records(text: str) -> Records:
    if _JSON.match(text):
        return json_records(text)
    if _EDN.match(text):
        return edn_records(text)
    if has_rows(text):
        return text_records(text)
    raise BadHistory(1, "not a raftsim trace, a Jepsen history (EDN, JSON, or text), or a Porcupine history (JSON)")
