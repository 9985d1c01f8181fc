"""A JUnit file is valid and small, whatever its names and messages contain."""

import xml.etree.ElementTree as ET

from raftsim.scenario.junit_xml import FAILURE, Case, document


def with_text(text):
    return document(text, [Case(text, text, FAILURE, text, text, text)], 1.0).encode()


def test_unprintable_characters_are_escaped_in_every_field():
    _, suite, case, failure = ET.fromstring(with_text("<\xe9\x01\udc80\uffff\nb")).iter()
    escaped = "<\xe9" + r"\x01\udc80\uffff"
    assert {suite.get("name"), *case.attrib.values(), *failure.attrib.values()} == {escaped + r"\nb"}
    assert failure.text == escaped + "\nb"


def test_long_values_are_shortened():
    assert len(with_text("x" * 1_000_000)) < 120_000
