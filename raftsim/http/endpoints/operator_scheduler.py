"""Handle /v1/operator/scheduler/configuration. The settings are stored but unused, since raftsim has no scheduler."""

from collections.abc import Mapping
from typing import Any, Final

from raftsim.http.endpoints.stored_config import read_config
from raftsim.http.errors import HttpError
from raftsim.http.go_json import decode_body, json_response, kind
from raftsim.http.node_requests import Steps, node_handler
from raftsim.http.notes import NOTE
from raftsim.http.params import check_and_set, check_region, consistency_headers, regional_params
from raftsim.http.request_response import HttpRequest
from raftsim.http.server_interface import ServerInfo
from raftsim.machine.scheduler_config import ALGORITHMS, SCHEDULER, SchedulerConfig
from raftsim.server.requests import Command

_FLAGS: Final = {
    "MemoryOversubscriptionEnabled": "memory_oversubscription",
    "PauseEvalBroker": "pause_eval_broker",
    "RejectJobRegistration": "reject_job_registration",
}
_PREEMPTION: Final = {
    "BatchSchedulerEnabled": "preempt_for_batch",
    "ServiceSchedulerEnabled": "preempt_for_service",
    "SysBatchSchedulerEnabled": "preempt_for_sysbatch",
    "SystemSchedulerEnabled": "preempt_for_system",
}
_NO_EFFECT: Final = "The configuration is stored but has no effect, because raftsim has no scheduler."
_LIMIT: Final = "NodeLimitForFeasibilityChecks"


@node_handler
def scheduler(request: HttpRequest, info: ServerInfo) -> Steps:
    """Read the configuration, or replace it with PUT or POST. Keys omitted from the body are reset to false or 0."""
    if request.method != "GET":
        return (yield from _set_scheduler(request, info))
    params = regional_params(request, info)
    config = yield from read_config(SCHEDULER, info, stale=params.stale)
    headers = consistency_headers(config["modify_index"], params, info)
    document = {
        "Index": config["modify_index"],
        "KnownLeader": headers["X-Nomad-Knownleader"] == "true",
        "LastContact": int(headers["X-Nomad-Lastcontact"]) * 10**6,
        "NextToken": "",
        "SchedulerConfig": render_config(config),
    }
    return json_response(request, document, headers)


def _set_scheduler(request: HttpRequest, info: ServerInfo) -> Steps:
    try:
        config = _scheduler_config(decode_body(request, "structs.SchedulerConfiguration"))
    except HttpError as error:
        raise HttpError(400, f"Error parsing scheduler config: {error.text}") from None
    if config.algorithm not in ALGORITHMS:
        raise HttpError(400, f"invalid scheduler algorithm: {config.algorithm}")
    cas = check_and_set(request.query)
    check_region(request.query, info)
    result = (yield Command(SCHEDULER.command(config, cas))).value
    document = {"Index": result["index"], "Updated": result["applied"]}
    return json_response(request, document, {"X-Nomad-Index": str(result["index"]), NOTE: _NO_EFFECT})


def _scheduler_config(body: Mapping[str, Any]) -> SchedulerConfig:
    preemption = _field(body, "PreemptionConfig", "object") or {}
    preemption = {name.lower(): value for name, value in preemption.items()}
    limit = _field(body, _LIMIT, "number") or 0
    if abs(limit) >= 1 << 63 or limit != int(limit):
        raise HttpError(400, f"json: cannot unmarshal {kind(limit)} into Go struct field .{_LIMIT} of type int")
    return SchedulerConfig(
        algorithm=_field(body, "SchedulerAlgorithm", "string") or ALGORITHMS[0],
        node_limit_for_feasibility_checks=int(limit),
        **{field: bool(_field(body, key, "bool")) for key, field in _FLAGS.items()},
        **{field: bool(_field(preemption, key, "bool")) for key, field in _PREEMPTION.items()},
    )


def _field(body: Mapping[str, Any], key: str, expected_kind: str) -> Any:
    value = body.get(key.lower())
    if value is not None and kind(value) != expected_kind:
        raise HttpError(
            400, f"json: cannot unmarshal {kind(value)} into Go struct field .{key} of type {expected_kind}"
        )
    return value


def render_config(config: Mapping[str, Any]) -> dict[str, Any]:
    return {
        "CreateIndex": config["create_index"],
        "ModifyIndex": config["modify_index"],
        "SchedulerAlgorithm": config["algorithm"],
        _LIMIT: config["node_limit_for_feasibility_checks"],
        "PreemptionConfig": {key: config[field] for key, field in _PREEMPTION.items()},
        **{key: config[field] for key, field in _FLAGS.items()},
    }
