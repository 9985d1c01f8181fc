"""Tests of parsing and validating an archive's meta.json."""

import pytest

from raftsim.server.storage.archive_meta import ArchiveError, parse_meta
from tests.server.storage.craft import meta


def test_missing_fields_default_to_zero_values() -> None:
    found = parse_meta(b"{}")
    assert (found.version, found.index, found.term, found.size, found.id, found.history_id) == (0, 0, 0, 0, "", "")


@pytest.mark.parametrize("version", [0, 1, 2])
@pytest.mark.parametrize("index", [1, 2**64 - 1])
def test_restorable_metadata(version: int, index: int) -> None:
    found = parse_meta(meta(Version=version, Index=index, ID="id", HistoryID="h"))
    found.check(5)
    assert (found.version, found.index, found.id, found.history_id) == (version, index, "id", "h")


@pytest.mark.parametrize(
    ("changes", "reason"), [({"Version": 3}, "version 3"), ({"Size": 4}, "5 != 4"), ({"Index": 0}, "empty")]
)
def test_unrestorable_metadata_is_rejected(changes: dict[str, int], reason: str) -> None:
    found = parse_meta(meta(**changes))
    with pytest.raises(ArchiveError, match=reason):
        found.check(5)


@pytest.mark.parametrize(
    ("name", "value"),
    [("Version", True), ("Index", 2**64), ("Term", 1.0), ("ConfigurationIndex", -1), ("ID", 1), ("HistoryID", None)],
)
def test_invalid_field_is_rejected(name: str, value: object) -> None:
    with pytest.raises(ArchiveError, match=f": {name} is not"):
        parse_meta(meta(**{name: value}))


def test_empty_file_is_reported_as_eof() -> None:
    with pytest.raises(ArchiveError, match="metadata: EOF"):
        parse_meta(b"")


def test_resizing_upgrades_version_and_keeps_other_fields() -> None:
    found = parse_meta('{"Version": 1, "Size": 5, "Region": "zürich"}'.encode())
    assert found.with_size(8).decode() == '{"Version":2,"Size":8,"Region":"zürich"}\n'


def test_resizing_preserves_a_lone_surrogate() -> None:
    resized = parse_meta(rb'{"ID":"\ud800"}').with_size(1)
    assert resized == rb'{"ID":"\ud800","Version":2,"Size":1}' + b"\n"
