"""Roles (named lists of policies), and the other objects that are stored as policies: namespaces and root keys.

Each of these objects is stored as a policy with no rules. The policy's text holds the object's content, and its name
holds the object's ID. So they need no command or snapshot format of their own. A token refers to a role in the same way
as to a policy, and it inherits the role's policies.
"""

import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, Final

from raftsim.machine.acl_commands import is_uuid, put_policy_command
from raftsim.machine.acl_policy import read_rules
from raftsim.machine.acl_records import Policy, PolicyData

# The prefix for every kind of object, because earlier releases hide policies whose names start with it.
_PREFIX: Final = "role-"
_PLAIN: Final = "policy:"  # escapes a token's policy name that would otherwise look like an object
# In a token, this means that its list of policies is empty rather than absent. It's a role that never exists.
EMPTY_LIST: Final = _PREFIX + "00000000-0000-0000-0000-000000000000"
_NAME: Final = "Role"  # this key is invalid in rules, so a regular policy can't be mistaken for a role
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
    """Return the name of the policy that stores the object with this ID."""
    return _PREFIX + id


def is_object(policy: str) -> bool:
    """Return whether the named policy stores a role or another object."""
    return policy.startswith(_PREFIX) and is_uuid(policy.removeprefix(_PREFIX))


def stored_policies(names: Iterable[str]) -> list[str]:
    """Return the policy names in the form that a token stores them. None of the names may refer to a role."""
    return [_PLAIN + name if is_object(name) else name for name in names]


def plain_policies(names: Iterable[str]) -> list[str]:
    """Return a token's policy names, excluding its roles."""
    return [_unescaped(name) for name in names if not is_object(name)]


def _unescaped(name: str) -> str:
    """Undo the escaping done by `stored_policies`."""
    original = name.removeprefix(_PLAIN)
    return original if is_object(original) else name


def role_ids(policies: Iterable[str]) -> list[str]:
    """Return the IDs of the roles in a token's policy list."""
    return [name.removeprefix(_PREFIX) for name in policies if is_object(name) and name != EMPTY_LIST]


def put_role_command(id: str, name: str, description: str, policies: Sequence[str]) -> bytes:
    """Build a command that creates or replaces a role."""
    return put_object_command(id, description, {_NAME: name, _POLICIES: list(policies)})


def put_object_command(id: str, description: str, content: Mapping[str, Any]) -> bytes:
    """Build a command that creates or replaces an object. The first key in `content` identifies its kind."""
    return put_policy_command(policy_name(id), description, json.dumps(content), read_rules(""))


def objects(views: Iterable[PolicyData], kind: str) -> Iterator[dict[str, Any]]:
    """Yield the objects of the given kind among the policy views, each with its content merged into its view."""
    stored = [view for view in views if is_object(view["name"]) and view["text"].startswith(f'{{"{kind}":')]
    return ({**view, **json.loads(view["text"])} for view in stored)


def roles(views: Iterable[PolicyData]) -> dict[str, Role]:
    """Return the roles among the policy views, keyed by ID."""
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
    """Yield a token's policy names, including the policies that it inherits from its roles."""
    for name in names:
        yield name
        if is_object(name) and name in policies:
            content = _content(policies[name].text)
            if content is not None:
                _, role_policies = content
                yield from role_policies


def role_names(names: Iterable[str], policies: Mapping[str, Policy]) -> dict[str, str]:
    """Map the ID of each role in `names`, a token's policy list, to the role's name."""
    known = (name for name in dict.fromkeys(names) if is_object(name) and name in policies)
    contents = {name.removeprefix(_PREFIX): _content(policies[name].text) for name in known}
    return {id: content[0] for id, content in contents.items() if content is not None}


@lru_cache(maxsize=1024)
def _content(text: str) -> tuple[str, tuple[str, ...]] | None:
    """Return a role's name and policies, or None if `text` doesn't describe a role."""
    if not text.startswith(f'{{"{_NAME}":'):  # Other objects can be large, so don't parse them.
        return None
    try:
        match json.loads(text):
            case {"Role": str(name), "Policies": list(policies)}:
                return name, tuple(map(str, policies))
    except ValueError:
        pass
    return None
