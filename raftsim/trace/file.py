"""Read and write trace files.

A trace contains the scenario and seed needed to reproduce a run, the run's events and their causes, and its result.
Each line is a JSON object. The first line is the `Header`, the last is the `Footer`, and every line in between is a
`Record`. A missing `Footer` reveals a truncated file.

A trace is written compressed if its filename ends in `.gz`. The reader detects compression from the content instead,
because browsers decompress downloads without renaming them.

Files are untrusted input. Any error, including an overlong line, raises BadTrace with the line number.
"""

import gzip
import json
import zlib
from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass, field
from io import BufferedWriter, RawIOBase
from operator import itemgetter
from sys import float_info
from types import MappingProxyType
from typing import IO, Any, Final, NoReturn, cast

from raftsim.base.input import LimitExceeded
from raftsim.base.input.nesting import check_json
from raftsim.base.input.size import SizeBudget
from raftsim.base.quoting import quoted
from raftsim.base.text_files import decode_text
from raftsim.trace.causes import Causes
from raftsim.trace.digest import Digest
from raftsim.trace.event_json import as_json, compact
from raftsim.trace.event_schema import FIELDS, fits
from raftsim.trace.events import RUNTIME_EVENTS, SERVER_EVENTS, Event
from raftsim.trace.record import Record
from raftsim.trace.trace_parts import PartsWriter

SCHEMA: Final = "raftsim.trace/2"
MAX_LINE_BYTES: Final = 64 << 20
MAX_LINE_VALUES: Final = 4_000_000  # parsing needs up to 100 bytes of memory for each one
MAX_BLANK_LINES: Final = 1000  # after the closing line
GZIP: Final = b"\x1f\x8b"  # the gzip magic number
_BUFFER_BYTES: Final = 1 << 16  # Lines are batched, because a call into the gzip module costs more than writing a line.

_FITS: Final = {kind: fits(FIELDS[kind]) for kind in SERVER_EVENTS + RUNTIME_EVENTS}
_HEADER: Final = {
    "schema": str,
    "version": str,
    "file": str,
    "scenario": str,
    "seed": int,
    "servers": dict,
    "mutant": str,
}
_OPTIONAL_HEADER: Final = {
    "lease_s": float,
    "uncommitted_bytes": int,
    "command_bytes": int,
    "pending_requests": int,
    "rules": list,
}
# Earlier releases reject these keys, so a header omits them if it can. The values are part of the format, and they must
# not change when the servers' defaults do.
_USUAL_LIMITS: Final = {"command_bytes": 33_538_048, "pending_requests": 10_000}
_ENDING: Final = {"events": int, "digest": str, "verdict": str, "reason": str, "judged": dict}
_RECORD: Final = ("time", "seq", "node", "kind", "cause", "fields")
_values: Final = itemgetter(*_RECORD)
_decode: Final = json.JSONDecoder().raw_decode


@dataclass(frozen=True, slots=True)
class Header:
    """The first line of a trace.

    - `scenario` is the text of the scenario file `file`.
    - `servers` maps the names of the initial servers to their IDs.
    - `version` is the raftsim version. Other versions may run the same scenario differently.
    - `mutant` is the injected mutant, or "".
    - `lease_s` is the duration of a leader's lease on its own clock, or 0 if leases are disabled.
    - `uncommitted_bytes`, `command_bytes`, and `pending_requests` are the servers' limits on uncommitted entries, on
      the size of a command, and on requests without an outcome. 0 means that the limit wasn't recorded.
    - `rules` lists the invariants that a user's Raft exposes enough state to check.
    """

    file: str
    scenario: str
    seed: int
    servers: dict[str, str]
    version: str
    mutant: str = ""
    lease_s: float = 0.0
    uncommitted_bytes: int = 0
    rules: list[str] = field(default_factory=list)
    command_bytes: int = 0
    pending_requests: int = 0

    def plain(self) -> dict[str, Any]:
        values = {"schema": SCHEMA, **{key: getattr(self, key) for key in _HEADER if key != "schema"}}
        values |= {key: getattr(self, key) for key in _OPTIONAL_HEADER if getattr(self, key)}
        implied = _implied_limits(values)
        return {key: value for key, value in values.items() if key not in implied or value != implied[key]}

    def line(self) -> str:
        """Return the first line of the file."""
        return compact(self.plain())


@dataclass(frozen=True, slots=True)
class Footer:
    """The last line of a trace.

    `events` is the number of records, and `digest` is the run's digest. `verdict` and `reason` are what `raftsim run`
    reports. `judged` maps each invariant to the time it was first checked, and omits invariants that had nothing to
    check.
    """

    events: int
    digest: str
    verdict: str
    reason: str
    judged: dict[str, float]

    def line(self) -> str:
        """Return the last line of the file."""
        return compact({key: getattr(self, key) for key in _ENDING})


class BadTrace(ValueError):
    """The file isn't a valid trace or is incomplete. The message includes the filename and line number."""


class TraceWriter(AbstractContextManager["TraceWriter"]):
    """An observer that writes each event to a trace file. The file is incomplete until you call `end`.

    For a long trace, it also writes an index file (see trace_parts.py). Raises OSError.
    """

    def __init__(self, path: str, header: Header) -> None:
        self._causes = Causes()
        self.digest = Digest()
        self._seq = 0
        self._open = ExitStack()
        self._raw = self._open.enter_context(open(path, "wb"))  # noqa: SIM115
        self._file: IO[bytes] = self._raw
        self._gzip: gzip.GzipFile | None = None
        if path.endswith(".gz"):  # omit the name and time from the header, so identical runs produce identical files
            self._gzip = self._open.enter_context(gzip.GzipFile("", "wb", compresslevel=5, fileobj=self._raw, mtime=0))
            self._file = self._open.enter_context(BufferedWriter(cast("RawIOBase", self._gzip), _BUFFER_BYTES))
        self._write(header.line())
        self._parts = PartsWriter(path, self._flush) if self._raw.seekable() else None
        self._ending: Footer | None = None

    def __exit__(self, *_: object) -> None:
        self._open.close()
        if self._parts and self._ending:
            self._parts.save(self._ending.verdict, self._ending.reason)

    def __call__(self, event: Event) -> None:
        time = as_json(event.time)
        node = compact(event.node)
        kind = event.kind
        fields = as_json(event.subject)
        self.digest.add(time, node, kind, fields)
        self._seq += 1
        seq = self._seq
        cause = self._causes(seq, event) or "null"
        self._write(f'{{"time":{time},"seq":{seq},"node":{node},"kind":"{kind}","cause":{cause},"fields":{fields}}}')
        if self._parts:
            self._parts.note(event)

    def end(self, verdict: str, reason: str, judged: Mapping[str, float] = MappingProxyType({})) -> None:
        self._ending = Footer(self._seq, self.digest.hexdigest(), verdict, reason, {**judged})
        self._write(self._ending.line())

    def _flush(self) -> int:
        """Flush the output so that decompression can start at this point, and return the file offset."""
        if self._gzip:
            self._file.flush()
            self._gzip.flush(zlib.Z_FULL_FLUSH)
        return self._raw.tell()

    def _write(self, line: str) -> None:
        self._file.write(line.encode(errors="backslashreplace") + b"\n")


@contextmanager
def open_decompressed(path: str | int) -> Iterator[IO[bytes]]:
    """Open a file for reading, decompressing it if necessary. Raises OSError."""
    with open(path, "rb", closefd=isinstance(path, str)) as file:
        if file.peek(len(GZIP)).startswith(GZIP):
            with gzip.GzipFile(fileobj=file) as content:
                yield cast("IO[bytes]", content)
        else:
            yield file


class TraceReader(AbstractContextManager["TraceReader"]):
    """A single-pass iterator over the records in a trace file. Raises BadTrace.

    `header` is available immediately, and `ending` is available after the last record has been read. If
    `content` is given, it's read instead of the file at `path`.
    """

    header: Header
    ending: Footer

    def __init__(self, path: str, content: IO[bytes] | None = None) -> None:
        self.path = path
        self._line = 0
        self._size = SizeBudget("the trace")
        self._open = ExitStack()
        try:
            self._file = content or self._open.enter_context(open_decompressed(path))
            self.header = self._header()
        except OSError as error:
            self._open.close()
            raise BadTrace(f"{path}: can't read the file: {error.strerror or error}") from None
        except BadTrace:
            self._open.close()
            raise

    def __exit__(self, *_: object) -> None:
        self._open.close()

    def __iter__(self) -> Iterator[Record]:
        seq = 0
        time = 0.0
        while "events" not in (document := self._document()):
            seq += 1
            record = self._record(document)
            if record.seq != seq:
                self._fail(f"expected event {seq}, got event {record.seq}")
            if record.time < time:
                self._fail("the event's time is earlier than the previous event's")
            time = record.time
            yield record
        if not _matches(document, _ENDING) or document["events"] != seq:
            self._fail(f"expected an event, or a closing line with an event count of {seq}")
        self.ending = Footer(**{key: document[key] for key in _ENDING})
        last_line = self._line + MAX_BLANK_LINES
        while trailing := self._read():
            if not trailing.isspace():
                self._fail("unexpected data after the end of the trace")
            if self._line > last_line:
                self._fail(f"more than {MAX_BLANK_LINES:,} blank lines after the end of the trace")

    def _header(self) -> Header:
        document = self._document()
        if type(document.get("schema")) is str and document["schema"] != SCHEMA:
            self._fail(f"unsupported schema {document['schema'][:40]!r} (expected {SCHEMA!r})")
        document = _implied_limits(document) | document
        optional = {key: document.pop(key, type()) for key, type in _OPTIONAL_HEADER.items()}
        if (
            not _matches(document, _HEADER)
            or not _matches(optional, _OPTIONAL_HEADER)
            or not all(type(id) is str for id in document["servers"].values())
            or not all(type(name) is str for name in optional["rules"])
        ):
            self._fail("not a valid trace header")
        return Header(**{key: document[key] for key in _HEADER if key != "schema"}, **optional)

    def _record(self, document: dict[str, Any]) -> Record:
        try:
            time, seq, node, kind, cause, fields = _values(document)
        except KeyError:
            self._fail("not a valid event")
        is_time = (type(time) is float or type(time) is int) and abs(time) <= float_info.max
        if len(document) != len(_RECORD) or not is_time or type(seq) is not int or type(node) is not str:
            self._fail("not a valid event")
        if type(kind) is not str or kind not in _FITS:
            self._fail(f"unknown event kind {kind!r:.40}")
        if cause is not None and not (type(cause) is int and 0 < cause < seq):
            self._fail("an event's cause must be an earlier event or null")
        if not _FITS[kind](fields):
            self._fail(f"invalid fields for event kind {quoted(kind)}")
        return Record(float(time), seq, node, kind, cause, fields)

    def _document(self) -> dict[str, Any]:
        """Parse the next line as a JSON object. Raises BadTrace if it's invalid or the file has ended."""
        text = self._read()
        if len(text) > MAX_LINE_BYTES:
            self._fail(f"the line is longer than {MAX_LINE_BYTES >> 20} MiB")
        if len(text) > MAX_LINE_VALUES and sum(map(text.count, (b",", b"[", b"{"))) > MAX_LINE_VALUES:
            self._fail(f"the line has more than {MAX_LINE_VALUES:,} values")
        try:
            check_json(text)
            document = _loads(text)
        except LimitExceeded as error:
            self._fail(f"invalid JSON: {error}")
        except ValueError as error:
            if isinstance(error, UnicodeDecodeError) and self._line == 1:
                self._fail("not a trace, or in another encoding: save the file as UTF-8")
            if text.endswith(b"\n"):
                self._fail("invalid JSON")
            self._fail("unexpected end of file: the trace is incomplete" if self._line > 1 else "not a trace")
        if type(document) is not dict:
            self._fail("not a JSON object")
        return document

    def _read(self) -> bytes:
        self._line += 1
        try:
            return self._size.counted(self._file.readline(MAX_LINE_BYTES + 1))
        except LimitExceeded as error:
            self._fail(str(error))
        except EOFError:
            self._fail("unexpected end of file: the trace is incomplete")
        except gzip.BadGzipFile, zlib.error:
            self._fail("the compressed data is corrupt")
        except OSError as error:
            self._fail(f"can't read the file: {error.strerror or error}")

    def _fail(self, message: str) -> NoReturn:
        raise BadTrace(f"{self.path}:{self._line}: error: {message}") from None


def _loads(line: bytes) -> Any:
    """Parse a line like `json.loads`, which is 50% slower because it checks for a byte order mark and whitespace."""
    try:
        text = line.decode()
        document, end = _decode(text)
    except ValueError:
        return json.loads(decode_text(line))
    return document if text[end:] in ("\n", "\r\n") else json.loads(text)


def _implied_limits(header: dict[str, Any]) -> dict[str, Any]:
    """Return the limits that a header can omit. No release that didn't record them wrote both of these keys."""
    return _USUAL_LIMITS if header.get("scenario") and header.get("uncommitted_bytes") else {}


def _matches(document: dict[str, Any], types: dict[str, type]) -> bool:
    return document.keys() == types.keys() and all(type(document[key]) is types[key] for key in types)
