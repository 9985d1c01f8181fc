"""Runs the web UI's repairs that no scenario step can express, such as moving a file or restoring a backup."""

import os
import shlex
import subprocess
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

from raftsim.agent.process import poll_until
from raftsim.base.system import RUN_MODULE
from raftsim.local_cluster.catching_up import await_caught_up
from raftsim.local_cluster.clear_faults import clear_faults
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.errors import ClusterError
from raftsim.ops.why.findings import Action

_COMMAND_TIMEOUT_S: Final = 300.0
_LEADER_TIMEOUT_S: Final = 30.0
_POLL_S: Final = 0.5
_ADDRESS: Final = "-address="


def repair(cluster: LocalCluster, actions: Sequence[Mapping[str, str]]) -> str:
    """Run the actions of a verdict's next step, and describe the result. Raises ClusterError at the first failure."""
    backups: list[Path] = []
    try:
        for action in actions:
            words = shlex.split(action["command"])
            is_backup = words[1:4] == ["operator", "snapshot", "save"]
            if is_backup and (earlier := cluster.directory / words[-1]).exists():
                earlier.rename(earlier.with_stem(f"{earlier.stem}-{time.time_ns()}"))
            _run(cluster, Action(action["kind"]), action["server"], words)
            backups += [cluster.directory / words[-1]] if is_backup else []
    except (ClusterError, OSError) as error:
        raise ClusterError(". ".join([str(error).removesuffix("."), *_notes(backups)])) from None
    return ". ".join(["finished the step", *_notes(backups)])


def _notes(backups: Sequence[Path]) -> list[str]:
    return [f"The backup is in {path}" for path in backups]


def _run(cluster: LocalCluster, action: Action, server: str, words: Sequence[str]) -> None:
    """Act on processes directly, because a demo's servers must be children of this process."""
    match action:
        case Action.CLEAR_FAULTS:
            clear_faults(cluster)
        case Action.START | Action.START_AND_WAIT:
            cluster.restart(server)
            if action is Action.START_AND_WAIT:
                await_caught_up(cluster, server)
        case Action.RESUME:
            cluster.resume(server)
        case Action.STOP:
            cluster.stop_node(server)
        case Action.WIPE:
            cluster.wipe(server)
        case Action.AWAIT_LEADER:
            if not poll_until(lambda: not _request(cluster, words), _LEADER_TIMEOUT_S, _POLL_S):
                raise ClusterError(f"no leader was elected within {_LEADER_TIMEOUT_S:g} s")
        case _ if words[0] == "mv":
            Path(words[1]).replace(words[2])
        case _:
            if error := _request(cluster, words):
                raise ClusterError(error)


def _request(cluster: LocalCluster, words: Sequence[str]) -> str:
    """Run a raftsim command against one of the cluster's own servers. Return its error, or "" if it succeeded."""
    address = urlsplit(next(word for word in words if word.startswith(_ADDRESS)).removeprefix(_ADDRESS)).netloc
    if all(node.http_address != address for node in cluster.plan.nodes):  # It would get the owner's token.
        raise ClusterError(f"{address} isn't in this local cluster. For the commands to run, see 'raftsim why'")
    try:
        ended = subprocess.run(
            [*RUN_MODULE, "raftsim", *words[1:]],
            cwd=cluster.directory,
            env={**os.environ, **cluster.environment(address), "NOMAD_TOKEN": cluster.credentials.token},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            errors="backslashreplace",
            timeout=_COMMAND_TIMEOUT_S,
            check=False,
        )
    except subprocess.TimeoutExpired:
        return f"'{shlex.join(words)}' didn't finish within {_COMMAND_TIMEOUT_S:g} s"
    return f"'{shlex.join(words)}' failed: {ended.stderr.strip()}" if ended.returncode else ""
