"""Decide how a server starts, from its settings and its data directory. This module does no I/O.

Until a cluster elects a leader, its initial configuration is only a plan. If a server restarts with settings that list
different initial servers, it discards the plan. This is safe because the server has no term yet, so it has never voted
or acknowledged anything, and its disk is equivalent to an empty one (see raft/disk_incarnation.py). Once there has been
a leader, the log determines the membership and the bootstrap settings have no effect.

docs/reference/startup.md has a table of the cases.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum
from typing import Any

from raftsim.agent.cluster_file import ClusterFile
from raftsim.raft.config import Config, Server


@dataclass(frozen=True, slots=True)
class BootstrapSettings:
    """The settings that determine how a server finds its cluster.

    `plan` is the initial configuration, if the settings list all initial servers. `join` is `raftsim.join`.
    `wait_s` is `raftsim.bootstrap_wait`.
    """

    address: str
    plan: Config | None = None
    expect: int = 0
    retry_join: tuple[str, ...] = ()
    join: bool = False
    cluster_id: str = ""
    wait_s: float = 0.0

    def recorded(self) -> Mapping[str, Any]:
        """Return the settings that are stored with a decision, in JSON-compatible form."""
        return {"bootstrap_expect": self.expect, "retry_join": sorted(self.retry_join), "address": self.address}


@dataclass(frozen=True, slots=True)
class StoredState:
    """What a server finds in its data directory.

    - `cluster_id` is from the identity file, or "" if there's none.
    - `has_data` is whether the server has a term, a completed bootstrap, or anything in its log besides the plan.
    - `plan` holds the initial servers in the log of a server without data.
    - `cluster_file` is the outcome of the last discovery, which outlasts a wiped log.
    """

    cluster_id: str = ""
    has_data: bool = False
    plan: tuple[Server, ...] = ()
    has_peers_json: bool = False
    cluster_file: ClusterFile | None = None


class Action(Enum):
    RECOVER = "recover"  # apply peers.json, which starts a new history
    RESUME = "resume"  # continue in the stored history
    BOOTSTRAP = "bootstrap"  # start a new history alone, because there's no other server to query or to wait for
    SEARCH = "search"  # look for a running cluster, and otherwise take part in a bootstrap
    JOIN = "join"  # wait for a running cluster


@dataclass(frozen=True, slots=True)
class Startup:
    """How a server starts. Unless it recovers or resumes, it first discards its log, which holds no data.

    `contacts` are addresses to query for a running cluster, in addition to those that a bootstrap needs.
    """

    action: Action
    contacts: tuple[str, ...] = ()

    @property
    def keeps_log(self) -> bool:
        return self.action in (Action.RECOVER, Action.RESUME)


def decide_startup(settings: BootstrapSettings, stored: StoredState) -> Startup:
    if stored.has_peers_json:
        return Startup(Action.RECOVER)
    if stored.has_data or _continues_bootstrap(settings, stored):
        return Startup(Action.RESUME)
    if settings.join:
        return Startup(Action.JOIN)

    earlier = stored.cluster_file if _has_same_settings(settings, stored) else None
    earlier_addresses = [server.address for server in earlier.first] if earlier else []
    contacts = tuple(sorted({*settings.retry_join, *earlier_addresses} - {settings.address}))
    if settings.plan is None or len(settings.plan.servers) > 1:
        return Startup(Action.SEARCH, contacts)
    # A sole initial server needs no other server, so only the cluster file or a member's dial can stop its bootstrap.
    has_joined_before = stored.cluster_file is not None and not stored.cluster_file.first
    if has_joined_before:
        return Startup(Action.JOIN, contacts)
    return Startup(Action.SEARCH if contacts or settings.wait_s else Action.BOOTSTRAP, contacts)


def _continues_bootstrap(settings: BootstrapSettings, stored: StoredState) -> bool:
    """Return whether the log holds a plan that the settings still agree with."""
    if not stored.cluster_id or not stored.plan or settings.cluster_id not in ("", stored.cluster_id):
        return False
    if stored.cluster_file is not None:
        return _has_same_settings(settings, stored)
    if settings.plan is not None:
        return settings.plan.servers == stored.plan
    return not settings.expect and not settings.retry_join


def _has_same_settings(settings: BootstrapSettings, stored: StoredState) -> bool:
    """Return whether the last discovery used these settings. Earlier releases didn't record theirs."""
    return stored.cluster_file is not None and stored.cluster_file.settings in (None, settings.recorded())
