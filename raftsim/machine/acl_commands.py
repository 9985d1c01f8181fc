"""Commands that change ACL tokens and policies. The proposing server fills in IDs, secrets, and timestamps.

A command consists of PREFIX followed by a MessagePack tuple. The tuple holds the command's kind and then its fields, in
the order given in `_FIELDS`.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import astuple
from typing import Any, Final

import msgpack

from raftsim.machine import decoder
from raftsim.machine.acl_policy import MAX_RULES_BYTES, Rules, is_rules
from raftsim.machine.acl_records import CLIENT, MANAGEMENT, PREFIX, Token, is_job, is_row
from raftsim.machine.base import InvalidRequest

BOOTSTRAP: Final = "bootstrap"
CREATE: Final = "create-token"
ADD: Final = "add-token"
UPDATE: Final = "update-token"
DELETE: Final = "delete-tokens"
PUT_POLICY: Final = "put-policy"
PUT_JOB_POLICY: Final = "put-job-policy"
DELETE_POLICIES: Final = "delete-policies"
IF_UNCHANGED: Final = "if-unchanged"

JOB_POLICY_SINCE: Final = 11  # the first peer protocol that has PUT_JOB_POLICY

MAX_NAME_CHARS: Final = 256  # applies to token names, policy descriptions, and the names in a policy's job
MAX_POLICIES_PER_TOKEN: Final = 64
_POLICY_NAME: Final = re.compile(r"[a-zA-Z0-9-]{1,128}")
_UUID: Final = re.compile(r"[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}")
_MAX_INT64: Final = (1 << 63) - 1

Names = tuple[Any, ...]  # names from a command that haven't been validated yet

_SECRET: Final = "Secret"
_TOKEN: Final[Mapping[str, type]] = {
    "Accessor": str,
    _SECRET: str,
    "Name": str,
    "Type": str,
    "Policies": tuple,
    "Global": bool,
    "Time": int,
    "Expires": int,
    "TTL": int,
}
_FIELDS: Final[Mapping[str, Mapping[str, type]]] = {  # field names and types for each kind of command
    BOOTSTRAP: {"ResetIndex": int, "Accessor": str, _SECRET: str, "Time": int},
    CREATE: _TOKEN,
    ADD: _TOKEN,
    UPDATE: {"Accessor": str, "Name": str, "Type": str, "Policies": tuple, "Global": bool},
    DELETE: {"Accessors": tuple},
    PUT_POLICY: {"Name": str, "Description": str, "Text": str, "Rules": dict},
    PUT_JOB_POLICY: {"Name": str, "Description": str, "Text": str, "Rules": dict, "Job": tuple},
    DELETE_POLICIES: {"Names": tuple},
    IF_UNCHANGED: {"PoliciesIndex": int, "Change": str, "Fields": tuple},
}


def bootstrap_command(reset_index: int, accessor: str, secret: str, now_ns: int) -> bytes:
    """Build a command that creates the first management token.

    To create another bootstrap token, set `reset_index` to the index at which the previous one was created.
    """
    return _command(BOOTSTRAP, reset_index, accessor, secret, now_ns)


def add_command(token: Token) -> bytes:
    """Build a command that creates `token` and assigns it new indexes."""
    return _command(ADD, *astuple(token)[:-2])


def create_command(token: Token) -> bytes:
    """Like `add_command`, but also remove every token that had expired by `token.create_ns` on the proposer's clock."""
    return _command(CREATE, *astuple(token)[:-2])


def update_command(accessor: str, name: str, type: str, policies: Sequence[str], is_global: bool) -> bytes:
    """Build a command that updates a token. `is_global` must not change."""
    return _command(UPDATE, accessor, name, type, tuple(policies), is_global)


def delete_command(accessors: Sequence[str]) -> bytes:
    """Build a command that deletes the given tokens. If any of them doesn't exist, none are deleted."""
    return _command(DELETE, tuple(accessors))


def put_policy_command(name: str, description: str, text: str, rules: Rules, job: tuple[str, ...] = ()) -> bytes:
    """Build a command that creates or replaces a policy. The arguments are fields of `Policy`."""
    if job:
        return _command(PUT_JOB_POLICY, name, description, text, rules, job)
    return _command(PUT_POLICY, name, description, text, rules)


def delete_policies_command(names: Sequence[str]) -> bytes:
    """Build a command that deletes policies. Policies that don't exist are ignored."""
    return _command(DELETE_POLICIES, tuple(names))


def if_unchanged_command(policies_index: int, command: bytes) -> bytes:
    """Wrap a policy command so that it only applies if no policy has changed since `policies_index`."""
    change, *fields = decode(command)
    return _command(IF_UNCHANGED, policies_index, change, tuple(fields))


def decode(data: bytes, *, committed: bool = False) -> tuple[Any, ...]:
    """Decode a command and run every check that doesn't depend on the state. Raises InvalidRequest.

    The decoder's memory limit doesn't apply to a `committed` command.
    """
    packed = data[len(PREFIX) :]
    try:
        command = decoder.decode_committed(packed) if committed else decoder.decode(packed)
    except ValueError:
        raise InvalidRequest("invalid ACL command: malformed MessagePack") from None
    is_known = type(command) is tuple and command and type(command[0]) is str and command[0] in _FIELDS
    if is_known and _is_valid(*command):
        return tuple(command)
    raise InvalidRequest("invalid ACL command")


def describe(data: bytes) -> dict[str, Any]:
    """Decode a command into a dict of named fields, omitting secrets. Raises InvalidRequest."""
    kind, *fields = decode(data, committed=True)
    named = dict(zip(_FIELDS[kind], fields, strict=True))
    return {"Kind": kind, **{name: value for name, value in named.items() if name != _SECRET}}


def is_uuid(text: str) -> bool:
    """Return whether `text` is formatted like an accessor ID or a secret ID."""
    return _UUID.fullmatch(text) is not None


def is_policy_name(text: str) -> bool:
    return _POLICY_NAME.fullmatch(text) is not None


def _is_valid(kind: str, *fields: Any) -> bool:
    return is_row(fields, tuple(_FIELDS[kind].values())) and _CHECKS[kind](*fields)


def _is_bootstrap(reset_index: int, accessor: str, secret: str, now_ns: int) -> bool:
    return is_uuid(accessor) and is_uuid(secret) and _are_numbers(reset_index, now_ns)


def _is_creation(accessor: str, secret: str, name: str, kind: str, policies: Names, _: bool, *times: int) -> bool:
    return is_uuid(accessor) and is_uuid(secret) and _is_token(name, kind, policies) and _are_numbers(*times)


def _is_update(_: str, name: str, kind: str, policies: Names, __: bool) -> bool:
    return _is_token(name, kind, policies)


def _is_policy(name: str, description: str, text: str, rules: dict[str, Any]) -> bool:
    within_limits = len(description) <= MAX_NAME_CHARS and len(text.encode()) <= MAX_RULES_BYTES
    return within_limits and is_policy_name(name) and is_rules(rules)


def _is_job_policy(name: str, description: str, text: str, rules: dict[str, Any], job: Names) -> bool:
    return _is_policy(name, description, text, rules) and is_job(job) and max(map(len, job)) <= MAX_NAME_CHARS


def _is_conditional(policies_index: int, change: str, fields: tuple[Any, ...]) -> bool:
    return _are_numbers(policies_index) and change in (PUT_POLICY, DELETE_POLICIES) and _is_valid(change, *fields)


def _are_names(names: Names) -> bool:
    return all(type(name) is str for name in names)


def _is_token(name: str, kind: str, policies: Names) -> bool:
    valid_policies = len(policies) <= MAX_POLICIES_PER_TOKEN and _are_names(policies)
    return valid_policies and len(name) <= MAX_NAME_CHARS and kind in (CLIENT, MANAGEMENT)


def _are_numbers(*values: int) -> bool:
    return all(0 <= value <= _MAX_INT64 for value in values)


def _command(*parts: Any) -> bytes:
    packed: bytes = msgpack.packb(parts)
    return PREFIX + packed


_CHECKS: Final[Mapping[str, Callable[..., bool]]] = {  # Validators that run after the field types have been checked.
    BOOTSTRAP: _is_bootstrap,
    CREATE: _is_creation,
    ADD: _is_creation,
    UPDATE: _is_update,
    DELETE: _are_names,
    PUT_POLICY: _is_policy,
    PUT_JOB_POLICY: _is_job_policy,
    DELETE_POLICIES: _are_names,
    IF_UNCHANGED: _is_conditional,
}
