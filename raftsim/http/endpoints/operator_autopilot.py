"""Handle /v1/operator/autopilot/, which exposes the autopilot configuration and server health.

Nomad uses a custom encoder for the configuration and for each server in the health report. Their keys have a fixed
order, and their JSON is never indented.
"""

from collections.abc import Collection, Mapping
from datetime import UTC, datetime
from typing import Any, Final

from raftsim import __version__
from raftsim.http.endpoints.stored_config import read_config
from raftsim.http.errors import HttpError
from raftsim.http.go_json import decode_body, duration_ns, encode, is_pretty, json_response, kind, ordered_response
from raftsim.http.go_values import duration
from raftsim.http.node_requests import Attempt, Steps, node_handler, result_of
from raftsim.http.nomad_version import semantic_version
from raftsim.http.notes import NOTE
from raftsim.http.params import check_and_set, check_region, regional_params
from raftsim.http.request_response import JSON, TEXT, HttpRequest, HttpResponse
from raftsim.http.server_interface import ServerInfo
from raftsim.machine.autopilot_config import AUTOPILOT, AutopilotConfig, set_command
from raftsim.server.requests import Command, Query, ReadStatus
from raftsim.server.status_types import AutopilotStatus, ServerHealthStatus

_FIELDS: Final = {  # maps each JSON key, in response order, to its AutopilotConfig field and Go type
    "LastContactThreshold": ("last_contact_threshold_ns", "string"),
    "ServerStabilizationTime": ("server_stabilization_time_ns", "string"),
    "CleanupDeadServers": ("cleanup_dead_servers", "bool"),
    "MaxTrailingLogs": ("max_trailing_logs", "uint64"),
    "MinQuorum": ("min_quorum", "uint"),
    "EnableRedundancyZones": ("enable_redundancy_zones", "bool"),
    "DisableUpgradeMigration": ("disable_upgrade_migration", "bool"),
    "EnableCustomUpgrades": ("enable_custom_upgrades", "bool"),
}
_ENTERPRISE_NOTE: Final = "The Nomad Enterprise settings are stored but have no effect."
_INDEXES: Final = {"CreateIndex": "create_index", "ModifyIndex": "modify_index"}
_ZERO: Final[Mapping[str, Any]] = {"string": 0, "bool": False, "uint64": 0, "uint": 0}


@node_handler
def autopilot(request: HttpRequest, info: ServerInfo) -> Steps:
    """Read the configuration, or replace it with PUT. Keys omitted from the body are reset to false, 0, or 0s."""
    if request.method == "PUT":
        return (yield from _set_autopilot(request, info))
    _require_get(request)
    params = regional_params(request, info)
    config = yield from read_config(AUTOPILOT, info, stale=params.stale)
    document = {key: _render_value(config[field], type) for key, (field, type) in _FIELDS.items()}
    document |= {key: config[field] for key, field in _INDEXES.items()}
    return ordered_response(request, document)


@node_handler
def health(request: HttpRequest, info: ServerInfo) -> Steps:
    """Report server health as the leader sees it. The status is 429 unless every server is healthy."""
    _require_get(request)
    regional_params(request, info)
    leader = yield from result_of(ReadStatus(leader=True))
    if not leader["autopilot"] or not leader["autopilot"]["servers"]:
        # Use a linearizable read to wait until a new leader is ready.
        yield Attempt(Query(("autopilot",)))
        leader = yield from result_of(ReadStatus(leader=True))
    report = leader["autopilot"]
    members = leader["configuration"]["servers"]
    if not report:  # health data isn't available on a deposed leader, or on a new leader that isn't ready yet
        report = AutopilotStatus(acts=False, healthy=False, failure_tolerance=0, servers=[], voters=[], wishes=[])
    # Nomad sends the 429 response as text/plain, because it writes the status before setting the content type.
    status, content_type = (200, JSON) if report["healthy"] else (429, TEXT)
    body = _health(report, {member["id"] for member in members if member["alive"]}, pretty=is_pretty(request))
    return HttpResponse(status, {"Content-Type": content_type}, body)


def _require_get(request: HttpRequest) -> None:
    if request.method != "GET":
        raise HttpError(404, "Invalid method")


def _set_autopilot(request: HttpRequest, info: ServerInfo) -> Steps:
    try:
        config = _autopilot_config(decode_body(request, "structs.AutopilotConfig"))
    except HttpError as error:
        raise HttpError(400, f"Error parsing autopilot config: {error.text}") from None
    cas = check_and_set(request.query)
    check_region(request.query, info)
    applied = (yield Command(set_command(config, cas))).value["applied"]
    uses_enterprise = (
        config.enable_redundancy_zones or config.disable_upgrade_migration or config.enable_custom_upgrades
    )
    return json_response(request, applied, {NOTE: _ENTERPRISE_NOTE} if uses_enterprise else None)


def _autopilot_config(body: Mapping[str, Any]) -> AutopilotConfig:
    """Parse the configuration. Like Go, check all the JSON types before checking any values."""
    values = {key: (body.get(key.lower()), type) for key, (_, type) in _FIELDS.items()}
    for key, (value, type) in values.items():
        if value is not None and not _has_type(value, type):
            number = f" {value:g}" if kind(value) == "number" and type.startswith("uint") else ""
            raise HttpError(
                400, f"json: cannot unmarshal {kind(value)}{number} into Go struct field .{key} of type {type}"
            )
    return AutopilotConfig(**{_FIELDS[key][0]: _parse_value(value, type) for key, (value, type) in values.items()})


def _has_type(value: Any, type: str) -> bool:
    if type.startswith("uint"):
        return isinstance(value, float) and value.is_integer() and 0 <= value < 1 << 64
    return kind(value) == type


def _parse_value(value: Any, type: str) -> Any:
    if value is None or value == "":
        return _ZERO[type]
    if type == "string":
        return duration_ns(value)
    return int(value) if type.startswith("uint") else value


def _render_value(value: Any, type: str) -> Any:
    return duration(value) if type == "string" else value


def _health(report: AutopilotStatus, alive: Collection[str], *, pretty: bool) -> bytes:
    """Encode the health report.

    `alive` holds the IDs of the members that the leader is still hearing from. Autopilot takes much longer to declare a
    silent member dead.
    """
    leader = next((server["id"] for server in report["servers"] if server["leader"]), "")
    servers = [encode(_server(server, alive), sort_keys=False) for server in report["servers"]]
    document = {
        "FailureTolerance": report["failure_tolerance"],
        "Healthy": report["healthy"],
        "Leader": leader,
        "Servers": [] if servers else None,
        "Voters": report["voters"],
    }
    # The servers use a different encoding from the rest of the report, so splice them into the empty list.
    if pretty:
        key = b'"Servers": '
        items = b"\n        " + b",\n        ".join(servers) + b"\n    "
    else:
        key = b'"Servers":'
        items = b",".join(servers)
    return encode(document, pretty=pretty).replace(key + b"[]", key + b"[" + items + b"]")


def _server(server: ServerHealthStatus, alive: Collection[str]) -> dict[str, Any]:
    stable_since = datetime.fromtimestamp((server["stable_since_ns"] + 500_000_000) // 10**9, UTC)
    return {
        "LastContact": duration(round(server["last_contact_s"] * 1e9)),
        "ID": server["id"],
        "Name": server["name"] or "(unknown)",
        "Address": server["address"],
        "SerfStatus": "alive" if server["id"] in alive else "failed",
        # Report this server's version, because the leader's health data doesn't include versions.
        "Version": semantic_version(__version__),
        "Leader": server["leader"],
        "LastTerm": server["last_term"],
        "LastIndex": server["last_index"],
        "Healthy": server["healthy"],
        "Voter": server["voter"],
        "StableSince": stable_since.strftime("%Y-%m-%dT%H:%M:%SZ"),
    }
