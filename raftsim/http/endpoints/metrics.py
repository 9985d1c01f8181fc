"""Handle /v1/metrics, which reports this server's metrics as JSON or in the Prometheus text format."""

import socket
from datetime import UTC, datetime
from typing import Any, Final

from raftsim.http.errors import HttpError
from raftsim.http.go_json import json_response
from raftsim.http.request_response import HttpRequest, HttpResponse
from raftsim.http.server_interface import ServerInfo

_PREFIX: Final = "nomad."
_EXPOSITION: Final = "text/plain; version=0.0.4; charset=utf-8"


def metrics(request: HttpRequest, info: ServerInfo) -> HttpResponse:
    host = socket.gethostname()
    if request.query.first("format") != "prometheus":
        return json_response(request, _document(info.metrics(), host))
    if not info.api_settings.prometheus_metrics:
        raise HttpError(415, "Prometheus is not enabled")
    return HttpResponse(200, {"Content-Type": _EXPOSITION}, exposition(info.metrics(), host).encode())


def _document(measurements: dict[str, Any], host: str) -> dict[str, Any]:
    labels = {"host": host}

    def aggregates(group: str) -> list[dict[str, Any]]:
        return [
            {"Name": _PREFIX + name, "Labels": labels, **value} for name, value in sorted(measurements[group].items())
        ]

    gauges = [
        {"Name": _PREFIX + name, "Labels": labels, "Value": value}
        for name, value in sorted(measurements["gauges"].items())
    ]
    return {
        "Counters": aggregates("counters"),
        "Gauges": gauges,
        "Points": [],
        "PrecisionGauges": [],
        "Samples": aggregates("samples"),
        "Timestamp": datetime.fromtimestamp(measurements["began_s"], UTC).strftime("%Y-%m-%d %H:%M:%S +0000 UTC"),
    }


def exposition(measurements: dict[str, Any], host: str) -> str:
    """Render metrics in the Prometheus text format.

    Gauges show current values. Counters and summaries are cumulative since the server started.
    """
    escaped = host.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n")
    labels = f'{{host="{escaped}"}}'
    families = {name: ("gauge", [("", value)]) for name, value in measurements["gauges"].items()}
    families |= {name: ("counter", [("", total)]) for name, total in measurements["counted"].items()}
    for name, (count, total) in measurements["sampled"].items():
        families[name] = ("summary", [("_sum", total), ("_count", count)])
    lines = []
    for name, (kind, values) in sorted(families.items()):
        metric_name = (_PREFIX + name).replace(".", "_")
        lines += [f"# HELP {metric_name} {metric_name}", f"# TYPE {metric_name} {kind}"]
        lines += [f"{metric_name}{suffix}{labels} {float(value)!r}" for suffix, value in values]
    return "\n".join([*lines, ""])
