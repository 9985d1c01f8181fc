"""Keeps a restore from locking the operator out, or from letting the next client bootstrap the ACL system."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import chain

from raftsim.machine.acl_records import Policy, pack_table, unpack_table
from raftsim.machine.acl_roles import is_object, roles
from raftsim.machine.base import Slices


def is_bootstrapped(state: Iterable[bytes]) -> Slices[bool]:
    """Return whether the state has tokens, and forbids another bootstrap. Raises ValueError."""
    table, _ = yield from unpack_table(state)
    return bool(table.tokens and table.bootstrap_index)


def with_access_of(
    current: Iterable[bytes], archived: Iterable[bytes], *, is_redacted: bool
) -> Slices[Iterator[bytes]]:
    """Return the archived state with the current record of the bootstrap. Raises ValueError.

    If the archive has no token that anyone knows, the result also has the current tokens, policies, and roles.
    """
    ours, _ = yield from unpack_table(current)
    theirs, rest = yield from unpack_table(archived)
    if theirs.tokens and not is_redacted:
        return chain(pack_table(replace(theirs, bootstrap_index=ours.bootstrap_index)), rest)
    policies = {name: policy for name, policy in ours.policies.items() if _grants_access(policy)}
    policies |= {name: policy for name, policy in theirs.policies.items() if not _grants_access(policy)}
    return chain(pack_table(replace(ours, policies=policies)), rest)


def _grants_access(policy: Policy) -> bool:
    """Namespaces and root keys are also stored as policies, but they belong to the data."""
    return not is_object(policy.name) or bool(roles([policy.view()]))
