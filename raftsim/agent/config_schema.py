"""The configuration schema, with one row per key giving its name, type, range, and default.

The keys are the same as Nomad's, plus a `raftsim` block for settings that Nomad doesn't have.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

from raftsim.agent import ConfigError, machine_values
from raftsim.agent import config_values as checks
from raftsim.agent.address_templates import expand_templates
from raftsim.agent.config_ignored_keys import ENTERPRISE, NO_GOSSIP
from raftsim.network.addresses import HTTP_PORT, MAX_PORT, RPC_PORT
from raftsim.server.peer_messages import OLDEST_STORED_PROTOCOL, PEER_PROTOCOL


@dataclass(frozen=True, slots=True)
class Key:
    """The definition of a configuration key.

    `check` converts a raw value to the value that the agent uses, or raises ValueError. `default` is written as it
    would be in a file. It's None if the key has no default or the default is derived from other keys.

    A `live` key can be reloaded with SIGHUP. The value of a `secret` key is never displayed, either in configuration
    output or in errors from `check`. `no_effect` is the reason why the key changes nothing, if that's the case. Setting
    such a key to anything but its default causes a warning.
    """

    check: Callable[[object], Any]
    default: object = None
    live: bool = False
    secret: bool = False
    no_effect: str = ""


def check_value(source: str, key: str, value: object, *, anywhere: bool = False) -> Any:
    """Validate and convert the value of the dotted `key`. See `expand_templates` for `anywhere`. Raises ConfigError."""
    try:
        return KEYS[key].check(expand_templates(str(value), anywhere=True) if anywhere else value)
    except ValueError as error:
        raise ConfigError(f"{source}: {key}: {error}") from error


SCHEDULER_BLOCK: Final = "server.default_scheduler_config"
SCHEDULER_ALGORITHM: Final = f"{SCHEDULER_BLOCK}.scheduler_algorithm"
_ENTERPRISE_FLAG: Final = Key(checks.boolean, default=False, no_effect=ENTERPRISE)
_port = checks.integer(0, MAX_PORT)
KEYS: Final[dict[str, Key]] = {
    "name": Key(checks.word),
    "region": Key(checks.word, default="global"),
    "datacenter": Key(checks.word, default="dc1"),
    "data_dir": Key(checks.path),
    "bind_addr": Key(checks.host, default="127.0.0.1"),
    "ports.http": Key(_port, default=HTTP_PORT),
    "ports.rpc": Key(_port, default=RPC_PORT),
    "ports.serf": Key(_port),
    "addresses.http": Key(checks.hosts),
    "addresses.rpc": Key(checks.host),
    "addresses.serf": Key(checks.host),
    "advertise.http": Key(checks.advertised),
    "advertise.rpc": Key(checks.advertised),
    "advertise.serf": Key(checks.advertised, no_effect=NO_GOSSIP),
    "server.enabled": Key(checks.boolean, default=False),
    "server.data_dir": Key(checks.path),
    "server.bootstrap_expect": Key(checks.integer(0, checks.MAX_SERVERS), default=0),
    "server.encrypt": Key(checks.gossip_key, secret=True),
    "server.raft_protocol": Key(checks.raft_protocol, default=2),
    "server.raft_multiplier": Key(checks.raft_multiplier, default=1),
    "server.raft_snapshot_threshold": Key(checks.integer(1, 1 << 31), default=8192),
    "server.raft_trailing_logs": Key(checks.integer(0, 1 << 31), default=10_240),
    "server.server_join.retry_join": Key(checks.join_addresses, default=()),
    "server.server_join.retry_interval": Key(checks.retry_interval, default=checks.RETRY_INTERVAL),
    "server.server_join.retry_max": Key(checks.integer(0, 1 << 31), default=0),
    "server.server_join.start_join": Key(checks.join_addresses, default=()),
    SCHEDULER_ALGORITHM: Key(machine_values.scheduler_algorithm),
    f"{SCHEDULER_BLOCK}.memory_oversubscription_enabled": Key(checks.boolean),
    f"{SCHEDULER_BLOCK}.reject_job_registration": Key(checks.boolean),
    f"{SCHEDULER_BLOCK}.pause_eval_broker": Key(checks.boolean),
    f"{SCHEDULER_BLOCK}.preemption_config.batch_scheduler_enabled": Key(checks.boolean),
    f"{SCHEDULER_BLOCK}.preemption_config.service_scheduler_enabled": Key(checks.boolean),
    f"{SCHEDULER_BLOCK}.preemption_config.sysbatch_scheduler_enabled": Key(checks.boolean),
    f"{SCHEDULER_BLOCK}.preemption_config.system_scheduler_enabled": Key(checks.boolean),
    "client.enabled": Key(checks.boolean, default=False),
    "limits.http_max_conns_per_client": Key(checks.conns, default=100, live=True),
    "limits.https_handshake_timeout": Key(checks.handshake_timeout, default="5s", live=True),
    "limits.rpc_handshake_timeout": Key(checks.handshake_timeout, default="5s"),
    "limits.rpc_max_conns_per_client": Key(checks.conns, default=0),
    "tls.http": Key(checks.boolean, default=False),
    "tls.rpc": Key(checks.boolean, default=False),
    "tls.ca_file": Key(checks.path, live=True),
    "tls.cert_file": Key(checks.path, live=True),
    "tls.key_file": Key(checks.path, live=True),
    "tls.verify_server_hostname": Key(checks.boolean, default=False, live=True),
    "tls.verify_https_client": Key(checks.boolean, default=False, live=True),
    "tls.tls_min_version": Key(checks.tls_version, default="tls12", live=True),
    "tls.tls_cipher_suites": Key(checks.cipher_suites, live=True),
    "autopilot.cleanup_dead_servers": Key(checks.boolean, default=True),
    "autopilot.last_contact_threshold": Key(checks.signed_duration, default="200ms"),
    "autopilot.max_trailing_logs": Key(checks.integer(0, 1 << 31), default=250),
    "autopilot.min_quorum": Key(checks.integer(0, checks.MAX_SERVERS), default=0),
    "autopilot.server_stabilization_time": Key(checks.duration, default="10s"),
    "autopilot.enable_redundancy_zones": _ENTERPRISE_FLAG,
    "autopilot.disable_upgrade_migration": _ENTERPRISE_FLAG,
    "autopilot.enable_custom_upgrades": _ENTERPRISE_FLAG,
    "telemetry.prometheus_metrics": Key(checks.boolean, default=False),
    "acl.enabled": Key(checks.boolean, default=False),
    "acl.token_min_expiration_ttl": Key(checks.duration, default="1m"),
    "acl.token_max_expiration_ttl": Key(checks.duration, default="24h"),
    "log_level": Key(checks.log_level, default="INFO", live=True),
    "log_json": Key(checks.boolean, default=False),
    "log_file": Key(checks.path),
    "log_rotate_bytes": Key(checks.integer(0, 1 << 40), default=0),
    "log_rotate_max_files": Key(checks.integer(0, 1000), default=0),
    "enable_debug": Key(checks.boolean, default=False, no_effect="there are no Go profiling endpoints"),
    "ui.enabled": Key(checks.boolean, default=True),
    "http_api_response_headers": Key(checks.headers, default={}, live=True),
    "leave_on_interrupt": Key(checks.boolean, default=False, live=True),
    "leave_on_terminate": Key(checks.boolean, default=False, live=True),
    "disable_update_check": Key(checks.boolean),  # raftsim never checks for updates
    "raftsim.cluster_id": Key(checks.word),
    "raftsim.servers": Key(checks.servers),
    "raftsim.join": Key(checks.boolean, default=False),
    "raftsim.bootstrap_wait": Key(checks.duration),
    "raftsim.peer_protocol": Key(checks.integer(OLDEST_STORED_PROTOCOL, PEER_PROTOCOL), default=PEER_PROTOCOL),
    "raftsim.encrypt_verify": Key(checks.boolean, default=True),
    "raftsim.election_timeout_min": Key(checks.duration, default="500ms"),
    "raftsim.election_timeout_max": Key(checks.duration, default="1s"),
    "raftsim.heartbeat_interval": Key(checks.duration, default="100ms"),
    "raftsim.fast_failover": Key(checks.boolean, default=True),
    "raftsim.fast_first_election": Key(checks.boolean, default=True),
    "raftsim.pre_vote": Key(checks.boolean, default=True),
    "raftsim.check_quorum": Key(checks.boolean, default=True),
    "raftsim.lease_reads": Key(checks.boolean, default=False),
    "raftsim.max_clock_drift": Key(checks.fraction, default=0.01),
    "raftsim.autopilot": Key(checks.boolean, default=True),
    "raftsim.dead_after": Key(checks.duration, default="60s"),
    "raftsim.faults": Key(checks.boolean, default=False),
    "raftsim.owner": Key(checks.digest, secret=True),
    "raftsim.same_origin": Key(checks.boolean, default=True),
    "raftsim.live_view_file": Key(checks.path),
    "raftsim.machine": Key(machine_values.factory, default="raftsim.machine.standard:standard_machine"),
    "raftsim.http_max_conns": Key(checks.integer(1, checks.MAX_CONNECTIONS), default=4096, live=True),
    "raftsim.http_max_head": Key(checks.integer(1 << 10, 1 << 20), default=16 << 10),
    "raftsim.http_max_headers": Key(checks.integer(16, 1 << 10), default=128),
    "raftsim.http_max_body": Key(checks.integer(1 << 10, 16 << 20), default=1 << 20, live=True),
    "raftsim.http_head_timeout": Key(checks.timeout, default="10s", live=True),
    "raftsim.http_body_timeout": Key(checks.timeout, default="60s", live=True),
    "raftsim.http_idle_timeout": Key(checks.timeout, default="1h"),
    "raftsim.http_unread_timeout": Key(checks.timeout, default="60s", live=True),
}
ALIASES: Final = {
    f"server.{key}": f"server.server_join.{key}"  # the older syntax, without the server_join block
    for key in ("retry_join", "retry_interval", "retry_max", "start_join")
}
# As in Nomad, these lists accumulate across files, whereas a list in a server_join block replaces the earlier one.
APPENDED_KEYS: Final = ("server.retry_join", "server.start_join")
BLOCKS: Final = frozenset(key.rsplit(".", depth)[0] for key in KEYS for depth in range(1, key.count(".") + 1))
