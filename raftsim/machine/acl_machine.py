"""A state machine wrapper that stores ACL tokens and policies (see also machine/replicated_config.py).

The HTTP API checks every request against this state. State machines don't have a clock, so whoever queries a token must
check its expiration time. The leader removes expired tokens (server/token_expiry.py).
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import chain
from typing import Any, Final

from raftsim.machine import acl_commands, acl_records
from raftsim.machine.acl_policy import Rules
from raftsim.machine.acl_records import MANAGEMENT, PREFIX, Policy, Table, Token, Views, digest, in_slices
from raftsim.machine.acl_roles import is_object, role_names, roles, with_roles
from raftsim.machine.base import Change, InvalidRequest, Listener, Machine, Slices
from raftsim.machine.watches import Watches

MAX_TOKENS: Final = 16_384
MAX_POLICIES: Final = 1_024
ANONYMOUS: Final = "anonymous"  # the policy for requests that have no token
TOKENS: Final = "ACLToken"  # event topics
POLICIES: Final = "ACLPolicy"
ROLES: Final = "ACLRole"
MERGED: Final = "acl-merged"  # the name of a query that combines others
_MAX_MERGED: Final = 3  # Each one can be a whole list, so this limits the cost of one query.

# Command results.
OK: Final = "ok"
DONE: Final = "done"  # the ACL system was already bootstrapped, at "index"
WRONG_RESET: Final = "wrong reset"  # the last bootstrap was at "index", not at the command's reset index
MISSING: Final = "missing"  # the tokens listed in "missing" don't exist
TOGGLED: Final = "toggled"  # a token can't be switched between global and local
TAKEN: Final = "taken"  # another token has the same accessor or secret
FULL: Final = "full"  # MAX_TOKENS or MAX_POLICIES has been reached
CHANGED: Final = "changed"  # a policy or role has changed since the index in the command


class WithAcl:
    """A `Machine` that adds ACL tokens and policies to an inner state machine.

    For an ACL command (acl_commands.py), `apply` returns {"result", "index"}. "result" is one of the constants above.
    "index" is the index of the entry, or of the last bootstrap. If a token was created or updated, "token" holds its
    view.

    The following queries are supported, in addition to the inner state machine's:

    ("acl", digest of a secret or "") -> {"token", "policies", "texts", "missing", "changed", "index"}
        "token" is the view of the token with that secret, or None. "policies" maps names to rules for the policies of
        the token and its roles, or for the `anonymous` policy if there's no such token. "missing" lists the names of
        policies that don't exist. "changed" is the index of the last change to any token or policy. "texts" has
        the source of the policies.
    ("acl-bootstrap",) -> {"index": where the last bootstrap token was created, or 0 if there hasn't been one}
    ("acl-token", accessor) -> {"token": view or None, "index"}
    ("acl-tokens",) -> {"tokens": views, "index", "roles": the names of all roles, by ID}
    ("acl-policy", name) -> {"policy": view or None, "rules": parsed rules or None, "index"}
    ("acl-policies",) -> {"policies": views, "index"}
    ("acl-access", digest of a secret or "") -> {"index": the last change that could affect what the token may list}
    (MERGED, query, ...) -> the keys of all their results, and the highest "index". They all see the same state.

    If a single token in a response refers to roles, the response also includes "roles", which maps the ID of each
    existing role to its name. A token's view includes its secret. "index" is the index of the last change to the
    objects in the response, including those roles.
    """

    def __init__(self, machine: Machine, watches: Watches | None = None) -> None:
        self._machine = machine
        self._watches = watches or Watches()
        self._listener: Listener | None = None
        self._set_table(Table(), {})

    def listen(self, listener: Listener) -> None:
        """Report token and policy changes to `listener` (see `EventSource`).

        Changes to the inner state machine aren't included. The payload is {"ACLToken": view without the secret},
        {"ACLPolicy": view}, or {"ACLRole": Role}.
        """
        self._listener = listener

    def _set_table(self, table: Table, accessors: dict[str, str]) -> None:
        """Replace the table. `accessors` must be the result of `_accessors_by_digest(table)`."""
        self._table = table
        self._accessors = accessors
        self._sorted_tokens: Views | None = None  # cached, because one change can wake many blocking queries
        self._links_roles = False  # whether any of those tokens has a role

    def copy(self) -> WithAcl:
        """Return a copy of the tokens and policies for trying ACL commands. It shares the inner state machine."""
        copy = WithAcl(self._machine)
        copy._set_table(self._copy_table(), dict(self._accessors))
        return copy

    def _copy_table(self) -> Table:
        # A shallow copy is enough, because records are immutable.
        table = self._table
        return replace(table, policies=dict(table.policies), tokens=dict(table.tokens))

    def check_command(self, data: bytes) -> str | None:
        if not data.startswith(PREFIX):
            return self._machine.check_command(data)
        acl_commands.decode(data)
        return None

    def token_lifetimes(self) -> list[tuple[str, int, int]]:
        """Return (accessor, creation time, expiration time) for each expiring token, in Unix nanoseconds."""
        tokens = self._table.tokens.values()
        return [(token.accessor, token.create_ns, token.expires_ns) for token in tokens if token.expires_ns]

    def apply(self, index: int, data: bytes) -> Any:
        if not data.startswith(PREFIX):
            return self._machine.apply(index, data)
        kind, *fields = acl_commands.decode(data, committed=True)
        self._watches.acl_changed()
        return _APPLY[kind](self, index, *fields)

    def query(self, query: tuple[Any, ...]) -> Any:
        if isinstance(query, tuple) and query[:1] == (MERGED,):
            return self._merged(query[1:])
        return self._query_one(query)

    def _merged(self, queries: tuple[Any, ...]) -> dict[str, Any]:
        if len(queries) > _MAX_MERGED or not all(isinstance(query, tuple) for query in queries):
            raise InvalidRequest(f"expected at most {_MAX_MERGED} queries")
        merged: dict[str, Any] = {"index": 0}
        for query in queries:
            result = self._watches.run_part(self._query_one, query)
            if not (isinstance(result, dict) and isinstance(result.get("index"), int)):
                raise InvalidRequest("a query's result has no index")
            merged |= result | {"index": max(merged["index"], result["index"])}
        return merged

    def _query_one(self, query: tuple[Any, ...]) -> Any:
        # Lists are merged with these two. Waking a list ends its wait if any variable has changed, so they report
        # exactly what they read.
        match query:
            case ("acl-access", str(secret_digest)):
                return {"index": self._access_index(secret_digest)}
            case ("acl-policies",):
                self._watches.acl_read(POLICIES)
                policies = [policy.view() for _, policy in sorted(self._table.policies.items())]
                return {"policies": policies, "index": max(self._table.policies_index, 1)}
        result = self._query_table(query)
        if result is None:
            return self._machine.query(query)
        self._watches.acl_read()
        return result

    def _query_table(self, query: tuple[Any, ...]) -> dict[str, Any] | None:
        table = self._table
        match query:
            case ("acl", str(secret_digest)):
                return self._permissions(secret_digest)
            case ("acl-bootstrap",):
                return {"index": table.bootstrap_index}
            case ("acl-token", str(accessor)):
                token = table.tokens.get(accessor)
                index = _token_index(token, table) if token else table.tokens_index
                names = token.policies if token else ()
                return {"token": token and token.view(), "index": index} | _roles(names, table)
            case ("acl-tokens",):
                if self._sorted_tokens is None:
                    tokens = sorted(table.tokens.values(), key=lambda token: (token.create_index, token.accessor))
                    self._sorted_tokens = Views(tokens)
                    self._links_roles = any(map(_has_roles, tokens))
                by_id = role_names(table.policies, table.policies)
                index = max(table.tokens_index, table.policies_index if self._links_roles else 0)
                return {"tokens": self._sorted_tokens, "index": index, "roles": by_id}
            case ("acl-policy", str(name)):
                policy = table.policies.get(name)
                index = policy.modify_index if policy else table.policies_index
                return {
                    "policy": policy and policy.view(),
                    "rules": policy and policy.rules,
                    "index": max(index, 1),
                }
        return None

    def snapshot(self) -> Iterator[bytes]:
        return chain(acl_records.pack_table(self._copy_table()), self._machine.snapshot())

    def restore(self, state: Iterable[bytes]) -> Slices[None]:
        table, rest = yield from acl_records.unpack_table(state)
        accessors = yield from _accessors_by_digest(table)
        yield from self._machine.restore(rest)
        self._set_table(table, accessors)  # Swap this state in the same slice as the inner state machine's.
        self._report_restore()

    def replace(self, index: int, state: Iterable[bytes]) -> Slices[None]:
        """Restore an operator's snapshot, setting the indexes of every token and policy to `index`.

        Existing tokens that aren't in the snapshot are deleted.
        """
        table, rest = yield from acl_records.unpack_table(state)
        policies = yield from in_slices(
            lambda policy: replace(policy, create_index=index, modify_index=index),
            list(table.policies.values()),
            acl_records.POLICY_SLICE,
        )
        tokens = yield from in_slices(
            lambda token: replace(token, create_index=index, modify_index=index), list(table.tokens.values())
        )
        by_accessor = {token.accessor: token for token in tokens}
        replaced = Table(
            bootstrap_index=index if table.bootstrap_index else 0,
            tokens_index=index,
            policies_index=index,
            policies={policy.name: policy for policy in policies},
            tokens=by_accessor,
        )
        accessors = yield from _accessors_by_digest(replaced)
        yield from self._machine.replace(index, rest)
        self._set_table(replaced, accessors)
        self._report_restore()

    def _access_index(self, secret_digest: str) -> int:
        table = self._table
        token = table.tokens.get(self._accessors.get(secret_digest, ""))
        self._watches.acl_read(TOKENS, secret_digest or ANONYMOUS)
        if token is not None and token.type == MANAGEMENT:  # It has always seen everything, unless it was updated.
            return token.modify_index if token.modify_index > token.create_index else 0
        for name in with_roles(token.policies if token else (ANONYMOUS,), table.policies):
            self._watches.acl_read(POLICIES, name)
        return max(table.policies_index, token.modify_index if token else 0)  # A deleted policy leaves no other index.

    def _permissions(self, secret_digest: str) -> dict[str, Any]:
        table = self._table
        token = table.tokens.get(self._accessors.get(secret_digest, ""))
        names = token.policies if token else (ANONYMOUS,)
        linked = list(with_roles(names, table.policies))
        policies = [table.policies[name] for name in dict.fromkeys(linked) if name in table.policies]
        rules = {policy.name: policy.rules for policy in policies}
        permissions = {
            "token": token and token.view(),
            "policies": rules,
            "texts": [policy.text for policy in policies],
            "missing": [name for name in linked if name not in rules],
            "changed": max(table.tokens_index, table.policies_index),
            "index": _token_index(token, table) if token else table.tokens_index,
        }
        return permissions | _roles(names, table)

    # Commands

    def _bootstrap(self, index: int, reset_index: int, accessor: str, secret: str, now_ns: int) -> dict[str, Any]:
        bootstrap_index = self._table.bootstrap_index
        if bootstrap_index and reset_index != bootstrap_index:
            return {"result": WRONG_RESET if reset_index else DONE, "index": bootstrap_index}
        if self._exists(accessor, secret):
            return {"result": TAKEN, "index": bootstrap_index}
        self._table.bootstrap_index = index
        token = Token(accessor, secret, "Bootstrap Token", MANAGEMENT, policies=(), is_global=True, create_ns=now_ns)
        return self._store_token(index, replace(token, create_index=index, modify_index=index))

    def _create(self, index: int, *fields: Any) -> dict[str, Any]:
        """Like `_add`, but first remove the tokens that have expired according to the proposing server's clock."""
        now_ns = fields[6]
        for accessor, _, expires_ns in self.token_lifetimes():
            if expires_ns <= now_ns:
                self._remove_token(index, accessor)
        return self._add(index, *fields)

    def _add(self, index: int, *fields: Any) -> dict[str, Any]:
        stamped: Sequence[Any] = (*fields, index, index)
        token = Token(*stamped)
        if len(self._table.tokens) >= MAX_TOKENS:
            return {"result": FULL, "index": index}
        if self._exists(token.accessor, token.secret):
            return {"result": TAKEN, "index": index}
        return self._store_token(index, token)

    def _update(
        self, index: int, accessor: str, name: str, type: str, policies: tuple[str, ...], is_global: bool
    ) -> dict[str, Any]:
        old = self._table.tokens.get(accessor)
        if old is None:
            return {"result": MISSING, "index": index, "missing": [accessor]}
        if old.is_global != is_global:
            return {"result": TOGGLED, "index": index}
        return self._store_token(index, replace(old, name=name, type=type, policies=policies, modify_index=index))

    def _delete(self, index: int, accessors: tuple[str, ...]) -> dict[str, Any]:
        missing = [accessor for accessor in accessors if accessor not in self._table.tokens]
        if missing:
            return {"result": MISSING, "index": index, "missing": missing}
        for accessor in accessors:
            self._remove_token(index, accessor)
        return {"result": OK, "index": index}

    def _put_policy(
        self, index: int, name: str, description: str, text: str, rules: Rules, job: tuple[str, ...] = ()
    ) -> dict[str, Any]:
        policies = self._table.policies
        old = policies.get(name)
        if old is None and len(policies) >= MAX_POLICIES:
            return {"result": FULL, "index": index}
        create_index = old.create_index if old else index
        policies[name] = Policy(name, description, text, rules, create_index=create_index, modify_index=index, job=job)
        self._table.policies_index = index
        self._report_policy(index, policies[name], "Upserted")
        return {"result": OK, "index": index}

    def _delete_policies(self, index: int, names: tuple[str, ...]) -> dict[str, Any]:
        for name in names:
            policy = self._table.policies.pop(name, None)
            if policy is not None:
                self._table.policies_index = index
                self._report_policy(index, policy, "Deleted")
        return {"result": OK, "index": index}

    def _if_unchanged(self, index: int, policies_index: int, change: str, fields: tuple[Any, ...]) -> dict[str, Any]:
        if self._table.policies_index > policies_index:
            return {"result": CHANGED, "index": index}
        return _APPLY[change](self, index, *fields)

    def _exists(self, accessor: str, secret: str) -> bool:
        """Return whether an existing token has this accessor or this secret."""
        return accessor in self._table.tokens or digest(secret) in self._accessors

    def _store_token(self, index: int, token: Token) -> dict[str, Any]:
        self._table.tokens[token.accessor] = token
        self._sorted_tokens = None
        self._accessors[digest(token.secret)] = token.accessor
        self._table.tokens_index = index
        self._report_token(index, token, "Upserted")
        return {"result": OK, "index": index, "token": token.view()}

    def _remove_token(self, index: int, accessor: str) -> None:
        token = self._table.tokens.pop(accessor, None)
        if token is not None:
            self._sorted_tokens = None
            del self._accessors[digest(token.secret)]
            self._table.tokens_index = index
            self._report_token(index, token, "Deleted")

    def _report_restore(self) -> None:
        if self._listener is not None:
            self._listener.replaced()

    def _report_token(self, index: int, token: Token, action: str) -> None:
        self._watches.acl_changed(TOKENS, digest(token.secret))
        self._report(index, TOKENS, action, token.accessor, {**token.view(), "secret": ""})

    def _report_policy(self, index: int, policy: Policy, action: str) -> None:
        self._watches.acl_changed(POLICIES, policy.name)
        if not is_object(policy.name):
            self._report(index, POLICIES, action, policy.name, policy.view())
        for id, role in roles([policy.view()]).items():
            self._report(index, ROLES, action, id, role, (role.name,))

    def _report(
        self, index: int, topic: str, action: str, key: str, content: object, filter_keys: tuple[str, ...] = ()
    ) -> None:
        if self._listener is not None:
            self._listener.changed(Change(index, topic, f"{topic}{action}", key, "", {topic: content}, filter_keys))


def _accessors_by_digest(table: Table) -> Slices[dict[str, str]]:
    """Return a mapping from each secret's digest to its token's accessor."""
    pairs = yield from in_slices(lambda token: (digest(token.secret), token.accessor), list(table.tokens.values()))
    return dict(pairs)


def _has_roles(token: Token) -> bool:
    return any(is_object(name) for name in token.policies)


def _token_index(token: Token, table: Table) -> int:
    """Return the index of the last change to a token, or to the roles whose names are shown with it."""
    return max(token.modify_index, table.policies_index) if _has_roles(token) else token.modify_index


def _roles(names: Iterable[str], table: Table) -> dict[str, Any]:
    """Return the "roles" part of a response, given a token's policy names. It's empty if the token has no roles."""
    linked = [name for name in names if is_object(name)]
    return {"roles": role_names(linked, table.policies)} if linked else {}


_APPLY: Final[Mapping[str, Callable[..., dict[str, Any]]]] = {
    acl_commands.BOOTSTRAP: WithAcl._bootstrap,
    acl_commands.CREATE: WithAcl._create,
    acl_commands.ADD: WithAcl._add,
    acl_commands.UPDATE: WithAcl._update,
    acl_commands.DELETE: WithAcl._delete,
    acl_commands.PUT_POLICY: WithAcl._put_policy,
    acl_commands.PUT_JOB_POLICY: WithAcl._put_policy,
    acl_commands.DELETE_POLICIES: WithAcl._delete_policies,
    acl_commands.IF_UNCHANGED: WithAcl._if_unchanged,
}
