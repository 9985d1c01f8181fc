"""Decode the log entries, state, and members in a server's data directory, without contacting the server.

Nothing is locked or modified, so the server may be stopped or running. The results include uncommitted entries, because
the disk doesn't record which entries are committed.
"""

from base64 import b64encode
from dataclasses import asdict
from pathlib import Path
from typing import Any, Final, NamedTuple

import msgpack

from raftsim.base.errors import Failure, failing
from raftsim.machine import continuity
from raftsim.machine.acl_commands import describe
from raftsim.machine.acl_machine import WithAcl
from raftsim.machine.autopilot_config import AUTOPILOT, WithAutopilot
from raftsim.machine.base import run_to_completion
from raftsim.machine.class_defaults import INITIAL_STATE
from raftsim.machine.continuity import WithContinuity
from raftsim.machine.replicated_config import ConfigKind
from raftsim.machine.scheduler_config import SCHEDULER
from raftsim.machine.sessions import Sessions
from raftsim.machine.variables import Variables
from raftsim.raft.config import Config
from raftsim.raft.log import COMMAND, RESTORE_STEP, Entry, SnapshotMeta
from raftsim.server.operator_restore import RestoreBuffer
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.files import OsDirectory
from raftsim.server.storage.inspection import Inspection, inspect
from raftsim.server.storage.layout import SNAPSHOTS
from raftsim.server.storage.snapshots import Snapshots

_FIELDS: Final = {
    "put": ("Namespace", "Path", "Items", "CheckIndex", "Time"),
    "delete": ("Namespace", "Path", "CheckIndex"),
}
# Prefixes of the commands that don't target the variable store.
_ACL: Final = b"\xc1acl"
_AUTOPILOT: Final = b"\xc1autopilot"
_SCHEDULER: Final = b"\xc1scheduler"
_SESSION: Final = b"\xc1"  # a client session command
_VOTER, _NONVOTER = 0, 1  # the suffrage values in Nomad's logs


class Member(NamedTuple):
    """A server in the Raft configuration."""

    id: str
    address: str
    voter: bool


def inspect_data_directory(path: Path) -> Inspection:
    """Read the log and snapshots from a data directory or one of its subdirectories. Raises Failure."""
    with failing(StorageError, "failed to open raft logs"):
        return inspect(_server_directory(path))


def _server_directory(path: Path) -> Path:
    candidates = [path / "server", path, *([path.parent] if path.name == "raft" else [])]
    for candidate in candidates:
        if (candidate / "raft" / "wal").is_dir():
            return candidate
    raise Failure(f"no raft store (raft.db or wal/) found in {path}")


def entry_contents(entry: Entry) -> dict[str, Any]:
    """Return an entry's command type and body, omitting whichever is empty. Raises ValueError."""
    if not isinstance(entry.data, bytes):
        return {"Body": _configuration(entry.data)}
    if not entry.data:
        return {}
    if entry.kind == RESTORE_STEP:
        return {"Bytes": len(entry.data)}
    if entry.data.startswith(_ACL):
        return {"CommandType": "acl", "Body": describe(entry.data)}  # omits token secrets
    if entry.data.startswith(_AUTOPILOT):
        return {"CommandType": "autopilot", "Body": _config_command(AUTOPILOT, entry.data)}
    if entry.data.startswith(_SCHEDULER):
        return {"CommandType": "scheduler", "Body": _config_command(SCHEDULER, entry.data)}
    if entry.data.startswith(continuity.PREFIX):
        min_index, same_history = continuity.decode_prepare_restore(entry.data)
        return {"CommandType": "restore", "Body": {"MinIndex": min_index, "SameHistory": same_history}}
    if entry.data.startswith(continuity.RECOVERY_PREFIX):
        recoveries, time_us = continuity.decode_recovery(entry.data)
        return {"CommandType": "recovery", "Body": {"Recoveries": recoveries, "MinIndex": time_us}}
    if entry.data.startswith(INITIAL_STATE):
        return {"CommandType": "initial", "Bytes": len(entry.data) - len(INITIAL_STATE)}
    if entry.data.startswith(_SESSION):
        return {"CommandType": "session", "Body": _plain(_unpacked(entry.data.removeprefix(_SESSION)))}
    match _unpacked(entry.data):
        case [str(name), *rest]:
            fields = _FIELDS.get(name, ())
            body = dict(zip(fields, rest, strict=True)) if len(fields) == len(rest) else rest
            return {"CommandType": name, "Body": _plain(body)}
        case other:
            return {"Body": _plain(other)}


def _config_command(kind: ConfigKind[Any], command: bytes) -> dict[str, Any]:
    cas, config = kind.decode(command)
    return {**asdict(config), "CheckIndex": cas}


def _unpacked(data: bytes) -> Any:
    try:
        return msgpack.unpackb(data)
    except ValueError, msgpack.UnpackException:
        raise ValueError("the command isn't valid MessagePack, so its body is omitted") from None


def _plain(value: Any) -> Any:
    """Convert `value` to JSON data. Bytes are decoded if they hold a nested command, and base64-encoded otherwise."""
    if isinstance(value, dict):
        return {str(key): _plain(inner) for key, inner in value.items()}
    if isinstance(value, list):
        return [_plain(inner) for inner in value]
    if isinstance(value, bytes):
        try:
            return _plain(_unpacked(value))
        except ValueError:
            return b64encode(value).decode()
    return value


def _configuration(config: Config) -> dict[str, Any]:
    servers = [
        {"Suffrage": _VOTER if config.is_voter(server.id) else _NONVOTER, "ID": server.id, "Address": server.address}
        for server in config.servers
    ]
    return {"Servers": servers, **({"Outgoing": list(config.outgoing)} if config.joint else {})}


def state_at(inspection: Inspection, last_index: int) -> dict[str, Any]:
    """Replay the log up to `last_index` and return the variables as JSON data. Raises Failure."""
    variables = Variables()
    configs = WithAutopilot(Sessions(variables))
    machine = WithContinuity(WithAcl(configs), variables, configs=configs)
    restored = inspection.restored
    base = 0
    usable = [meta for meta, _ in inspection.snapshots if restored.base_index <= meta.index <= last_index]
    if usable:
        base = usable[-1].index
        try:
            run_to_completion(machine.restore(_snapshot(inspection, usable[-1])))
        except ValueError:  # an old snapshot that predates sessions
            run_to_completion(variables.restore(_snapshot(inspection, usable[-1])))
    elif restored.base_index:
        raise Failure(f"can't rebuild the state at index {last_index}: the entries it needs are no longer in the log")
    entries = restored.entries[base - restored.base_index : last_index - restored.base_index]
    staging = RestoreBuffer(machine)
    for index, entry in enumerate(entries, base + 1):
        if entry.kind == RESTORE_STEP:
            staging.apply(index, entry)
        elif entry.kind == COMMAND and isinstance(entry.data, bytes):
            machine.apply(index, entry.data)
    keys = [(variable["Namespace"], variable["Path"]) for variable in variables.query(("list", "*", ""))["variables"]]
    return {"Index": last_index, "Variables": [variables.query(("get", *key))["variable"] for key in keys]}


def stored_members(inspection: Inspection) -> list[Member]:
    """Return the members of the latest configuration in the log or the snapshot. Raises Failure."""
    config = inspection.latest_config
    if not config.servers:
        raise Failure(f"{inspection.path}: no Raft configuration found, so the members are unknown")
    return [
        Member(server.id, server.address, voter=server.id in config.voters)
        for server in config.servers
        if server.id in config.voters + config.learners + config.learners_next
    ]


def _snapshot(inspection: Inspection, meta: SnapshotMeta) -> list[bytes]:
    try:
        return list(Snapshots(OsDirectory(Path(inspection.path).parent / SNAPSHOTS, make=False)).load(meta))
    except (StorageError, OSError) as error:
        raise Failure(f"failed to read the snapshot at index {meta.index}: {error}") from error
