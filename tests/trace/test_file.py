"""Tests that trace files round-trip and that invalid files are rejected."""

from __future__ import annotations

import gzip
import json
from collections.abc import Callable
from pathlib import Path
from random import Random
from typing import Any

import pytest

from raftsim.cli.main import main
from raftsim.trace import file
from raftsim.trace.digest import Digest
from raftsim.trace.events import RUNTIME_EVENTS, SERVER_EVENTS, Event
from raftsim.trace.file import BadTrace, TraceReader
from raftsim.trace.record import Record
from tests.trace import runs

PAUSE: dict[str, Any] = {"time": 0.5, "seq": 1, "node": "n1", "kind": "pause", "cause": None, "fields": None}
END: dict[str, Any] = {"events": 1, "digest": "", "verdict": "pass", "reason": "", "judged": {}}
FIRST: dict[str, Any] = {
    "schema": file.SCHEMA,
    "version": "0",
    "mutant": "",
    "file": "x",
    "scenario": "",
    "seed": 1,
    "servers": {"n1": "a"},
}


def write(path: Path, *documents: object) -> str:
    path.write_text("".join(json.dumps(document) + "\n" for document in documents))
    return str(path)


def complaint(path: str) -> str:
    with pytest.raises(BadTrace) as caught, TraceReader(path) as trace:
        list(trace)
    return str(caught.value)


def test_a_run_round_trips_with_the_same_digest(tmp_path: Path) -> None:
    path = tmp_path / "run.jsonl"
    digest = runs.eventful(path)
    again = Digest()
    with TraceReader(str(path)) as trace:
        assert trace.header == runs.header()
        kinds = set()
        for record in trace:
            kinds.add(record.kind)
            again(Event(record.time, record.node, record.kind, record.fields))
        assert trace.ending.digest == again.hexdigest() == digest
    assert set(SERVER_EVENTS + RUNTIME_EVENTS) - kinds == {"error"}  # only a server with a bug has errors


def test_identical_runs_produce_identical_files(tmp_path: Path) -> None:
    one, two = tmp_path / "one.jsonl.gz", tmp_path / "two.jsonl.gz"
    runs.calm(one)
    runs.calm(two)
    assert one.read_bytes() == two.read_bytes()
    plain = tmp_path / "plain.jsonl"
    runs.calm(plain)
    assert gzip.decompress(one.read_bytes()) == plain.read_bytes()


def test_a_record(tmp_path: Path) -> None:
    with TraceReader(write(tmp_path / "t", FIRST, PAUSE, END)) as trace:
        assert list(trace) == [Record(0.5, 1, "n1", "pause", None, None)]


@pytest.mark.parametrize(
    ("change", "line", "message"),
    [
        ({"schema": "raftsim.trace/9"}, 1, "unsupported schema 'raftsim.trace/9' (expected 'raftsim.trace/2')"),
        ({"seed": "1"}, 1, "not a valid trace header"),
        ({"servers": {"n1": 4}}, 1, "not a valid trace header"),
        ({"seq": 2}, 2, "expected event 1, got event 2"),
        ({"seq": True}, 2, "not a valid event"),
        ({"time": -1}, 2, "the event's time is earlier than the previous event's"),
        ({"time": float("nan")}, 2, "not a valid event"),
        ({"time": "now"}, 2, "not a valid event"),
        ({"more": 1}, 2, "not a valid event"),
        ({"kind": "lunch"}, 2, "unknown event kind 'lunch'"),
        ({"kind": ["pause"]}, 2, "unknown event kind ['pause']"),
        ({"cause": 1}, 2, "an event's cause must be an earlier event or null"),
        ({"cause": 0}, 2, "an event's cause must be an earlier event or null"),
        ({"fields": {}}, 2, "invalid fields for event kind 'pause'"),
        ({"kind": "send"}, 2, "invalid fields for event kind 'send'"),
        ({"events": 2}, 3, "expected an event, or a closing line with an event count of 1"),
        ({"digest": None}, 3, "expected an event, or a closing line with an event count of 1"),
    ],
)
def test_errors_include_the_line_number(change: dict[str, object], line: int, message: str, tmp_path: Path) -> None:
    documents = [FIRST, PAUSE, END]
    documents[line - 1] = documents[line - 1] | change
    path = write(tmp_path / "t", *documents)
    assert complaint(path) == f"{path}:{line}: error: {message}"


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (b"", "1: error: not a trace"),
        (b"{", "1: error: not a trace"),
        (b"hello\n", "1: error: invalid JSON"),
        (b"\xff\xff\n", "1: error: invalid JSON"),
        (b"[1]\n", "1: error: not a JSON object"),
        (b"{}\n", "1: error: not a valid trace header"),
        (b"[" * 100_000 + b"\n", "1: error: invalid JSON"),
        (b'{"seed":' + b"9" * 10_000 + b"}\n", "1: error: invalid JSON"),
    ],
)
def test_a_file_that_is_not_a_trace(text: bytes, message: str, tmp_path: Path) -> None:
    path = tmp_path / "t"
    path.write_bytes(text)
    assert complaint(str(path)) == f"{path}:{message}"


def test_a_missing_file(tmp_path: Path) -> None:
    assert complaint(f"{tmp_path}/none") == f"{tmp_path}/none: can't read the file: No such file or directory"
    assert "can't read the file: Is a directory" in complaint(str(tmp_path))


def test_a_line_has_a_limit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(file, "MAX_LINE_BYTES", 1 << 20)
    path = tmp_path / "t.gz"
    path.write_bytes(gzip.compress(b" " * (2 << 20)))
    assert complaint(str(path)) == f"{path}:1: error: the line is longer than 1 MiB"


def test_trailing_data(tmp_path: Path) -> None:
    path = write(tmp_path / "t", FIRST, PAUSE, END, PAUSE)
    assert complaint(path) == f"{path}:4: error: unexpected data after the end of the trace"


@pytest.mark.parametrize("pack", [lambda data: data, lambda data: gzip.compress(data, mtime=0)])
def test_truncation_is_detected_at_any_offset(pack: Callable[[bytes], bytes], tmp_path: Path) -> None:
    whole = pack("".join(json.dumps(document) + "\n" for document in (FIRST, PAUSE, END)).encode())
    path = tmp_path / ("t.gz" if whole[:1] == b"\x1f" else "t")
    end = len(whole.rstrip(b"\n"))  # an editor may leave out the last line end
    for length in range(end):
        path.write_bytes(whole[:length])
        complaint(str(path))
    for length in range(end, len(whole) + 1):
        path.write_bytes(whole[:length])
        assert count(path) == 1


@pytest.mark.parametrize(
    ("name", "saved"),
    [
        ("unpacked.gz", lambda text: text),
        ("packed", gzip.compress),
        ("with-line-ends-of-windows", lambda text: text.replace(b"\n", b"\r\n")),
        ("with-a-byte-order-mark", lambda text: b"\xef\xbb\xbf" + text),
        ("in-utf-16", lambda text: text.decode().encode("utf-16")),
        ("with-empty-lines-at-its-end", lambda text: text + b"\n \n"),
    ],
)
def test_the_format_is_detected_from_the_content(name: str, saved: Callable[[bytes], bytes], tmp_path: Path) -> None:
    path = tmp_path / name
    write(path, FIRST, PAUSE, END)
    path.write_bytes(saved(path.read_bytes()))
    assert count(path) == 1


def count(path: Path) -> int:
    with TraceReader(str(path)) as trace:
        return len(list(trace))


def test_a_corrupt_file_either_parses_or_raises_bad_trace(eventful_path: Path, tmp_path: Path) -> None:
    path, rng = tmp_path / "t.gz", Random(1)
    whole = eventful_path.read_bytes()
    for _ in range(15):
        data = bytearray(whole)
        data[rng.randrange(len(data))] ^= 1 << rng.randrange(8)
        path.write_bytes(data)
        try:
            with TraceReader(str(path)) as trace:
                list(trace)
        except BadTrace as bad:
            assert str(bad).startswith(f"{path}:")  # noqa: PT017


# Tests of invalid trace files: each is refused with the line number or described, without a traceback.

VALUES: list[Any] = [None, True, -1, 10**30, 1.5, "", "n1", "\x1b[31m", "\udc80", [], {}, [[]], {"type": "Vote"}, "0"]
FORMATS = ("shiviz", "perfetto", "edn", "elle", "porcupine", "etcd-tla")


def places(value: Any, path: tuple[Any, ...] = ()) -> list[tuple[Any, ...]]:
    """List the paths to all values in `value`."""
    below = value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ()
    return [path, *(found for key, item in below for found in places(item, (*path, key)))]


def spoil(record: dict[str, Any], rng: Random) -> None:
    """Replace or remove one random value."""
    *way, last = rng.choice([place for place in places(record) if place and place != ("seq",)])
    at: Any = record
    for key in way:
        at = at[key]
    if isinstance(at, dict) and rng.random() < 0.2:
        del at[last]
    else:
        at[last] = rng.choice(VALUES)


@pytest.fixture(scope="module")
def lines(eventful_path: Path) -> list[str]:
    return gzip.decompress(eventful_path.read_bytes()).decode().splitlines()


@pytest.mark.parametrize("seed", range(100))
def test_made_up_fields(seed: int, lines: list[str], tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    rng = Random(seed)
    kinds: dict[str, str] = {}
    for line in rng.sample(lines[1:-1], 400):
        kinds.setdefault(json.loads(line)["kind"], line)
    records = [json.loads(line) for line in kinds.values()]
    for number, record in enumerate(records, 1):
        record |= {"time": 0, "seq": number, "cause": None}
    spoil(rng.choice(records), rng)
    end = json.loads(lines[-1]) | {"events": len(records), "verdict": "\x1b[31m", "reason": "\x1b"}
    path = tmp_path / "t"
    path.write_text("\n".join([lines[0], *map(json.dumps, records), json.dumps(end), ""]))
    for args in (["explain", str(path)], ["explain", str(path), "3"], ["diff", str(path), str(path)]):
        assert main(args) in (0, 2)
    for form in FORMATS:
        assert main(["export", form, str(path)]) in (0, 1, 2)
    assert "\x1b" not in capsys.readouterr().out
