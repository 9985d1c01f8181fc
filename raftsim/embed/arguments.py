"""Turn the arguments of `serve` into an agent's configuration and state machine."""

import os
import reprlib
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Final

from raftsim.agent import ConfigError
from raftsim.agent.config import AgentConfig, build
from raftsim.agent.config_reachability import is_wildcard
from raftsim.agent.config_sources import Layer, check_layer, resolve
from raftsim.agent.import_state_machine import missing_methods
from raftsim.base.address_spelling import normalized
from raftsim.base.signatures import signature_of
from raftsim.machine.base import Machine
from raftsim.machine.plain_class import MachineFactory, adapted
from raftsim.machine.sessions import Sessions
from raftsim.network.addresses import LOOPBACK, endpoint

# The prefixes of the keys that `config` can't set, with the advice for each.
_RESERVED_KEYS: Final = {
    ("raftsim.machine",): "use the machine argument",
    ("data_dir", "server.data_dir"): "use the data_dir argument",
    ("bind_addr", "addresses.", "ports."): "use the bind and http arguments",
    ("advertise.rpc",): "use the advertise argument",
    ("raftsim.servers", "raftsim.join", "server.bootstrap_expect", "server.server_join."): "use the peers argument",
    ("server.raft_protocol",): "an embedded server always uses Raft protocol 2",
    ("log_",): "configure the raftsim logger with Python's logging module",
    ("leave_on_",): "call remove_peer before the server stops",
}


def create_machine(factory: MachineFactory) -> Machine:
    """Call `factory`, and wrap its result in client sessions unless it has them already. Raises ConfigError."""
    if not callable(factory):
        raise ConfigError(f"machine: expected a class or a function, got an object of type {type(factory).__name__}")
    try:
        with suppress(ValueError):  # Some built-in callables have no signature.
            signature_of(factory, follow_wrapped=False).bind()
    except TypeError as error:
        raise ConfigError(f"machine: can't be called without arguments: {error}") from None
    created = factory()
    try:
        machine = adapted(created)
    except TypeError as error:
        raise ConfigError(f"machine: {error}") from None
    if missing := missing_methods(machine):
        raise ConfigError(f"machine: {type(machine).__name__} is missing {', '.join(missing)}")
    return machine if isinstance(machine, Sessions) else Sessions(machine)


def check_timeout(timeout_s: object) -> None:
    if not (isinstance(timeout_s, int | float) and timeout_s >= 0):
        raise _wrong_type("timeout_s", "a number of seconds", timeout_s)


def agent_config(
    *, data_dir: object, bind: str, advertise: str, peers: Iterable[str], http: str | None, config: object
) -> AgentConfig:
    """Return the configuration of an embedded server. Raises ConfigError."""
    rpc_host, rpc_port = parse_address("bind", bind)
    http_host, http_port = (LOOPBACK, 0) if http is None else parse_address("http", http)
    parse_address("advertise", advertise)
    peers = _peer_list(peers)
    _check_peers(peers, advertise)
    # Autopilot would remove a server that's down for a while, and nothing would add that server back.
    defaults = {"name": advertise, "raftsim.autopilot": False}
    arguments: dict[str, object] = {
        "server.enabled": True,
        "data_dir": _directory(data_dir),
        "addresses": {"rpc": rpc_host, "http": http_host},
        "ports": {"rpc": rpc_port, "http": http_port},
        "advertise.rpc": advertise,
        "raftsim": {"servers": [{"address": peer} for peer in peers]} if peers else {"join": True},
    }
    return build(
        resolve([check_layer("serve", defaults), _config_layer(config), check_layer("serve", arguments)]), dev=False
    )


def _wrong_type(argument: str, expected: str, value: object) -> ConfigError:
    return ConfigError(f"{argument}: expected {expected}, got {reprlib.repr(value)}")


def _directory(data_dir: object) -> str:
    path = os.fspath(data_dir) if isinstance(data_dir, os.PathLike) else data_dir
    if not isinstance(path, str) or "\0" in path:
        raise _wrong_type("data_dir", "a path", data_dir)
    return path


def _peer_list(peers: object) -> list[str]:
    if isinstance(peers, str | bytes) or not isinstance(peers, Iterable):
        raise _wrong_type("peers", "a list of addresses", peers)
    return sorted(peers, key=str) if isinstance(peers, set | frozenset) else list(peers)


def parse_address(argument: str, address: object) -> tuple[str, int]:
    """Return the host and port in an argument. Raises ConfigError."""
    if not isinstance(address, str):
        raise _wrong_type(argument, 'a string such as "127.0.0.1:4647"', address)
    try:
        return endpoint(address)
    except ValueError as error:
        raise ConfigError(f"{argument}: {error}") from None


def _check_peers(peers: Sequence[str], own_address: str) -> None:
    if is_wildcard(endpoint(own_address)[0]):
        raise ConfigError(f"other servers can't connect to {own_address!r}. Set advertise to an address they can reach")
    listed = set()
    for peer in peers:
        parse_address("peers", peer)
        if normalized(peer) in listed:
            raise ConfigError(f"peers: {peer!r} is listed more than once")
        listed.add(normalized(peer))
    if peers and normalized(own_address) not in listed:
        raise ConfigError(
            f"peers: this server's address, {own_address!r}, isn't listed. To bootstrap a cluster, list every initial "
            "server. To join an existing cluster, pass an empty list and call add_peer on a member"
        )


def _config_layer(config: object) -> Layer:
    if not (isinstance(config, Mapping) and all(isinstance(key, str) for key in config)):
        raise _wrong_type("config", "a dict of configuration keys", config)
    layer = check_layer("config", config)
    for key, setting in layer.values.items():
        for prefixes, advice in _RESERVED_KEYS.items():
            if key.startswith(prefixes):
                raise ConfigError(f"config: can't set {key}: {advice}")
        if setting.address_error:
            raise ConfigError(setting.address_error)
    return layer
