"""Tests that trace files round-trip and that invalid files are rejected."""

import gzip
import json
from collections.abc import Callable, Iterator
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
from raftsim.trace.sentences import WORDS
from tests.depth import scaled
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


def read_error(path: str) -> str:
    with pytest.raises(BadTrace) as caught, TraceReader(path) as trace:
        list(trace)
    return str(caught.value)


def test_run_round_trips_with_the_same_digest(tmp_path: Path) -> None:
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


def test_record_is_parsed(tmp_path: Path) -> None:
    with TraceReader(write(tmp_path / "t", FIRST, PAUSE, END)) as trace:
        assert list(trace) == [Record(0.5, 1, "n1", "pause", None, None)]


@pytest.mark.parametrize(
    ("change", "line", "message"),
    [
        ({"schema": "raftsim.trace/9"}, 1, "'raftsim.trace/9'"),
        ({"seed": "1"}, 1, "not a valid trace header"),
        ({"servers": {"n1": 4}}, 1, "not a valid trace header"),
        ({"seq": 2}, 2, "expected event 1, got event 2"),
        ({"seq": True}, 2, "not a valid event"),
        ({"time": -1}, 2, "time is earlier"),
        ({"time": float("nan")}, 2, "not a valid event"),
        ({"time": "now"}, 2, "not a valid event"),
        ({"more": 1}, 2, "not a valid event"),
        ({"kind": "lunch"}, 2, "unknown event kind 'lunch'"),
        ({"kind": ["pause"]}, 2, "unknown event kind ['pause']"),
        ({"cause": 1}, 2, "cause"),
        ({"cause": 0}, 2, "cause"),
        ({"fields": {}}, 2, "invalid fields for event kind 'pause'"),
        ({"kind": "send"}, 2, "invalid fields for event kind 'send'"),
        ({"events": 2}, 3, "closing line"),
        ({"digest": None}, 3, "closing line"),
    ],
)
def test_errors_include_the_line_number(change: dict[str, object], line: int, message: str, tmp_path: Path) -> None:
    documents = [FIRST, PAUSE, END]
    documents[line - 1] = documents[line - 1] | change
    path = write(tmp_path / "t", *documents)
    location, _, reason = read_error(path).partition(": error: ")
    assert location == f"{path}:{line}"
    assert message in reason


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (b"", "1: error: not a trace"),
        (b"{", "1: error: not a trace"),
        (b"hello\n", "1: error: invalid JSON"),
        (b"\xff\xff\n", "1: error: not a trace, or in another encoding: save the file as UTF-8"),
        (b"[1]\n", "1: error: not a JSON object"),
        (b"{}\n", "1: error: not a valid trace header"),
        (b"[" * 100_000 + b"\n", "1: error: invalid JSON: nested more than 200 levels deep"),
        (b'{"seed":' + b"9" * 10_000 + b"}\n", "1: error: invalid JSON"),
    ],
)
def test_non_trace_file_is_rejected(text: bytes, message: str, tmp_path: Path) -> None:
    path = tmp_path / "t"
    path.write_bytes(text)
    assert read_error(str(path)) == f"{path}:{message}"


def test_unreadable_file_is_reported(tmp_path: Path) -> None:
    assert read_error(f"{tmp_path}/none") == f"{tmp_path}/none: can't read the file: No such file or directory"
    assert "can't read the file: Is a directory" in read_error(str(tmp_path))


def test_oversized_line_is_rejected(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(file, "MAX_LINE_BYTES", 1 << 20)
    path = tmp_path / "t.gz"
    path.write_bytes(gzip.compress(b" " * (2 << 20)))
    assert "1 MiB" in read_error(str(path))


def test_trailing_data_is_rejected(tmp_path: Path) -> None:
    path = write(tmp_path / "t", FIRST, PAUSE, END, PAUSE)
    assert read_error(path).startswith(f"{path}:4: error: unexpected data")


@pytest.mark.parametrize("pack", [lambda data: data, lambda data: gzip.compress(data, mtime=0)])
def test_truncation_is_detected_at_any_offset(pack: Callable[[bytes], bytes], tmp_path: Path) -> None:
    whole = pack("".join(json.dumps(document) + "\n" for document in (FIRST, PAUSE, END)).encode())
    path = tmp_path / ("t.gz" if whole[:1] == b"\x1f" else "t")
    end = len(whole.rstrip(b"\n"))  # an editor may omit the final newline
    for length in range(end):
        path.write_bytes(whole[:length])
        read_error(str(path))
    for length in range(end, len(whole) + 1):
        path.write_bytes(whole[:length])
        assert count(path) == 1


@pytest.mark.parametrize(
    ("name", "saved"),
    [
        ("unpacked.gz", lambda text: text),
        ("packed", gzip.compress),
        ("with-crlf", lambda text: text.replace(b"\n", b"\r\n")),
        ("with-a-byte-order-mark", lambda text: b"\xef\xbb\xbf" + text),
        ("with-trailing-blank-lines", lambda text: text + b"\n \n"),
    ],
)
def test_format_is_detected_from_the_content(name: str, saved: Callable[[bytes], bytes], tmp_path: Path) -> None:
    path = tmp_path / name
    write(path, FIRST, PAUSE, END)
    path.write_bytes(saved(path.read_bytes()))
    assert count(path) == 1


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "utf-16-be"])
def test_other_encodings_are_rejected(encoding: str, tmp_path: Path) -> None:
    path = tmp_path / "trace"
    write(path, FIRST, PAUSE, END)
    path.write_bytes(path.read_text().encode(encoding))
    with pytest.raises(BadTrace, match=r"trace:1: error: .* save the file as UTF-8"):
        count(path)


def count(path: Path) -> int:
    with TraceReader(str(path)) as trace:
        return len(list(trace))


def test_bit_flip_is_detected_or_harmless(eventful_path: Path, eventful: list[Record], tmp_path: Path) -> None:
    path, rng = tmp_path / "t.gz", Random(1)
    whole = eventful_path.read_bytes()
    errors = []
    for _ in range(15):
        data = bytearray(whole)
        data[rng.randrange(len(data))] ^= 1 << rng.randrange(8)
        path.write_bytes(data)
        try:
            assert runs.read(path) == eventful  # Some bits, such as gzip's timestamp, don't affect the content.
        except BadTrace as error:
            errors.append(str(error))
    assert errors
    assert all(error.startswith(f"{path}:") for error in errors)


# Commands either reject a trace with a corrupt value or process it. They never crash.

VALUES: list[Any] = [None, True, -1, 10**30, 1.5, "", "n1", "\x1b[31m", "\udc80", [], {}, [[]], {"type": "Vote"}, "0"]
FORMATS = ("shiviz", "perfetto", "edn", "elle", "porcupine", "etcd-tla")


def value_paths(value: Any, path: tuple[Any, ...] = ()) -> list[tuple[Any, ...]]:
    """List the paths to all values in `value`."""
    below = value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ()
    return [path, *(found for key, item in below for found in value_paths(item, (*path, key)))]


def corrupt_one_value(record: dict[str, Any], rng: Random) -> None:
    """Replace or remove one random value."""
    *parents, last = rng.choice([place for place in value_paths(record) if place and place != ("seq",)])
    at: Any = record
    for key in parents:
        at = at[key]
    if isinstance(at, dict) and rng.random() < 0.2:
        del at[last]
    else:
        at[last] = rng.choice(VALUES)


@pytest.fixture(scope="module")
def lines(eventful_path: Path) -> list[str]:
    return gzip.decompress(eventful_path.read_bytes()).decode().splitlines()


def corrupt_traces(lines: list[str], rng: Random) -> Iterator[list[dict[str, Any]]]:
    """Yield short traces with many kinds of events. Each trace has one corrupt value."""
    by_kind = {json.loads(line)["kind"]: line for line in rng.sample(lines[1:-1], 400)}
    end = json.loads(lines[-1]) | {"events": len(by_kind), "verdict": "\x1b[31m", "reason": "\x1b"}
    for _ in range(500):
        records = [
            json.loads(line) | {"time": 0, "seq": seq, "cause": None} for seq, line in enumerate(by_kind.values(), 1)
        ]
        corrupt_one_value(rng.choice(records), rng)
        yield [json.loads(lines[0]), *records, end]


def is_readable(path: Path) -> bool:
    try:
        count(path)
    except BadTrace:
        return False
    return True


@pytest.mark.parametrize("verb", [*WORDS["fault"], "cuts"])
def test_explain_survives_a_fault_with_any_number_of_fields(verb: str, tmp_path: Path) -> None:
    path, words = tmp_path / "t", [verb, "n1", "x", "x", "x"]
    for length in range(len(words) + 1):
        write(path, FIRST, PAUSE | {"node": "", "kind": "fault", "fields": words[:length]}, END)
        assert main(["explain", str(path)]) == 0, length


@pytest.mark.parametrize(("readable", "examples"), [(False, 10), (True, 60)], ids=["rejected", "accepted"])
@pytest.mark.hypothesis
def test_commands_survive_corrupt_fields(
    readable: bool, examples: int, lines: list[str], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """The reader rejects most corrupt values, so search for those that reach the commands."""
    path = tmp_path / "t"
    for seed in range(scaled(examples)):
        for documents in corrupt_traces(lines, Random(seed)):
            write(path, *documents)
            if is_readable(path) == readable:
                break
        else:
            pytest.fail(f"seed {seed} generated no suitable trace")
        for args in (["explain", str(path)], ["explain", str(path), "3"], ["diff", str(path), str(path)]):
            assert main(args) in ((0, 2) if readable else (2,)), seed
        for form in FORMATS:
            assert main(["export", form, str(path)]) in ((0, 1, 2) if readable else (2,)), seed
        assert "\x1b" not in capsys.readouterr().out, seed


def test_total_size_is_limited(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("raftsim.base.input.size.MAX_STREAM_BYTES", 1024)
    events = [PAUSE | {"seq": seq} for seq in range(1, 21)]
    assert "the trace is larger than 1 KiB" in read_error(write(tmp_path / "t", FIRST, *events, END | {"events": 20}))
