"""Convert entries, configurations, and snapshot metadata to and from plain tuples, for the disk and the network.

The `*_from_plain` functions validate their input and raise ProtocolViolation if it's malformed. Fields that were added
in later releases (founder flags, incarnations, returning members, and removals) are omitted when empty. This keeps old
logs readable and gives every value exactly one encoding.
"""

from typing import Any

from raftsim.raft.config import Config, ConfigError, Removal, Server, check
from raftsim.raft.errors import ProtocolViolation
from raftsim.raft.log import COMMAND, CONFIG, INCARNATIONS, NOOP, RESTORE_STEP, Entry, HardState, SnapshotMeta

Plain = tuple[Any, ...]
_WITH_BYTES = (COMMAND, NOOP, RESTORE_STEP)


def entry_to_plain(entry: Entry) -> Plain:
    data = entry.data
    return (entry.term, entry.kind, config_to_plain(data) if isinstance(data, Config) else data)


def entry_from_plain(plain: object) -> Entry:
    # Check types and lengths directly. Pattern matching is too slow when a restart reads a million entries.
    if type(plain) is tuple and len(plain) == 3:
        term, kind, data = plain
        if type(term) is int and term >= 0 and type(kind) is int:
            if type(data) is bytes and kind in _WITH_BYTES:
                return Entry(term, kind, data)
            if kind == CONFIG:
                return Entry(term, CONFIG, config_from_plain(data))
    raise ProtocolViolation("malformed log entry")


def config_to_plain(config: Config) -> Plain:
    groups = (config.voters, config.outgoing, config.learners, config.learners_next)
    removed = tuple((removal.id, removal.index, removal.cause, removal.join_id) for removal in config.removed)
    later: list[Plain] = [config.returning, removed]
    while later and not later[-1]:
        later.pop()
    return (*groups, config.auto_leave, tuple(map(_server_to_plain, config.servers)), *later)


def config_from_plain(plain: object) -> Config:
    match plain:
        case (voters, outgoing, learners, learners_next, bool(auto_leave), tuple(servers), *later) if (
            len(later) <= 2 and () not in later[-1:]
        ):
            returning, removed = [*later, (), ()][:2]
            members = tuple(map(_server_from_plain, servers))
            groups = (_ids(voters), _ids(outgoing), _ids(learners), _ids(learners_next))
            try:
                return check(Config(*groups, auto_leave, members, _ids(returning), _removals_from_plain(removed)))
            except ConfigError as error:
                raise ProtocolViolation(f"malformed configuration: {error}") from None
    raise ProtocolViolation("malformed configuration")


def meta_to_plain(meta: SnapshotMeta) -> Plain:
    return (meta.index, meta.term, config_to_plain(meta.config), meta.config_index)


def meta_from_plain(plain: object) -> SnapshotMeta:
    match plain:
        case (int(index), int(term), config, int(config_index)) if (
            0 <= config_index <= index and index > 0 and term >= 0
        ):
            return SnapshotMeta(index, term, config_from_plain(config), config_index)
    raise ProtocolViolation("malformed snapshot metadata")


def hard_to_plain(hard: HardState) -> Plain:
    return (hard.term, hard.vote, True) if hard.founder else (hard.term, hard.vote)


def hard_from_plain(plain: object) -> HardState:
    match plain:
        case (int(term), str() | None as vote) if term >= 0:
            return HardState(term, vote)
        case (int(term), str() | None as vote, True) if term >= 0:
            return HardState(term, vote, founder=True)
    raise ProtocolViolation("malformed hard state (term and vote)")


def _server_to_plain(server: Server) -> Plain:
    if server.incarnation:
        return (server.id, server.address, server.incarnation)
    return (server.id, server.address)


def _server_from_plain(plain: object) -> Server:
    match plain:
        case (str(id), str(address)):
            return Server(id, address)
        case (str(id), str(address), int(incarnation)) if 0 < incarnation <= INCARNATIONS:
            return Server(id, address, incarnation)
    raise ProtocolViolation("malformed cluster member")


def _removals_from_plain(plain: object) -> tuple[Removal, ...]:
    if isinstance(plain, tuple):
        return tuple(map(_removal_from_plain, plain))
    raise ProtocolViolation("malformed list of removals")


def _removal_from_plain(plain: object) -> Removal:
    match plain:
        case (str(id), int(index), str(cause), str(join_id)) if index > 0:
            return Removal(id, index, cause, join_id)
    raise ProtocolViolation("malformed removal")


def _ids(plain: object) -> tuple[str, ...]:
    if isinstance(plain, tuple) and all(isinstance(id, str) for id in plain):
        return plain
    raise ProtocolViolation("malformed list of IDs")
