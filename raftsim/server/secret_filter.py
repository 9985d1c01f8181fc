"""Removal of secrets from the recorded events of a cluster with ACLs, so that they never reach the web UI.

The secrets are variable values, lock IDs, token secrets, and everything that a custom state machine stores. Namespaces,
paths, and item names are preserved.

Each secret is replaced with a keyed hash. Equal values of the same item get equal hashes, so logs can still be compared
and histories can still be checked. The hashes of different items are unrelated, so a client with write access to one
item can't guess the value of another.
"""

from collections.abc import Mapping
from functools import lru_cache
from hashlib import blake2b
from typing import Any, Final

import msgpack

from raftsim.machine import decoder
from raftsim.machine.acl_records import PREFIX
from raftsim.machine.sessions import session_command
from raftsim.machine.value_count import check_value_count
from raftsim.machine.variable_commands import decode_untrusted
from raftsim.server.requests import INVALID
from raftsim.trace.command_text import unwrap_command

_CODE_BYTES: Final = 6
_SESSION: Final = b"\xc1"
_READS: Final = ("get", "list")  # variable queries
_RESULTS: Final = ("ok", "refused", "conflict", "locked", "unlocked", "absent")
_METADATA: Final = ("CreateIndex", "CreateTime", "ModifyIndex", "ModifyTime", "Namespace", "Path")


class SecretFilter:
    """A callable that redacts an event's fields, given as plain data (trace/events.py).

    `key` must be random and kept secret.
    """

    def __init__(self, key: bytes) -> None:
        self._key = key
        # Cached, because every server reports the same entry.
        self._command = lru_cache(maxsize=64)(self._without_secrets)

    def __call__(self, fields: Any) -> Any:
        if isinstance(fields, list):
            return [self(part) for part in fields]
        if not isinstance(fields, dict):
            return fields
        match fields.get("type"):
            case "Outcome":
                detail = None if fields["reason"] == INVALID else fields["detail"]
                return {**fields, "value": self._result(fields["value"]), "detail": detail}
            case "Query":
                return {**fields, "query": self._query(fields["query"])}
            case "RenewLock":
                return {**fields, "id": self._code(fields["namespace"], fields["path"], fields["id"])}
        return {
            name: self._command(part) if name == "data" and isinstance(part, str) else self(part)
            for name, part in fields.items()
        }

    def _query(self, query: list[Any]) -> list[Any]:
        """Return a query's name, and the scalar arguments of a variable read. Clients can send any shape."""
        kept = query if query and query[0] in _READS else query[:1]
        return [None if isinstance(part, dict | list) else part for part in kept]

    def _code(self, *parts: str) -> str:
        return blake2b(repr(parts).encode("utf-8", "surrogatepass"), key=self._key, digest_size=_CODE_BYTES).hexdigest()

    def _items(self, namespace: str, path: str, items: Mapping[str, str]) -> dict[str, str]:
        return {name: self._code(namespace, path, name, value) for name, value in items.items()}

    def _without_secrets(self, data: str) -> str:
        """Return a command with its secrets removed. For unrecognized data, only the length is preserved."""
        entry = bytes.fromhex(data)
        if entry.startswith(PREFIX):
            return self._opaque(entry, PREFIX)
        try:
            if entry.startswith(_SESSION):  # `unwrap_command` has no memory limit
                check_value_count(entry[len(_SESSION) :])
            command = unwrap_command(entry)
            if command is None:  # an autopilot, scheduler, or session command
                return data
            cleaned = self._variable_command(decode_untrusted(command))
            if entry.startswith(_SESSION):
                _, session, sequence, _ = decoder.decode(entry[len(_SESSION) :])
                cleaned = session_command(session, sequence, cleaned)
        except ValueError, msgpack.UnpackException:
            return self._opaque(entry)
        return cleaned.hex()

    def _variable_command(self, command: tuple[Any, ...]) -> bytes:
        kind, namespace, path, *rest = command
        parts = [kind, namespace, path]
        for part in rest:
            if isinstance(part, dict):
                part = self._items(namespace, path, part)
            elif isinstance(part, str):  # a lock ID
                part = self._code(namespace, path, part)
            parts.append(part)
        packed: bytes = msgpack.packb(parts)
        return packed

    def _opaque(self, data: bytes, prefix: bytes = b"") -> str:
        """Return a hash padded to the length of `data`. A leading zero keeps readers from parsing it as a command."""
        masked = prefix + b"\0" + self._code(data.hex()).encode()
        return masked[: len(data)].ljust(len(data), b"\0").hex()

    def _result(self, value: Any) -> Any:
        """Return only the parts of a command or query result that a history needs."""
        if not isinstance(value, dict):
            return None
        filtered: dict[str, Any] = {name: value[name] for name in ("outcome", "result") if value.get(name) in _RESULTS}
        if isinstance(value.get("index"), int):
            filtered["index"] = value["index"]
        if "value" in value:  # a result wrapped by a session
            filtered["value"] = self._result(value["value"])
        if "variable" in value:
            filtered["variable"] = self._variable(value["variable"])
        return filtered

    def _variable(self, variable: Any) -> Any:
        if not isinstance(variable, dict) or not all(name in variable for name in _METADATA):
            return None
        filtered = {name: variable[name] for name in _METADATA}
        if isinstance(variable.get("Items"), dict):
            filtered["Items"] = self._items(variable["Namespace"], variable["Path"], variable["Items"])
        return filtered
