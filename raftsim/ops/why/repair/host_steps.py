"""The steps that act on processes and disks. Only a local cluster's steps have commands."""

import json
import shlex
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from raftsim.base.phrases import listed
from raftsim.ops.why.commands import cluster_command
from raftsim.ops.why.findings import Action, Step
from raftsim.ops.why.repair.inventory import Presence, Replica
from raftsim.products.observation import LocalProcess

_ACTIONS: Final = {"restart": Action.START, "resume": Action.RESUME, "stop": Action.STOP}


def names(replicas: Sequence[Replica], conjunction: str = "and") -> str:
    return listed(sorted(replica.name for replica in replicas), conjunction)


def bring_back(replica: Replica, condition: str = "") -> Iterator[Step]:
    name, process = replica.name, replica.process
    if replica.presence is Presence.PAUSED:
        yield _node_step(f"Resume {name}" if process else f"Resume or restart {name}'s process", "resume", replica)
        return
    if process and process.rejected_file:
        command = shlex.join(["mv", process.rejected_file, f"{process.rejected_file}.rejected"])
        yield Step(
            f"Move aside the file that {name} rejected",
            command,
            condition=condition,
            servers=replica.keys,
            action=Action.COMMAND,
        )
        description = f"Start {name}"
    elif process and process.taken_address:
        description = f"Stop the program that's listening on {process.taken_address}, and start {name}"
    elif process:
        description = f"Fix the error that stopped {name}, and start it" if process.stop_reason else f"Start {name}"
    elif replica.presence is Presence.DOWN:
        description = f"Start {name} with its existing data. If it exits again, check its log"
    else:
        description = f"Check that {name} is running and that its network works"
    yield _node_step(description, "restart", replica, condition)


def withdraw_peers(replica: Replica, path: str) -> Step:
    description = f"Move aside {replica.name}'s peers.json, which would force a recovery when {replica.name} starts"
    return replace(_step(description, [replica], shlex.join(["mv", path, f"{path}.unused"])), action=Action.COMMAND)


def restore_links(replicas: Sequence[Replica]) -> Step:
    process = next((replica.process for replica in replicas if replica.process), None)
    if process:
        return _step("Heal the network", replicas, cluster_command(process, "heal"))
    between = names(replicas) if replicas[1:] else f"{names(replicas)} and the other servers"
    return _step(f"Check the network, firewalls, and DNS between {between}, in both directions", replicas)


def check_disks(replicas: Sequence[Replica]) -> Iterator[Step]:
    """Check the servers that will have the only copies. An idle server doesn't notice that its disk has failed."""
    if remote := [replica for replica in replicas if not replica.process]:
        yield _step(f"Check that {names(remote)} can write to disk", remote)


def stop_history(holders: Sequence[Replica], condition: str) -> Iterator[Step]:
    """Yield the steps that keep these servers from electing a leader. They keep their data."""
    reason = "so that the separate history can't accept more writes"
    running = [replica for replica in holders if replica.presence is not Presence.DOWN]
    yield from (_node_step(f"Stop {one.name}, {reason}", "stop", one, condition) for one in running if one.process)
    if remote := [replica for replica in running if not replica.process]:
        yield Step(f"Stop {names(remote)}, {reason}", condition=condition, servers=_keys(remote))


def discard(replicas: Sequence[Replica], condition: str) -> Iterator[Step]:
    """Yield the steps that leave these servers stopped and empty."""
    for replica in replicas:
        if replica.process:
            command = cluster_command(replica.process, "node", "wipe", replica.name)
            step = _destructive(f"Delete {replica.name}'s data", [replica], condition, command)
            yield replace(step, action=Action.WIPE, target=replica.name)
    if remote := [replica for replica in replicas if not replica.process]:
        directories = "their data directories" if remote[1:] else "its data directory"
        yield _destructive(f"Stop {names(remote)}, and move {directories} aside", remote, condition)


def start_empty(replicas: Sequence[Replica], contact: Replica) -> Iterator[Step]:
    """Yield the steps that start or restart empty servers, without letting them bootstrap another cluster."""
    yield from (_node_step(f"Restart {replica.name}", "restart", replica) for replica in replicas if replica.process)
    if remote := [replica for replica in replicas if not replica.process]:
        yield _step(f"Restart {names(remote)} {_join_settings(contact)}", remote)


def restart_and_wait(replica: Replica) -> Step:
    assert replica.process is not None
    command = cluster_command(replica.process, "node", "restart", "-wait", replica.name)
    step = _step(f"Start {replica.name}, and wait until it has caught up", [replica], command)
    return replace(step, action=Action.START_AND_WAIT, target=replica.name)


def replace_rejected_data(replicas: Sequence[Replica], contact: Replica) -> Step:
    condition = (
        f"{names(replicas, 'or')} exits because its data is corrupt or isn't its own, and you accept losing any writes"
        " that only this data has"
    )
    return _destructive(
        f"Move that server's data directory aside, and start it {_join_settings(contact)}", replicas, condition
    )


def correct_address(replica: Replica, contact: Replica, condition: str) -> Step:
    description = f"Correct {replica.name}'s advertise.rpc, and start it {_join_settings(contact)}"
    return Step(description, condition=condition, servers=replica.keys)


def _join_settings(contact: Replica) -> str:
    return f"with {contact.address} in retry_join, and without bootstrap_expect, raftsim.servers, or raftsim.join"


def recover_locally(process: LocalProcess, replicas: Sequence[Replica], condition: str) -> Step:
    command = cluster_command(process, "recover", "-yes")
    step = _destructive("Recover the cluster with peers.json", replicas, condition, command)
    return replace(step, action=Action.RECOVER, target=process.name)


def recover_by_hand(survivor: Replica, replicas: Sequence[Replica], condition: str) -> Iterator[Step]:
    """Yield the steps that leave the survivor as the only member, and the other servers stopped and empty."""
    peer = survivor.address if survivor.id == survivor.address else {"id": survivor.id, "address": survivor.address}
    content = json.dumps([peer], separators=(",", ":"))  # without spaces, so that it's never wrapped
    description = (
        f"Stop every server, write {content} to server/raft/peers.json in {survivor.name}'s data directory, and start"
        f" only {survivor.name}"
    )
    yield _destructive(description, replicas, condition)
    others = [replica for replica in replicas if replica is not survivor]
    yield from discard(others, f"you've recovered from {survivor.name}")


def recover_with_guide(survivor: Replica, missing: Sequence[Replica], condition: str, guide: str) -> Step:
    return _destructive(f"Recover from {survivor.name} with peers.json", missing, condition, guide)


def bootstrap_locally(replicas: Sequence[Replica], condition: str) -> Iterator[Step]:
    """Stop every server first, because an empty server keeps waiting for any cluster that it has found."""
    yield from discard([replica for replica in replicas if not replica.is_empty], condition)
    running = [replica for replica in replicas if replica.is_empty and replica.presence is not Presence.DOWN]
    yield from (_node_step(f"Stop {replica.name}", "stop", replica) for replica in running)
    yield from (_node_step(f"Start {replica.name}", "restart", replica, condition) for replica in replicas)


def bootstrap_by_hand(replicas: Sequence[Replica], condition: str) -> Step:
    description = (
        "Stop every server, and move the data directories aside. Start them with the same bootstrap_expect, and with"
        " every address in retry_join"
    )
    return _destructive(description, replicas, condition)


def _node_step(description: str, verb: str, replica: Replica, condition: str = "") -> Step:
    step = Step(description, condition=condition, servers=replica.keys)
    if replica.process is None:
        return step
    command = cluster_command(replica.process, "node", verb, replica.name)
    return replace(step, command=command, action=_ACTIONS[verb], target=replica.name)


def _step(description: str, replicas: Sequence[Replica], command: str = "") -> Step:
    return Step(description, command, servers=_keys(replicas))


def _destructive(description: str, replicas: Sequence[Replica], condition: str, command: str = "") -> Step:
    return Step(description, command, destructive=True, condition=condition, servers=_keys(replicas))


def _keys(replicas: Sequence[Replica]) -> frozenset[str]:
    return frozenset(key for replica in replicas for key in replica.keys)
