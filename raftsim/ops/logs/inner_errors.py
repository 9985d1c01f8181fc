"""Classify the inner error of a log line, such as `connection refused`, independently of the message around it.

Go programs wrap errors from the outside in: "failed to start: failed to open the log: open raft.db: permission denied".
The outer parts say what the server was doing, and the last part says why it failed. The wordings are listed in
`inner_errors.toml`.
"""

import re
import tomllib
from dataclasses import dataclass
from enum import StrEnum
from functools import cache
from importlib.resources import files
from typing import Final

_SEARCHED_CHARS: Final = 2000  # Only the end of a longer text is searched, because that's where the inner error is.
_RANKS: Final = ("overriding", "specific", "broad", "vague")


class ErrorClass(StrEnum):
    """Why an operation failed."""

    ACL = "acl"
    ADDRESS_IN_USE = "address-in-use"
    ADDRESS_UNAVAILABLE = "address-unavailable"
    CANCELED = "canceled"
    CERTIFICATE = "certificate"
    CERTIFICATE_EXPIRED = "certificate-expired"
    CLUSTER_MISMATCH = "cluster-mismatch"
    CONFIGURATION = "configuration"
    CORRUPT = "corrupt"
    CRASH = "crash"
    CREDENTIALS = "credentials"
    DECODE = "decode"
    DISK_FULL = "disk-full"
    DISK_IO = "disk-io"
    DNS = "dns"
    ENCRYPTION_KEY = "encryption-key"
    FORMAT_VERSION = "format-version"
    KMS_KEY = "kms-key"
    LICENSE = "license"
    LOCKED = "locked"
    MEMORY = "memory"
    MISSING_FILE = "missing-file"
    NO_LEADER = "no-leader"
    NO_ROUTE = "no-route"
    NOT_LEADER = "not-leader"
    OPEN_FILES = "open-files"
    PERMISSION = "permission"
    QUOTA = "quota"
    RATE_LIMIT = "rate-limit"
    READ_ONLY = "read-only"
    REFUSED = "refused"
    RESET = "reset"
    SEALED = "sealed"
    TIMEOUT = "timeout"
    TLS_MISMATCH = "tls-mismatch"
    TOO_LARGE = "too-large"
    UNEXPECTED_EOF = "unexpected-eof"

    @property
    def label(self) -> str:
        """A short description for people, such as "disk full"."""
        return _labels()[self]


# Any program on the host can log these errors, so they say something about a server only if the server wrote the line.
OS_ERRORS: Final = frozenset(
    {
        ErrorClass.ADDRESS_IN_USE,
        ErrorClass.ADDRESS_UNAVAILABLE,
        ErrorClass.DISK_FULL,
        ErrorClass.DISK_IO,
        ErrorClass.LOCKED,
        ErrorClass.MEMORY,
        ErrorClass.MISSING_FILE,
        ErrorClass.OPEN_FILES,
        ErrorClass.PERMISSION,
        ErrorClass.READ_ONLY,
    }
)
# These errors are usually the effect of a problem that's reported elsewhere.
SECONDARY_ERRORS: Final = frozenset(
    {
        ErrorClass.CANCELED,
        ErrorClass.NO_LEADER,
        ErrorClass.NOT_LEADER,
        ErrorClass.RESET,
        ErrorClass.TIMEOUT,
        ErrorClass.UNEXPECTED_EOF,
    }
)


@dataclass(frozen=True, slots=True)
class ErrorMatch:
    """An error's class, and the position of the wording that identifies it."""

    error_class: ErrorClass
    start: int
    end: int


def classify_error(text: str) -> ErrorClass | None:
    """Return the class of the error in `text`, or None if the wording isn't known."""
    match = find_error(text)
    return match.error_class if match else None


def find_error(text: str) -> ErrorMatch | None:
    """Find the most specific error in `text`. Among equally specific errors, the innermost one wins."""
    offset = max(len(text) - _SEARCHED_CHARS, 0)
    # Non-ASCII characters become question marks, because lowercasing them could change the positions.
    searched = text[offset:].encode("ascii", "replace").decode().lower()
    for wordings in _wordings_by_rank():
        matches = [
            ErrorMatch(wording.error_class, offset + match.start(), offset + match.end())
            for wording in wordings
            if wording.literal in searched
            for match in wording.pattern.finditer(searched)
        ]
        if matches:
            return max(matches, key=lambda match: (match.end, -match.start))
    return None


@dataclass(frozen=True, slots=True)
class _Wording:
    """One way to word an error. Every match contains `literal`, which is much faster to search for than `pattern`."""

    error_class: ErrorClass
    literal: str
    pattern: re.Pattern[str]


def _parse_wording(error_class: ErrorClass, entry: str | list[str]) -> _Wording:
    literal, pattern = (entry, re.escape(entry)) if isinstance(entry, str) else entry
    return _Wording(error_class, literal, re.compile(pattern))


@cache
def _wordings_by_rank() -> list[list[_Wording]]:
    sections = tomllib.loads(_read_table())
    return [
        [
            _parse_wording(ErrorClass(name), entry)
            for name, section in sections.items()
            for entry in section.get(rank, ())
        ]
        for rank in _RANKS
    ]


@cache
def _labels() -> dict[ErrorClass, str]:
    return {ErrorClass(name): section["label"] for name, section in tomllib.loads(_read_table()).items()}


def _read_table() -> str:
    return files("raftsim.ops.logs").joinpath("inner_errors.toml").read_text(encoding="utf-8")
