"""Every registered reader returns a value or raises a user error, whatever its input is."""

import gzip
import re
from contextlib import suppress
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from raftsim.base.input.registry import Reader
from tests.base.input.readers import PACKAGE, all_readers, read
from tests.depth import scaled

READERS = all_readers()
each_reader = pytest.mark.parametrize("reader", READERS.values(), ids=READERS.keys())

MANY = 5000  # above Python's limits on recursion and on the digits of an integer
TOKEN = re.compile(rb"\w+|.", re.DOTALL)
VALUE = re.compile(rb'"[^"]*"|\w+')
EXTREME_VALUES = [
    *(b"", b"null", b"true", b"-1", b"1e999", b"NaN", b"[]", b"{}", b"[{}]", b'""'),
    *(b'"\\ud800"', b'"\\u0000"', b'"\\UFFFFFFFF"', b"\xff", b"\0", "\N{SUPERSCRIPT TWO}".encode()),
    *(b"9" * 400, b"9" * MANY, b"0x" + b"f" * MANY, b"a." * MANY + b"a"),
    b"[" * MANY + b"]" * MANY,
]
PUNCTUATION = [bytes([byte]) for byte in b"[]{}()\"'`\\#$%&*!|<>:;,.=-? \t\r\n"]


@st.composite
def mutations(draw: st.DrawFn, example: str) -> bytes:
    """Generate variants of valid input, which reach much more of a reader than random bytes do."""
    tokens = TOKEN.findall(example.encode())
    replacements = st.sampled_from([*tokens, *PUNCTUATION, *EXTREME_VALUES]) | st.text(max_size=5).map(str.encode)
    for _ in range(draw(st.integers(1, 3))):
        start = draw(st.integers(0, len(tokens)))
        span = slice(start, start + draw(st.integers(0, 6)))
        text = b"".join(tokens[span])
        repeated = st.sampled_from([2, MANY // max(len(text), 1)]).map(text.__mul__)
        tokens[span] = [draw(replacements | repeated)]
    return b"".join(tokens)


def inputs(reader: Reader) -> st.SearchStrategy[bytes]:
    mutated = mutations(reader.example)
    if not reader.filename:
        return mutated | st.binary()
    compressed = st.builds(lambda data, end: gzip.compress(data, mtime=0)[:end], mutated, st.integers(0, 500))
    return mutated | compressed | mutated.map(lambda data: data.decode(errors="replace").encode("utf-16")) | st.binary()


@pytest.fixture(scope="module")
def directory(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("readers")


@each_reader
def test_example_is_valid(reader: Reader, directory: Path) -> None:
    read(reader, reader.example.encode(), directory)


@pytest.mark.hypothesis
@each_reader
@settings(max_examples=scaled(30))
@given(data=st.data())
def test_generated_input_gives_a_value_or_a_user_error(reader: Reader, directory: Path, data: st.DataObject) -> None:
    content = data.draw(inputs(reader))
    with suppress(*reader.errors):
        read(reader, content, directory)


@pytest.mark.soak
@each_reader
def test_every_extreme_value_in_every_position(reader: Reader, directory: Path) -> None:
    example = reader.example.encode()
    for match in VALUE.finditer(example):
        for value in EXTREME_VALUES:
            with suppress(*reader.errors):
                read(reader, example[: match.start()] + value + example[match.end() :], directory)


@pytest.mark.integration
@each_reader
def test_errors_shorten_and_escape_values(reader: Reader, directory: Path) -> None:
    example = reader.example.encode()
    messages = []
    for match in VALUE.finditer(example):
        for value in (b"q" * 1500, b'"%s"' % (b"q" * 1500), b'"a\\nFORGED"', b'"a\nFORGED"'):
            try:
                read(reader, example[: match.start()] + value + example[match.end() :], directory)
            except reader.errors as error:
                messages.append(str(error))
    assert [message[:200] for message in messages if "q" * 1100 in message or "\nFORGED" in message] == []


def test_argument_and_format_parsers_do_not_bypass_the_limits() -> None:
    unbounded = re.compile(r"\.read_(?:text|bytes)\(|\.read\(\)|json\.loads?\(|stdin\.(?:buffer|read)")
    packages = ("agent/formats", "cli/arguments", "judge", "scenario/language")
    paths = [path for package in packages for path in (PACKAGE / package).glob("*.py")]
    assert [path.name for path in paths if unbounded.search(path.read_text("utf-8"))] == []
