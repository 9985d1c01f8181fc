"""Writes results as JUnit XML for CI servers."""

import xml.etree.ElementTree as ET
from collections.abc import Sequence
from typing import Final, NamedTuple

from raftsim.base.quoting import MAX_MESSAGE_CHARS, one_line, shortened

FAILURE: Final = "failure"
ERROR: Final = "error"
SKIPPED: Final = "skipped"
_BODY_CHARS: Final = 100_000  # for a failure's details, whose middle is omitted


class Case(NamedTuple):
    """A single run. `kind` is FAILURE, ERROR, SKIPPED, or empty for a pass. The last three fields give the reason."""

    group: str
    name: str
    kind: str = ""
    failed_check: str = ""
    message: str = ""
    text: str = ""


def document(name: str, cases: Sequence[Case], wall_s: float) -> str:
    """Return the complete XML document."""
    kinds = [case.kind for case in cases]
    totals = {"tests": str(len(cases)), "failures": str(kinds.count(FAILURE)), "errors": str(kinds.count(ERROR))}
    if SKIPPED in kinds:
        totals["skipped"] = str(kinds.count(SKIPPED))
    suite = ET.Element("testsuite", {"name": _attribute(name), **totals, "time": f"{wall_s:.3f}"})
    for case in cases:
        element = ET.SubElement(suite, "testcase", {"classname": _attribute(case.group), "name": _attribute(case.name)})
        if case.kind:
            attributes = {"type": _attribute(case.failed_check), "message": _attribute(case.message)}
            ET.SubElement(element, case.kind, attributes).text = _body(case.text)
    suites = ET.Element("testsuites")
    suites.append(suite)
    ET.indent(suites)
    return '<?xml version="1.0" encoding="utf-8"?>\n' + ET.tostring(suites, encoding="unicode") + "\n"


def _attribute(text: str) -> str:
    return one_line(text, MAX_MESSAGE_CHARS)


def _body(text: str) -> str:
    """Keep the lines of a failure's details. Every character that XML forbids is unprintable, so it's escaped."""
    return "\n".join(one_line(line, len(line)) for line in shortened(text, _BODY_CHARS).split("\n"))
