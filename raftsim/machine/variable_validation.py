"""Validate variable names and sizes, using the operator API's error messages."""

import re
from collections.abc import Mapping
from typing import Final

from raftsim.machine.base import InvalidRequest
from raftsim.machine.variable_records import MAX_ITEMS_BYTES

ANY_NAMESPACE: Final = "*"  # matches all namespaces, and is only valid in list requests
MAX_NAME_BYTES: Final = 8 << 10  # the only limit on the path and namespace in a delete

_PATH: Final = re.compile(r"[a-zA-Z0-9_~/-]{1,128}")
_NAMESPACE: Final = re.compile(r"[a-zA-Z0-9-]{1,128}")
_RESERVED: Final = "nomad"
_TEMPLATES: Final = "job-templates"
_WRITABLE_UNDER_NOMAD: Final = ("jobs", _TEMPLATES, "sentinel")


def check_put(namespace: str, path: str, items: Mapping[str, str]) -> None:
    """Raise InvalidRequest unless the name and items are valid for a variable."""
    if not _PATH.fullmatch(path):
        raise InvalidRequest(f'invalid path "{path}"')
    size = 0
    for key, value in items.items():
        size += len(key.encode()) + len(value.encode())
    if size > MAX_ITEMS_BYTES:
        raise InvalidRequest("variables are limited to 64KiB in total size")
    if namespace != "default" and not _NAMESPACE.fullmatch(namespace):
        _check_not_wildcard(namespace)
        raise InvalidRequest(f'invalid namespace "{namespace}"')
    if path.startswith(_RESERVED):
        _check_reserved(path)


def _check_reserved(path: str) -> None:
    top, *below = path.split("/")
    if top == _RESERVED and not below:
        raise InvalidRequest(
            '"nomad" is a reserved top-level directory path, but you may write variables to '
            '"nomad/jobs", "nomad/job-templates", "nomad/sentinel", or below'
        )
    if top == _RESERVED and below[0] not in _WRITABLE_UNDER_NOMAD:
        raise InvalidRequest(
            'only paths at "nomad/jobs" or "nomad/job-templates" and below are valid paths '
            'under the top-level "nomad" directory'
        )


def check_template(path: str) -> None:
    """Raise InvalidRequest if a path in `nomad/job-templates` isn't exactly one level below that directory.

    Only use this for new requests. Version 0.1.0 wrote variables with other paths, and those log entries must remain
    valid.
    """
    if not path.startswith(_RESERVED):
        return
    top, *below = path.split("/")
    if top == _RESERVED and below[:1] == [_TEMPLATES] and len(below) != 2:
        raise InvalidRequest(
            '"nomad/job-templates" is a reserved directory path, but you may write variables at the level below it, '
            'for example, "nomad/job-templates/template-name"'
        )


def check_delete(namespace: str, path: str) -> None:
    """Raise InvalidRequest unless the name is valid for a delete."""
    _check_not_wildcard(namespace)
    if len(path.encode()) > MAX_NAME_BYTES or len(namespace.encode()) > MAX_NAME_BYTES:
        raise InvalidRequest("the variable name is too long")


def _check_not_wildcard(namespace: str) -> None:
    if namespace == ANY_NAMESPACE:
        raise InvalidRequest('can not target wildcard ("*")namespace')
