"""Format log records the way Nomad does, as either plain text or JSON.

A plain text line looks like this:

    2026-11-23T07:00:01.123Z [INFO]  raftsim.raft: entering leader state: term=2
"""

import json
import logging
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

LEVELS = {
    "TRACE": 5,
    "DEBUG": logging.DEBUG,
    "INFO": logging.INFO,
    "WARN": logging.WARNING,
    "ERROR": logging.ERROR,
    "OFF": logging.CRITICAL + 1,
}
_NAMES = {number: name for name, number in LEVELS.items()}


class _LineFormatter(logging.Formatter):
    def __init__(self, *, location: bool) -> None:
        super().__init__()
        self._location = location

    def format(self, record: logging.LogRecord) -> str:
        level = f"[{_level_name(record)}]"
        place = f"{_caller(record)}: " if self._location else ""
        line = f"{_timestamp(record)} {level:<7} {place}{record.name}: {record.getMessage()}"
        return f"{line}\n{self.formatException(record.exc_info)}" if record.exc_info else line


class _JsonFormatter(_LineFormatter):
    def format(self, record: logging.LogRecord) -> str:
        line = {
            "@level": _level_name(record).lower(),
            "@message": record.getMessage(),
            "@module": record.name,
            "@timestamp": _timestamp(record),
        }
        if self._location:
            line["@caller"] = _caller(record)
        if record.exc_info:
            line["error"] = self.formatException(record.exc_info)
        return json.dumps(line)


LAYOUTS: Final = {  # indexed by (as_json, location)
    (False, False): _LineFormatter(location=False),
    (False, True): _LineFormatter(location=True),
    (True, False): _JsonFormatter(location=False),
    (True, True): _JsonFormatter(location=True),
}


def _caller(record: logging.LogRecord) -> str:
    """Return the record's source file and line, such as `http/responder.py:42`."""
    return f"{'/'.join(Path(record.pathname).parts[-2:])}:{record.lineno}"


def _level_name(record: logging.LogRecord) -> str:
    return _NAMES.get(record.levelno, "ERROR")


def _timestamp(record: logging.LogRecord) -> str:
    return datetime.fromtimestamp(record.created, UTC).strftime("%Y-%m-%dT%H:%M:%S.%f")[:-3] + "Z"
