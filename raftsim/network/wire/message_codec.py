"""Encodes each message between servers as a msgpack tuple in a frame.

Tags and field order are part of the protocol. New fields can be appended (see `Form.later`). A new message type is only
sent to servers that support the PEER_PROTOCOL version that introduced it (see `server/rolling_upgrades.py`).
"""

from typing import Any, Final

from raftsim.machine.decoder import peek_tag
from raftsim.machine.value_count import MAX_VALUES
from raftsim.network.addresses import endpoint
from raftsim.network.wire.frames import frame
from raftsim.network.wire.packing import pack, unpack, unpack_with_body
from raftsim.network.wire.records import (
    DATA,
    FLAG,
    ID,
    NUMBER,
    OPTIONAL_NUMBER,
    OPTIONAL_TEXT,
    PLAIN,
    ROW,
    SECONDS,
    TEXT,
    Family,
    Field,
    Form,
    one_of,
    optional,
    rows_of,
)
from raftsim.raft import messages
from raftsim.raft.entry_serialization import entry_from_plain, entry_to_plain, meta_from_plain, meta_to_plain
from raftsim.raft.errors import ProtocolViolation
from raftsim.raft.log import COMMAND, INCARNATIONS, Entry, SnapshotMeta
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.server import requests
from raftsim.server.history import History
from raftsim.server.peer_messages import (
    OLDEST_STORED_PROTOCOL,
    CommitProbe,
    Known,
    MemberInfo,
    PeerInfo,
    PeerMessage,
    Ping,
    Probe,
)
from raftsim.server.requests import OK, REFUSED, UNKNOWN, Outcome, Request
from raftsim.server.roster import LEAVING, MAX_SEEN, PRUNED


def _read_address(value: Any) -> str:
    address: str = TEXT.read(value)
    try:
        endpoint(address)
    except ValueError as error:
        raise ProtocolViolation(f"malformed hello: {error}") from None
    return address


ADDRESS: Final = Field(_read_address)

INFOS: Final = Family[PeerInfo](
    "a server description",
    Form(
        1,
        PeerInfo,
        ID,
        TEXT,
        ADDRESS,
        NUMBER,
        TEXT,
        TEXT,
        NUMBER,
        TEXT,
        FLAG,
        later=(OLDEST_STORED_PROTOCOL, "", False),
    ),
)
INFO: Final = Field(INFOS.from_plain, INFOS.to_plain)
_HISTORIES: Final = Family[History]("a history", Form(1, History, ID, NUMBER))
HISTORY: Final = optional(Field(_HISTORIES.from_plain, _HISTORIES.to_plain))
_MARK: Final = one_of("a member status", "", LEAVING, PRUNED)
_KNOWN: Final = Family[Known]("a member record", Form(1, Known, INFO, _MARK, NUMBER))
KNOWN: Final = rows_of(Field(_KNOWN.from_plain, _KNOWN.to_plain), MAX_SEEN, f"more than {MAX_SEEN} servers")
_PROBES: Final = Family[Probe](
    "a probe", Form(1, Probe, ID, ID, NUMBER, NUMBER, SECONDS, TEXT, FLAG, TEXT, optional(ADDRESS))
)
_PROBE: Final = optional(Field(_PROBES.from_plain, _PROBES.to_plain))
_SILENT: Final = rows_of(ID, MAX_SEEN, f"more than {MAX_SEEN} servers")


def _read_incarnation(plain: Any) -> int:
    """Read an incarnation that has to fit in the identity file."""
    incarnation: int = NUMBER.read(plain)
    if incarnation > INCARNATIONS:
        raise ProtocolViolation(f"expected an incarnation of at most {INCARNATIONS}")
    return incarnation


INCARNATION: Final = Field(_read_incarnation)


def _read_entries(plain: Any) -> list[Entry]:
    if type(plain) is not tuple:
        raise ProtocolViolation("expected a list of entries")
    # Most batches have only commands, and checking them inline takes half the time.
    try:
        commands = [
            Entry(term, kind, data)
            for term, kind, data in plain
            if type(term) is type(kind) is int and term >= 0 and kind == COMMAND and type(data) is bytes
        ]
    except TypeError, ValueError:
        commands = []
    return commands if len(commands) == len(plain) else [entry_from_plain(entry) for entry in plain]


def _read_meta(plain: Any) -> SnapshotMeta:
    meta = meta_from_plain(plain)
    for number in (meta.index, meta.term, meta.config_index):
        NUMBER.read(number)  # `meta_from_plain` accepts numbers that are too large to increment
    return meta


def _read_changes(plain: Any) -> tuple[tuple[str, str, str], ...]:
    for change in ROW.read(plain):
        match change:
            case (str(op), str(id), str(address)) if op in (VOTER, LEARNER, REMOVE) and (id or address):
                continue
        raise ProtocolViolation("expected a membership change")
    changes: tuple[tuple[str, str, str], ...] = plain
    return changes


ENTRIES: Final = Field(_read_entries, lambda entries: [entry_to_plain(entry) for entry in entries])
META: Final = Field(_read_meta, meta_to_plain)
CHANGES: Final = Field(_read_changes)
OUTCOME_KIND: Final = one_of("an outcome kind", OK, REFUSED, UNKNOWN)

_QUERY_TAG: Final = 2
_RELAY_TAG: Final = 5
_RELAY_REPLY_TAG: Final = 6

REQUESTS: Final = Family[Request](
    "a request",
    Form(1, requests.Command, DATA),
    Form(_QUERY_TAG, requests.Query, ROW, FLAG, OPTIONAL_NUMBER, SECONDS, unsent=("data_only",)),
    Form(3, requests.ReadMembership, FLAG),
    Form(4, requests.RemovePeer, OPTIONAL_TEXT, OPTIONAL_TEXT),
    Form(5, requests.ChangeMembership, CHANGES, TEXT),
    Form(6, requests.TransferLeadership, OPTIONAL_TEXT, OPTIONAL_TEXT),
    Form(7, requests.ReadIndex),
    Form(8, requests.ReadStatus, FLAG, unsent=("probe",)),
    Form(9, requests.RestoreStep, DATA),
    # 0.6.0 reads a fifth field of a Join as a flag.
    Form(10, requests.Join, ID, ADDRESS, TEXT, OPTIONAL_NUMBER),
    Form(11, requests.RenewLock, TEXT, TEXT, TEXT),
)
OUTCOMES: Final = Family[Outcome]("an outcome", Form(1, Outcome, OUTCOME_KIND, PLAIN, TEXT, PLAIN, FLAG))

REQUEST: Final = Field(REQUESTS.from_plain, REQUESTS.to_plain)
OUTCOME: Final = Field(OUTCOMES.from_plain, OUTCOMES.to_plain)

MESSAGES: Final = Family[PeerMessage](
    "a message",
    Form(1, messages.Vote, NUMBER, ID, ID, NUMBER, NUMBER, FLAG, FLAG, NUMBER),
    Form(2, messages.VoteReply, NUMBER, ID, ID, FLAG, FLAG, TEXT, NUMBER, NUMBER),
    Form(
        3,
        messages.Append,
        NUMBER,
        ID,
        ID,
        NUMBER,
        NUMBER,
        ENTRIES,
        NUMBER,
        NUMBER,
        OPTIONAL_NUMBER,
        FLAG,
    ),
    Form(
        4,
        messages.AppendReply,
        NUMBER,
        ID,
        ID,
        FLAG,
        NUMBER,
        NUMBER,
        NUMBER,
        NUMBER,
        NUMBER,
        FLAG,
        OPTIONAL_NUMBER,
    ),
    Form(_RELAY_TAG, requests.Relay, ID, ID, NUMBER, REQUEST),
    Form(_RELAY_REPLY_TAG, requests.RelayReply, ID, ID, NUMBER, OUTCOME),
    Form(7, messages.Install, NUMBER, ID, ID, META, NUMBER, DATA, FLAG, NUMBER, DATA),
    Form(
        8,
        messages.InstallReply,
        NUMBER,
        ID,
        ID,
        NUMBER,
        NUMBER,
        FLAG,
        NUMBER,
        NUMBER,
        NUMBER,
        OPTIONAL_NUMBER,
    ),
    Form(9, messages.TimeoutNow, NUMBER, ID, ID),
    Form(10, messages.IncarnationCheck, NUMBER, ID, ID, NUMBER, NUMBER, FLAG, FLAG),
    Form(11, Ping, ID, ID, _PROBE, _SILENT),
    Form(12, MemberInfo, ID, ID, KNOWN),
    Form(13, CommitProbe, ID, ID, TEXT, SECONDS, SECONDS, TEXT),
)

_QUERY_PATH: Final = (4, 1)  # the position of `Query.query` in a Relay
_RESULT_PATH: Final = (4, 2)  # the position of `Outcome.value` in a RelayReply


def encode(message: PeerMessage) -> bytes:
    """Encode a message as a complete frame."""
    return frame(pack(MESSAGES.to_plain(message)))


def decode(payload: bytes, limit_queries: bool = False) -> PeerMessage:
    """Decode a message from a frame's payload. Raises ProtocolViolation if the payload is malformed in any way.

    With `limit_queries`, a relayed query with too many values becomes the empty query.
    """
    if len(payload) > MAX_VALUES:
        tag = peek_tag(payload, ())
        if tag == _RELAY_REPLY_TAG:
            return unpack_with_body(payload, MESSAGES.from_plain, _RESULT_PATH)
        if tag == _RELAY_TAG and peek_tag(payload, _QUERY_PATH[:-1]) == _QUERY_TAG:
            return unpack_with_body(payload, MESSAGES.from_plain, _QUERY_PATH, limit_queries)
    return MESSAGES.from_plain(unpack(payload))
