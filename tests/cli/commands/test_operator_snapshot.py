"""`raftsim operator snapshot`: its files, its errors, and that it never leaves an incomplete file."""

import base64
import gzip
import json
import re
import stat
from hashlib import sha256, sha512
from pathlib import Path
from typing import Any

import pytest

from raftsim.machine.autopilot_config import AutopilotConfig, WithAutopilot, set_command
from raftsim.machine.sessions import Sessions, register_command
from raftsim.machine.variable_commands import put_command
from raftsim.machine.variables import Variables
from raftsim.server.storage.archive_meta import VERSION
from tests.cli.stub import Stub
from tests.cli.terminal import run
from tests.server.storage.craft import archive, meta

PATH = "/v1/operator/snapshot"
BODY = "what an archive is to a stub"
SAVED = archive()
DIGEST = "sha-256=" + base64.b64encode(sha256(SAVED).digest()).decode()
DIGEST_512 = "sha-512=" + base64.b64encode(sha512(SAVED).digest()).decode()
OTHER = "sha-256=" + base64.b64encode(sha256(b"").digest()).decode()


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    return tmp_path


@pytest.mark.parametrize("digest", [DIGEST, DIGEST_512], ids=["sha-256", "sha-512"])
def test_save(stub: Stub, here: Path, digest: str) -> None:
    stub.on("GET", PATH, SAVED, Digest=digest)
    assert run("operator", "snapshot", "save", "-stale", "it.snap", NOMAD_ADDR=stub.address) == (
        0,
        "State file written to it.snap\n",
        "The snapshot includes all writes up to index 9\n",
    )
    assert [path.name for path in here.iterdir()] == ["it.snap"]
    assert (here / "it.snap").read_bytes() == SAVED
    assert stat.S_IMODE((here / "it.snap").stat().st_mode) == 0o600
    assert stub.asked == [("GET", f"{PATH}?stale=true")]
    exists = 'Destination file already exists: "it.snap"\n'
    assert run("operator", "snapshot", "save", "it.snap", NOMAD_ADDR=stub.address) == (1, "", exists)


def test_save_keeps_a_dangling_link(stub: Stub, here: Path) -> None:
    (here / "it.snap").symlink_to("unmounted/it.snap")
    stub.on("GET", PATH, SAVED, Digest=DIGEST)
    assert "already exists" in run("operator", "snapshot", "save", "it.snap", NOMAD_ADDR=stub.address).err
    assert (here / "it.snap").is_symlink()


def test_save_keeps_an_unrelated_temporary_file(stub: Stub, here: Path) -> None:
    (here / "it.snap.tmp").write_text("mine")
    stub.on("GET", PATH, SAVED, Digest=DIGEST)
    assert run("operator", "snapshot", "save", "it.snap", NOMAD_ADDR=stub.address).code == 0
    assert (here / "it.snap.tmp").read_text() == "mine"


def test_save_defaults_to_a_timestamped_filename(stub: Stub, here: Path) -> None:
    stub.on("GET", PATH, SAVED, Digest=DIGEST)
    code, out, _ = run("operator", "snapshot", "save", NOMAD_ADDR=stub.address)
    [path] = here.iterdir()
    assert (code, out) == (0, f"State file written to {path.name}\n")
    assert re.fullmatch(r"nomad-state-\d{4}\d\d\d{1,2}-\d{10}\.snap", path.name)
    assert stub.asked == [("GET", PATH)]


@pytest.mark.parametrize(
    ("digest", "problem"),
    [
        (OTHER, "mismatch checksum"),
        ("", "invalid digest format"),
        ("sha-256", "invalid digest format"),
        ("md5=AAAA", "unsupported checksum format"),
    ],
)
def test_save_discards_the_file_on_digest_mismatch(stub: Stub, here: Path, digest: str, problem: str) -> None:
    stub.on("GET", PATH, SAVED, Digest=digest)
    error = f"Failed to get snapshot file: {problem}\n"
    assert run("operator", "snapshot", "save", "it.snap", NOMAD_ADDR=stub.address) == (1, "", error)
    assert list(here.iterdir()) == []


@pytest.mark.parametrize(
    ("body", "problem"),
    [
        (archive(described=meta(Index=0)), "the snapshot is empty"),
        (gzip.compress(bytes(1024)), "doesn't start with a valid meta.json"),
    ],
    ids=["from a restarted 0.3.0 server", "no archive"],
)
def test_save_discards_an_empty_or_invalid_snapshot(stub: Stub, here: Path, body: bytes, problem: str) -> None:
    stub.on("GET", PATH, body, Digest="sha-256=" + base64.b64encode(sha256(body).digest()).decode())
    code, _, error = run("operator", "snapshot", "save", "-stale", "it.snap", NOMAD_ADDR=stub.address)
    assert code == 1
    assert problem in error
    assert list(here.iterdir()) == []


def test_error_leaves_no_file(stub: Stub, here: Path) -> None:
    stub.on("GET", PATH, "No path to region", status=500)
    error = "Failed to get snapshot file: Unexpected response code: 500 (No path to region)\n"
    assert run("operator", "snapshot", "save", "it.snap", NOMAD_ADDR=stub.address) == (1, "", error)
    assert list(here.iterdir()) == []
    stub.on("GET", PATH, SAVED, Digest=DIGEST)
    error = "Failed to create file: open no/it.snap: no such file or directory\n"
    assert run("operator", "snapshot", "save", "no/it.snap", NOMAD_ADDR=stub.address) == (1, "", error)


def test_restore(stub: Stub, here: Path) -> None:
    (here / "it.snap").write_text(BODY)
    stub.on("PUT", PATH)
    assert run("operator", "snapshot", "restore", "it.snap", NOMAD_ADDR=stub.address) == (0, "Snapshot Restored\n", "")
    assert stub.requests[-1].body == BODY
    assert stub.asked == [("PUT", PATH)]
    stub.on("PUT", PATH, "failed to restore from snapshot: no", status=500)
    error = "Failed to get restore snapshot: Unexpected response code: 500 (failed to restore from snapshot: no)\n"
    assert run("operator", "snapshot", "restore", "it.snap", NOMAD_ADDR=stub.address) == (1, "", error)


def test_min_index_is_sent(stub: Stub, here: Path) -> None:
    (here / "it.snap").write_text(BODY)
    words = ("operator", "snapshot", "restore", "-min-index=500", "it.snap")
    stub.on("PUT", PATH)
    assert run(*words, NOMAD_ADDR=stub.address).code == 0
    assert stub.asked[-1] == ("PUT", f"{PATH}?min_index=500")


def test_restore_is_not_sent_to_a_real_nomad(stub: Stub, here: Path) -> None:
    (here / "it.snap").write_text(BODY)
    stub.raftsim = False
    stub.on("PUT", PATH)
    assert run("operator", "snapshot", "restore", "it.snap", NOMAD_ADDR=stub.address)[0] == 1
    assert stub.asked == []


NONE = "open none.snap: no such file or directory"


@pytest.mark.parametrize(
    ("command", "args", "error"),
    [
        ("save", ["a", "b"], "This command takes either no arguments or one: <filename>"),
        ("restore", [], "This command takes one argument: <filename>"),
        ("inspect", ["a", "b"], "This command takes one argument: <filename>"),
        ("state", [], "This command takes one argument: <filename>"),
        ("restore", ["none.snap"], f'Error opening snapshot file: "{NONE}"'),
        ("inspect", ["none.snap"], f"Error opening snapshot file: {NONE}"),
        ("state", ["none.snap"], f"Failed to read archive file: {NONE}"),
        (
            "state",
            ["-filter=Path", "none.snap"],
            (
                'Invalid filter expression "Path": expected "==", "!=", "contains", "matches", "in", or "is", '
                "found the end of the expression"
            ),
        ),
        ("redact", [], "This command takes one argument: <file>"),
        ("redact", ["none.snap"], f"Error opening snapshot file: {NONE}"),
    ],
)
def test_usage_errors(command: str, args: list[str], error: str) -> None:
    code, out, said = run("operator", "snapshot", command, *args)
    assert (code, out, said.splitlines()[0]) == (1, "", error)


def state() -> bytes:
    machine = WithAutopilot(Sessions(Variables()))
    machine.apply(2, register_command(5))
    machine.apply(3, set_command(AutopilotConfig(min_quorum=3), None))
    for index in range(4, 34):
        machine.apply(index, put_command("default", f"path/{index}", {"key": "x" * 40}, None, index))
    return b"".join(machine.snapshot())


def test_inspect(here: Path) -> None:
    whole = state()
    (here / "it.snap").write_bytes(archive(whole, meta(Size=len(whole), ID="2-33-1767323045678")))
    code, out, _ = run("operator", "snapshot", "inspect", "it.snap", TZ="UTC")
    assert code == 0
    assert out == (
        "Created = 2026-01-02T03:04:05Z\n"
        "ID      = 2-33-1767323045678\n"
        "Size    = 2.1 KiB\n"
        "Index   = 9\n"
        "Term    = 2\n"
        "Version = 1\n"
        "\n"
        "Type       Count  Size\n"
        "Variables  30     2.0 KiB\n"
        "Autopilot  1      36 B\n"
        "Sessions   1      18 B\n"
        "\n"
        "Total      32     2.1 KiB\n"
    )
    document = json.loads(run("operator", "snapshot", "inspect", "-json", "it.snap")[1])
    assert list(document) == ["Meta", "Stats"]
    assert document["Meta"]["ID"] == "2-33-1767323045678"
    assert sum(stat["Sum"] for stat in document["Stats"]) == len(whole)
    assert run("operator", "snapshot", "inspect", "-t", "{{.Meta.Index}}", "it.snap")[1] == "9\n"


def test_state(here: Path) -> None:
    whole = state()
    (here / "it.snap").write_bytes(archive(whole))
    document = json.loads(run("operator", "snapshot", "state", "it.snap")[1])
    assert list(document) == ["Autopilot", "Policies", "Scheduler", "Sessions", "Tokens", "Variables", "SnapshotMeta"]
    assert document["Autopilot"]["MinQuorum"] == 3
    assert len(document["Variables"]) == 30
    assert document["Variables"][0]["Items"] == {"key": "x" * 40}
    assert document["Sessions"] == [{"ID": 2, "Opened": 5, "Used": 2, "Last": 0}]
    assert document["SnapshotMeta"]["Term"] == 2


def test_filter(here: Path) -> None:
    (here / "it.snap").write_bytes(archive(state()))

    def shown(filter: str) -> dict[str, Any]:
        document = json.loads(run("operator", "snapshot", "state", f"-filter={filter}", "it.snap")[1])
        return {kind: things for kind, things in document.items() if things and kind != "SnapshotMeta"}

    [(kind, [variable])] = shown('Path == "path/7"').items()
    assert (kind, variable["ModifyIndex"]) == ("Variables", 7)
    assert list(shown("ModifyIndex == 3")) == ["Autopilot"]
    assert shown("Path not contains path") == {}


def test_redact(here: Path) -> None:
    whole = state()
    path = here / "it.snap"
    path.write_bytes(archive(whole, meta(Size=len(whole), ID="2-33-1767323045678")))
    path.chmod(0o640)
    assert run("operator", "snapshot", "redact", "it.snap") == (0, "Snapshot redacted\n", "")
    assert stat.S_IMODE(path.stat().st_mode) == 0o640
    assert [path.name for path in here.iterdir()] == ["it.snap"]
    document = json.loads(run("operator", "snapshot", "state", "it.snap")[1])
    assert [variable["Items"] for variable in document["Variables"]] == [{"key": "[REDACTED]"}] * 30
    assert document["SnapshotMeta"]["ID"] == "2-33-1767323045678"
    assert document["SnapshotMeta"]["Size"] != len(whole)
    assert document["SnapshotMeta"]["Version"] == VERSION


def test_save_leaves_no_file_if_redaction_fails(stub: Stub, here: Path) -> None:
    stub.on("GET", PATH, SAVED, Digest=DIGEST)
    code, out, err = run("operator", "snapshot", "save", "-redact", "it.snap", NOMAD_ADDR=stub.address)
    assert (code, out) == (1, "")
    assert "not a raftsim state" in err
    assert list(here.iterdir()) == []


def test_failed_redaction_leaves_the_file_unchanged(here: Path) -> None:
    data = archive(b"another program's")
    (here / "it.snap").write_bytes(data)
    code, _, error = run("operator", "snapshot", "redact", "it.snap")
    assert (code, error.startswith("Failed to redact snapshot: not a raftsim state ")) == (1, True)
    assert [path.read_bytes() for path in here.iterdir()] == [data]


def test_foreign_archive_supports_inspect_but_not_state(here: Path) -> None:
    (here / "it.snap").write_bytes(archive(b"another program's"))
    out = run("operator", "snapshot", "inspect", "it.snap")[1]
    assert "State  1      17 B\n" in out
    code, out, error = run("operator", "snapshot", "state", "it.snap")
    assert (code, out) == (1, "")
    assert error.startswith("Failed to read archive file: not a raftsim state ")


@pytest.mark.parametrize(
    ("data", "problem"),
    [
        (b"", "failed to decompress snapshot: EOF"),
        (archive()[:-20], "failed to read snapshot file: failed reading snapshot: unexpected EOF"),
        (
            gzip.compress(b""),
            'failed to read snapshot file: failed checking integrity of snapshot: file missing for "meta.json"',
        ),
    ],
    ids=["empty", "cut", "nothing in it"],  # names for the cases, whose bytes contain a time
)
def test_corrupt_archive_is_rejected(here: Path, data: bytes, problem: str) -> None:
    (here / "it.snap").write_bytes(data)
    expected = (1, "", f"Error inspecting snapshot: {problem}\n")
    assert run("operator", "snapshot", "inspect", "it.snap") == expected
    expected = (1, "", f"Failed to read archive file: {problem}\n")
    assert run("operator", "snapshot", "state", "it.snap") == expected
