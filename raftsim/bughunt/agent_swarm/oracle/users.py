"""Generates and validates the JSON descriptions of users. `Habits` in user.py describes their keys."""

from collections.abc import Callable, Mapping
from dataclasses import asdict
from random import Random
from typing import Any, Final

from raftsim.base.quoting import quoted
from raftsim.bughunt.agent_swarm.oracle.http_api import Shared
from raftsim.bughunt.agent_swarm.oracle.lock_user import LockUser
from raftsim.bughunt.agent_swarm.oracle.operator_users import Guest, Monitor
from raftsim.bughunt.agent_swarm.oracle.remote_user import RemoteUser
from raftsim.bughunt.agent_swarm.oracle.user import Habits, User
from raftsim.bughunt.agent_swarm.oracle.variable_users import ClientUser, HttpUser
from raftsim.bughunt.agent_swarm.oracle.watchers import BlockingReader, ClientWatcher, StreamReader

_Program = Callable[[str, Habits, Shared], User]

# Each kind's program without ACLs and with them. ACLs disable the client protocol.
_PROGRAMS: Final[Mapping[str, tuple[_Program, _Program]]] = {
    "client": (ClientUser, HttpUser),
    "http": (HttpUser, HttpUser),
    "lock": (LockUser, LockUser),
    "watch": (ClientWatcher, BlockingReader),
    "blocking": (BlockingReader, BlockingReader),
    "stream": (StreamReader, StreamReader),
    "monitor": (Monitor, Monitor),
    "guest": (Monitor, Guest),
    "remote": (RemoteUser, RemoteUser),
}
_RANGES: Final = {
    "seed": (0, 1 << 53),
    "interval_s": (0.01, 3600.0),
    "timeout_s": (0.1, 3600.0),
    "lifetime": (0, 1_000_000),
    "burst": (1, 100),
    "alertness": (0.0, 1.0),
    "value_bytes": (0, 60_000),
}


def draw_users(rng: Random) -> list[dict[str, Any]]:
    """Return the descriptions of a run's users, who send about five requests per second in total."""
    users = [_draw(rng, "client", 1.2), _draw(rng, "http", 1.2), _draw(rng, "monitor", 2), _draw(rng, "guest", 3)]
    users += [_draw(rng, rng.choice(["client", "http"]), 2) for _ in range(rng.randint(0, 2))]
    users += [_draw(rng, "lock", 3) for _ in range(rng.choice([0, 0, 2, 3]))]
    users += [_draw(rng, kind, 3) for kind in ("watch", "blocking", "stream") if rng.random() < 0.5]
    idle = {"lifetime": 0, "alertness": 0.0, "session": True}
    users += [_draw(rng, "client", rng.choice([10, 30, 300])) | idle for _ in range(rng.randint(0, 4))]
    if rng.random() < 0.2:
        users.append(_draw(rng, "remote", 1.2) | {"alertness": 1.0})
    return users


def _draw(rng: Random, kind: str, interval_s: float) -> dict[str, Any]:
    writes = kind in ("client", "http")
    # The largest burst exceeds a session's window.
    (burst,) = rng.choices([1, 3, 8, 80], [8, 8, 4, int(kind == "client")]) if writes else [1]
    habits = Habits(
        kind,
        seed=rng.getrandbits(32),
        interval_s=round(max(interval_s, burst / 4) * rng.uniform(0.6, 1.6), 2),
        timeout_s=rng.choice([1.0, 3.0, 8.0, 20.0]),
        lifetime=rng.choice([0, 0, 1, 4, 15] if writes else [1, 1, 5]),
        burst=burst,
        alertness=rng.choice([0.2, 0.5, 1.0]) if burst < 80 else 0.1,
        value_bytes=rng.choice([0, 0, 0, 3000, 3000, 40_000]) if writes and burst < 80 else 0,
        session=rng.random() < 0.8,
    )
    return asdict(habits)


def validate_user(description: object) -> None:
    """Raise ValueError unless `description` describes a user. Only `kind` is required."""
    if not isinstance(description, Mapping) or description.get("kind") not in list(_PROGRAMS):
        raise ValueError(
            f"a user must be an object whose kind is one of {', '.join(_PROGRAMS)}, got {quoted(description)}"
        )
    for key, value in description.items():
        if key in _RANGES:
            low, high = _RANGES[key]
            if type(value) not in (int, type(low)) or not low <= value <= high:
                expected = "an integer" if isinstance(low, int) else "a number"
                raise ValueError(f"a user's {key} must be {expected} from {low} to {high}, got {quoted(value)}")
        elif key == "session":
            if not isinstance(value, bool):
                raise ValueError(f"a user's session must be true or false, got {quoted(value)}")
        elif key != "kind":
            raise ValueError(f"unknown key for a user: {quoted(key)}")


def create_user(name: str, description: Mapping[str, Any], shared: Shared) -> User:
    validate_user(description)
    without_acls, with_acls = _PROGRAMS[description["kind"]]
    return (with_acls if shared.token else without_acls)(name, Habits(**description), shared)
