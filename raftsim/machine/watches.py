"""An index of blocking queries by the state that they read, so that a write wakes only the queries that it can affect.

Nothing here knows about commands or queries. The variable table (variable_table.py) and the ACL layer (acl_machine.py)
report their own reads and changes, so a new command or query doesn't have to. A query that read neither of them, such
as a custom state machine's, is woken by every entry. A snapshot or a restore wakes every query (continuity.py).

Invariant: a query's result changes only after it has been woken. A query that reads the table or the ACL layer must
therefore not depend on other state, unless that state only changes together with what it read. A list or a missing
variable also reads SHARED_INDEX, which the server omits for queries that don't wait for it (server/read_requests.py).
The index of a token's access is the one exception. It rises with every policy, but only the token's own wake it.
"""

from collections.abc import Callable
from typing import Any, Final

from raftsim.machine.variable_records import Key
from raftsim.machine.variable_validation import ANY_NAMESPACE

Scope = tuple[str, str, str]  # a part of the state: its kind, namespace, and path

SHARED_INDEX: Final[Scope] = ("index", "", "")  # the index of the last change to any variable
_VARIABLE: Final = "variable"
_PREFIX: Final = "prefix"
_ACL: Final = "acl"
_NAMESPACES: Final[Scope] = ("namespaces", "", "")  # which namespaces contain variables
_UNKNOWN: Final[Scope] = ("unknown", "", "")
_NEVER: Final = 1 << 64  # exceeds every index


class Watches:
    """The waiting queries, by job number. A woken query leaves the index until it's run and added again."""

    def __init__(self) -> None:
        self.woken: dict[int, None] = {}  # in order
        self._reads: list[Scope] | None = None  # set while `run` runs a query
        self._scopes: dict[int, set[Scope]] = {}
        self._waiting: dict[Scope, dict[int, None]] = {}
        self._prefix_lengths: dict[int, int] = {}  # the number of watched prefixes with each length
        self._awaited: dict[int, int] = {}  # the index after which a query is woken, whatever has changed
        self._first_awaited: int = _NEVER

    # Reports from the state

    def variable_read(self, key: Key) -> None:
        if self._reads is not None:
            self._reads.append((_VARIABLE, key[0], key[1]))

    def prefix_read(self, namespace: str, prefix: str) -> None:
        if self._reads is not None:
            self._reads.append((_PREFIX, namespace, prefix))

    def shared_index_read(self) -> None:
        if self._reads is not None:
            self._reads.append(SHARED_INDEX)

    def acl_read(self, table: str = "", key: str = "") -> None:
        """Report a read of one record, of its whole table, or by default, of any ACL state."""
        if self._reads is not None:
            self._reads.append((_ACL, table, key))

    def namespaces_read(self) -> None:
        if self._reads is not None:
            self._reads.append(_NAMESPACES)

    def run_part(self, read: Callable[[tuple[Any, ...]], Any], query: tuple[Any, ...]) -> Any:
        """Run one of several queries that make up a result. If it reports no reads, the others' must not hide that."""
        reads = self._reads
        count = 0 if reads is None else len(reads)
        result = read(query)
        if reads is not None and len(reads) == count:
            reads.append(_UNKNOWN)
        return result

    def are_namespaces_watched(self) -> bool:
        return _NAMESPACES in self._waiting

    def namespaces_changed(self) -> None:
        self._wake_scope(_NAMESPACES)

    def variable_changed(self, key: Key) -> None:
        if not self._waiting:
            return
        namespace, path = key
        self._wake_scope(SHARED_INDEX)
        self._wake_scope((_VARIABLE, namespace, path))
        for length in [length for length in self._prefix_lengths if length <= len(path)]:
            self._wake_scope((_PREFIX, namespace, path[:length]))
            self._wake_scope((_PREFIX, ANY_NAMESPACE, path[:length]))

    def acl_changed(self, table: str = "", key: str = "") -> None:
        self._wake_scope((_ACL, table, ""))
        self._wake_scope((_ACL, table, key))

    def state_replaced(self) -> None:
        self._wake(list(self._scopes))

    # Calls from the server

    def run(self, read: Callable[[tuple[Any, ...]], Any], query: tuple[Any, ...]) -> tuple[Any, set[Scope]]:
        """Return the result of `read(query)`, and the parts of the state that it depends on."""
        reads: list[Scope] = []
        self._reads = reads
        try:
            result = read(query)
        finally:
            self._reads = None
        return result, set(reads or [_UNKNOWN])

    def add(self, number: int, scopes: set[Scope]) -> None:
        """Wake a query at the next change in `scopes`."""
        self.remove(number)
        self._scopes[number] = scopes
        for scope in sorted(scopes):
            if scope not in self._waiting:
                self._waiting[scope] = {}
                self._count_prefix(scope, 1)
            self._waiting[scope][number] = None

    def await_index(self, number: int, index: int) -> None:
        """Also wake a query that was just added as soon as an entry after `index` is applied."""
        self._awaited[number] = index
        self._first_awaited = min(self._first_awaited, index)

    def remove(self, number: int) -> None:
        self.woken.pop(number, None)
        self._awaited.pop(number, None)
        for scope in self._scopes.pop(number, ()):
            del self._waiting[scope][number]
            if not self._waiting[scope]:
                del self._waiting[scope]
                self._count_prefix(scope, -1)

    def applied(self, index: int) -> None:
        """Record that more entries have been applied, up to `index`."""
        self._wake_scope(_UNKNOWN)
        if index > self._first_awaited:
            self._wake([number for number, awaited in self._awaited.items() if index > awaited])
            self._first_awaited = min(self._awaited.values(), default=_NEVER)

    def _wake_scope(self, scope: Scope) -> None:
        if scope in self._waiting:
            self._wake(list(self._waiting[scope]))

    def _wake(self, numbers: list[int]) -> None:
        for number in numbers:
            self.remove(number)
            self.woken[number] = None

    def _count_prefix(self, scope: Scope, change: int) -> None:
        kind, _, prefix = scope
        if kind == _PREFIX:
            count = self._prefix_lengths.pop(len(prefix), 0) + change
            if count:
                self._prefix_lengths[len(prefix)] = count
