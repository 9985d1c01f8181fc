"""Keeps aiohttp from logging a client's malformed request as a server error."""

from __future__ import annotations

import logging

from aiohttp.http import HttpProcessingError


def is_own_error(record: logging.LogRecord) -> bool:
    """A filter for the messages of aiohttp: a malformed request is no error of this program."""
    return not record.exc_info or not isinstance(record.exc_info[1], HttpProcessingError)
