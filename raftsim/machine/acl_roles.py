"""Roles (named lists of policies), and the other objects that are stored as policies: namespaces and the root key.

Such an object is a policy without rules. Its text has the content of the object, and its name the id. So the format
of commands and snapshots is that of version 0.1.0, and servers of all versions can be in one cluster. A token refers
to a role as to a policy, and has the policies of the role. A server of 0.1.0 gives it no rights by its roles.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, Final

from raftsim.machine.acl_commands import is_uuid, put_policy_command
from raftsim.machine.acl_policy import read_rules
from raftsim.machine.acl_records import Policy

_PREFIX: Final = "role-"  # of all objects, because earlier releases show no policy with such a name
_PLAIN: Final = "policy:"  # before the name of a token's policy that looks like an object, but is none
_NAME: Final = "Role"  # no rules can have this key, so no other policy has such a text
_POLICIES: Final = "Policies"


@dataclass(frozen=True, slots=True)
class Role:
    id: str
    name: str
    description: str
    policies: tuple[str, ...]
    hash: bytes
    create_index: int
    modify_index: int


def policy_name(id: str) -> str:
    """The name of the policy that stores the object with this id."""
    return _PREFIX + id


def is_object(policy: str) -> bool:
    """Whether the policy with this name stores a role or another object."""
    return policy.startswith(_PREFIX) and is_uuid(policy.removeprefix(_PREFIX))


def stored_policies(names: Iterable[str]) -> list[str]:
    """How a token refers to policies with these names, none of which is a role."""
    return [_PLAIN + name if is_object(name) else name for name in names]


def plain_policies(names: Iterable[str]) -> list[str]:
    """The names of a token's policies without its roles."""
    return [_unescaped(name) for name in names if not is_object(name)]


def _unescaped(name: str) -> str:
    """Undo the escaping of `stored_policies`."""
    original = name.removeprefix(_PLAIN)
    return original if is_object(original) else name


def role_ids(policies: Iterable[str]) -> list[str]:
    """The ids of the roles among the policies of a token."""
    return [name.removeprefix(_PREFIX) for name in policies if is_object(name)]


def put_role_command(id: str, name: str, description: str, policies: Sequence[str]) -> bytes:
    """The command that makes or replaces a role."""
    return put_object_command(id, description, {_NAME: name, _POLICIES: list(policies)})


def put_object_command(id: str, description: str, content: Mapping[str, Any]) -> bytes:
    """The command that makes or replaces an object. The first key of `content` says what it is."""
    return put_policy_command(policy_name(id), description, json.dumps(content), read_rules(""))


def objects(views: Iterable[Mapping[str, Any]], kind: str) -> list[dict[str, Any]]:
    """The content of each object with the key `kind` among the views of all policies, with the keys of the view."""
    stored = [view for view in views if is_object(view["name"]) and view["text"].startswith(f'{{"{kind}":')]
    return [{**view, **json.loads(view["text"])} for view in stored]


def roles(views: Iterable[Mapping[str, Any]]) -> dict[str, Role]:
    """The roles among the views of all policies, by id."""
    by_id = {}
    for view in views:
        content = _content(view["text"]) if is_object(view["name"]) else None
        if content is not None:
            id = view["name"].removeprefix(_PREFIX)
            name, policies = content
            by_id[id] = Role(
                id=id,
                name=name,
                description=view["description"],
                policies=policies,
                hash=view["hash"],
                create_index=view["create_index"],
                modify_index=view["modify_index"],
            )
    return by_id


def with_roles(names: Iterable[str], policies: Mapping[str, Policy]) -> Iterator[str]:
    """The names of a token's policies, and those of the policies of its roles."""
    for name in names:
        yield name
        if is_object(name) and name in policies:
            content = _content(policies[name].text)
            if content is not None:
                _, role_policies = content
                yield from role_policies


def role_names(names: Iterable[str], policies: Mapping[str, Policy]) -> dict[str, str]:
    """The names of the roles among `names`, the policies of a token, by id."""
    known = (name for name in dict.fromkeys(names) if is_object(name) and name in policies)
    contents = {name.removeprefix(_PREFIX): _content(policies[name].text) for name in known}
    return {id: content[0] for id, content in contents.items() if content is not None}


@lru_cache(maxsize=1024)
def _content(text: str) -> tuple[str, tuple[str, ...]] | None:
    """The name and the policies of a role; None if the text is that of an ordinary policy."""
    try:
        match json.loads(text):
            case {"Role": str(name), "Policies": list(policies)}:
                return name, tuple(map(str, policies))
    except ValueError:
        pass
    return None
