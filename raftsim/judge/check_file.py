"""`raftsim judge`: opens a file, and checks it as either a trace or a history from another tool."""

import gzip
import re
import zlib
from functools import partial
from io import BufferedReader, RawIOBase
from typing import IO, TYPE_CHECKING, Final

from raftsim.base.errors import BAD_INPUT, Failure, failing
from raftsim.base.input import LimitExceeded
from raftsim.base.input.registry import reader
from raftsim.base.input.size import read_stream
from raftsim.base.text_files import decode_text, normalize_newlines
from raftsim.check.history_files.history import BadHistory, HistoryOptions
from raftsim.judge.check_history import Warn, check_history
from raftsim.judge.check_trace import InvariantResults, check_trace
from raftsim.report.report_model import Clients
from raftsim.trace.file import BadTrace, TraceReader, open_decompressed
from raftsim.trace.sentences import printable

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer

STDIN: Final = "-"
MAX_BYTES: Final = 64 << 20
_HEAD_BYTES: Final = 1 << 16
_TRACE: Final = re.compile(rb'(?:\xef\xbb\xbf)?\s*+\{(?:\s*+"schema"|[^\n]*"schema"\s*+:\s*+"raftsim\.)')
_EXAMPLE_TRACE: Final = """\
{"schema":"raftsim.trace/2","version":"1","file":"a","scenario":"","seed":1,"servers":{"n1":"a"},"mutant":""}
{"time":0.5,"seq":1,"node":"n1","kind":"error","cause":null,"fields":"a"}
{"events":1,"digest":"a","verdict":"pass","reason":"","judged":{}}
"""
_file_reader: Final = partial(reader, Failure, filename="input", options=HistoryOptions(), warn=lambda _: None)


@_file_reader(example="[{:process 0 :type :invoke :f :write :value 1} {:process 0 :type :ok :f :write :value 1}]")
@_file_reader(example='{"process": 0, "type": "invoke", "f": "write", "value": 1, "time": 5}')
@_file_reader(example="INFO jepsen.util - 0 :invoke :read nil\nINFO jepsen.util - 0 :ok :read nil\n")
@_file_reader(example=_EXAMPLE_TRACE)
def check_file(file: str, options: HistoryOptions, warn: Warn) -> tuple[Clients | None, InvariantResults | None]:
    """Check a file and return the client history result and, if the file is a trace, the invariant results."""
    name = "stdin" if file == STDIN else file
    try:
        with open_decompressed(0 if file == STDIN else file) as data:
            head = data.read(_HEAD_BYTES)
            content = BufferedReader(_Rewound(head, data))
            if not _TRACE.match(head):
                return check_history(_text(name, read_stream(content, MAX_BYTES)), options, warn), None
            if options != HistoryOptions():
                raise Failure(f"{name}: this is a trace, so the options for histories don't apply", code=BAD_INPUT)
            with failing(BadTrace, code=BAD_INPUT), TraceReader(name, content) as trace:
                return check_trace(trace)
    except BadHistory as error:
        raise Failure(f"{name}:{error.line}: error: {printable(str(error))}", code=BAD_INPUT) from None
    except LimitExceeded as error:
        raise Failure(f"{name}: {error}", code=BAD_INPUT) from None
    except EOFError:
        raise Failure(f"{name}: unexpected end of file: the compressed data is incomplete", code=BAD_INPUT) from None
    except gzip.BadGzipFile, zlib.error:
        raise Failure(f"{name}: the compressed data is corrupt", code=BAD_INPUT) from None
    except OSError as error:
        raise Failure(f"{name}: can't read the file: {error.strerror or error}", code=BAD_INPUT) from None


def _text(name: str, data: bytes) -> str:
    try:
        text = decode_text(data)
    except UnicodeDecodeError as error:
        raise BadHistory(data.count(b"\n", 0, error.start) + 1, "invalid encoding: save the file as UTF-8") from None
    if not text or text.isspace():
        raise Failure(f"{name}: the file is empty", code=BAD_INPUT)
    return normalize_newlines(text)


class _Rewound(RawIOBase):
    """A stream that repeats the bytes that were already read, because a pipe can't seek."""

    def __init__(self, head: bytes, rest: IO[bytes]) -> None:
        self._head = head
        self._rest = rest

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: WriteableBuffer) -> int:
        target = memoryview(buffer)
        piece = self._head[: len(target)] or self._rest.read(len(target))
        self._head = self._head[len(target) :]
        target[: len(piece)] = piece
        return len(piece)
