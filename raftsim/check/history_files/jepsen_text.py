"""Parse Jepsen's `history.txt` and its logs, where an operation is a row: process, type, function, value, and error."""

import re
from typing import Final

from raftsim.check.history_files import forms
from raftsim.check.history_files.edn_parser import edn_values
from raftsim.check.history_files.forms import Form, Records
from raftsim.check.history_files.history import BadHistory

_LINE: Final = re.compile(r"\S[^\n]*+")
_ROW: Final = re.compile(r"(\S++)\s++(:(?:invoke|ok|fail|info))\s++(\S++)\s*+(.*+)")
_LOGGER: Final = re.compile(r"jepsen\.(?:util|print)(?::| -)?\s++(?:\[ *+[0-9]++ *+\] )?")  # some tests add the time
_TYPE_COLUMN: Final = re.compile(r":(?<=[ \t]:)(?<!:type :)(?:invoke|ok|fail|info)[ \t]++:")
_ERROR_COLUMN: Final = re.compile(r"\t\[?:.*")  # even :ok can have an error, such as :not-found
_TEST_START: Final = re.compile(r"jepsen\.core(?::| -)? Running test")
MAX_LINES: Final = 1_000_000


def has_rows(text: str) -> bool:
    """Return whether any line looks like an operation."""
    return ":invoke" in text and _TYPE_COLUMN.search(text) is not None


def text_records(text: str) -> Records:
    """Yield each row as a map. In a log, skip the lines that don't look like operations. Raises BadHistory."""
    is_log = _LOGGER.search(text) is not None
    line, counted, values = 1, 0, 0
    has_operations = False
    for match in _LINE.finditer(text):
        line += text.count("\n", counted, match.start())
        counted = match.start()
        if line > MAX_LINES:
            raise BadHistory(line, f"the file has more than {MAX_LINES:,} lines")
        if values > forms.MAX_VALUES:
            raise BadHistory(line, forms.TOO_MANY_VALUES)
        if len(match[0]) > forms.MAX_RECORD_BYTES and _TYPE_COLUMN.search(match[0]):
            raise BadHistory(line, forms.TOO_LARGE)
        logger = _LOGGER.search(match[0])
        if row := _ROW.fullmatch(match[0], logger.end() if logger else 0):
            has_operations = True
            # Count the separators instead of the values, which is close enough for a limit.
            values += 1 + sum(map(row[4].count, ",[({ "))
            yield line, _record(line, row)
        elif not is_log or _TYPE_COLUMN.search(match[0]):
            raise BadHistory(line, f"expected a process, type, function, and value, got {match[0]!r:.60}")
        elif has_operations and _TEST_START.search(match[0]):
            raise BadHistory(line, "a second test starts here. Check each test's log separately")


def _record(line: int, row: re.Match[str]) -> Form:
    process, kind, function, rest = row.groups()
    record: dict[str, Form] = {":process": process, ":type": kind, ":f": function}
    if kind in (":fail", ":info") or process == ":nemesis":  # the rest is free text, and it has no effect
        return record
    try:
        values = edn_values(_ERROR_COLUMN.sub("", rest))
    except BadHistory as error:
        raise BadHistory(line, str(error)) from None
    if len(values) != 1:
        raise BadHistory(line, f"expected one value after {function:.40}, got {rest!r:.60}")
    return record | {":value": values[0]}
