"""Writes results as JUnit XML for CI servers."""

from __future__ import annotations

import re
import xml.etree.ElementTree as ET
from collections.abc import Sequence
from typing import Final, NamedTuple

FAILURE: Final = "failure"
ERROR: Final = "error"
SKIPPED: Final = "skipped"
_INVALID_XML: Final = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")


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
    suite = ET.Element("testsuite", {"name": name, **totals, "time": f"{wall_s:.3f}"})
    for case in cases:
        element = ET.SubElement(suite, "testcase", {"classname": case.group, "name": case.name})
        if case.kind:
            attributes = {"type": _printable(case.failed_check), "message": _printable(case.message)}
            ET.SubElement(element, case.kind, attributes).text = _printable(case.text)
    suites = ET.Element("testsuites")
    suites.append(suite)
    ET.indent(suites)
    return '<?xml version="1.0" encoding="utf-8"?>\n' + ET.tostring(suites, encoding="unicode") + "\n"


def _printable(text: str) -> str:
    """Replace any characters that XML doesn't allow."""
    return _INVALID_XML.sub("�", text)
