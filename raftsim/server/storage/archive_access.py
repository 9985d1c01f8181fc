"""Keeps a cluster's tokens if it restores an archive that has none.

Such an archive would lock the operator out, and might let the next client bootstrap the ACL system.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import chain

from raftsim.machine.acl_records import Policy, pack_table, unpack_table
from raftsim.machine.acl_roles import is_object, roles
from raftsim.machine.base import Slices


def has_tokens(state: Iterable[bytes]) -> Slices[bool]:
    """Raises ValueError if the state's tokens or policies are invalid."""
    table, _ = yield from unpack_table(state)
    return bool(table.tokens)


def with_access_of(current: Iterable[bytes], archived: Iterable[bytes]) -> Slices[Iterator[bytes]]:
    """Return the archived state with the current tokens, policies, and roles. Raises ValueError."""
    ours, _ = yield from unpack_table(current)
    theirs, rest = yield from unpack_table(archived)
    policies = {name: policy for name, policy in ours.policies.items() if _grants_access(policy)}
    policies |= {name: policy for name, policy in theirs.policies.items() if not _grants_access(policy)}
    return chain(pack_table(replace(ours, policies=policies)), rest)


def _grants_access(policy: Policy) -> bool:
    """Namespaces and root keys are also stored as policies, but they belong to the data."""
    return not is_object(policy.name) or bool(roles([policy.view()]))
