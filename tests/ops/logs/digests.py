"""Build digests from handwritten lines."""

from collections.abc import Iterable
from itertools import islice, product
from string import ascii_lowercase

from raftsim.ops.logs.catalog import Role
from raftsim.ops.logs.digest import Digest
from raftsim.ops.logs.log_line import Level, LogLine

START = 1_700_000_000  # 2023-11-14 22:13:20


def line(message: str, error: str = "", level: Level = Level.ERROR, *, server: str = "n1", own: bool = True) -> LogLine:
    text = f"{message}: error={error}" if error else message
    return LogLine(f"{server}.log", 0, text, server=server, level=level, message=message, error=error, own=own)


def digest_of(lines: Iterable[LogLine | tuple[LogLine, Role]]) -> Digest:
    """Add lines, each with an optional role, numbering them and spacing them one second apart."""
    digest = Digest()
    for number, entry in enumerate(lines, 1):
        log_line, role = entry if isinstance(entry, tuple) else (entry, None)
        log_line.number, log_line.time = number, START + number
        digest.add(log_line, role)
    return digest


def words(count: int) -> list[str]:
    """Return distinct words that a template doesn't mask."""
    return ["".join(letters) for letters in islice(product(ascii_lowercase, repeat=3), count)]
