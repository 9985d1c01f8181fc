"""Token and policy records, and their snapshot format.

The format is a sequence of frames, each consisting of PREFIX, a length, and MessagePack objects. The first object is a
header with the format version, the `Table` indexes, and the number of policies. It's followed by every policy, sorted
by name, and then every token, sorted by accessor. Each record is a tuple of its fields. The inner state machine's state
comes after the last frame.

Equal states produce identical bytes. If the ACL state has never changed, there are no frames.
"""

import hashlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import astuple, dataclass, field
from itertools import chain
from typing import Any, Final, NotRequired, TypedDict

import msgpack

from raftsim.machine.acl_policy import Rules, is_rules
from raftsim.machine.base import Slices, take_bytes
from raftsim.machine.record_reader import RecordReader

SLICE: Final = 256  # records per slice
POLICY_SLICE: Final = 8  # A policy can be hundreds of times as large as a token.
PREFIX: Final = b"\xc1acl"  # neither MessagePack data nor a session command can start with this
CLIENT: Final = "client"
MANAGEMENT: Final = "management"

_FORMAT: Final = 1
_LENGTH_BYTES: Final = 4
_FRAME_BYTES: Final = 1 << 20
_MAX_FRAME_BYTES: Final = 4 << 20
_RECORD_VALUES: Final = 1 << 20  # A stored policy can fill a frame with repeated capabilities, at five bytes each.
_HASH_BYTES: Final = 32


class TokenData(TypedDict):
    """A `Token` as plain data, which is how queries, commands, and events report it."""

    accessor: str
    secret: str
    name: str
    type: str
    policies: Sequence[str]
    is_global: bool
    create_ns: int
    expires_ns: int
    ttl_ns: int
    create_index: int
    modify_index: int
    hash: bytes


class PolicyData(TypedDict):
    """A `Policy` as plain data, which is how queries, commands, and events report it."""

    name: str
    description: str
    text: str
    create_index: int
    modify_index: int
    hash: bytes
    job: NotRequired[Sequence[str]]


@dataclass(frozen=True, slots=True)
class Token:
    """An ACL token.

    Times are in Unix nanoseconds. `expires_ns` is 0 if the token never expires, and `ttl_ns` is 0 if no TTL was
    requested.
    """

    accessor: str
    secret: str
    name: str
    type: str
    policies: tuple[str, ...]
    is_global: bool
    create_ns: int
    expires_ns: int = 0
    ttl_ns: int = 0
    create_index: int = 0  # 0 until the token is stored
    modify_index: int = 0

    def view(self) -> TokenData:
        """Return the token as plain data, with a 32-byte `hash` of its name and permissions."""
        return {
            "accessor": self.accessor,
            "secret": self.secret,
            "name": self.name,
            "type": self.type,
            "policies": list(self.policies),
            "is_global": self.is_global,
            "create_ns": self.create_ns,
            "expires_ns": self.expires_ns,
            "ttl_ns": self.ttl_ns,
            "create_index": self.create_index,
            "modify_index": self.modify_index,
            "hash": _hash((self.name, self.type, self.policies, self.is_global)),
        }


@dataclass(frozen=True, slots=True)
class Policy:
    """An ACL policy. `text` is the source of its rules, and `rules` is the parsed form (acl_policy.py).

    `job` is the namespace, job, group, and task that the policy is attached to, or is empty. It's only reported.
    """

    name: str
    description: str
    text: str
    rules: Rules
    create_index: int
    modify_index: int
    job: tuple[str, ...] = ()
    hash: bytes = field(init=False)  # computed once, because a list of policies would otherwise hash up to 64 MiB

    def __post_init__(self) -> None:
        object.__setattr__(self, "hash", _hash((self.name, self.description, self.text, *self.job)))

    def row(self) -> tuple[Any, ...]:
        """Return the fields that a snapshot stores."""
        row = self.name, self.description, self.text, self.rules, self.create_index, self.modify_index
        return (*row, self.job) if self.job else row

    def view(self) -> PolicyData:
        """Return the policy as plain data, with a `hash` and without the parsed rules."""
        view: PolicyData = {
            "name": self.name,
            "description": self.description,
            "text": self.text,
            "create_index": self.create_index,
            "modify_index": self.modify_index,
            "hash": self.hash,
        }
        if self.job:
            view["job"] = self.job
        return view


class Views(Sequence[Any]):  # noqa: PLW1641 - a list has no hash
    """A lazy sequence of record views.

    Each view is built when it's accessed, because building them all up front is slow when there are many tokens.
    """

    def __init__(self, records: Sequence[Token | Policy]) -> None:
        self._records = records

    def __len__(self) -> int:
        return len(self._records)

    def __getitem__(self, index: Any) -> Any:
        selected = self._records[index]
        return Views(selected) if isinstance(selected, Sequence) else selected.view()

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Sequence) and list(self) == list(other)


@dataclass(slots=True)
class Table:
    """All tokens and policies.

    The three indexes identify the last entries that created a bootstrap token, changed a token, and changed a policy.
    """

    bootstrap_index: int = 0
    tokens_index: int = 0
    policies_index: int = 0
    policies: dict[str, Policy] = field(default_factory=dict)  # by name
    tokens: dict[str, Token] = field(default_factory=dict)  # by accessor

    @property
    def indexes(self) -> tuple[int, int, int]:
        return self.bootstrap_index, self.tokens_index, self.policies_index


def digest(secret: str) -> str:
    """Return the lookup key for a token's secret.

    Secrets are never compared directly, so response times don't reveal anything about them.
    """
    return hashlib.sha256(secret.encode("utf-8", "surrogateescape")).hexdigest()


def pack_table(table: Table) -> Iterator[bytes]:
    """Yield a table's frames, or nothing if it's empty. The table must not change until the iterator is exhausted."""
    if table == Table():
        return
    frame = bytearray(msgpack.packb((_FORMAT, *table.indexes, len(table.policies))))
    policies = (table.policies[name].row() for name in sorted(table.policies))
    tokens = (astuple(table.tokens[accessor]) for accessor in sorted(table.tokens))
    for row in chain(policies, tokens):
        frame += msgpack.packb(row)
        if len(frame) >= _FRAME_BYTES:
            yield _framed(frame)
            frame.clear()
    if frame:
        yield _framed(frame)


def unpack_table(state: Iterable[bytes]) -> Slices[tuple[Table, Iterator[bytes]]]:
    """Unpack the table in slices, and return it along with the rest of the state.

    Raises ValueError if a frame is invalid.
    """
    rest = iter(state)
    header_size = len(PREFIX) + _LENGTH_BYTES
    builder = _TableBuilder()
    leftover: list[bytes] = []
    while True:
        pieces = take_bytes(chain(leftover, rest), header_size)
        buffer = b"".join(pieces)
        if not buffer.startswith(PREFIX):
            return builder.finish(), chain(pieces, rest)
        size = int.from_bytes(buffer[len(PREFIX) : header_size], "big")
        if size > _MAX_FRAME_BYTES:
            raise ValueError("invalid ACL state: a frame is too long")
        if not size:  # A small archive could hold millions of these, and each takes a slice.
            raise ValueError("invalid ACL state: a frame is empty")
        buffer += b"".join(take_bytes(rest, header_size + size - len(buffer)))
        if len(buffer) < header_size + size:
            raise ValueError("truncated ACL state")
        yield from builder.add_frame(buffer[header_size : header_size + size])
        leftover = [buffer[header_size + size :]]
        yield


def _framed(frame: bytearray) -> bytes:
    return PREFIX + len(frame).to_bytes(_LENGTH_BYTES, "big") + bytes(frame)


class _TableBuilder:
    """Builds a table from frames, and validates each record before it decodes the next one."""

    def __init__(self) -> None:
        self._table = Table()
        self._policy_count: int | None = None  # None until the header is read
        self._secrets: set[str] = set()

    def add_frame(self, frame: bytes) -> Slices[None]:
        reader = RecordReader("ACL", max_bytes=_MAX_FRAME_BYTES, max_values=_RECORD_VALUES)
        for row in reader.read(frame):
            policies, tokens = self._table.policies, self._table.tokens
            if self._policy_count is None:
                self._table, self._policy_count = _header(row)
            elif len(policies) < self._policy_count:
                policy = _policy(row)
                yield from _insert(policies, policy.name, policy, POLICY_SLICE)
            else:
                token = _token(row)
                if token.secret in self._secrets:
                    raise ValueError("invalid ACL state: two tokens have the same secret")
                self._secrets.add(token.secret)
                yield from _insert(tokens, token.accessor, token, SLICE)
        reader.finish()

    def finish(self) -> Table:
        count, found = self._policy_count or 0, len(self._table.policies)
        if found != count:
            raise ValueError(f"invalid ACL state: the header's policy count is {count}, but found {found}")
        return self._table


def _insert[T](records: dict[str, T], key: str, record: T, slice_size: int) -> Slices[None]:
    if key in records:
        raise ValueError("invalid ACL state: duplicate policy name or token accessor")
    if records and len(records) % slice_size == 0:
        yield
    records[key] = record


def _header(row: Any) -> tuple[Table, int]:
    """Return an empty table with the header's indexes, and the number of policies."""
    match row:
        case (format, int(bootstrap_index), int(tokens_index), int(policies_index), int(count)) if format == _FORMAT:
            return Table(bootstrap_index, tokens_index, policies_index), count
    raise ValueError(f"invalid ACL state: expected format {_FORMAT}")


def _policy(row: Any) -> Policy:
    kinds = (str, str, str, dict, int, int)
    has_valid_fields = is_row(row, kinds) or (is_row(row, (*kinds, tuple)) and is_job(row[-1]))
    if not has_valid_fields or not is_rules(row[3]):
        raise ValueError("malformed policy record")
    return Policy(*row)


def is_job(job: tuple[Any, ...]) -> bool:
    return is_row(job, (str, str, str, str))


def _token(row: Any) -> Token:
    kinds = (str, str, str, str, tuple, bool, int, int, int, int, int)
    if not is_row(row, kinds) or row[3] not in (CLIENT, MANAGEMENT) or any(type(name) is not str for name in row[4]):
        raise ValueError("malformed token record")
    return Token(*row)


def in_slices[S, T](make: Callable[[S], T], values: Sequence[S], size: int = SLICE) -> Slices[list[T]]:
    """Call `make` on each value, working in slices of `size` values, and return the results."""
    results = []
    for first in range(0, len(values), size):
        if first:
            yield
        results += [make(value) for value in values[first : first + size]]
    return results


def is_row(row: Any, kinds: tuple[type, ...]) -> bool:
    """Return whether `row` is a tuple whose items have exactly these types."""
    return type(row) is tuple and tuple(map(type, row)) == kinds


def _hash(hashed_fields: tuple[Any, ...]) -> bytes:
    return hashlib.blake2b(msgpack.packb(hashed_fields), digest_size=_HASH_BYTES).digest()
