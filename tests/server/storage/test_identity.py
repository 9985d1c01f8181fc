"""Tests of the format and validation of identity.json."""

import json
from pathlib import Path

import pytest

from raftsim.server.history import History, Recovery
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.files import OsDirectory
from raftsim.server.storage.identity import Identity, read_identity, write_identity

MINIMAL = {"format": 1, "cluster_id": "c1", "server_id": "n1"}
FIRST, SECOND = {"id": "h0", "recoveries": 0}, {"id": "h1", "recoveries": 1}
RECOVERY = Recovery(History("h0"), History("h1", 1), 7)


@pytest.mark.parametrize(
    ("identity", "fields"),
    [
        (Identity("c1", "n1"), {}),
        (Identity("c1", "n1", 2**48, started=(("n2", 7),)), {"incarnation": 2**48, "started": {"n2": 7}}),
        (Identity("c1", "n1", history=History("h0")), {"format": 2, "history": FIRST}),
        (
            Identity("c1", "n1", 1, RECOVERY.history, RECOVERY, (("n2", 0),)),
            {
                "format": 2,
                "incarnation": 1,
                "started": {"n2": 0},
                "history": SECOND,
                "recovery": {"previous": FIRST, "term": 7, "renumbers": True},
            },
        ),
    ],
)
def test_stored_format(tmp_path: Path, identity: Identity, fields: dict[str, object]) -> None:
    write_identity(OsDirectory(tmp_path), identity)
    assert json.loads((tmp_path / "identity.json").read_text()) == MINIMAL | fields
    assert read_identity(OsDirectory(tmp_path)) == identity


def test_started_servers_may_lack_incarnations(tmp_path):
    (tmp_path / "identity.json").write_text(json.dumps(MINIMAL | {"started": ["n2"]}))
    assert read_identity(OsDirectory(tmp_path)).started == (("n2", 0),)


def test_history_with_cluster_id_stays_readable_by_older_releases(tmp_path: Path) -> None:
    write_identity(OsDirectory(tmp_path), Identity("c1", "n1", history=History("c1")))
    assert json.loads((tmp_path / "identity.json").read_text()) == MINIMAL


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"format": 0}, "unsupported format 0"),
        ({"incarnation": 2**48 + 1}, "numeric incarnation"),
        ({"started": {"n2": -1}}, "server IDs"),
        ({"started": "n2"}, "server IDs"),
        ({"started": ["n2", ""]}, "server IDs"),
        ({"started": ["n2", 3]}, "server IDs"),
        ({"history": {"id": "", "recoveries": 0}}, "expected a history"),
        ({"history": {"id": "h", "recoveries": -1}}, "expected a history"),
        ({"recovery": {"previous": FIRST}}, "expected a recovery"),
        ({"recovery": {"previous": None, "term": 7}}, "expected a history"),
    ],
)
def test_invalid_field_is_rejected(tmp_path: Path, fields: dict[str, object], reason: str) -> None:
    (tmp_path / "identity.json").write_text(json.dumps(MINIMAL | {"format": 2, "history": SECOND} | fields))
    with pytest.raises(StorageError, match=reason):
        read_identity(OsDirectory(tmp_path))
