"""Render ACL tokens, policies, and roles in Nomad's JSON format."""

from base64 import b64encode
from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any, Final

from raftsim.http.go_json import ordered_response
from raftsim.http.go_values import duration
from raftsim.http.request_response import HttpRequest, HttpResponse
from raftsim.machine.acl_policy import rules_json
from raftsim.machine.acl_records import PolicyData, TokenData
from raftsim.machine.acl_roles import EMPTY_LIST, Role, plain_policies, role_ids
from raftsim.machine.base import Slices

ZERO_TIME: Final = "0001-01-01T00:00:00Z"
JOB_FIELDS: Final = ("Namespace", "JobID", "Group", "Task")  # of a JobACL, from outermost to innermost


def token_response(
    request: HttpRequest, token: TokenData, roles: Mapping[str, str] | None, headers: Mapping[str, str]
) -> HttpResponse:
    """Return a response containing the full token, including its secret."""
    return ordered_response(request, render_token(token, roles), headers)


def render_token(token: TokenData, roles: Mapping[str, str] | None) -> dict[str, Any]:
    """Render a token with its secret, using Nomad's key order."""
    ttl = duration(token["ttl_ns"]) if token["ttl_ns"] else ""
    return {
        "ExpirationTTL": ttl,
        "AccessorID": token["accessor"],
        "SecretID": token["secret"],
        **token_stub(token, roles),
    }


def token_stub(token: TokenData, roles: Mapping[str, str] | None) -> dict[str, Any]:
    """Render a token without its secret, for use in lists.

    `roles` maps the IDs of existing roles to their names, or is None if the names aren't known.
    """
    ids = role_ids(token["policies"])
    if roles is None:
        links = [{"ID": id, "Name": ""} for id in ids]
    else:
        links = [{"ID": id, "Name": roles[id]} for id in ids if id in roles]
    return {
        "AccessorID": token["accessor"],
        "Name": token["name"],
        "Type": token["type"],
        "Policies": plain_policies(token["policies"]) or ([] if EMPTY_LIST in token["policies"] else None),
        "Roles": links or None,
        "Global": token["is_global"],
        "Hash": _hash(token),
        "CreateTime": format_time(token["create_ns"]) or ZERO_TIME,
        "ExpirationTime": format_time(token["expires_ns"]),
        "CreateIndex": token["create_index"],
        "ModifyIndex": token["modify_index"],
    }


def render_policy(policy: PolicyData) -> Slices[dict[str, Any]]:
    """Render a policy with its rules."""
    return {**policy_stub(policy), "Rules": policy["text"], "RulesJSON": (yield from rules_json(policy["text"]))}


def render_role(role: Role) -> dict[str, Any]:
    return {
        "CreateIndex": role.create_index,
        "Description": role.description,
        "Hash": b64encode(role.hash).decode(),
        "ID": role.id,
        "ModifyIndex": role.modify_index,
        "Name": role.name,
        "Policies": [{"Name": name} for name in role.policies],
    }


def policy_stub(policy: PolicyData) -> dict[str, Any]:
    """Render a policy without its rules."""
    return {
        "CreateIndex": policy["create_index"],
        "Description": policy["description"],
        "Hash": _hash(policy),
        "JobACL": dict(sorted(zip(JOB_FIELDS, policy["job"], strict=True))) if "job" in policy else None,
        "ModifyIndex": policy["modify_index"],
        "Name": policy["name"],
    }


def format_time(ns: int) -> str | None:
    """Format a Unix time in nanoseconds as RFC 3339, without trailing zeros. Returns None for 0, which means unset."""
    if not ns:
        return None
    seconds, fraction = divmod(ns, 10**9)
    text = datetime.fromtimestamp(seconds, UTC).strftime("%Y-%m-%dT%H:%M:%S")
    return text + (f".{fraction:09d}".rstrip("0") if fraction else "") + "Z"


def _hash(record: TokenData | PolicyData) -> str | None:
    return b64encode(record["hash"]).decode() if record["hash"] else None
