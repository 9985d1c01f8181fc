"""Keep aiohttp from logging malformed client requests as server errors."""

import logging

from aiohttp.http import HttpProcessingError


def is_own_error(record: logging.LogRecord) -> bool:
    """Return whether to keep an aiohttp log record. Records about malformed client requests are dropped."""
    return not record.exc_info or not isinstance(record.exc_info[1], HttpProcessingError)
